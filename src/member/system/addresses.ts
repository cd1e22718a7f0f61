import { once } from 'node:events'
import { networkInterfaces } from 'node:os'
import { endpointOf } from '../../base/address.js'
import { Listeners } from '../../net/rpc/listeners.js'
import type { HostUrl, SocketUrl } from '../configuration/index.js'

/**
 * Addresses reserved for documentation (RFC 5737, RFC 3849), which are routed like any internet
 * address.
 */
const externalAddresses = { udp4: '192.0.2.1', udp6: '2001:db8::1' } as const

/** The address to listen on. `localhost` is always 127.0.0.1, as in Go, and does not depend on the resolver. */
export function addressOf(url: Pick<HostUrl, 'host'>): string {
  return url.host === 'localhost' ? '127.0.0.1' : url.host
}

/**
 * Checks that all listen addresses can be bound, so that a port conflict fails startup before any
 * data is modified.
 * @throws MetastoreError `address-unusable`
 */
export async function checkAddresses(urls: readonly (HostUrl | SocketUrl)[]): Promise<void> {
  const listeners = new Listeners({ accept: (socket) => socket.destroy(), onError: () => {} })
  try {
    for (const url of urls) {
      if ('path' in url) await listeners.listenOnSocket(url.path)
      else await listeners.listen(addressOf(url), url.port)
    }
  } finally {
    await listeners.close()
  }
}

/** Replaces 0.0.0.0 or [::] in a URL with an address of this machine, so that others can use the URL. */
export async function reachableUrl(url: string): Promise<string> {
  const [, scheme, anyAddress, port] = /^(https?):\/\/(0\.0\.0\.0|\[::\]):(\d+)$/.exec(url) ?? []
  if (anyAddress === undefined) return url
  const host = await machineAddress(anyAddress === '0.0.0.0' ? ['udp4'] : ['udp4', 'udp6'])
  return `${scheme}://${endpointOf({ host, port: Number(port) })}`
}

type DatagramType = keyof typeof externalAddresses

async function machineAddress(types: readonly DatagramType[]): Promise<string> {
  for (const type of types) {
    const address = await sourceAddress(type)
    if (address !== undefined) return address
  }
  const all = Object.values(networkInterfaces()).flatMap((addresses = []) => addresses)
  return all.find(({ internal, family }) => !internal && family === 'IPv4')?.address ?? '127.0.0.1'
}

/** Returns the source address of the default route, or undefined if there is none. */
async function sourceAddress(type: DatagramType): Promise<string | undefined> {
  // Imported lazily because few members need it.
  const { createSocket } = await import('node:dgram')
  const socket = createSocket(type)
  try {
    // Sends no packet: connecting a datagram socket only chooses the route.
    socket.connect(9, externalAddresses[type])
    await once(socket, 'connect')
    return socket.address().address
  } catch {
    return undefined
  } finally {
    socket.close()
  }
}
