import { type Bytes, fromBase64, prefixRange } from '../base/bytes.js'
import type { KeyValue, RangeResponse } from '../base/messages.js'
import { CallError, type Server } from '../base/server.js'

export interface Lease {
  readonly id: string
  readonly grantedSeconds: number
  /** Expiry time according to the browser's clock. */
  readonly endsAtMs: number
  /** The first few attached keys. */
  readonly keys: readonly Bytes[]
  readonly keyCount: number
}

/** A lock or election, held by the first entry. */
export interface Queue {
  readonly name: Bytes
  readonly places: readonly Place[]
  /** The number of further waiters. */
  readonly others: number
}

export interface Place {
  readonly key: Bytes
  /** The candidate's value, or empty for a lock. */
  readonly value: Bytes
  readonly lease: string
}

/** Maximum leases and queues; each costs one request. */
const limit = 100
const maxPlaces = 10

export interface Leases {
  readonly leases: readonly Lease[]
  readonly queues: readonly Queue[]
  readonly hasMoreQueues: boolean
  /** The total number of leases. */
  readonly count: number
}

interface LeasedKeys {
  readonly lease: string
  readonly keys?: readonly string[]
  readonly count?: string
}

export interface LeasedResponse {
  readonly leases?: readonly LeasedKeys[]
  readonly count?: string
  readonly queues?: readonly string[]
  readonly more_queues?: boolean
}

/** etcd's lease APIs reject the whole request if any attached key is unreadable. */
export async function readLeases(server: Server): Promise<Leases> {
  const found = await server.call<LeasedResponse>('metastore/keys/leased', { limit })
  const { leases: listed = [], queues: names = [] } = found
  const [read, queues] = await Promise.all([
    Promise.all(
      listed.filter((lease) => !isOfMember(lease)).map((lease) => readLease(server, lease)),
    ),
    Promise.all(
      names
        .map(fromBase64)
        .filter((name) => !isBrokerQueue(name))
        .map((name) => readQueue(server, name)),
    ),
  ])
  const leases = read.filter((lease) => lease !== undefined)
  return {
    leases,
    queues: queues.filter((queue) => queue !== undefined),
    hasMoreQueues: found.more_queues ?? false,
    count: Number(found.count ?? 0) - listed.length + leases.length,
  }
}

/** Whether this is a broker heartbeat lease. */
function isOfMember({ keys = [] }: LeasedKeys): boolean {
  return keys.length > 0 && keys.map(fromBase64).every(isBrokerHeartbeat)
}

/** Other keys under `__metastore/` that have a lease are user keys. */
function isBrokerHeartbeat(key: Bytes): boolean {
  return /^__metastore\/online\/[0-9a-f]{16}$/.test(key)
}

function isBrokerQueue(name: Bytes): boolean {
  return /^__metastore\/online\/?$/.test(name)
}

/** Returns undefined if the lease has expired. */
async function readLease(server: Server, listed: LeasedKeys): Promise<Lease | undefined> {
  const { lease: id, keys = [], count = '0' } = listed
  const response = await server.call<{ TTL?: string; grantedTTL?: string }>('lease/timetolive', {
    ID: id,
  })
  const seconds = Number(response.TTL ?? 0)
  if (seconds < 0) return undefined
  return {
    id,
    grantedSeconds: Number(response.grantedTTL ?? 0),
    endsAtMs: Date.now() + seconds * 1000,
    keys: keys.map(fromBase64),
    keyCount: Number(count),
  }
}

/** Returns undefined if the queue is empty or not fully readable. */
async function readQueue(server: Server, name: Bytes): Promise<Queue | undefined> {
  const request = {
    ...prefixRange(`${name}/`),
    limit: maxPlaces,
    sort_target: 'CREATE',
    sort_order: 'ASCEND',
  }
  try {
    const { kvs = [], count = '0' } = await server.call<RangeResponse>('kv/range', request)
    if (kvs.length === 0) return undefined
    return { name, places: kvs.map(placeOf), others: Number(count) - kvs.length }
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
