import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import type { Job } from '../../../base/async/jobs.js'
import { essentialTopicController, program } from '../../../base/caller.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import type { Logger } from '../../../base/logging/logger.js'
import { isMajority } from '../../../base/majority.js'
import { isInEveryQuorum, isQuorumless, type Seed } from '../../partitions/recovery/quorumless.js'
import { startBrokerJob } from '../broker-jobs.js'
import type { BrokerContext } from '../context.js'
import type { Metadata } from '../metadata/metadata.js'
import {
  groupIdOf,
  hostsOf,
  partitionOf,
  type TopicMetadata,
  topicIdOf,
  topicKey,
  withMoves,
  withReplicas,
} from '../metadata/metadata-schema.js'
import { ReplicaLimits } from './replica-limits.js'

interface QuorumlessPartitionsOptions extends Omit<BrokerContext, 'counts'> {
  readonly metadata: Metadata
  /** A held partition is left to the recovery. */
  readonly isHeld: (id: bigint) => boolean
}

/**
 * Restarts partitions whose quorum was removed from the cluster, in two steps that each survive a
 * crash. The metadata first names one survivor as the only replica. That broker then takes over the
 * Raft group, and moves add the other replicas back.
 */
export class QuorumlessPartitions {
  readonly #options: QuorumlessPartitionsOptions
  readonly #logger: Logger
  readonly #limits: ReplicaLimits
  readonly #job: Job
  #isForcing: boolean

  /** Starts immediately. */
  constructor(options: QuorumlessPartitionsOptions) {
    this.#options = options
    this.#logger = options.logger.with({
      caller: 'topics/controller/placement/quorumless-partitions.ts',
    })
    this.#limits = new ReplicaLimits(options)
    this.#isForcing = options.store.status.isForcedStart
    this.#job = startBrokerJob('restarting a partition without a quorum', options, (signal) =>
      this.#restartAll(signal),
    )
  }

  /** Whether `--force-new-cluster` has yet to claim this member's partitions. */
  get isForcing(): boolean {
    return this.#isForcing
  }

  /** The partition's brokers that are still members. */
  survivorsOf(topic: TopicMetadata, partition: number): bigint[] {
    return hostsOf(topic, partition).filter((id) => !this.#options.store.status.wasRemoved(id))
  }

  /** Whether only an accepted loss can restart the partition, judging by its metadata. */
  needsOperator(topic: TopicMetadata, partition: number): boolean {
    const { store, metadata, isHeld } = this.#options
    if (isHeld(groupIdOf(topic.id, partition))) return false
    const replicas = topic.partitions[partition] ?? []
    const kept = replicas.filter((id) => !store.status.wasRemoved(id))
    // A move may have handed the partition to brokers that are gone.
    const leaderId =
      topic.moves.has(partition) && metadata.leaderOf(topic.name, partition)?.leaderId
    const isLeaderless =
      !isMajority(kept.length, replicas.length) ||
      (leaderId ? store.status.wasRemoved(leaderId) : false)
    return isLeaderless && this.#heirOf(topic, partition) === undefined
  }

  /**
   * Restarts a partition that has a replica here from the best one that responds. Returns false if
   * it can recover without that.
   * @throws MetastoreError `partition-not-found`, `partition-leaderless`
   */
  async acceptLoss(groupId: bigint, signal: CancelSignal): Promise<boolean> {
    const { groups, metadata } = this.#options
    await metadata.catchUp({ signal, caller: program })
    const topic = metadata.topicWithId(topicIdOf(groupId))
    if (topic === undefined) throw new MetastoreError('partition-not-found')
    const partition = partitionOf(groupId)
    const survivors = this.survivorsOf(topic, partition)
    const choose = async ({ id, configurations }: Seed): Promise<boolean> => {
      if (!survivors.includes(id) || !isQuorumless(configurations, survivors)) return false
      await this.restartFrom(id, topic, partition, signal)
      return true
    }
    const takeover = groups.takeover(groupId)
    if (takeover === undefined) {
      return groups.acceptLoss(groupId, async (seed) => void (await choose(seed)))
    }
    const seed = await takeover.findSeed(survivors)
    return seed !== undefined && choose(seed)
  }

  /**
   * Makes a broker the partition's only replica.
   * @throws MetastoreError `partition-leaderless` if its brokers have changed since `seen`
   */
  async restartFrom(
    seed: bigint,
    seen: TopicMetadata,
    partition: number,
    signal: CancelSignal,
  ): Promise<void> {
    const { metadata } = this.#options
    for (;;) {
      const topic = metadata.topicWithId(seen.id)
      if (!topic || topic.partitions[partition]?.join() !== seen.partitions[partition]?.join()) {
        throw new MetastoreError('partition-leaderless', 'the partition has changed: try again')
      }
      if (await this.#assign(topic, new Map([[partition, seed]]), signal)) return
      await metadata.catchUp({ signal, caller: program })
    }
  }

  /** Idempotent. */
  close(): Promise<void> {
    return this.#job.close()
  }

  async #restartAll(signal: CancelSignal): Promise<void> {
    await this.#options.metadata.until(() => true, signal)
    if (await this.#claimAll(signal)) this.#isForcing = false
    await this.#takeOverAll(signal)
  }

  /**
   * The last survivor restarts a partition unasked if it was one of two, and so has every
   * acknowledged record, or if the operator has chosen it with `--force-new-cluster`.
   */
  #heirOf(topic: TopicMetadata, partition: number): bigint | undefined {
    if (this.#options.isHeld(groupIdOf(topic.id, partition))) return undefined
    const replicas = topic.partitions[partition] ?? []
    const [last, another] = this.survivorsOf(topic, partition)
    if (last === undefined || another !== undefined || !replicas.includes(last)) return undefined
    const isChosen = this.#isForcing && last === this.#options.memberId
    return isChosen || (replicas.length === 2 && !topic.moves.has(partition)) ? last : undefined
  }

  /** Returns false if a concurrent change got in the way. */
  async #claimAll(signal: CancelSignal): Promise<boolean> {
    const { metadata, store, memberId } = this.#options
    if (![...metadata.brokers].some((id) => store.status.wasRemoved(id))) return true
    let isComplete = true
    for (const topic of [...metadata.topics.values()]) {
      const claimed = [...topic.partitions.keys()].filter(
        (each) => hostsOf(topic, each).length > 1 && this.#heirOf(topic, each) === memberId,
      )
      const seeds = new Map(claimed.map((each) => [each, memberId]))
      if (seeds.size > 0 && !(await this.#assign(topic, seeds, signal))) isComplete = false
    }
    return isComplete
  }

  /** The other survivors stay on as targets of a move, so that they set their records aside. */
  async #assign(
    topic: TopicMetadata,
    seeds: ReadonlyMap<number, bigint>,
    signal: CancelSignal,
  ): Promise<boolean> {
    const sole = new Map([...seeds].map(([partition, seed]) => [partition, [seed]]))
    const targets = [...seeds].map(([partition, seed]) => {
      const all = new Set([seed, ...this.survivorsOf(topic, partition)])
      // A replication factor that was just lowered must not drop a survivor with newer records.
      const size = Math.max(topic.replicationFactor, topic.partitions[partition]?.length ?? 0)
      return [partition, [...all].slice(0, size)] as const
    })
    const next = withMoves(withReplicas(topic, sole), new Map(targets))
    const revision = await this.#limits.write(
      next,
      topic,
      { signal, caller: program },
      essentialTopicController,
    )
    if (revision === undefined) return false
    const { metadata } = this.#options
    await metadata.until(() => metadata.revision >= revision, signal)
    return true
  }

  async #takeOverAll(signal: CancelSignal): Promise<void> {
    const { metadata, store, groups } = this.#options
    for (const topic of [...metadata.topics.values()]) {
      const due = [...topic.partitions.keys()].filter((each) => this.#mustTakeOver(topic, each))
      if (due.length === 0) continue
      // Stale metadata could predate a move to other brokers.
      const request = { key: topicKey(topic.name), keysOnly: true }
      const { kvs } = await store.range(request, { signal, caller: essentialTopicController })
      if (kvs[0]?.modRevision !== topic.modRevision) continue
      const partitions = due.filter((each) => this.#mustTakeOver(topic, each))
      for (const partition of partitions) {
        const term = metadata.leaderOf(topic.name, partition)?.term ?? 0
        groups.takeover(groupIdOf(topic.id, partition))?.begin(term)
      }
      const fields = { topic: topic.name, partitions: partitions.length }
      this.#logger.warn('restarting partitions from the replicas on this member', fields)
    }
  }

  #mustTakeOver(topic: TopicMetadata, partition: number): boolean {
    const { groups, memberId } = this.#options
    const replicas = topic.partitions[partition]
    if (replicas?.length !== 1 || replicas[0] !== memberId) return false
    const groupId = groupIdOf(topic.id, partition)
    if (groups.status(groupId)?.role === 'leader') return false
    const configurations = groups.takeover(groupId)?.configurations
    const survivors = this.survivorsOf(topic, partition)
    if (configurations === undefined || !isQuorumless(configurations, survivors)) return false
    // While the metadata names a removed broker, nobody has accepted the loss of its records.
    const isAccepted = survivors.length === hostsOf(topic, partition).length
    return isAccepted || isInEveryQuorum(configurations, memberId)
  }
}
