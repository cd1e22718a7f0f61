import type { Codec } from '../../../src/base/encoding/bytes.js'
import { KvService, LeaseService } from '../../../src/wire/generated/services.js'
import {
  CompactionRequest,
  Compare,
  DeleteRangeRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
  WatchCreateRequest,
} from '../../../src/wire/index.js'
import { hashKv } from './generate-hashes.js'
import { call, type Operation } from './operation.js'

interface CornerCase {
  readonly name: string
  readonly operations: readonly Operation[]
}

const quiet: Operation = { kind: 'quiet' }
const everything = { key: Buffer.from([0]), rangeEnd: Buffer.from([0]) }
const raw: Codec<Buffer> = {
  name: 'binary data is preserved',
  encode: (bytes) => bytes,
  decode: (bytes) => Buffer.from(bytes),
}

/** Cases that random operations rarely hit. They run in order against a fresh server. */
export const cornerCases: readonly CornerCase[] = [
  {
    name: 'revision 0 of a fresh store can be compacted once',
    operations: [compact(0), compact(0), compact(1), compact(1), compact(2)],
  },
  {
    name: 'sorting by value without an order truncates after sorting limit + 1 rows',
    operations: [
      ...['9', '8', '1', '0'].map((value, index) => put(`sorted/${index}`, value)),
      range({ ...prefix('sorted/'), limit: 2, sortTarget: 4 }),
      range({ ...prefix('sorted/'), limit: 2, sortTarget: 4, sortOrder: 1 }),
      range({ ...prefix('sorted/'), limit: 2, sortTarget: 4, sortOrder: 2, keysOnly: true }),
    ],
  },
  {
    name: 'a write is limited to 1.5 MiB, and a message to 512 KiB more',
    operations: [1_572_834, 1_572_864, 2_097_000, 2_097_152, 3_000_000].flatMap((size) => [
      put('large', 'v'.repeat(size)),
      txn([{ requestPut: putRequest('large', 'v'.repeat(size)) }]),
      range({ key: Buffer.from('large'), keysOnly: true }),
    ]),
  },
  {
    name: 'many keys are ranged, counted and limited in key order',
    operations: [
      ...batches(600).map((names) => txn(names.map((name) => ({ requestPut: putRequest(name) })))),
      range(prefix('many/')),
      ...[0, 100].map((limit) => rangeStream({ ...prefix('many/'), limit })),
      range({ ...prefix('many/'), limit: 100 }),
      range({ ...prefix('many/'), limit: 600 }),
      range({ ...prefix('many/'), countOnly: true }),
      range({ ...prefix('many/'), sortOrder: 2, limit: 7 }),
      range({ ...prefix('many/'), minModRevision: 9, limit: 3 }),
      call('delete range', KvService.deleteRange, {
        ...DeleteRangeRequest.create(prefix('many/2')),
        prevKv: true,
      }),
      range({ ...everything, countOnly: true }),
    ],
  },
  {
    name: 'each list in a transaction is limited to 128 operations',
    operations: [128, 129].flatMap((count) => [
      txn(repeat(count, { requestRange: RangeRequest.create({ key: Buffer.from('k') }) })),
      call('txn', KvService.txn, {
        ...TxnRequest.create(),
        compare: repeat(count, Compare.create({ key: Buffer.from('k') })),
      }),
      txn(repeat(count - 1, { requestTxn: TxnRequest.create() })),
      txn([{ requestTxn: nestedOf(count - 1) }, { requestTxn: nestedOf(count - 1) }]),
    ]),
  },
  {
    name: 'a nested delete may follow a nested put, but not the reverse',
    operations: [
      txn([nested(putOperation('n')), nested(deleteOperation('n'))]),
      txn([nested(deleteOperation('n')), nested(putOperation('n'))]),
      txn([putOperation('n'), nested(putOperation('n'))]),
      txn([deleteOperation('n'), deleteOperation('n')]),
      txn([putOperation('n'), deleteFromOn('a')]),
      quiet,
    ],
  },
  {
    name: 'revoking a lease deletes its keys in order, in one revision',
    operations: [
      call('grant', LeaseService.leaseGrant, LeaseGrantRequest.create({ id: 5n, ttl: 1000 })),
      ...['c', 'a', 'd', 'b'].map((name) =>
        call('put', KvService.put, { ...putRequest(`leased/${name}`), lease: 5n }),
      ),
      call('revoke', LeaseService.leaseRevoke, LeaseRevokeRequest.create({ id: 5n })),
      quiet,
    ],
  },
  {
    name: 'a large watch response is fragmented on request',
    operations: [
      { kind: 'watch-create', stream: 0, request: watchOf('fragment/', true) },
      { kind: 'watch-create', stream: 1, request: watchOf('fragment/', false) },
      txn(['1', '2'].map((key) => ({ requestPut: putRequest(`fragment/${key}`, large('a')) }))),
      txn(['1', '2'].map((key) => ({ requestPut: putRequest(`fragment/${key}`, large('b')) }))),
      quiet,
    ],
  },
  {
    name: 'progress is reported when every watch of the stream is up to date, and only then',
    operations: [
      progressOn(3, [watchFrom('p', 0)]),
      progressOn(4, [watchFrom('p', 0), watchFrom('p', 1_000_000)]),
      progressOn(5, [watchFrom('p', 0), watchFrom('p', 1)]),
    ].flat(),
  },
  {
    name: 'the key-value hash is unchanged by a restart',
    operations: [
      ...['h/1', 'h/2', 'h/1'].map((key) => put(key, key)),
      txn([putOperation('h/3'), deleteOperation('h/2'), putOperation('h/4')]),
      ...[0, 2, 3, 4, 5, 6, 1_000_000, -1].map(hashKv),
      { kind: 'restart', hard: true },
      txn([deleteFromOn('\0')]),
      hashKv(0),
      { kind: 'restart', hard: false },
      put('h/5', 'h/5'),
      hashKv(0),
    ],
  },
  {
    name: 'malformed messages',
    operations: [
      call('malformed', { ...KvService.put, request: raw }, Buffer.from([0x0a, 0x7f, 0x01])),
      call('malformed', { ...KvService.range, request: raw }, Buffer.from('garbage')),
    ],
  },
  {
    name: 'unknown methods and services',
    operations: ['/etcdserverpb.KV/Nothing', '/etcdserverpb.Nothing/Range', '/Range'].map((path) =>
      call('unknown method', { ...KvService.range, path }, RangeRequest.create()),
    ),
  },
]

function put(key: string, value: string): Operation {
  return call('put', KvService.put, putRequest(key, value))
}

function putRequest(key: string, value = ''): PutRequest {
  return PutRequest.create({ key: Buffer.from(key), value: Buffer.from(value) })
}

function range(request: Partial<RangeRequest>): Operation {
  return call('range', KvService.range, RangeRequest.create(request))
}

function rangeStream(request: Partial<RangeRequest>): Operation {
  return { kind: 'range-stream', request: RangeRequest.create(request) }
}

function compact(revision: number): Operation {
  return call('compact', KvService.compact, CompactionRequest.create({ revision }))
}

function txn(operations: readonly Partial<RequestOp>[]): Operation {
  const success = operations.map((operation) => RequestOp.create(operation))
  return call('txn', KvService.txn, TxnRequest.create({ success }))
}

function nested(operation: Partial<RequestOp>): Partial<RequestOp> {
  return { requestTxn: TxnRequest.create({ success: [RequestOp.create(operation)] }) }
}

function nestedOf(count: number): TxnRequest {
  const requestRange = RangeRequest.create({ key: Buffer.from('k') })
  return TxnRequest.create({ success: repeat(count, RequestOp.create({ requestRange })) })
}

function putOperation(key: string): Partial<RequestOp> {
  return { requestPut: putRequest(key) }
}

function deleteOperation(key: string): Partial<RequestOp> {
  return { requestDeleteRange: DeleteRangeRequest.create({ key: Buffer.from(key) }) }
}

function deleteFromOn(key: string): Partial<RequestOp> {
  const range = { key: Buffer.from(key), rangeEnd: Buffer.from([0]) }
  return { requestDeleteRange: DeleteRangeRequest.create(range) }
}

function watchOf(start: string, fragment: boolean): WatchCreateRequest {
  return WatchCreateRequest.create({ ...prefix(start), prevKv: true, fragment })
}

function watchFrom(key: string, startRevision: number): WatchCreateRequest {
  return WatchCreateRequest.create({ key: Buffer.from(key), startRevision })
}

/** Requests progress with all watches active, and again after cancelling the first. */
function progressOn(stream: number, requests: readonly WatchCreateRequest[]): Operation[] {
  return [
    ...requests.map((request): Operation => ({ kind: 'watch-create', stream, request })),
    { kind: 'watch-progress', stream },
    { kind: 'watch-cancel', stream, watchId: 0n },
    { kind: 'watch-progress', stream },
    { kind: 'watch-close', stream },
  ]
}

function prefix(start: string): { key: Buffer; rangeEnd: Buffer } {
  const rangeEnd = Buffer.from(start)
  rangeEnd[rangeEnd.length - 1] = (rangeEnd.at(-1) ?? 0) + 1
  return { key: Buffer.from(start), rangeEnd }
}

/** Key names in batches of 120, one batch per transaction. */
function batches(count: number): string[][] {
  return Array.from({ length: count / 120 }, (_, batch) =>
    Array.from({ length: 120 }, (_, index) => `many/${batch * 120 + index}`),
  )
}

function large(letter: string): string {
  return letter.repeat(700_000)
}

function repeat<T>(count: number, item: T): T[] {
  return Array.from({ length: count }, () => item)
}
