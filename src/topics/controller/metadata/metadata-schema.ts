import { invariant } from '../../../base/errors/errors.js'
import { currentFormat } from '../../../base/formats.js'
import { toHexId } from '../../../base/ids.js'
import { reservedPrefix } from '../../../domain/keys/reserved-prefix.js'
import { topicsFolder } from '../../../domain/keys/topic-names.js'
import type { KeyValue } from '../../../wire/index.js'

/** Key prefixes for each kind of metadata. */
export const folders = {
  /** The members that host partitions. */
  brokers: `${reservedPrefix}brokers/`,
  /** One key per online broker, attached to its heartbeat lease. */
  online: `${reservedPrefix}online/`,
  /** Each broker's replica limit. */
  limits: `${reservedPrefix}limits/`,
  topics: topicsFolder,
  /** Partition leaders. */
  leaders: `${reservedPrefix}leaders/`,
  /** Recently deleted topics, by ID. */
  deletions: `${reservedPrefix}deletions/`,
  /** The recoveries of each partition, by topic ID. */
  lineages: `${reservedPrefix}lineages/`,
} as const

export function brokerKey(id: bigint): Buffer {
  return Buffer.from(`${folders.brokers}${toHexId(id)}`)
}

export function onlineKey(id: bigint): Buffer {
  return Buffer.from(`${folders.online}${toHexId(id)}`)
}

export function limitKey(id: bigint): Buffer {
  return Buffer.from(`${folders.limits}${toHexId(id)}`)
}

export function topicKey(name: string): Buffer {
  return Buffer.from(`${folders.topics}${name}`)
}

export function deletionKey(topicId: number): Buffer {
  return Buffer.from(`${folders.deletions}${topicId}`)
}

/** The prefix of a topic's leader keys. */
export function leadersOf(name: string): string {
  return `${folders.leaders}${name}/`
}

export function leaderKey(name: string, partition: number): Buffer {
  return Buffer.from(`${leadersOf(name)}${partition}`)
}

/** Returns the last path segment of a key. */
export function nameIn(key: Buffer): string {
  return key.toString('latin1', key.lastIndexOf('/') + 1)
}

/** Parses the ID from a {@link brokerKey}, {@link onlineKey} or {@link limitKey}. */
export function idIn(key: Buffer): bigint {
  return BigInt(`0x${nameIn(key)}`)
}

export interface Leader {
  readonly leaderId: bigint
  readonly term: number
}

export interface BrokerLimit {
  /** Undefined until the broker has published it. */
  readonly maxReplicas?: number | undefined
  /** A revision that makes the value differ from all earlier ones. See `ReplicaLimits`. */
  readonly epoch: number
}

/** Proves that a topic was deleted, which missing metadata does not. */
export interface Deletion {
  readonly topicId: number
  readonly name: string
  /** Whether its consumers' offsets have been cleared. */
  readonly isSwept: boolean
  /** The revision at which the topic was deleted. */
  readonly revision: number
  readonly modRevision: number
}

export interface TopicMetadata {
  readonly name: string
  /** The revision at which the topic was created. */
  readonly id: number
  readonly modRevision: number
  readonly replicationFactor: number
  /** Whether a replication factor of 1 was asked for. Up to 0.10.0, it was also the default. */
  readonly isSingleCopyChosen?: boolean
  /** The brokers of each partition, preferred leader first. */
  readonly partitions: readonly (readonly bigint[])[]
  /** The brokers that a partition is moving to, by partition. */
  readonly moves: ReadonlyMap<number, readonly bigint[]>
  /**
   * Former targets of an ongoing move. They may already be voters, so they stay until it completes.
   */
  readonly leaving: ReadonlyMap<number, readonly bigint[]>
  /** Non-default settings. */
  readonly config: ReadonlyMap<string, number>
}

export function hasUnconfirmedSingleCopy(topic: TopicMetadata): boolean {
  return topic.replicationFactor === 1 && !topic.isSingleCopyChosen
}

/** Returns the brokers that host a partition, including those involved in a move. */
export function hostsOf(
  { partitions, moves, leaving }: TopicMetadata,
  partition: number,
): readonly bigint[] {
  const replicas = partitions[partition] ?? []
  const target = moves.get(partition)
  if (target === undefined) return replicas
  return [...new Set([...replicas, ...target, ...(leaving.get(partition) ?? [])])]
}

export function allHostsOf(topic: TopicMetadata): bigint[] {
  return [...new Set(topic.partitions.flatMap((_, partition) => hostsOf(topic, partition)))]
}

/** Counts the topic's replicas on each broker, including those involved in a move. */
export function replicaCountsOf(topic: TopicMetadata): Map<bigint, number> {
  const counts = new Map<bigint, number>()
  for (const partition of topic.partitions.keys()) {
    for (const id of hostsOf(topic, partition)) counts.set(id, (counts.get(id) ?? 0) + 1)
  }
  return counts
}

/**
 * Returns the topic with partitions moving to `targets`. Moving to the original brokers cancels a
 * move.
 */
export function withMoves(topic: TopicMetadata, targets: TopicMetadata['moves']): TopicMetadata {
  const moves = new Map(topic.moves)
  const leaving = new Map(topic.leaving)
  for (const [partition, target] of targets) {
    const replicas = topic.partitions[partition] ?? []
    if (!moves.has(partition) && target.join() === replicas.join()) continue
    invariant(replicas.length > 0, 'only an existing partition moves')
    invariant(new Set(target).size === target.length, 'a partition moves to distinct brokers')
    moves.set(partition, target)
    const former = hostsOf(topic, partition).filter(
      (id) => !replicas.includes(id) && !target.includes(id),
    )
    if (former.length > 0) leaving.set(partition, former)
    else leaving.delete(partition)
  }
  return { ...topic, moves, leaving }
}

/** Returns the topic with these partitions' moves completed. */
export function withReplicas(
  topic: TopicMetadata,
  replicas: TopicMetadata['moves'],
): TopicMetadata {
  const others = (all: TopicMetadata['moves']) =>
    new Map([...all].filter(([partition]) => !replicas.has(partition)))
  const partitions = topic.partitions.map((before, partition) => replicas.get(partition) ?? before)
  return { ...topic, partitions, moves: others(topic.moves), leaving: others(topic.leaving) }
}

/** Stored as JSON so that watch events are readable. IDs are hexadecimal, as in etcdctl. */
interface StoredTopic {
  readonly replicationFactor: number
  readonly partitions: readonly (readonly string[])[]
  readonly moves?: Readonly<Record<string, readonly string[]>>
  readonly leaving?: Readonly<Record<string, readonly string[]>>
  /**
   * The settings, and `singleCopy`, whose value is its format. It is here because earlier releases
   * keep unknown settings when they rewrite a topic, and drop unknown fields.
   */
  readonly config?: Readonly<Record<string, number>>
}

interface StoredLeader {
  readonly leader: string
  readonly term: number
}

interface StoredDeletion extends Pick<Deletion, 'name' | 'isSwept'> {
  readonly format: number
}

export function encodeBroker(name: string): Buffer {
  return encode({ name })
}

/** Returns the broker's name. */
export function decodeBroker({ value }: KeyValue): string {
  return (JSON.parse(value.toString()) as { name: string }).name
}

export function encodeLimit(limit: BrokerLimit): Buffer {
  return encode(limit)
}

export function decodeLimit({ value }: KeyValue): BrokerLimit {
  return JSON.parse(value.toString()) as BrokerLimit
}

export function encodeTopic({
  replicationFactor,
  isSingleCopyChosen,
  partitions,
  moves,
  leaving,
  config,
}: Omit<TopicMetadata, 'name' | 'id' | 'modRevision'>): Buffer {
  const hex = (replicas: readonly bigint[]): string[] => replicas.map(toHexId)
  const byPartition = (brokers: TopicMetadata['moves']) =>
    Object.fromEntries([...brokers].map(([partition, ids]) => [partition, hex(ids)]))
  const settings = new Map(config)
  if (isSingleCopyChosen) settings.set('singleCopy', currentFormat('singleCopyMark'))
  const stored: StoredTopic = {
    replicationFactor,
    partitions: partitions.map(hex),
    ...(moves.size > 0 && { moves: byPartition(moves) }),
    ...(leaving.size > 0 && { leaving: byPartition(leaving) }),
    ...(settings.size > 0 && { config: Object.fromEntries(settings) }),
  }
  return encode(stored)
}

export function decodeTopic({ key, value, createRevision, modRevision }: KeyValue): TopicMetadata {
  const stored = JSON.parse(value.toString()) as StoredTopic
  const { replicationFactor, partitions, moves = {}, leaving = {}, config = {} } = stored
  const { singleCopy, ...settings } = config
  const ids = (replicas: readonly string[]): bigint[] => replicas.map((id) => BigInt(`0x${id}`))
  const byPartition = (brokers: typeof moves) =>
    new Map(Object.entries(brokers).map(([partition, hex]) => [Number(partition), ids(hex)]))
  return {
    name: nameIn(key),
    id: createRevision,
    modRevision,
    replicationFactor,
    isSingleCopyChosen: singleCopy !== undefined,
    partitions: partitions.map(ids),
    moves: byPartition(moves),
    leaving: byPartition(leaving),
    config: new Map(Object.entries(settings)),
  }
}

export function encodeLeader({ leaderId, term }: Leader): Buffer {
  const stored: StoredLeader = { leader: toHexId(leaderId), term }
  return encode(stored)
}

export function decodeLeader({ value }: KeyValue): Leader {
  const { leader, term } = JSON.parse(value.toString()) as StoredLeader
  return { leaderId: BigInt(`0x${leader}`), term }
}

export function encodeDeletion({ name, isSwept }: Pick<Deletion, 'name' | 'isSwept'>): Buffer {
  const stored: StoredDeletion = { format: currentFormat('topicDeletion'), name, isSwept }
  return encode(stored)
}

/** Returns undefined for a later format, so that nothing is deleted on a misreading. */
export function decodeDeletion(kv: KeyValue): Deletion | undefined {
  const { format, name, isSwept } = JSON.parse(kv.value.toString()) as StoredDeletion
  if (format !== currentFormat('topicDeletion')) return undefined
  const { createRevision: revision, modRevision } = kv
  return { topicId: Number(nameIn(kv.key)), name, isSwept, revision, modRevision }
}

function encode(value: object): Buffer {
  return Buffer.from(JSON.stringify(value))
}

const partitionBits = 16n

/** A partition's Raft group ID. Never reused, because topic IDs are create revisions. */
export function groupIdOf(topicId: number, partition: number): bigint {
  return (BigInt(topicId) << partitionBits) | BigInt(partition)
}

/** Extracts the topic ID from a group ID. */
export function topicIdOf(groupId: bigint): number {
  return Number(groupId >> partitionBits)
}

/** Extracts the partition number from a group ID. */
export function partitionOf(groupId: bigint): number {
  return Number(BigInt.asUintN(Number(partitionBits), groupId))
}
