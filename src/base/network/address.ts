export interface Address {
  /** A host name or an IP address, without brackets. */
  readonly host: string
  readonly port: number
}

/** Idle time after which the kernel starts probing a TCP connection. The same as in etcd. */
export const tcpKeepaliveMs = 30_000

/**
 * Formats an address, for example `127.0.0.1:2379` or `[::1]:2379`. An IPv4 client of a dual-stack
 * listener appears with its IPv4 address.
 */
export function endpointOf({ host, port }: Address): string {
  const name = host.replace(/^::ffff:(?=\d+\.)/, '')
  return `${name.includes(':') ? `[${name}]` : name}:${port}`
}
