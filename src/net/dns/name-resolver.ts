import { isIP, type LookupFunction } from 'node:net'
import { systemCodeOf } from '../../base/disk/io-errors.js'
import { excerpt } from '../../base/encoding/quoting.js'
import type { Address } from '../../base/network/address.js'
import type { Clock, Timer } from '../../base/time/clock.js'
import { canceled, DnsQueries, isAbsent, notFound, timedOut } from './dns-queries.js'
import { type NameSources, systemNameSources } from './name-sources.js'
import {
  addressesInHosts,
  canonicalName,
  hasOtherSource,
  searchNames,
  serverOrder,
} from './system-files.js'

/** How long to wait for IPv6 addresses once IPv4 addresses are known, and the reverse. */
const ipv6GraceMs = 50
const ipv4GraceMs = 1000

const reasons: Readonly<Record<string, string>> = {
  [notFound]: 'no such name',
  [timedOut]: 'the name server did not respond',
  [canceled]: 'the lookup was canceled',
  ECONNREFUSED: 'the name server is unreachable',
  ESERVFAIL: 'the name server failed (SERVFAIL)',
  EREFUSED: 'the name server rejected the query (REFUSED)',
  ENOTIMP: 'the name server does not support the query (NOTIMP)',
}

/**
 * Resolves names as Go does: from the hosts file, then from DNS with the search domains.
 * `dns.lookup` runs only two lookups at a time and blocks process exit until they return, so a name
 * that gets no response would delay all others.
 */
export class NameResolver {
  readonly #clock: Clock
  readonly #sources: NameSources
  readonly #lookups = new Map<string, Promise<readonly string[]>>()
  readonly #running = new Set<DnsQueries>()
  readonly #expiries = new Set<Timer>()
  #turn = 0
  #isClosed = false

  constructor(clock: Clock, sources: NameSources = systemNameSources) {
    this.#clock = clock
    this.#sources = sources
  }

  /** For the `lookup` option of `net.connect`. */
  readonly lookup: LookupFunction = (host, { all }, callback) => {
    this.addressesOf(host).then(
      (addresses) => {
        const found = addresses.map((address) => ({ address, family: isIP(address) }))
        if (all) callback(null, found)
        else callback(null, found[0]?.address ?? '', found[0]?.family)
      },
      (error: Error) => callback(error, ''),
    )
  }

  /**
   * Returns at least one IP address, IPv4 first. Concurrent callers share one lookup. Its result is
   * reused for twice as long as it took, so that a caller that timed out succeeds when it retries.
   */
  addressesOf(host: string): Promise<readonly string[]> {
    if (isIP(host) !== 0) return Promise.resolve([host])
    const shared = this.#lookups.get(host)
    if (shared !== undefined) return shared
    const startMs = this.#clock.nowMs()
    const lookup = this.#find(host).then(
      (addresses) => {
        this.#forgetAfter(host, 2 * (this.#clock.nowMs() - startMs))
        return addresses.toSorted((left, right) => isIP(left) - isIP(right))
      },
      (error: unknown) => {
        this.#lookups.delete(host)
        throw error
      },
    )
    this.#lookups.set(host, lookup)
    return lookup
  }

  /** Returns the targets of a name's SRV records, without trailing dots. */
  async servicesOf(name: string): Promise<readonly Address[]> {
    const records = await this.#search(name, (queries, each) =>
      queries.ask((client) => client.resolveSrv(each)),
    )
    return records.map(({ name: target, port }) => ({ host: target.replace(/\.$/, ''), port }))
  }

  /** Cancels all DNS queries, which would keep the process alive. Idempotent. */
  close(): void {
    this.#isClosed = true
    for (const queries of this.#running) queries.cancel()
    for (const timer of this.#expiries) timer.cancel()
  }

  #forgetAfter(host: string, delayMs: number): void {
    if (this.#isClosed) return
    const timer = this.#clock.schedule(delayMs, () => {
      this.#expiries.delete(timer)
      this.#lookups.delete(host)
    })
    this.#expiries.add(timer)
  }

  async #find(host: string): Promise<readonly string[]> {
    const sources = this.#sources
    if (!sources.usesFiles) return sources.systemLookup(host)
    const listed = addressesInHosts(await sources.hosts(), host)
    if (listed.length > 0) return listed
    // RFC 6761 reserves these names for loopback.
    if (/(^|\.)localhost$/.test(canonicalName(host))) return ['127.0.0.1', '::1']
    try {
      return await this.#search(host, (queries, name) => this.#queryAddresses(queries, name))
    } catch (error) {
      // getaddrinfo would wait for the same silent name server.
      if (systemCodeOf(error) === timedOut) throw error
      if (!hasOtherSource(await sources.nameServiceSwitch(), host) || this.#isClosed) throw error
      return sources.systemLookup(host)
    }
  }

  /** Returns the records of the first name in the search order that has any. */
  async #search<T>(
    name: string,
    query: (queries: DnsQueries, name: string) => Promise<T[]>,
  ): Promise<T[]> {
    const settings = await this.#sources.settings()
    const servers = serverOrder(settings, this.#turn++)
    let code = notFound
    for (const each of searchNames(name, settings)) {
      if (this.#isClosed) break
      const queries = new DnsQueries(this.#clock, this.#sources, servers, settings.timeoutMs)
      this.#running.add(queries)
      try {
        const records = await query(queries, each)
        if (records.length > 0) return records
      } catch (error) {
        if (code !== timedOut && !isAbsent(error)) code = systemCodeOf(error) ?? code
      } finally {
        this.#running.delete(queries)
        queries.cancel()
      }
    }
    if (this.#isClosed) code = canceled
    const message = `cannot resolve ${excerpt(name)}: ${reasons[code] ?? code}`
    throw Object.assign(new Error(message), { code })
  }

  /** Some name servers never respond for one of the two address families. */
  async #queryAddresses(queries: DnsQueries, name: string): Promise<string[]> {
    const addresses: string[] = []
    const errors: unknown[] = []
    const timers: Timer[] = []
    await new Promise<unknown>((resolve) => {
      const collect = async (query: Promise<string[]>, graceMs: number): Promise<void> => {
        try {
          addresses.push(...(await query))
          if (addresses.length > 0) timers.push(this.#clock.schedule(graceMs, () => resolve(true)))
        } catch (error) {
          if (!isAbsent(error)) errors.push(error)
        }
      }
      const ipv4 = collect(
        queries.ask((client) => client.resolve4(name)),
        ipv6GraceMs,
      )
      const ipv6 = collect(
        queries.ask((client) => client.resolve6(name)),
        ipv4GraceMs,
      )
      void Promise.all([ipv4, ipv6]).then(resolve)
    })
    for (const timer of timers) timer.cancel()
    if (addresses.length === 0 && errors.length > 0) throw errors[0]
    return addresses
  }
}
