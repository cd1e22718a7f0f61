// Decides which check each of the two threads runs next.

import { type ClientId, identityOf } from '../base/budgets/fair-queue.js'
import type { ByteString } from '../base/encoding/bytes.js'
import type { Clock } from '../base/time/clock.js'
import { ruleLimits } from '../domain/rules/rule-limits.js'

/** A check is slow from this much CPU time. */
export const slowCheckMs = 400
const halfLifeMs = 10_000

/** The main thread runs any check. The spare one is kept available for quick ones. */
export type ThreadRole = 'main' | 'spare'

export interface QueuedCheck {
  readonly prefix: ByteString
  readonly client: ClientId
  /** It is too large or too slow for the spare thread. */
  readonly needsMain: boolean
  /** The thread that has its settings, for as long as it waits for that one. */
  readonly home?: ThreadRole | undefined
}

interface Usage {
  /** The CPU time of all checks, decayed until `atMs`. */
  readonly totalMs: number
  readonly atMs: number
  readonly lastMs: number
}

/**
 * Orders checks by the CPU time that their users and prefixes have had lately. A `FairQueue` would
 * not do: a prefix has one check at a time, so it is rarely waiting when its cost becomes known.
 */
export class CheckQueue<Check extends QueuedCheck> {
  readonly #clock: Clock
  /** In order of arrival. */
  readonly waiting: Set<Check> = new Set()
  /** A check runs on after its caller has left, so a prefix is limited to one thread. */
  readonly #running = new Set<ByteString>()
  /** Both least recently used first. */
  readonly #byPrefix = new Map<ByteString, Usage>()
  readonly #byIdentity = new Map<string, Usage>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  next(role: ThreadRole): Check | undefined {
    let best: Check | undefined
    let bestRank = Number.POSITIVE_INFINITY
    for (const check of this.waiting) {
      const rank = this.#rankOf(check, role)
      if (rank >= bestRank) continue
      best = check
      bestRank = rank
    }
    return best
  }

  start(check: Check): void {
    this.waiting.delete(check)
    this.#running.add(check.prefix)
  }

  finish({ prefix, client }: Check, cpuMs: number): void {
    this.#running.delete(prefix)
    this.#charge(this.#byPrefix, prefix, cpuMs)
    this.#charge(this.#byIdentity, identityOf(client), cpuMs)
  }

  /** The lowest runs first. Infinity if the thread may not run the check now. */
  #rankOf({ prefix, client, needsMain, home }: Check, role: ThreadRole): number {
    const ofPrefix = this.#byPrefix.get(prefix)
    const onlyRole = needsMain || (ofPrefix?.lastMs ?? 0) >= slowCheckMs ? 'main' : home
    if (this.#running.has(prefix) || (onlyRole ?? role) !== role) return Number.POSITIVE_INFINITY
    const ofUser = this.#recentMs(this.#byIdentity.get(identityOf(client)))
    // Usage decays while a check waits, so none starves.
    if (role === 'main') return ofUser + this.#recentMs(ofPrefix)
    return ofUser + (ofPrefix?.lastMs ?? slowCheckMs)
  }

  #recentMs(usage: Usage | undefined): number {
    if (usage === undefined) return 0
    return usage.totalMs / 2 ** ((this.#clock.nowMs() - usage.atMs) / halfLifeMs)
  }

  #charge(usages: Map<string, Usage>, name: string, lastMs: number): void {
    const totalMs = this.#recentMs(usages.get(name)) + lastMs
    usages.delete(name)
    usages.set(name, { totalMs, atMs: this.#clock.nowMs(), lastMs })
    const [oldest = ''] = usages.keys()
    if (usages.size > ruleLimits.prefixes) usages.delete(oldest)
  }
}
