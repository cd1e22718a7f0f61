import type { Codec } from '../base/encoding/bytes.js'
import { EncodedDeleteRangeResponse } from './encoded-delete-response.js'
import { EncodedRangeResponse, rangeParts } from './encoded-range-response.js'
import {
  DeleteRangeResponse,
  PutResponse,
  type RangeResponse,
  type ResponseOp,
  TxnResponse,
} from './generated/etcdserverpb-kv.js'
import type { KeyValue } from './key-value.js'
import { messageWriter } from './writer.js'

/** Up to this size, joining a response is cheap. Hosts send any larger one as the socket drains. */
const mostJoinedBytes = 2 * 1024 * 1024

const tags = { range: 10, put: 18, deleteRange: 26, txn: 34, op: 26, kv: 18, prevKvs: 26 }

/** The codec of `TxnResponse`. The parts of a large response refer to its keys without a copy. */
export const EncodingTxnResponse: Codec<TxnResponse> = {
  ...TxnResponse,
  encodeParts: (response) =>
    txnBytes(response) > mostJoinedBytes ? nonEmpty(txnParts(response)) : undefined,
}

/** Like {@link EncodingTxnResponse}, for `DeleteRangeResponse`. */
export const EncodingDeleteRangeResponse: Codec<DeleteRangeResponse> = {
  ...DeleteRangeResponse,
  encodeParts: (response) =>
    deleteBytes(response) > mostJoinedBytes ? nonEmpty(deleteParts(response)) : undefined,
}

/** A lower bound on the encoded size. */
function txnBytes({ responses }: TxnResponse): number {
  let bytes = 0
  for (const { responseRange, responsePut, responseDeleteRange, responseTxn } of responses) {
    if (responseRange instanceof EncodedRangeResponse) bytes += responseRange.encoded.sizeBytes
    else if (responseRange !== undefined) bytes += listBytes(responseRange.kvs)
    else if (responseDeleteRange !== undefined) bytes += deleteBytes(responseDeleteRange)
    else if (responseTxn !== undefined) bytes += txnBytes(responseTxn)
    else bytes += responsePut?.prevKv?.encoded.length ?? 0
  }
  return bytes
}

function deleteBytes(response: DeleteRangeResponse): number {
  return response instanceof EncodedDeleteRangeResponse
    ? response.encoded.sizeBytes
    : listBytes(response.prevKvs)
}

function listBytes(keyValues: readonly KeyValue[]): number {
  let bytes = 0
  for (const { encoded } of keyValues) bytes += encoded.length
  return bytes
}

function txnParts({ responses, ...others }: TxnResponse): Buffer[] {
  const head = TxnResponse.encode({ ...others, responses: [] })
  return [head, ...responses.flatMap((each) => nested(tags.op, operationParts(each)))]
}

function operationParts(operation: ResponseOp): Buffer[] {
  const { responseRange, responsePut, responseDeleteRange, responseTxn } = operation
  if (responseRange !== undefined) return nested(tags.range, getOrRangeParts(responseRange))
  if (responsePut !== undefined) return nested(tags.put, putParts(responsePut))
  if (responseTxn !== undefined) return nested(tags.txn, txnParts(responseTxn))
  return responseDeleteRange ? nested(tags.deleteRange, deleteParts(responseDeleteRange)) : []
}

function getOrRangeParts(response: RangeResponse): Buffer[] {
  if (response instanceof EncodedRangeResponse) return rangeParts(response, response.encoded.fields)
  return rangeParts(response, keyValueParts(tags.kv, response.kvs))
}

function putParts({ header, prevKv }: PutResponse): Buffer[] {
  const head = PutResponse.encode(PutResponse.create({ header }))
  return [head, ...keyValueParts(tags.kv, prevKv === undefined ? [] : [prevKv])]
}

function deleteParts(response: DeleteRangeResponse): Buffer[] {
  const { header, deleted } = response
  const head = DeleteRangeResponse.encode({ header, deleted, prevKvs: [] })
  return response instanceof EncodedDeleteRangeResponse
    ? [head, ...response.encoded.fields]
    : [head, ...keyValueParts(tags.prevKvs, response.prevKvs)]
}

function keyValueParts(tag: number, keyValues: readonly KeyValue[]): Buffer[] {
  return keyValues.flatMap(({ encoded }) => nested(tag, [encoded]))
}

/** Puts the tag and length of a message in front of its parts. */
function nested(tag: number, parts: readonly Buffer[]): Buffer[] {
  const sizeBytes = parts.reduce((sum, { length }) => sum + length, 0)
  const writer = messageWriter.begin()
  writer.uint32(tag, sizeBytes)
  return [writer.finish(), ...parts]
}

function nonEmpty(parts: readonly Buffer[]): Buffer[] {
  return parts.filter(({ length }) => length > 0)
}
