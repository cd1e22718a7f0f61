import { isMajority } from '../../../base/majority.js'
import type { ImpairedReplica } from '../../../wire/index.js'
import type { BrokerContext, BrokerPeers } from '../context.js'
import { hostsOf, type TopicMetadata } from '../metadata/metadata-schema.js'

/** The time for a broker that is reachable again to start its replicas, and for a rebuild to notice. */
const returnMs = 10_000

type AbsentBrokersOptions = Pick<BrokerContext, 'store' | 'clock'> & Pick<BrokerPeers, 'reaches'>

/**
 * The brokers that are down or have only just returned. A replica cannot tell them from those that
 * were removed, so it reports itself as lost in both cases.
 */
export class AbsentBrokers {
  readonly #options: AbsentBrokersOptions
  /** When each was last unreachable. */
  readonly #missedMs = new Map<bigint, number>()

  constructor(options: AbsentBrokersOptions) {
    this.#options = options
  }

  /** Must be called regularly. */
  sample(brokers: Iterable<bigint>): void {
    const { clock, reaches } = this.#options
    const nowMs = clock.nowMs()
    for (const id of brokers) if (!reaches(id)) this.#missedMs.set(id, nowMs)
    for (const [id, atMs] of this.#missedMs) if (nowMs - atMs >= returnMs) this.#missedMs.delete(id)
  }

  has(id: bigint): boolean {
    const { store, reaches } = this.#options
    return !store.status.wasRemoved(id) && (!reaches(id) || this.#missedMs.has(id))
  }

  /** Whether the damaged replicas can be rebuilt if those on the absent brokers are intact. */
  mayRestore(
    topic: TopicMetadata,
    partition: number,
    impaired: readonly ImpairedReplica[],
  ): boolean {
    const isGone = (id: bigint): boolean =>
      this.#options.store.status.wasRemoved(id) ||
      impaired.some(({ brokerId, condition }) => brokerId === id && condition !== 'out-of-space')
    const isBeyondRepair = [topic.partitions[partition], topic.moves.get(partition)].some(
      (replicas = []) =>
        replicas.length > 0 && isMajority(replicas.filter(isGone).length, replicas.length),
    )
    return !isBeyondRepair && hostsOf(topic, partition).some((id) => this.has(id) && !isGone(id))
  }
}
