import type { CancelSignal } from '../../base/async/cancel-signal.js'
import { hasCode } from '../../base/errors/errors.js'
import { toHexId } from '../../base/ids.js'
import { type Broker, type Partition, type Topic, TopicConfig } from '../../wire/index.js'
import type { ClientContext } from '../context.js'
import { checkOptions } from '../values.js'
import { checkInteger, checkName, maxPartitions } from './arguments.js'
import { Consumer } from './consumer.js'
import type { ConsumerOptions } from './consumer-options.js'
import { Producer, type ProducerOptions } from './producer.js'
import { TopicCalls } from './topic-calls.js'

export interface TopicSummary {
  readonly name: string
  /** A topic that is re-created under the same name gets a new ID. */
  readonly id: number
  readonly partitionCount: number
  /** Copies of each partition. A cluster with fewer voters holds one per voter. */
  readonly replicas: number
}

export interface TopicDescription extends TopicSummary {
  /** -1 means unlimited. */
  readonly retentionMs: number
  /** Per partition. -1 means unlimited. */
  readonly retentionBytes: number
  readonly partitions: readonly PartitionDescription[]
}

export interface PartitionDescription {
  readonly partition: number
  /** The leader's member name, if a leader is known. */
  readonly leader: string | undefined
  /** Member names. */
  readonly replicas: readonly string[]
  /** The members that will hold the replicas. Present only until a move is complete. */
  readonly movingTo?: readonly string[]
  readonly isOffline: boolean
  readonly isUnderReplicated: boolean
}

export interface TopicCallOptions {
  /** Aborting rejects the call. A change that was already sent may still be applied. */
  readonly signal?: CancelSignal | undefined
}

export interface AlterTopicOptions extends TopicCallOptions {
  /** The total number of partitions, which can only grow. A new topic has 1 by default. */
  readonly partitions?: number | undefined
  /** Copies of each partition. They are added or removed in the background: see `movingTo`. */
  readonly replicas?: number | undefined
  /** Removes records older than this. -1, the default, keeps them. */
  readonly retentionMs?: number | undefined
  /** Removes a partition's oldest records beyond this size. -1, the default, keeps them. */
  readonly retentionBytes?: number | undefined
}

export interface CreateTopicOptions extends AlterTopicOptions {
  /** Copies of each partition. By default one per voter, up to 3, also as the cluster grows. */
  readonly replicas?: number | undefined
}

const alterOptions = ['partitions', 'replicas', 'retentionMs', 'retentionBytes', 'signal'] as const

/**
 * Replicated, partitioned logs. Topic names are cluster-wide, whatever the client's namespace.
 * Against etcd, requests fail with `unimplemented`.
 */
export class Topics<Value, Input = Value> {
  readonly #context: ClientContext<Value>
  readonly #calls: TopicCalls

  constructor(context: ClientContext<Value>) {
    this.#context = context
    this.#calls = new TopicCalls(context.connection.rpc)
  }

  /**
   * Creates a topic and waits for its partitions to elect leaders. Succeeds if it already exists
   * with the same partition and replica counts, and fails with `topic-exists` if they differ.
   * Without `replicas`, an existing topic may have any replica count.
   */
  create(name: string, options: CreateTopicOptions = {}): Promise<TopicDescription> {
    return this.#context.run(async () => {
      checkOptions(options, ...alterOptions)
      checkChange(name, options)
      const { partitions = 1, replicas, signal } = options
      await this.#calls.create({ name, partitions, replicationFactor: replicas ?? 0 }, signal)
      return this.#configure(name, options)
    })
  }

  /** Adds partitions, or changes the replica count or retention. Other settings are unchanged. */
  alter(name: string, options: AlterTopicOptions): Promise<TopicDescription> {
    return this.#context.run(async () => {
      checkOptions(options, ...alterOptions)
      checkChange(name, options)
      const { partitions, replicas, signal } = options
      if (replicas !== undefined) {
        await this.#calls.alterReplicas({ name, replicationFactor: replicas }, signal)
      }
      if (partitions !== undefined) await this.#calls.grow({ name, partitions }, signal)
      return this.#configure(name, options)
    })
  }

  /** Fails with `topic-not-found` if there is no such topic. */
  describe(name: string, options: TopicCallOptions = {}): Promise<TopicDescription> {
    return this.#context.run(async () => {
      checkOptions(options, 'signal')
      checkName(name)
      return descriptionOf(await this.#calls.describe(name, options.signal))
    })
  }

  /** Returns all topics, ordered by name. */
  list(options: TopicCallOptions = {}): Promise<TopicSummary[]> {
    return this.#context.run(async () => {
      checkOptions(options, 'signal')
      const found: TopicSummary[] = []
      for (;;) {
        const request = { after: found.at(-1)?.name ?? '', limit: 1000, linearizable: true }
        const { topics, more } = await this.#calls.list(request, options.signal)
        found.push(...topics.map(summaryOf))
        if (!more) return found
      }
    })
  }

  /** Deletes a topic with its records. Returns whether it existed. */
  delete(name: string, options: TopicCallOptions = {}): Promise<boolean> {
    return this.#context.run(async () => {
      checkOptions(options, 'signal')
      checkName(name)
      try {
        await this.#calls.delete({ name }, options.signal)
        return true
      } catch (error) {
        if (hasCode(error, 'topic-not-found')) return false
        throw error
      }
    })
  }

  /** Returns a producer, which looks up the topic when it first sends. */
  producer(topic: string, options: ProducerOptions = {}): Producer<Input> {
    checkName(topic)
    return new Producer(this.#context, topic, options)
  }

  /** Returns a consumer for a `for await` loop, which starts reading when the loop does. */
  consumer(topic: string, options: ConsumerOptions = {}): Consumer<Value> {
    checkName(topic)
    return new Consumer(this.#context, topic, options)
  }

  async #configure(name: string, options: AlterTopicOptions): Promise<TopicDescription> {
    const { retentionMs, retentionBytes, signal } = options
    const config = Object.entries({
      'retention.ms': retentionMs,
      'retention.bytes': retentionBytes,
    })
      .filter(([, value]) => value !== undefined)
      .map(([name, value]) => TopicConfig.create({ name, value: String(value) }))
    if (config.length > 0) await this.#calls.alter({ name, config }, signal)
    return this.describe(name, { signal })
  }
}

function checkChange(name: string, options: AlterTopicOptions): void {
  checkName(name)
  checkInteger('partitions', options.partitions, 1, maxPartitions)
  checkInteger('replicas', options.replicas, 1, 2 ** 31 - 1)
  checkInteger('retentionMs', options.retentionMs, -1)
  checkInteger('retentionBytes', options.retentionBytes, -1)
}

function summaryOf({ name, topicId, partitionCount, replicationFactor }: Topic): TopicSummary {
  return { name, id: topicId, partitionCount, replicas: replicationFactor }
}

function descriptionOf(topic: Topic): TopicDescription {
  const setting = (wanted: string): number =>
    Number(topic.config.find(({ name }) => name === wanted)?.value ?? -1)
  return {
    ...summaryOf(topic),
    retentionMs: setting('retention.ms'),
    retentionBytes: setting('retention.bytes'),
    partitions: topic.partitions.map(partitionOf),
  }
}

function partitionOf(described: Partition): PartitionDescription {
  const { partition, leaderId, replicas, movingTo, isOffline, isUnderReplicated } = described
  const leader = [...replicas, ...movingTo].find(({ brokerId }) => brokerId === leaderId)
  return {
    partition,
    leader: leader && nameOf(leader),
    replicas: replicas.map(nameOf),
    ...(movingTo.length > 0 && { movingTo: movingTo.map(nameOf) }),
    isOffline,
    isUnderReplicated,
  }
}

function nameOf({ name, brokerId }: Broker): string {
  return name || toHexId(brokerId)
}
