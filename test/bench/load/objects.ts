// Keys and values that are shaped like those of a Kubernetes API server.
import { randomFillSync } from 'node:crypto'
import {
  Compare,
  CompareResult,
  CompareTarget,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
  WatchCreateRequest,
  WatchRequest,
} from '../../../src/wire/index.js'

export const objectKinds = 10
const namespaces = 97
const valueBytes = 4096
const pageSize = 500

export function createMessage(index: number): Buffer {
  return PutRequest.encode(putOf(index, 0))
}

/** Updates the object if it exists. The value starts with `dueMs`, for watchers to read. */
export function updateMessage(index: number, dueMs: number): Buffer {
  const requestPut = putOf(index, dueMs)
  const { key } = requestPut
  const exists = { key, target: CompareTarget.MOD, result: CompareResult.GREATER, modRevision: 0 }
  return TxnRequest.encode(
    TxnRequest.create({
      compare: [Compare.create(exists)],
      success: [RequestOp.create({ requestPut })],
      failure: [RequestOp.create({ requestRange: RangeRequest.create({ key }) })],
    }),
  )
}

export function getMessage(index: number): Buffer {
  return RangeRequest.encode(RangeRequest.create({ key: keyOf(index) }))
}

/** Lists one page of the object's kind, starting at the object. */
export function listMessage(index: number): Buffer {
  const range = { ...rangeOfKind(index), key: keyOf(index), limit: pageSize }
  return RangeRequest.encode(RangeRequest.create(range))
}

export function watchMessage(kind: number): Buffer {
  const createRequest = WatchCreateRequest.create({ ...rangeOfKind(kind), prevKv: true })
  return WatchRequest.encode(WatchRequest.create({ createRequest }))
}

/** Half of the value compresses. */
function putOf(index: number, dueMs: number): PutRequest {
  const value = randomFillSync(Buffer.alloc(valueBytes), 0, valueBytes / 2)
  value.writeDoubleLE(dueMs)
  return PutRequest.create({ key: keyOf(index), value })
}

function keyOf(index: number): Buffer {
  return Buffer.from(`${folderOf(index)}/namespace-${index % namespaces}/object-${index}`)
}

function rangeOfKind(index: number): { key: Buffer; rangeEnd: Buffer } {
  return { key: Buffer.from(`${folderOf(index)}/`), rangeEnd: Buffer.from(`${folderOf(index)}0`) }
}

function folderOf(index: number): string {
  return `/registry/kind${index % objectKinds}`
}
