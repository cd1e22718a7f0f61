import { MetastoreError } from '../../../base/errors/errors.js'
import { isMajority } from '../../../base/majority.js'
import { hostsOf, type TopicMetadata } from '../metadata/metadata-schema.js'

/** The cluster as it is without the member that leaves, if any. */
export interface Remaining {
  /** The members that are brokers or may become brokers, whether or not they are running. */
  readonly members: readonly bigint[]
  /** How many more replicas each running broker can take. Planning reduces it. */
  readonly room: Map<bigint, number>
}

export interface DrainPlan {
  /** The moves to start, by partition. */
  readonly targets: TopicMetadata['moves']
  /** How many partitions must finish moving before the member can be removed. */
  readonly pending: number
  /** Why a partition cannot move, and what to do about it. */
  readonly obstacle?: string
}

/**
 * Plans the moves that make a topic independent of the member `leaving`.
 * @param works whether a broker is running and its replica, if it has one, is intact
 */
export function planDrain(
  topic: TopicMetadata,
  leaving: bigint,
  { members, room }: Remaining,
  works: (partition: number, broker: bigint) => boolean,
): DrainPlan {
  const targets = new Map<number, readonly bigint[]>()
  let pending = 0
  for (const [partition, replicas] of topic.partitions.entries()) {
    if (!hostsOf(topic, partition).includes(leaving)) continue
    const blocked = (why: string): DrainPlan => {
      return { targets, pending, obstacle: `partition ${partition} of topic ${topic.name} ${why}` }
    }
    const hasQuorum = (ids: readonly bigint[], size = ids.length) =>
      isMajority(ids.filter((id) => works(partition, id)).length, size)
    const before = topic.moves.get(partition) ?? replicas
    const kept = before.filter((id) => members.includes(id))
    const isUnderWay = kept.length === before.length
    const target = isUnderWay ? before : filled(kept, before.length, room)
    if (target.length < before.length) {
      // One vacancy costs no more than a shorter list, and the healer gives it to the next member.
      const isOnlyVacancy = kept.length === before.length - 1 && !topic.moves.has(partition)
      if (isOnlyVacancy && hasQuorum(kept, before.length)) continue
      if (target.length < members.length) {
        return blocked(
          'has no broker to move to: start the members that are down, register another broker or raise --max-partition-replicas',
        )
      }
    }
    if (!hasQuorum(replicas) || !hasQuorum(target)) {
      return blocked(
        `has too few working replicas to move (see "metastore topic describe ${topic.name}"): start or repair them, or delete the topic`,
      )
    }
    if (!isUnderWay) targets.set(partition, target)
    pending++
  }
  return { targets, pending }
}

/** Plans the moves that bring partitions closer to their topic's replication factor. */
export function planGrowth(
  topic: TopicMetadata,
  { members, room }: Remaining,
): TopicMetadata['moves'] {
  const targets = new Map<number, readonly bigint[]>()
  for (const [partition, replicas] of topic.partitions.entries()) {
    // The healer replaces lost brokers first.
    if (topic.moves.has(partition) || !replicas.every((id) => members.includes(id))) continue
    const target = filled(replicas, topic.replicationFactor, room)
    if (target.length > replicas.length) targets.set(partition, target)
  }
  return targets
}

/**
 * Plans the moves to a topic's new replication factor, using only working replicas and running
 * brokers. A target is too short if the brokers lack room.
 * @param works see {@link planDrain}
 * @throws MetastoreError `too-few-brokers`
 */
export function planReplicaCount(
  topic: TopicMetadata,
  room: Remaining['room'],
  works: (partition: number, broker: bigint) => boolean,
): TopicMetadata['moves'] {
  const { name, replicationFactor: count } = topic
  const targets = new Map<number, readonly bigint[]>()
  for (const [partition, replicas] of topic.partitions.entries()) {
    const isWorking = (id: bigint) => works(partition, id)
    const before = topic.moves.get(partition) ?? replicas
    if (before.length === count && (replicas.length === count || before.every(isWorking))) continue
    if (count > room.size) {
      const message = `replication factor ${count} exceeds the number of online brokers (${room.size}): start or add members, or use fewer replicas`
      throw new MetastoreError('too-few-brokers', message)
    }
    // Complete copies come before those that a move has only begun.
    const complete = before.filter((id) => replicas.includes(id))
    const hosts = [...new Set([...complete, ...before, ...hostsOf(topic, partition)])]
    const target = filled(hosts.filter(isWorking).slice(0, count), count, room)
    // Without a majority, the newest records may be only on the replicas that would be dropped.
    if (
      !isMajority(replicas.filter(isWorking).length, replicas.length) ||
      !target.every(isWorking)
    ) {
      const message = `partition ${partition} of topic ${name} has too few working replicas to change their number (see "metastore topic describe ${name}"): start or repair them first`
      throw new MetastoreError('too-few-brokers', message)
    }
    targets.set(partition, target)
  }
  return targets
}

/** Adds the brokers with the most room, up to `size` replicas in total. */
function filled(replicas: readonly bigint[], size: number, room: Remaining['room']): bigint[] {
  const added = [...room]
    .filter(([id, free]) => free > 0 && !replicas.includes(id))
    .sort(([, left], [, right]) => right - left)
    .slice(0, Math.max(0, size - replicas.length))
  for (const [id, free] of added) room.set(id, free - 1)
  return [...replicas, ...added.map(([id]) => id)]
}
