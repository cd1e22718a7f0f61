import { isWithinShare } from '../budgets/shared-limit.js'

/** The last of a disk has to last until an operator reacts, so a topic may take only a quarter. */
const weight = 1 / 3

/**
 * Rations the last space of a disk among topics. Each one's limit shrinks with what is left, so the
 * one that has added most is rejected first, and a slower one still finds room.
 */
export class SpaceShares {
  readonly #added = new Map<number, number>()

  /** Charges `bytes` of the `roomBytes` that are left, unless that exceeds the topic's share. */
  take(topicId: number, bytes: number, roomBytes: number): boolean {
    const added = (this.#added.get(topicId) ?? 0) + bytes
    if (!isWithinShare(added, roomBytes - bytes, weight)) return false
    this.#added.set(topicId, added)
    return true
  }

  /** Call once space is no longer short. */
  clear(): void {
    this.#added.clear()
  }
}
