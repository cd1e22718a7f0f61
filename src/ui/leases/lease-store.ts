import { type Bytes, fromBase64, prefixRange } from '../base/bytes.js'
import type { KeyValue, RangeResponse } from '../base/messages.js'
import { CallError, type Server } from '../base/server.js'
import { maxListedItems } from '../lists/more.js'

export interface Lease {
  readonly id: string
  readonly grantedSeconds: number
  /** Rounded down. */
  readonly remainingSeconds: number
  /** The first few attached keys. */
  readonly keys: readonly Bytes[]
  readonly keyCount: number
  /** Undefined if the lease has no user, or the viewer may not see it. */
  readonly user: string | undefined
}

/** The keys of a lock, an election or a service, oldest first. */
export interface Queue {
  readonly name: Bytes
  readonly places: readonly Place[]
  /** Including those beyond `places`. */
  readonly count: number
}

export interface Place {
  readonly key: Bytes
  /** Empty for a lock. */
  readonly value: Bytes
  readonly lease: string
}

/** Maximum leases and queues on a page; each costs one request. */
export const pageSize = 50
const maxPlaces = 10
const maxKeys = 20

export interface Leases {
  readonly leases: readonly Lease[]
  readonly queues: readonly Queue[]
  readonly hasMoreQueues: boolean
  /** The number of leases on all pages. */
  readonly count: number
}

interface LeasedKeys {
  readonly lease: string
  readonly keys?: readonly string[]
  readonly count?: string
  readonly user?: string
}

export interface LeasedResponse {
  readonly leases?: readonly LeasedKeys[]
  readonly count?: string
  readonly queues?: readonly string[]
  readonly more_queues?: boolean
}

export interface LeaseQuery {
  /** Part of a key, a value, a user name or a hexadecimal ID. */
  readonly text: string
  /** Selects one lease. */
  readonly lease: string | undefined
  readonly skip: number
}

/** etcd's lease APIs reject the whole request if any attached key is unreadable. */
export async function readLeases(server: Server, query: LeaseQuery): Promise<Leases> {
  const request = { ...query, limit: pageSize, without_brokers: query.lease === undefined }
  const found = await server.call<LeasedResponse>('metastore/keys/leased', request)
  const { leases: listed = [], queues: names = [] } = found
  const [read, queues] = await Promise.all([
    Promise.all(listed.map((lease) => readLease(server, lease))),
    Promise.all(names.map((name) => readQueue(server, fromBase64(name), maxPlaces))),
  ])
  const leases = read.filter((lease) => lease !== undefined)
  return {
    leases,
    queues: queues.filter((queue) => queue !== undefined),
    hasMoreQueues: found.more_queues ?? false,
    count: Number(found.count ?? 0),
  }
}

/** Returns undefined if the lease has expired. */
async function readLease(server: Server, listed: LeasedKeys): Promise<Lease | undefined> {
  const { lease: id, keys = [], count = '0', user } = listed
  const response = await server.call<{ TTL?: string; grantedTTL?: string }>('lease/timetolive', {
    ID: id,
  })
  const seconds = Number(response.TTL ?? 0)
  if (seconds < 0) return undefined
  return {
    id,
    grantedSeconds: Number(response.grantedTTL ?? 0),
    remainingSeconds: seconds,
    keys: keys.slice(0, maxKeys).map(fromBase64),
    keyCount: Number(count),
    user,
  }
}

export async function readAllKeys(server: Server, lease: string): Promise<Bytes[]> {
  const { leases = [] } = await server.call<LeasedResponse>('metastore/keys/leased', { lease })
  return leases.flatMap(({ keys = [] }) => keys.map(fromBase64))
}

export async function readAllPlaces(server: Server, name: Bytes): Promise<readonly Place[]> {
  return (await readQueue(server, name, maxListedItems))?.places ?? []
}

/** Returns undefined if the queue is empty or not fully readable. */
async function readQueue(server: Server, name: Bytes, limit: number): Promise<Queue | undefined> {
  const request = {
    ...prefixRange(`${name}/`),
    limit,
    sort_target: 'CREATE',
    sort_order: 'ASCEND',
  }
  try {
    const { kvs = [], count = '0' } = await server.call<RangeResponse>('kv/range', request)
    if (kvs.length === 0) return undefined
    return { name, places: kvs.map(placeOf), count: Number(count) }
  } catch (error) {
    if (error instanceof CallError && error.isForbidden) return undefined
    throw error
  }
}

function placeOf({ key, value, lease = '0' }: KeyValue): Place {
  return { key: fromBase64(key), value: fromBase64(value), lease }
}

export async function revokeLease(server: Server, id: string): Promise<void> {
  await server.call('lease/revoke', { ID: id })
}

export interface UserLeases {
  /** Empty for the leases that have no user. */
  readonly user: string
  readonly leases: number
  /** 0 means unlimited. */
  readonly limit: number
  readonly isRemoved: boolean
}

interface UsageResponse {
  readonly users?: readonly {
    readonly user?: string
    readonly leases?: string
    readonly limit?: string
    readonly is_removed?: boolean
  }[]
  readonly user_count?: string
}

/** Returns the users with the most leases, and the number of all. Without `limit`, the server chooses one. */
export async function readLeaseUsage(
  server: Server,
  limit?: number,
): Promise<{ readonly users: readonly UserLeases[]; readonly count: number }> {
  const { users = [], user_count = '0' } = await server.call<UsageResponse>(
    'metastore/top/leases',
    { limit },
  )
  return {
    users: users.map(({ user = '', leases = '0', limit = '0', is_removed = false }) => ({
      user,
      leases: Number(leases),
      limit: Number(limit),
      isRemoved: is_removed,
    })),
    count: Number(user_count),
  }
}

export async function countLeasesOf(server: Server, user: string): Promise<number> {
  const { users = [] } = await server.call<UsageResponse>('metastore/top/leases', { user })
  return Number(users[0]?.leases ?? 0)
}

/** Revokes the leases that a user has now. It ends even if the user keeps taking more. */
export async function revokeLeasesOf(server: Server, user: string): Promise<void> {
  for (let left = await countLeasesOf(server, user); left > 0;) {
    const { revoked = '0', remaining = '0' } = await server.call<{
      revoked?: string
      remaining?: string
    }>('metastore/users/revoke-leases', { user })
    left = Math.min(left - Number(revoked), Number(remaining))
  }
}
