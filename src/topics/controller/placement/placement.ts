import { invariant, MetastoreError } from '../../../base/errors/errors.js'
import { topicNameProblem } from '../../../domain/keys/topic-names.js'

const maxPartitions = 10_000

export interface TopicSpec {
  readonly name: string
  readonly partitions: number
  readonly replicationFactor: number
}

/** @throws MetastoreError `invalid-topic` */
export function checkTopic({ name, partitions, replicationFactor }: TopicSpec): void {
  const problem = topicNameProblem(name)
  if (problem !== undefined) throw invalidTopic(problem)
  if (partitions < 1 || partitions > maxPartitions) {
    throw invalidTopic(
      `the partition count must be between 1 and ${maxPartitions}, got ${partitions}`,
    )
  }
  if (replicationFactor < 1) {
    throw invalidTopic(`the replication factor must be at least 1, got ${replicationFactor}`)
  }
}

/** Whether these are distinct brokers, one per replica that a cluster of `voters` has a place for. */
export function isCompleteAssignment(
  brokers: readonly unknown[],
  replicationFactor: number,
  voters: number,
): boolean {
  const { length } = brokers
  const fits = length >= Math.min(replicationFactor, voters) && length <= replicationFactor
  return fits && new Set(brokers).size === length
}

/** A broker that may get replicas. */
export interface Candidate {
  readonly id: bigint
  /** How many partitions already prefer it as their leader. */
  readonly preferred: number
  /** How many more replicas it can take. */
  readonly room: number
}

/**
 * Assigns brokers to partitions, preferred leader first. Uses round-robin, starting with the least
 * loaded broker, unless a broker lacks room for its share. Returns undefined if no assignment fits.
 */
export function placePartitions(
  spec: Omit<TopicSpec, 'name'>,
  brokers: readonly Candidate[],
): bigint[][] | undefined {
  invariant(brokers.length >= spec.replicationFactor, 'there is a broker for each replica')
  const order = [...brokers].sort(
    (left, right) => left.preferred - right.preferred || (left.id < right.id ? -1 : 1),
  )
  const placed = Array.from({ length: spec.partitions }, (_, partition) =>
    Array.from(
      { length: spec.replicationFactor },
      (_, replica) => (order[(partition + replica) % order.length] as Candidate).id,
    ),
  )
  const fits = ({ id, room }: Candidate) => placed.filter((ids) => ids.includes(id)).length <= room
  const placement = order.every(fits) ? placed : placeUnevenly(spec, order)
  for (const ids of placement ?? []) {
    const isComplete = new Set(ids).size === spec.replicationFactor
    invariant(isComplete, 'a partition has its replicas on distinct brokers')
  }
  return placement
}

/** Gives the brokers equal shares as far as their room allows. */
function placeUnevenly(
  { partitions, replicationFactor }: Omit<TopicSpec, 'name'>,
  brokers: readonly Candidate[],
): bigint[][] | undefined {
  const total = partitions * replicationFactor
  const placed = Array.from({ length: partitions }, (): bigint[] => [])
  const fullestFirst = [...brokers].sort((left, right) => left.room - right.room)
  let next = 0
  for (const [index, { id, room }] of fullestFirst.entries()) {
    const share = Math.min(room, partitions, Math.ceil((total - next) / (brokers.length - index)))
    // A share never exceeds the partition count, so no partition gets the same broker twice.
    for (const end = next + share; next < end; next++) placed[next % partitions]?.push(id)
  }
  if (next < total) return undefined
  return placed.map((ids, partition) => {
    const leader = partition % replicationFactor
    return [...ids.slice(leader), ...ids.slice(0, leader)]
  })
}

export function invalidTopic(message: string): MetastoreError {
  return new MetastoreError('invalid-topic', message)
}
