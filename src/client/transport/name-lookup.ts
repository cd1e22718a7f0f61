import type { LookupAddress } from 'node:dns'
import { lookup } from 'node:dns/promises'
import type { Clock } from '../../base/time/clock.js'

export type Lookup = (host: string) => Promise<readonly LookupAddress[]>

export const systemLookup: Lookup = (host) => lookup(host, { all: true })

/** How long to wait for the name server if an earlier result can be used instead. */
const refreshWaitMs = 250

/** The IP addresses of one host name, each of which may be another member. */
export class NameLookup {
  readonly #host: string
  readonly #lookup: Lookup
  readonly #clock: Clock
  #known: readonly LookupAddress[] = []
  #knownSinceMs = 0
  /** Least recently used first. */
  #used: string[] = []
  /** Shared, because a lookup cannot be canceled and occupies a thread of Node's pool. */
  #pending: Promise<void> | undefined

  constructor(host: string, lookup: Lookup, clock: Clock) {
    this.#host = host
    this.#lookup = lookup
    this.#clock = clock
  }

  /** Whether a lookup is running, with no earlier result to fall back on. */
  get isWaiting(): boolean {
    return this.#pending !== undefined && this.#known.length === 0
  }

  /** When the addresses became known: infinite while {@link isWaiting}, and 0 if they never did. */
  get knownSinceMs(): number {
    return this.isWaiting ? Number.POSITIVE_INFINITY : this.#knownSinceMs
  }

  /** At least 1. An IPv4 and an IPv6 address are taken to be the same server. */
  get serverCount(): number {
    const ipv6 = this.#known.filter(({ family }) => family === 6).length
    return Math.max(1, ipv6, this.#known.length - ipv6)
  }

  /**
   * Returns the addresses, least recently used first. If the name server is slow or failing, they
   * are those of the last successful lookup.
   */
  async addresses(): Promise<string[]> {
    const refreshed = this.#refresh()
    if (this.#known.length === 0) await refreshed
    else {
      await new Promise<void>((resolve, reject) => {
        const timer = this.#clock.schedule(refreshWaitMs, resolve)
        refreshed.then(resolve, reject).finally(() => timer.cancel())
      })
    }
    const addresses = this.#known.map(({ address }) => address)
    this.#used = this.#used.filter((address) => addresses.includes(address))
    return addresses.sort((a, b) => this.#used.indexOf(a) - this.#used.indexOf(b))
  }

  /** Makes the next connection prefer the other addresses. */
  markUsed(address: string): void {
    this.#used = [...this.#used.filter((each) => each !== address), address]
  }

  #refresh(): Promise<void> {
    this.#pending ??= this.#lookup(this.#host)
      .then(
        (found) => {
          if (this.#known.length === 0) this.#knownSinceMs = this.#clock.nowMs()
          this.#known = found
        },
        (error: NodeJS.ErrnoException) => {
          // The addresses of a deleted name may belong to someone else by now.
          if (error.code === 'ENOTFOUND') this.#known = []
          if (this.#known.length === 0) throw error
        },
      )
      .finally(() => {
        this.#pending = undefined
      })
    return this.#pending
  }
}
