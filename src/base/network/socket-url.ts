/** A Unix socket URL: `unix://name`, `unix:name`, `unix:///path`, or the same with `unixs`. */
export interface SocketUrl {
  readonly text: string
  /** Absolute, or relative to the working directory. It may look like `localhost:2380`. */
  readonly path: string
  /** Whether the scheme is `unixs`, which means TLS. */
  readonly isSecure: boolean
}

/** Returns undefined unless `text` is a Unix socket URL with a path. */
export function parseSocketUrl(text: string): SocketUrl | undefined {
  const [, secure, path] = /^unix(s?):(?:\/\/|(?!\/\/))(\P{Cc}+)$/iu.exec(text) ?? []
  return path === undefined ? undefined : { text, path, isSecure: secure !== '' }
}

/**
 * The name that a TLS server's certificate must be valid for: the host of a socket that is named
 * `host:port`, as in etcd, otherwise `localhost`.
 */
export function serverNameOf({ path }: SocketUrl): string {
  const name = path.slice(path.lastIndexOf('/') + 1)
  const [, ipv6, host] = /^(?:\[([0-9a-f:]+)\]|([\w.-]+)):\d+$/i.exec(name) ?? []
  return ipv6 ?? host ?? 'localhost'
}
