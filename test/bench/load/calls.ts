import { LeaseGrantRequest, LeaseKeepAliveRequest, RangeRequest } from '../../../src/wire/index.js'
import { bulkPutMessage, distinctKey, putMessage } from './messages.js'
import { createMessage } from './objects.js'

const putPath = '/etcdserverpb.KV/Put'
const txnPath = '/etcdserverpb.KV/Txn'
const rangePath = '/etcdserverpb.KV/Range'
const leaseGrantPath = '/etcdserverpb.Lease/LeaseGrant'
const keepAlivePath = '/etcdserverpb.Lease/LeaseKeepAlive'
/** A prime, so its multiples visit every key before repeating, unless it divides `keys`. */
const stride = 7_368_787
/** Within etcd's limit of 128 operations, and within half an HTTP/2 window. */
export const putsPerTxn = 100

/** A serializable description of unary requests, for a worker process to send. */
export type Calls =
  /** Puts of the keys `first`, `first + 1` and so on. */
  | { readonly kind: 'ascending puts'; readonly first: number }
  /** Transactions that together put the keys from `first` to `end`, exclusive. */
  | { readonly kind: 'bulk puts'; readonly first: number; readonly end: number }
  /** Puts spread over the keys from 0 to `keys`, visiting each before repeating. */
  | { readonly kind: 'scattered puts'; readonly keys: number }
  /** Ranges of `size` out of `keys` keys at varying offsets, optionally count-only. */
  | {
      readonly kind: 'ranges'
      readonly keys: number
      readonly size: number
      readonly countOnly: boolean
    }
  /** Puts of the objects of the everyday load. */
  | { readonly kind: 'objects' }
  /** Grants of leases with IDs 1, 2 and so on. */
  | { readonly kind: 'lease grants' }
  /** Renewals of lease 1, each on a stream of its own. */
  | { readonly kind: 'renewals' }

export function pathOf(calls: Calls): string {
  if (calls.kind === 'bulk puts') return txnPath
  if (calls.kind === 'ranges') return rangePath
  if (calls.kind === 'renewals') return keepAlivePath
  return calls.kind === 'lease grants' ? leaseGrantPath : putPath
}

/** Returns the request at the zero-based `index`. */
export function messageAt(calls: Calls, index: number): Buffer {
  switch (calls.kind) {
    case 'ascending puts':
      return putMessage(calls.first + index)
    case 'bulk puts': {
      const first = calls.first + index * putsPerTxn
      return bulkPutMessage(first, Math.min(first + putsPerTxn, calls.end))
    }
    case 'scattered puts':
      return putMessage(scattered(index, calls.keys))
    case 'ranges':
      return rangeOf(scattered(index, calls.keys - calls.size + 1), calls.size, calls.countOnly)
    case 'objects':
      return createMessage(index)
    case 'renewals':
      return LeaseKeepAliveRequest.encode(LeaseKeepAliveRequest.create({ id: 1n }))
    case 'lease grants':
      return LeaseGrantRequest.encode(
        LeaseGrantRequest.create({ id: BigInt(index + 1), ttl: 3600 }),
      )
  }
}

function scattered(index: number, count: number): number {
  return ((index % count) * stride) % count
}

function rangeOf(first: number, size: number, countOnly: boolean): Buffer {
  return RangeRequest.encode(
    RangeRequest.create({
      key: distinctKey(first),
      rangeEnd: distinctKey(first + size),
      countOnly,
    }),
  )
}
