import { topicController } from '../../base/caller.js'
import { prefixEnd, prefixRange } from '../../base/encoding/bytes.js'
import { MetastoreError } from '../../base/errors/errors.js'
import type { CallerOptions, ReplicatedStore } from '../../store/index.js'
import { permissionsForRange } from '../../store/mvcc/index.js'
import {
  Broker,
  type DescribeTopicRequest,
  DescribeTopicResponse,
  type KeyValue,
  type ListReassignmentsRequest,
  ListReassignmentsResponse,
  type ListTopicsRequest,
  ListTopicsResponse,
  Partition,
  RangeRequest,
  RequestOp,
  type ResponseHeader,
  Topic,
  TopicConfig,
} from '../../wire/index.js'
import { topicPermission } from './access.js'
import { brokerRanges, readBrokers } from './metadata/brokers.js'
import { rangeMetadata, readMetadata } from './metadata/metadata-reads.js'
import {
  decodeLeader,
  decodeTopic,
  folders,
  type Leader,
  leadersOf,
  nameIn,
  type TopicMetadata,
  topicKey,
} from './metadata/metadata-schema.js'
import { range } from './metadata/requests.js'
import { topicNotFound } from './routing/partition-calls.js'

const defaultTopics = 100
const maxTopics = 1000

/** Identifies a topic by name, ID or both. */
export interface TopicName {
  readonly name: string
  /** 0 matches any ID. */
  readonly topicId: number
}

export interface FoundTopic {
  readonly header: ResponseHeader | undefined
  readonly stored: TopicMetadata
  readonly topic: Topic
}

/** Reads topic metadata from the local member. */
export class Catalog {
  readonly #store: ReplicatedStore

  constructor(store: ReplicatedStore) {
    this.#store = store
  }

  /** @throws MetastoreError `permission-denied` or an authentication error */
  require(access: 'read' | 'write', name: string, options: CallerOptions): void {
    this.#store.auth.require(topicPermission(access, name), options)
  }

  /** Like {@link require}, after a linearizable read, which may have revealed that the token is revoked. */
  requireCurrent(access: 'read' | 'write', name: string, { caller }: CallerOptions): void {
    this.require(access, name, { caller: caller.refresh?.() ?? caller })
  }

  /** @throws MetastoreError `topic-not-found` */
  async describe(
    request: DescribeTopicRequest,
    options: CallerOptions,
  ): Promise<DescribeTopicResponse> {
    const { linearizable } = request
    const { header, topic } = await this.get(request, 'read', { ...options, linearizable })
    return DescribeTopicResponse.create({ header, topic })
  }

  /** @throws MetastoreError `topic-not-found`, or any error from {@link require} */
  async get(
    wanted: TopicName,
    access: 'read' | 'write',
    { linearizable = false, ...options }: CallerOptions & { readonly linearizable?: boolean },
  ): Promise<FoundTopic> {
    if (wanted.name === '' && wanted.topicId === 0) {
      throw new MetastoreError('invalid-topic', 'a topic name or ID is required')
    }
    let found = await this.find(wanted, linearizable, options)
    if (linearizable) this.requireCurrent(access, found?.stored.name ?? wanted.name, options)
    else {
      const name = found?.stored.name ?? wanted.name
      await this.#store.auth.authorize(options, (current) => this.require(access, name, current))
      // Catching up for the permission may have brought the topic too.
      if (name !== '') found ??= await this.find(wanted, false, options)
    }
    if (found === undefined) throw topicNotFound(wanted.name || `with ID ${wanted.topicId}`)
    return found
  }

  /** Lists ongoing reassignments for one topic or all topics. */
  async reassignments(
    { name }: ListReassignmentsRequest,
    options: CallerOptions,
  ): Promise<ListReassignmentsResponse> {
    const prefix = `${folders.topics}${name}`
    const range = name === '' ? prefixRange(prefix) : { key: Buffer.from(prefix) }
    const { header, kvs } = await rangeMetadata(this.#store, range, options)
    const moving = kvs.map(decodeTopic).filter(({ moves }) => moves.size > 0)
    const topics = await Promise.all(
      moving.map(async (stored) => {
        const found = await this.find({ name: stored.name, topicId: stored.id }, false, options)
        const partitions = found?.topic.partitions.filter(({ movingTo }) => movingTo.length > 0)
        return partitions?.length ? [Topic.create({ ...found?.topic, partitions })] : []
      }),
    )
    return ListReassignmentsResponse.create({ header, topics: topics.flat() })
  }

  /** Describes a topic without storing it. */
  async preview(
    stored: TopicMetadata,
    options: CallerOptions,
  ): Promise<Pick<FoundTopic, 'header' | 'topic'>> {
    const { header, responses } = await readMetadata(this.#store, brokerRanges(true), {
      ...options,
      caller: topicController,
    })
    const [registered = [], online = []] = responses.map((each) => each.responseRange?.kvs)
    return { header, topic: describeTopic(stored, [], readBrokers(registered, online)) }
  }

  async list(
    { after, limit, linearizable }: ListTopicsRequest,
    options: CallerOptions,
  ): Promise<ListTopicsResponse> {
    const request = {
      key: Buffer.from(`${folders.topics}${after}${after === '' ? '' : '\0'}`),
      rangeEnd: Buffer.from(prefixEnd(folders.topics) ?? ''),
      limit: Math.min(limit > 0 ? limit : defaultTopics, maxTopics),
      serializable: !linearizable,
    }
    const { auth } = this.#store
    const { header, kvs, more } = await auth.authorize(options, (current) => {
      // A linearizable range catches up before its own check.
      const permissions = linearizable ? [] : permissionsForRange(request)
      for (const permission of permissions) auth.require(permission, current)
      return rangeMetadata(this.#store, request, current)
    })
    const topics = kvs.map((kv) => Topic.create(summaryOf(decodeTopic(kv))))
    return ListTopicsResponse.create({ header, topics, more })
  }

  /** Bypasses permission checks. Returns undefined if the topic does not exist. */
  async find(
    { name, topicId }: TopicName,
    linearizable: boolean,
    options: CallerOptions,
  ): Promise<FoundTopic | undefined> {
    const serializable = !linearizable
    const asController = { ...options, caller: topicController }
    if (name === '') {
      const created = { minCreateRevision: topicId, maxCreateRevision: topicId }
      const request = range(folders.topics, { ...created, serializable }).requestRange ?? {}
      const [kv] = (await rangeMetadata(this.#store, request, asController)).kvs
      return kv && this.find({ name: nameIn(kv.key), topicId }, linearizable, options)
    }
    const requestRange = RangeRequest.create({ key: topicKey(name), serializable })
    const { header, responses } = await readMetadata(
      this.#store,
      [
        RequestOp.create({ requestRange }),
        range(leadersOf(name), { serializable }),
        ...brokerRanges(serializable),
      ],
      asController,
    )
    const [[kv] = [], leaders = [], registered = [], online = []] = responses.map(
      (each) => each.responseRange?.kvs,
    )
    if (kv === undefined || (topicId !== 0 && kv.createRevision !== topicId)) return undefined
    const stored = decodeTopic(kv)
    return {
      header,
      stored,
      topic: describeTopic(stored, leaders, readBrokers(registered, online)),
    }
  }
}

function summaryOf({ name, id: topicId, replicationFactor, partitions, config }: TopicMetadata) {
  return {
    name,
    topicId,
    replicationFactor,
    partitionCount: partitions.length,
    config: [...config].map(([key, value]) => TopicConfig.create({ name: key, value: `${value}` })),
  }
}

/** `leaders` holds the metadata keys of the known leaders. */
function describeTopic(
  stored: TopicMetadata,
  leaders: readonly KeyValue[],
  brokers: readonly Broker[],
): Topic {
  const leaderOf = new Map(leaders.map((kv) => [Number(nameIn(kv.key)), decodeLeader(kv)]))
  const brokerOf = new Map(brokers.map((broker) => [broker.brokerId, broker]))
  const brokerWith = (id: bigint) => brokerOf.get(id) ?? Broker.create({ brokerId: id })
  const nobody: Leader = { leaderId: 0n, term: 0 }
  return Topic.create({
    ...summaryOf(stored),
    partitions: stored.partitions.map((replicas, partition) =>
      Partition.create({
        ...(leaderOf.get(partition) ?? nobody),
        partition,
        replicas: replicas.map(brokerWith),
        movingTo: (stored.moves.get(partition) ?? []).map(brokerWith),
      }),
    ),
  })
}
