import { LeaseService } from '../../../src/wire/generated/services.js'
import {
  Compare,
  DowngradeAction,
  LeaseRevokeRequest,
  RangeRequest,
} from '../../../src/wire/index.js'
import { bytes, deleteOp, putOp, rangeOp, txnOp } from '../../support/requests.js'
import {
  adding,
  type Call,
  call,
  compacting,
  deleting,
  downgrading,
  granting,
  hashing,
  key,
  promoting,
  put,
  putting,
  range,
  removing,
  stream,
  txn,
  updating,
} from './failing-calls.js'

const many = <T>(item: T): T[] => Array.from({ length: 129 }, () => item)

/** Requests that a healthy member rejects, keyed by error message. */
export const wrongRequests: Record<string, readonly Call[]> = {
  'key is not provided': [
    range({ key: bytes('') }),
    stream({ key: bytes('') }),
    putting({ key: bytes('') }),
    deleting({}),
    txn({ compare: [Compare.create()] }),
    txn({ success: [putOp('', '')] }),
    txn({ failure: [rangeOp('')] }),
    txn({ success: [txnOp({ success: [deleteOp('')] })] }),
  ],
  'key not found': [
    putting({ key: bytes('new'), ignoreValue: true }),
    putting({ key: bytes('new'), ignoreLease: true }),
    txn({ success: [{ ...rangeOp('a'), requestRange: undefined }] }),
  ],
  'value is provided': [putting({ ignoreValue: true, value: bytes('v') })],
  'lease is provided': [putting({ ignoreLease: true, lease: 5n })],
  'invalid sort option': [
    range({ sortOrder: 3 }),
    range({ sortTarget: 5 }),
    stream({ sortOrder: 3 }),
  ],
  'duplicate key given in txn request': [
    txn({ success: [putOp('a', ''), putOp('a', '')] }),
    txn({ failure: [putOp('a', ''), deleteOp('a')] }),
  ],
  'too many operations in txn request': [
    txn({ success: many(rangeOp('a')) }),
    txn({ failure: many(rangeOp('a')) }),
    txn({ compare: many(Compare.create({ key })) }),
  ],
  'request is too large': [
    putting({ value: Buffer.alloc(1_572_864) }),
    txn({ success: [putOp('a', 'v'.repeat(1_572_864))] }),
  ],
  'mvcc: required revision has been compacted': [
    range({ revision: 2 }),
    stream({ revision: 2 }),
    txn({
      success: [{ ...rangeOp('a'), requestRange: RangeRequest.create({ key, revision: 2 }) }],
    }),
    compacting(3),
    hashing(2),
  ],
  'mvcc: required revision is a future revision': [
    range({ revision: 99 }),
    stream({ revision: 99 }),
    txn({
      success: [{ ...rangeOp('a'), requestRange: RangeRequest.create({ key, revision: 99 }) }],
    }),
    compacting(99),
    hashing(99),
  ],
  'requested lease not found': [
    putting({ lease: 99n }),
    txn({ success: [{ ...putOp('a', ''), requestPut: { ...put, lease: 99n } }] }),
    call(LeaseService.leaseRevoke, LeaseRevokeRequest.create({ id: 99n })),
  ],
  'lease already exists': [granting({ id: 7n, ttl: 60 })],
  'too large lease TTL': [granting({ ttl: 9_000_000_001 })],
  'wrong downgrade target version format': [
    downgrading({ action: DowngradeAction.VALIDATE, version: '3' }),
    downgrading({ action: DowngradeAction.ENABLE }),
  ],
  'given member URLs are invalid': [
    adding({}),
    adding({ peerUrls: ['http://new:2380', 'nonsense'] }),
    adding({ peerUrls: ['http://without-a-port'] }),
    adding({ peerUrls: ['http://new:2380/path'] }),
  ],
  'member not found': [removing(99n), promoting(99n), updating(99n, ['http://new:2380'])],
  'can only promote a learner member': [promoting(7n)],
  're-configuration failed due to not enough started members': [removing(7n)],
  'unknown method': [downgrading({ action: 9 })],
}
