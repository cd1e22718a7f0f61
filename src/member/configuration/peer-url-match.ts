import { isIP, SocketAddress } from 'node:net'
import { endpointOf } from '../../base/network/address.js'
import { type Clock, pause } from '../../base/time/clock.js'
import type { MemberConfiguration } from './configuration.js'
import { BootstrapFlagsError } from './initial-cluster.js'
import { parseAnyUrl } from './syntax/urls.js'

export interface ResolveOptions {
  /** Returns the addresses of a host name. */
  readonly lookUp: (host: string, signal?: AbortSignal) => Promise<readonly string[]>
  readonly clock: Clock
  readonly signal?: AbortSignal | undefined
}

/** As in etcd. A new pod's name often resolves only after a few seconds. */
const resolveTimeoutMs = 30_000
const retryIntervalMs = 1000

/**
 * Checks `--initial-cluster`, which matters only to a member without data.
 * @throws MetastoreError `configuration-invalid`
 */
export async function checkInitialCluster(
  { initialClusterProblem: problem, initialAdvertisePeerUrls }: MemberConfiguration,
  options: ResolveOptions,
): Promise<void> {
  if (problem === undefined) return
  const { message, unlessSameAs } = problem
  if (unlessSameAs === undefined) throw new BootstrapFlagsError(message)
  const { clock, signal } = options
  const lookUp = (host: string) => options.lookUp(host, signal)
  const endMs = clock.nowMs() + resolveTimeoutMs
  while (true) {
    const result = await comparePeerUrls(initialAdvertisePeerUrls, unlessSameAs, lookUp)
    if (result === 'same') return
    if (result === 'different') throw new BootstrapFlagsError(message)
    if (clock.nowMs() >= endMs) {
      throw new BootstrapFlagsError(`${message}; failed to resolve ${result.unresolvedHost}`)
    }
    await pause(clock, retryIntervalMs, signal)
    signal?.throwIfAborted()
  }
}

/** Compares two lists of URLs in any order: as text first, and then by resolved address. */
export async function comparePeerUrls(
  left: readonly string[],
  right: readonly string[],
  lookUp: ResolveOptions['lookUp'],
): Promise<'same' | 'different' | { readonly unresolvedHost: string }> {
  if (left.length !== right.length) return 'different'
  const without = (urls: readonly string[], others: readonly string[]) =>
    urls.filter((url) => !others.includes(url))
  const sides: string[][][] = []
  for (const urls of [without(left, right), without(right, left)]) {
    const side: string[][] = []
    for (const text of urls) {
      const url = parseAnyUrl(text)
      if (typeof url === 'string' || 'path' in url) return 'different'
      const { host, port, isSecure } = url
      const addresses = isIP(host) === 0 ? await lookUp(host).catch(() => []) : [host]
      if (addresses.length === 0) return { unresolvedHost: host }
      side.push(
        addresses.map((each) => `${isSecure} ${endpointOf({ host: canonical(each), port })}`),
      )
    }
    sides.push(side)
  }
  const [first = [], second = []] = sides
  const covers = (some: string[][], others: string[][]) => {
    const known = new Set(some.flat())
    return others.every((endpoints) => endpoints.some((endpoint) => known.has(endpoint)))
  }
  return covers(first, second) && covers(second, first) ? 'same' : 'different'
}

/** An IPv6 address has many spellings, and may stand for an IPv4 address. */
function canonical(ip: string): string {
  if (isIP(ip) !== 6) return ip
  const [address = '', ...zone] = ip.split('%')
  const shortest = new SocketAddress({ address, family: 'ipv6' }).address
  return [shortest.replace(/^::ffff:(?=.*\.)/, ''), ...zone].join('%')
}
