import type { Metadata } from '../metadata/metadata.js'
import { groupIdOf, type TopicMetadata } from '../metadata/metadata-schema.js'

/** Knows how many replicas a partition should have by now, which a resize raises only as it completes. */
export class WantedReplicas {
  /** Idempotent. */
  readonly close: () => void
  readonly #metadata: Pick<Metadata, 'lineages'>
  /** Each topic's replication factor when it last had no moves, keyed by name. */
  readonly #settled = new Map<string, number>()

  constructor(metadata: Metadata) {
    this.#metadata = metadata
    this.close = metadata.observe({
      topicChanged: ({ name, moves, replicationFactor }) => {
        if (moves.size === 0) this.#settled.set(name, replicationFactor)
      },
      leaderChanged: () => {},
    })
  }

  /** A cluster of fewer `voters` than the replication factor has no place for more. */
  of(topic: TopicMetadata, partition: number, voters: number): number {
    const wanted = Math.min(topic.replicationFactor, voters)
    if (!topic.moves.has(partition)) return wanted
    // A move that began before this member started counts as a resize, unless a recovery may have caused it.
    const wasRecovered = this.#metadata.lineages.has(groupIdOf(topic.id, partition))
    return Math.min(wanted, this.#settled.get(topic.name) ?? (wasRecovered ? wanted : 0))
  }

  /** Forgets the topics that were deleted. */
  keepOnly(topics: ReadonlyMap<string, unknown>): void {
    for (const name of this.#settled.keys()) if (!topics.has(name)) this.#settled.delete(name)
  }
}
