import { topicIdOf } from './metadata-schema.js'

/** A map keyed by group ID that finds a topic's groups without scanning the others. */
export class GroupsByTopic<Value> {
  readonly #topics = new Map<number, Map<bigint, Value>>()

  of(topicId: number): ReadonlyMap<bigint, Value> {
    return this.#topics.get(topicId) ?? new Map()
  }

  set(id: bigint, value: Value): void {
    this.#topics.getOrInsertComputed(topicIdOf(id), () => new Map()).set(id, value)
  }

  delete(id: bigint): void {
    const groups = this.#topics.get(topicIdOf(id))
    if (groups?.delete(id) === true && groups.size === 0) this.#topics.delete(topicIdOf(id))
  }
}
