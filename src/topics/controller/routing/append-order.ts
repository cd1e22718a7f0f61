import {
  type CancelSignal,
  type CancelSource,
  withLinkedSource,
} from '../../../base/async/cancel-signal.js'
import type { Claimant, FairBudget } from '../../../base/budgets/fair-budget.js'
import { identityOf, programClient } from '../../../base/budgets/fair-queue.js'
import { SharedLimit } from '../../../base/budgets/shared-limit.js'
import { hasCode } from '../../../base/errors/errors.js'
import { type Clock, pause } from '../../../base/time/clock.js'
import type { AppendRequest, AppendResponse } from '../../../wire/index.js'
import { maxAppendsInFlight } from '../../partitions/records/producers.js'

/** How long an append waits while none of its missing predecessors is stored or arriving. */
const maxGapMs = 10_000
/** Used if the request states no timeout. Our own client states none, although it may have a short one. */
const defaultGapMs = 250
/** Predecessors may go through other members, which only a resend reveals. */
const minResendDelayMs = 50
const maxResendDelayMs = 2000
/** The part of the request memory that one identity's early appends keep while others wait for it. */
const maxMemoryShare = 1 / 4

type Origin = Pick<AppendRequest, 'topic' | 'partition' | 'producerId' | 'sequence' | 'records'>
type Send = () => Promise<AppendResponse>

export interface OrderOptions extends Pick<Claimant, 'client'> {
  readonly signal?: CancelSignal
  /** The client's timeout. Half of it is left for reporting a gap. */
  readonly timeoutMs?: number | undefined
  /** See `CallContext.watchUploads`. */
  readonly watchUploads?: () => (() => boolean) | undefined
}

interface Append {
  readonly origin: Origin
  readonly identity: string
  /** The size of its records, once it has turned out to be early. */
  earlyBytes?: number
  /** Whether its predecessor was sent, or has settled, since its own last attempt began. */
  isDue: boolean
  predecessorError?: unknown
  /** Aborted to end its wait. */
  wait?: CancelSource
}

interface Gap {
  /** The sequence number that the partition expects. */
  expected: number
  /** The time of the last progress. */
  sinceMs: number
  readonly deadlineMs: number
  isUploading?: (() => boolean) | undefined
}

/**
 * Restores the order of a producer's concurrent appends. HTTP/2 interleaves requests, so a small
 * one overtakes a large one, and each is resent on its own after a leader change. Only the
 * partition knows which is next, so an append is sent at once and waits only if it is rejected.
 */
export class AppendOrder {
  readonly #clock: Clock
  readonly #inFlight = new Map<string, Append>()
  readonly #requestMemory: FairBudget
  /** Only counts: an early append may keep its memory for as long as nobody else needs it. */
  readonly #early = new SharedLimit(Number.POSITIVE_INFINITY)

  constructor(clock: Clock, requestMemory: FairBudget) {
    this.#clock = clock
    this.#requestMemory = requestMemory
  }

  /** Calls `send`, and again for as long as the append may have overtaken its predecessors. */
  async append(origin: Origin, send: Send, options: OrderOptions): Promise<AppendResponse> {
    if (origin.producerId === 0n) return send()
    const identity = identityOf(options.client ?? programClient)
    const append: Append = { origin, identity, isDue: true }
    const key = keyOf(origin, 0)
    this.#inFlight.set(key, append)
    let failure: unknown
    try {
      return await this.#sendInOrder(append, send, options)
    } catch (error) {
      failure = error
      throw error
    } finally {
      if (append.earlyBytes !== undefined) this.#early.release(identity, append.earlyBytes)
      // The producer's own retry may have taken its place.
      if (this.#inFlight.get(key) === append) {
        this.#inFlight.delete(key)
        this.#wakeSuccessor(origin, failure)
      }
    }
  }

  async #sendInOrder(append: Append, send: Send, options: OrderOptions): Promise<AppendResponse> {
    const { signal, timeoutMs = Number.POSITIVE_INFINITY } = options
    const gap: Gap = { expected: -1, sinceMs: 0, deadlineMs: this.#clock.nowMs() + timeoutMs / 2 }
    for (;;) {
      try {
        return await this.#attempt(append, send)
      } catch (error) {
        const expected = missingSequence(error, append.origin)
        if (expected === undefined) throw error
        this.#countAsEarly(append)
        if (expected > gap.expected) Object.assign(gap, { expected, sinceMs: this.#clock.nowMs() })
        if (!append.isDue && !this.#hasPredecessor(append)) {
          if (!mayBeEarly(append, expected) || !(await this.#waitForGap(append, gap, options)))
            throw error
        }
        await this.#followPredecessor(append, signal)
        if (signal?.aborted) throw error
      }
    }
  }

  #attempt(append: Append, send: Send): Promise<AppendResponse> {
    const sent = send()
    // Successors follow at once, to share a commit, unless this attempt only probes a gap.
    if (append.isDue && append.predecessorError === undefined) this.#wakeSuccessor(append.origin)
    append.isDue = false
    return sent
  }

  /** Waits for a predecessor on this member, whose own wait is bounded. */
  async #followPredecessor(append: Append, signal: CancelSignal | undefined): Promise<void> {
    while (!append.isDue && this.#hasPredecessor(append) && !signal?.aborted) {
      await this.#wait(append, maxResendDelayMs, signal)
    }
    // The producer must resend both, so it gets the same temporary error for both.
    const { predecessorError } = append
    if (hasCode(predecessorError, 'leader-failed', 'partition-leaderless')) throw predecessorError
  }

  /** Waits until a resend is due. Returns false if it is time to report the gap. */
  async #waitForGap(append: Append, gap: Gap, options: OrderOptions): Promise<boolean> {
    const { signal, timeoutMs } = options
    gap.isUploading ??= options.watchUploads?.()
    while (gap.isUploading?.() && !signal?.aborted && !this.#crowdsOut(append)) {
      await this.#wait(append, minResendDelayMs, signal)
      gap.sinceMs = this.#clock.nowMs()
      if (append.isDue) return true
    }
    const nowMs = this.#clock.nowMs()
    const gapMs = timeoutMs === undefined ? defaultGapMs : maxGapMs
    const leftMs = Math.min(gap.deadlineMs, gap.sinceMs + gapMs) - nowMs
    if (leftMs <= 0 || this.#crowdsOut(append)) return false
    const delayMs = Math.max(minResendDelayMs, nowMs - gap.sinceMs)
    await this.#wait(append, Math.min(delayMs, maxResendDelayMs, leftMs), signal)
    return true
  }

  #countAsEarly(append: Append): void {
    if (append.earlyBytes !== undefined) return
    append.earlyBytes = append.origin.records.reduce((sum, { length }) => sum + length, 0)
    this.#early.tryTake(append.identity, append.earlyBytes)
  }

  #crowdsOut({ identity }: Append): boolean {
    const { waitingCount, capacity } = this.#requestMemory
    return waitingCount > 0 && this.#early.heldBy(identity) > capacity * maxMemoryShare
  }

  #wait(append: Append, delayMs: number, signal: CancelSignal | undefined): Promise<void> {
    return withLinkedSource(signal, (source) => {
      append.wait = source
      return pause(this.#clock, delayMs, source)
    })
  }

  #hasPredecessor({ origin }: Append): boolean {
    return this.#inFlight.has(keyOf(origin, -1))
  }

  #wakeSuccessor(origin: Origin, error?: unknown): void {
    const successor = this.#inFlight.get(keyOf(origin, 1))
    if (successor === undefined) return
    successor.isDue = true
    successor.predecessorError = error
    successor.wait?.abort(undefined)
  }
}

/** The first sequence number that the partition lacks, if `error` rejects the append for a gap. */
function missingSequence(error: unknown, { sequence }: Origin): number | undefined {
  if (!hasCode(error, 'sequence-out-of-order')) return undefined
  const expected = error.fields?.expectedSequence
  return expected !== undefined && expected < sequence ? expected : undefined
}

/** Whether the appends from `expected` on may still be on their way. */
function mayBeEarly({ origin, predecessorError }: Append, expected: number): boolean {
  return predecessorError === undefined && origin.sequence - expected < maxAppendsInFlight
}

function keyOf({ topic, partition, producerId, sequence }: Origin, distance: number): string {
  return `${partition}/${producerId}/${sequence + distance}/${topic}`
}
