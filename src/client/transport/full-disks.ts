import { hasCode } from '../../base/errors/errors.js'
import type { Clock } from '../../base/time/clock.js'

/** While all disks are full, a client goes round the servers only once in this time. */
const roundMs = 10_000

/** Decides when a client leaves a member that has rejected a write because its own disk is full. */
export class FullDisks {
  readonly #clock: Clock
  readonly #left = new WeakSet<object>()
  #round = { endMs: Number.NEGATIVE_INFINITY, moves: 0 }

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Whether to leave the connection, and send the write that got `error` to the next server. */
  leaves(connection: object, error: unknown, serverCount: number): boolean {
    // Without the field, the whole cluster is full, or it is etcd, which may have applied the write.
    if (!hasCode(error, 'no-space') || error.fields?.isOwnDisk !== true) return false
    if (this.#left.has(connection)) return true
    const nowMs = this.#clock.nowMs()
    if (nowMs >= this.#round.endMs) this.#round = { endMs: nowMs + roundMs, moves: 0 }
    if (this.#round.moves >= serverCount - 1) return false
    this.#round.moves++
    this.#left.add(connection)
    return true
  }
}
