import { isWithinShare } from '../../base/budgets/shared-limit.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { includedProducers, maxProducers } from './records/producers.js'

/** The approximate memory of a remembered producer. */
const producerBytes = 300
/** Alone, a topic may use 8/9 of the memory. */
const shareWeight = 8
/** Alone, a topic's idle producers expire once it uses 2/3 of the memory. */
const expiryWeight = 2

interface CountedReplica {
  readonly topicId: number
  readonly producerCount: number
}

/**
 * Bounds the producers that all replicas of a member remember. Replicas must forget alike, whatever
 * their memory, so it is the leader that proposes to expire idle ones, and rejects new ones.
 */
export class ProducerMemory {
  readonly #capacity: number
  /** Both omit the included producers. */
  readonly #byTopic = new Map<number, number>()
  #total = 0

  constructor(capacityBytes = Number.POSITIVE_INFINITY) {
    this.#capacity = capacityBytes / producerBytes
  }

  /** Call on every tick. */
  recount(replicas: Iterable<CountedReplica>): void {
    this.#byTopic.clear()
    this.#total = 0
    for (const { topicId, producerCount } of replicas)
      if (producerCount > includedProducers) this.#add(topicId, producerCount - includedProducers)
  }

  /** Whether the topic is so close to its share that its idle producers should expire. */
  isShort(topicId: number): boolean {
    const left = Math.max(0, this.#capacity - this.#total)
    return !isWithinShare(this.#byTopic.get(topicId) ?? 0, left, expiryWeight)
  }

  /**
   * Accounts for a producer's first append to a partition.
   * @throws MetastoreError `too-many-requests`
   */
  admit({ topicId, producerCount }: CountedReplica): void {
    // In a full partition, it replaces the oldest.
    if (producerCount < includedProducers || producerCount >= maxProducers) return
    const held = this.#byTopic.get(topicId) ?? 0
    if (!isWithinShare(held + 1, this.#capacity - this.#total - 1, shareWeight)) {
      const message =
        'too many producers: the topic has used its share of the memory for them; retry in a minute, reuse producers or give the members more memory'
      throw new MetastoreError('too-many-requests', message)
    }
    this.#add(topicId, 1)
  }

  #add(topicId: number, count: number): void {
    this.#byTopic.set(topicId, (this.#byTopic.get(topicId) ?? 0) + count)
    this.#total += count
  }
}
