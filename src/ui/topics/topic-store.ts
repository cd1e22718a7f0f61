import type { Server } from '../base/server.js'

export interface Topic {
  readonly name: string
  readonly topic_id: string
  readonly partition_count?: number
  readonly replication_factor?: number
  readonly partitions?: readonly Omit<Partition, 'records' | 'lags'>[]
}

export interface Broker {
  readonly broker_id: string
  readonly name?: string
  readonly is_online?: boolean
}

export interface Partition {
  readonly partition?: number
  readonly leader_id?: string
  readonly replicas?: readonly Broker[]
  readonly moving_to?: readonly Broker[]
  /** The record count, if the leader reported it. */
  readonly records: number | undefined
  /** Replication lag in log entries, keyed by broker ID. */
  readonly lags: ReadonlyMap<string, number>
}

interface LeaderStatus {
  readonly partition?: number
  readonly state?: string
  readonly term?: string
  readonly first_offset?: string
  readonly end_offset?: string
  readonly followers?: readonly { readonly broker_id: string; readonly lag?: string }[]
}

export async function describeTopic(server: Server, name: string): Promise<Topic> {
  // Without a quorum, a member would still describe the brokers as it last knew them.
  const request = { name, linearizable: true }
  return (await server.call<{ topic: Topic }>('metastore/topics/describe', request)).topic
}

export async function readPartitions(server: Server, name: string): Promise<Partition[]> {
  const [topic, leaders] = await Promise.all([
    describeTopic(server, name),
    readLeaders(server, name),
  ])
  return (topic.partitions ?? []).map((partition) => {
    const leader = leaders.find((each) => (each.partition ?? 0) === (partition.partition ?? 0))
    return {
      ...partition,
      records: leader && Number(leader.end_offset ?? 0) - Number(leader.first_offset ?? 0),
      lags: new Map(leader?.followers?.map(({ broker_id, lag = 0 }) => [broker_id, Number(lag)])),
    }
  })
}

export async function readLeaders(server: Server, name: string): Promise<LeaderStatus[]> {
  try {
    const path = 'metastore/topics/partitions/quorum'
    const { replicas = [] } = await server.call<{ replicas?: LeaderStatus[] }>(path, { name })
    return replicas.filter(({ state }) => state === 'leader')
  } catch {
    // The user may lack permission.
    return []
  }
}
