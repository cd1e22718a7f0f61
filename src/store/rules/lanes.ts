import { FairBudget } from '../../base/budgets/fair-budget.js'
import type { ByteString } from '../../base/encoding/bytes.js'
import type { KeySet } from '../mvcc/key-set.js'
import { laneFull } from './rule-errors.js'
import type { QueuedWrite, QueueLoad, WaitingRoom } from './waiting-room.js'

export interface LaneWrite extends QueuedWrite {
  /** The keys that it could change. */
  readonly keys?: KeySet
}

type User = Pick<LaneWrite, 'keys'>

interface Lane {
  /** Held by the write at the head of the queue. */
  readonly head: FairBudget
  /** Held by the write that runs. Only the heads of queues wait for it. */
  readonly slot: FairBudget
  readonly load: QueueLoad
  /** The writes that need the lane, wherever they wait. */
  readonly users: Set<User>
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
   * Holds the lanes while `work` runs. A write passes through their queues one by one, and takes the
   * slots only at the head of the last, so the backlog of one lane holds up no other. `prefixes`
   * must be sorted, which rules out deadlock. `work` must call `holdAll` to get the slots of
   * {@link enclosingPrefixes}, which it shares with the writes under other inner prefixes.
   * @throws MetastoreError `prefix-queue-full`, and the errors of {@link FairBudget.acquire}
   */
  async run<T>(
    prefixes: readonly ByteString[],
    write: LaneWrite,
    work: (holdAll: () => Promise<void>) => Promise<T>,
  ): Promise<T> {
    const user = { ...write }
    const lanes = new Map(prefixes.map((prefix) => [prefix, this.#join(prefix, user)]))
    const held: FairBudget[] = []
    try {
      for (const [prefix, { head, load }] of lanes) {
        held.pop()?.release(1)
        if (!this.#room.hasRoom(load, write)) throw laneFull(prefix)
        const turn = head.acquire(1, write)
        if (turn !== undefined) await this.#room.wait(load, write, turn)
        held.push(head)
      }
      const slots = Array.from(lanes.values(), ({ slot }) => slot)
      const holdAllBut = async (count: number): Promise<void> => {
        for (const slot of slots.splice(count).reverse()) {
          await slot.acquire(1, write)
          held.push(slot)
        }
      }
      await holdAllBut(enclosingPrefixes(prefixes).length)
      return await work(() => holdAllBut(0))
    } finally {
      for (const budget of held) budget.release(1)
      for (const [prefix, lane] of lanes) {
        lane.users.delete(user)
        if (lane.users.size === 0) this.#lanes.delete(prefix)
      }
    }
  }

  isBusy(prefix: ByteString): boolean {
    return this.#lanes.has(prefix)
  }

  /** Whether a write that holds or awaits the lane could change one of these keys. */
  mayChange(prefix: ByteString, keys: KeySet): boolean {
    const overlaps = (user: User) => keys.ranges.some((range) => user.keys?.overlaps(range))
    const users = this.#lanes.get(prefix)?.users.values()
    return users?.some(overlaps) ?? false
  }

  /** Rejects the writes that wait for these lanes, or for any. */
  rejectWaiting(error: unknown, prefixes: Iterable<ByteString> = this.#lanes.keys()): void {
    for (const prefix of prefixes) {
      const lane = this.#lanes.get(prefix)
      lane?.head.rejectWaiting(error)
      lane?.slot.rejectWaiting(error)
    }
  }

  #join(prefix: ByteString, user: User): Lane {
    const lane = this.#lanes.getOrInsertComputed(prefix, idleLane)
    lane.users.add(user)
    return lane
  }
}

/** The first of these sorted prefixes, as long as each encloses all that follow it. */
export function enclosingPrefixes(prefixes: readonly ByteString[]): ByteString[] {
  const last = prefixes.at(-1) ?? ''
  const count = prefixes.findIndex((prefix) => prefix === last || !last.startsWith(prefix))
  return prefixes.slice(0, count)
}

function idleLane(): Lane {
  const load = { writes: 0, bytes: 0 }
  return { head: new FairBudget(1), slot: new FairBudget(1), load, users: new Set() }
}
