import { FairBudget } from '../../base/budgets/fair-budget.js'
import type { ByteString } from '../../base/encoding/bytes.js'
import { laneFull } from './rule-errors.js'
import type { QueuedWrite, QueueLoad, WaitingRoom } from './waiting-room.js'

interface Lane {
  readonly slot: FairBudget
  readonly load: QueueLoad
}

/**
 * Admits one write at a time to each prefix with a schema, so that the writes of one member do not
 * invalidate each other's checks. Waiting clients take turns.
 */
export class Lanes {
  readonly #room: WaitingRoom
  /** Only the lanes that are in use. */
  readonly #lanes = new Map<ByteString, Lane>()

  constructor(room: WaitingRoom) {
    this.#room = room
  }

  /**
   * Holds the lanes while `work` runs. `prefixes` must be sorted, which rules out deadlock.
   * @throws MetastoreError `prefix-queue-full`, and the errors of {@link FairBudget.acquire}
   */
  async run<T>(
    prefixes: readonly ByteString[],
    write: QueuedWrite,
    work: () => Promise<T>,
  ): Promise<T> {
    const held = new Map<ByteString, Lane>()
    try {
      for (const prefix of prefixes) {
        const lane = this.#lanes.get(prefix) ?? this.#addLane(prefix)
        if (!this.#room.hasRoom(lane.load, write)) throw laneFull(prefix)
        const turn = lane.slot.acquire(1, write)
        if (turn !== undefined) await this.#room.wait(lane.load, write, turn)
        held.set(prefix, lane)
      }
      return await work()
    } finally {
      for (const [prefix, lane] of held) this.#leave(prefix, lane)
    }
  }

  /** Rejects the writes that wait for these lanes, or for any. */
  rejectWaiting(error: unknown, prefixes: Iterable<ByteString> = this.#lanes.keys()): void {
    for (const prefix of prefixes) this.#lanes.get(prefix)?.slot.rejectWaiting(error)
  }

  #addLane(prefix: ByteString): Lane {
    const lane = { slot: new FairBudget(1), load: { writes: 0, bytes: 0 } }
    this.#lanes.set(prefix, lane)
    return lane
  }

  #leave(prefix: ByteString, { slot }: Lane): void {
    slot.release(1)
    if (slot.used === 0) this.#lanes.delete(prefix)
  }
}
