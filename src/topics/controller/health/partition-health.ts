import { excerpt } from '../../../base/encoding/quoting.js'
import { acceptLossCommand } from '../../../base/errors/accept-loss-command.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { isMajority } from '../../../base/majority.js'
import { advise } from '../../../domain/remedies/advise.js'
import type { ImpairedReplica } from '../../../wire/index.js'

/** The states that need an operator's attention, most serious first. They overlap. */
export const partitionStates = ['lost', 'offline', 'underReplicated', 'rebuilding'] as const

export type PartitionState = (typeof partitionStates)[number]

export type PartitionHealth = Readonly<Record<PartitionState, boolean>>

/** The number of partitions in each state. */
export type PartitionTotals = Readonly<Record<PartitionState, number>>

export const noPartitions: PartitionTotals = {
  lost: 0,
  offline: 0,
  underReplicated: 0,
  rebuilding: 0,
}

export interface PartitionFacts {
  readonly replicas: readonly bigint[]
  /** The recorded leader, or 0n. */
  readonly leaderId: bigint
  readonly impaired: readonly ImpairedReplica[]
  /** How many replicas it should have, if that may be more than `replicas`. */
  readonly wanted?: number
}

/** What `status` reports. It omits held partitions, and replicas that the cluster has no place for. */
export interface PartitionFindings {
  readonly totals: PartitionTotals
  /** Of the partitions that were assigned too few replicas, the one with the fewest. */
  readonly shortest?: { readonly replicas: number; readonly wanted: number } | undefined
  /** The topics with one replica that nobody has asked for, if the cluster has a place for more. */
  readonly singleCopies?: readonly string[]
}

export function assess(
  { replicas, leaderId, impaired, wanted = 0 }: PartitionFacts,
  isUp: (brokerId: bigint) => boolean,
): PartitionHealth {
  const works = (id: bigint) => isUp(id) && !impaired.some(({ brokerId }) => brokerId === id)
  const working = replicas.filter(works).length
  return {
    lost: impaired.some(isLost),
    offline: !works(leaderId) || !isMajority(working, replicas.length),
    underReplicated: working < Math.max(replicas.length, wanted),
    rebuilding: impaired.some(({ condition }) => condition === 'rebuilding'),
  }
}

export function isLost({ condition }: ImpairedReplica): boolean {
  return condition === 'lost'
}

/** For example, `1 offline, 3 under-replicated`. Empty if all partitions are healthy. */
export function describeTotals(totals: PartitionTotals): string {
  return partitionStates
    .filter((state) => totals[state] > 0)
    .map((state) => `${totals[state]} ${state === 'underReplicated' ? 'under-replicated' : state}`)
    .join(', ')
}

export interface DataLoss {
  /** The name of an existing topic, and so safe in a command. */
  readonly topic: string
  readonly partition: number
  readonly replica: ImpairedReplica
  /** The name of the replica's broker. */
  readonly broker: string
  /** The names of the partition's brokers that are down. */
  readonly down: readonly string[]
}

export function dataLost({ topic, partition, replica, broker, down }: DataLoss): MetastoreError {
  const what = `partition ${partition} of topic ${excerpt(topic)} has lost data and cannot be rebuilt`
  const where = `${replica.file} on broker ${excerpt(broker)}: ${replica.reason}`
  const hope =
    down.length === 0 ? '' : `first try to start ${excerpt(down.join(', '))}, which may have it; `
  const remedy = advise('accept-partition-loss', { command: acceptLossCommand(topic, partition) })
  return new MetastoreError('partition-data-lost', `${what}: ${where}; ${hope}${remedy}`)
}
