import { once } from 'node:events'
import { networkInterfaces } from 'node:os'
import { resolve } from 'node:path'
import { invariant } from '../base/errors/errors.js'
import { endpointOf } from '../base/network/address.js'
import type {
  HostUrl,
  ListenUrl,
  MemberConfiguration,
  SocketUrl,
} from '../member/configuration/index.js'
import type { ListenerOptions } from '../member/environment.js'
import type { Host } from '../net/rpc/host.js'
import { allAddresses, isPortFree, isSocketPathFree, Listeners } from '../net/rpc/listeners.js'

/**
 * Addresses reserved for documentation (RFC 5737, RFC 3849), which are routed like any internet
 * address.
 */
const externalAddresses = { udp4: '192.0.2.1', udp6: '2001:db8::1' } as const

/** The address to listen on. `localhost` is always 127.0.0.1, as in Go, and does not depend on the resolver. */
export function addressOf(url: Pick<HostUrl, 'host'>): string {
  return url.host === 'localhost' ? '127.0.0.1' : url.host
}

/** A URL to listen on, which need not have been written by the user. */
type BindableUrl = Pick<HostUrl, 'host' | 'port' | 'isSecure'> | SocketUrl

/** The client and peer URLs, which must be free before any data is modified. */
function requiredUrls(configuration: MemberConfiguration): readonly ListenUrl[] {
  const { listenClientUrls, listenClientHttpUrls, listenPeerUrls = [] } = configuration
  const clientUrls = [listenClientUrls, listenClientHttpUrls].flatMap((urls) =>
    urls.filter((url) => url.isSecure || !sharesAddress(url, urls)),
  )
  return [...clientUrls, ...listenPeerUrls]
}

/**
 * The address to bind. As in Go, 0.0.0.0 covers IPv6 too, unless another URL needs the same port on
 * an IPv6 address.
 */
function boundAddressOf(
  url: Pick<HostUrl, 'host' | 'port'>,
  configuration: MemberConfiguration,
): string {
  if (url.host !== '0.0.0.0') return addressOf(url)
  const isShared = [...requiredUrls(configuration), ...configuration.listenMetricsUrls].some(
    (other) =>
      'port' in other && other.port === url.port && url.port !== 0 && other.host.includes(':'),
  )
  return isShared ? url.host : allAddresses
}

/**
 * Makes `host` listen on `url`. Returns the bound port (0 for a Unix socket) and the URL with it.
 * @throws MetastoreError `address-unusable`
 */
export async function bindUrl(
  host: Host,
  url: BindableUrl,
  { configuration, tls }: Pick<ListenerOptions, 'configuration' | 'tls'>,
  alsoPlain = false,
): Promise<{ readonly text: string; readonly port: number }> {
  invariant(!url.isSecure || tls !== undefined, 'https and unixs URLs have a certificate')
  const security = url.isSecure && tls !== undefined ? { ...tls, alsoPlain } : undefined
  if ('path' in url) {
    await host.bindSocket(url.path, security)
    return { text: url.text, port: 0 }
  }
  const port = await host.bind(boundAddressOf(url, configuration), url.port, security)
  const endpoint = endpointOf({ host: addressOf(url), port })
  return { text: `${url.isSecure ? 'https' : 'http'}://${endpoint}`, port }
}

/**
 * Makes `host` listen on client URLs, and returns them with their bound ports. As in etcd, a plain
 * and a secure URL with the same address share one listener.
 * @throws MetastoreError `address-unusable`
 */
export async function bindClientUrls(
  host: Host,
  urls: readonly ListenUrl[],
  options: Pick<ListenerOptions, 'configuration' | 'tls'>,
): Promise<string[]> {
  const bound: string[] = []
  for (const url of urls) {
    const isShared = sharesAddress(url, urls)
    if (url.isSecure || !isShared) bound.push((await bindUrl(host, url, options, isShared)).text)
    else if ('path' in url) bound.push(url.text)
    else bound.push(`http://${endpointOf({ host: addressOf(url), port: url.port })}`)
  }
  return bound
}

/**
 * Applies `--login-without-client-cert` to the options of the client listeners. They accept at
 * most `max` connections without a certificate in all, split evenly over listeners and threads.
 */
export function admittingLogins(
  { configuration, tls }: Pick<ListenerOptions, 'configuration' | 'tls'>,
  max: number,
): Pick<ListenerOptions, 'configuration' | 'tls'> {
  if (!configuration.loginWithoutClientCert || tls === undefined) return { configuration, tls }
  const { listenClientUrls, listenClientHttpUrls, ioThreads } = configuration
  const secureUrls = [...listenClientUrls, ...listenClientHttpUrls].filter((url) => url.isSecure)
  const maxWithoutCertificate = Math.ceil(max / secureUrls.length / (ioThreads || 1))
  return { configuration, tls: { ...tls, clients: { ...tls.clients, maxWithoutCertificate } } }
}

/** Whether one of `urls` has the address of `url`, and only one of the two is secure. */
function sharesAddress(url: ListenUrl, urls: readonly ListenUrl[]): boolean {
  return urls.some((other) => {
    if (other.isSecure === url.isSecure) return false
    if ('path' in url) return 'path' in other && other.path === url.path
    if ('path' in other || url.port === 0) return false
    return other.port === url.port && addressOf(other) === addressOf(url)
  })
}

/**
 * Checks that all listen addresses can be bound, so that a port conflict fails startup before any
 * data is modified. Scripts take an open port for a member that serves, so only an address in doubt
 * is listened on, which leaves the verdict and its reason to the operating system.
 * @throws MetastoreError `address-unusable`
 */
export async function checkAddresses(configuration: MemberConfiguration): Promise<void> {
  const listeners = new Listeners({
    accept: (socket) => socket.destroy(),
    onError: () => {},
    reusesPorts: configuration.reusesPorts,
  })
  const places = requiredUrls(configuration).map(
    (url): Place =>
      'path' in url ? url : { host: boundAddressOf(url, configuration), port: url.port },
  )
  try {
    for (const [at, place] of places.entries()) {
      const isAlone = places.every((other, index) => index === at || !overlap(place, other))
      if (isAlone && (await isFree(place))) continue
      if ('path' in place) await listeners.listenOnSocket(place.path)
      else await listeners.listen(place.host, place.port)
    }
  } finally {
    await listeners.close()
  }
}

type Place = Pick<HostUrl, 'host' | 'port'> | Pick<SocketUrl, 'path'>

function isFree(place: Place): Promise<boolean> {
  return 'path' in place ? isSocketPathFree(place.path) : isPortFree(place.host, place.port)
}

function overlap(a: Place, b: Place): boolean {
  if ('path' in a) return 'path' in b && resolve(a.path) === resolve(b.path)
  if ('path' in b || a.port !== b.port) return false
  return covers(a.host, b.host) || covers(b.host, a.host)
}

function covers(host: string, other: string): boolean {
  if (host === '0.0.0.0') return !other.includes(':')
  return host === other || host === '::' || host === allAddresses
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
