import { toHexId } from '../../base/ids.js'
import type { Broker, ImpairedReplica, Partition, ReplicaStatus, Topic } from '../../wire/index.js'

/** Returns a broker's name, or its ID if the name is unknown. */
type NameOf = (brokerId: bigint) => string

/** A topic that a dry run only validated has no `id`. */
export function jsonOfSummary({ name, topicId, partitionCount, replicationFactor }: Topic) {
  return { name, id: topicId || undefined, partitionCount, replicationFactor }
}

export function jsonOfTopic(topic: Topic) {
  return {
    ...jsonOfSummary(topic),
    config: Object.fromEntries(topic.config.map(({ name, value }) => [name, value])),
    partitions: topic.partitions.map(jsonOfPartition),
  }
}

function jsonOfPartition(described: Partition) {
  const { partition, leaderId, replicas, movingTo, impaired } = described
  const nameOf: NameOf = (id) =>
    [...replicas, ...movingTo].find(({ brokerId }) => brokerId === id)?.name || toHexId(id)
  const jsonOfBroker = ({ brokerId, isOnline }: Broker) => ({
    ...identify(brokerId, nameOf),
    online: isOnline,
  })
  return {
    partition,
    leader: leaderId === 0n ? undefined : toHexId(leaderId),
    replicas: replicas.map(jsonOfBroker),
    movingTo: movingTo.map(jsonOfBroker),
    offline: described.isOffline,
    underReplicated: described.isUnderReplicated,
    impaired: impaired.map((each) => jsonOfImpaired(each, nameOf)),
  }
}

export function jsonOfImpaired(replica: ImpairedReplica, nameOf: NameOf) {
  const { brokerId, condition, file, reason } = replica
  return { ...identify(brokerId, nameOf), condition, file, reason }
}

export function jsonOfReplica(replica: ReplicaStatus, nameOf: NameOf) {
  const { partition, brokerId, state, firstOffset, endOffset, followers, impaired } = replica
  return {
    partition,
    ...identify(brokerId, nameOf),
    state,
    firstOffset,
    endOffset,
    followers: followers.map((each) => ({ ...identify(each.brokerId, nameOf), lag: each.lag })),
    impaired: impaired && jsonOfImpaired(impaired, nameOf),
  }
}

function identify(brokerId: bigint, nameOf: NameOf) {
  return { id: toHexId(brokerId), name: nameOf(brokerId) }
}
