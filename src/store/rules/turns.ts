import {
  type CancelSignal,
  type CancelSource,
  withLinkedSource,
} from '../../base/async/cancel-signal.js'
import type { ByteString } from '../../base/encoding/bytes.js'
import { type Clock, pause } from '../../base/time/clock.js'
import type { Attempt } from '../mvcc/index.js'

/** How long the others wait for a member, which may have given up or stopped. */
const turnMs = 500

interface Queue {
  /** The members whose last attempt was a conflict, oldest first. */
  readonly members: bigint[]
  turnEndMs: number
}

/**
 * Lets a member that lost a race for a prefix go next. The leader learns of each write first, so it
 * would otherwise win every race. Turns are advisory: only apply keeps a prefix valid.
 */
export class Turns {
  readonly #clock: Clock
  readonly #memberId: bigint
  readonly #queues = new Map<ByteString, Queue>()
  readonly #sleepers = new Set<CancelSource>()

  constructor(clock: Clock, memberId: bigint) {
    this.#clock = clock
    this.#memberId = memberId
  }

  record({ memberId, prefixes, isConflict }: Attempt): void {
    for (const prefix of prefixes) {
      const queue = this.#queueOf(prefix)
      if (queue !== undefined) this.#update(queue, memberId, isConflict)
      else if (isConflict) this.#addQueue(prefix, memberId)
    }
    for (const sleeper of this.#sleepers) sleeper.abort(undefined)
  }

  /** Waits for the other members that are ahead for these prefixes, or until `signal` aborts. */
  async wait(prefixes: readonly ByteString[], signal: CancelSignal | undefined): Promise<void> {
    for (const prefix of prefixes) {
      // A member that keeps losing renews its turn, so the wait has a bound of its own.
      const endMs = this.#clock.nowMs() + turnMs * (this.#queueOf(prefix)?.members.length ?? 0)
      while (!signal?.aborted) {
        const queue = this.#queueOf(prefix)
        if (queue === undefined || queue.members[0] === this.#memberId) break
        const leftMs = Math.min(queue.turnEndMs, endMs) - this.#clock.nowMs()
        if (leftMs <= 0) break
        await this.#sleep(leftMs, signal)
      }
    }
  }

  /** Ends all turns. */
  clear(): void {
    this.#queues.clear()
    for (const sleeper of this.#sleepers) sleeper.abort(undefined)
  }

  #update(queue: Queue, memberId: bigint, isConflict: boolean): void {
    const place = queue.members.indexOf(memberId)
    if (place === 0) queue.turnEndMs = this.#clock.nowMs() + turnMs
    if (isConflict && place < 0) queue.members.push(memberId)
    if (!isConflict && place >= 0) queue.members.splice(place, 1)
  }

  /** Also drops the queues that have expired. */
  #addQueue(prefix: ByteString, memberId: bigint): void {
    for (const other of this.#queues.keys()) this.#queueOf(other)
    this.#queues.set(prefix, { members: [memberId], turnEndMs: this.#clock.nowMs() + turnMs })
  }

  /** Returns undefined if no member is left once the expired turns are removed. */
  #queueOf(prefix: ByteString): Queue | undefined {
    const queue = this.#queues.get(prefix)
    if (queue === undefined) return undefined
    while (queue.members.length > 0 && queue.turnEndMs <= this.#clock.nowMs()) {
      queue.members.shift()
      queue.turnEndMs += turnMs
    }
    if (queue.members.length > 0) return queue
    this.#queues.delete(prefix)
    return undefined
  }

  #sleep(durationMs: number, signal: CancelSignal | undefined): Promise<void> {
    return withLinkedSource(signal, async (sleeper) => {
      this.#sleepers.add(sleeper)
      await pause(this.#clock, durationMs, sleeper)
      this.#sleepers.delete(sleeper)
    })
  }
}
