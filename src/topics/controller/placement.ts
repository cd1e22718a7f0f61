import { MetastoreError } from '../../base/errors.js'
import { quote } from '../../base/quoting.js'

const maxPartitions = 10_000
const maxNameLength = 249

export interface TopicSpec {
  readonly name: string
  readonly partitions: number
  readonly replicationFactor: number
}

/** @throws MetastoreError `invalid-topic` */
export function checkTopic({ name, partitions, replicationFactor }: TopicSpec): void {
  checkName(name)
  if (partitions < 1 || partitions > maxPartitions) {
    throw invalidTopic(
      `the partition count must be between 1 and ${maxPartitions}, got ${partitions}`,
    )
  }
  if (replicationFactor < 1) {
    throw invalidTopic(`the replication factor must be at least 1, got ${replicationFactor}`)
  }
}

/**
 * Applies Kafka's naming rules.
 * @throws MetastoreError `invalid-topic`
 */
function checkName(name: string): void {
  if (name === '') throw invalidTopic('a topic name is required')
  if (name.length > maxNameLength) {
    throw invalidTopic(`the topic name is too long: the limit is ${maxNameLength} characters`)
  }
  if (!/^[A-Za-z0-9._-]+$/.test(name) || name === '.' || name === '..') {
    throw invalidTopic(`invalid topic name ${quote(name)}: use letters, digits, ".", "_" or "-"`)
  }
}

/**
 * Assigns brokers to partitions round-robin, preferred leader first, starting with the least loaded
 * broker. `load` counts the partitions that already prefer each broker.
 */
export function placePartitions(
  { partitions, replicationFactor }: Omit<TopicSpec, 'name'>,
  brokers: readonly bigint[],
  load: ReadonlyMap<bigint, number>,
): bigint[][] {
  const loadOf = (id: bigint): number => load.get(id) ?? 0
  const order = [...brokers].sort((left, right) => {
    return loadOf(left) - loadOf(right) || (left < right ? -1 : 1)
  })
  return Array.from({ length: partitions }, (_, partition) =>
    Array.from(
      { length: replicationFactor },
      (_, replica) => order[(partition + replica) % order.length] as bigint,
    ),
  )
}

export function invalidTopic(message: string): MetastoreError {
  return new MetastoreError('invalid-topic', message)
}
