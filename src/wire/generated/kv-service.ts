// Generated from proto/ by `npm run generate`. Do not edit.
import {
  CompactionRequest,
  CompactionResponse,
  DeleteRangeRequest,
  DeleteRangeResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  RangeStreamResponse,
  TxnRequest,
  TxnResponse,
} from '../index.js'

export const rangeMethod = {
  path: '/etcdserverpb.KV/Range',
  kind: 'unary',
  request: RangeRequest,
  response: RangeResponse,
} as const

export const rangeStreamMethod = {
  path: '/etcdserverpb.KV/RangeStream',
  kind: 'server-stream',
  request: RangeRequest,
  response: RangeStreamResponse,
} as const

export const putMethod = {
  path: '/etcdserverpb.KV/Put',
  kind: 'unary',
  request: PutRequest,
  response: PutResponse,
} as const

export const deleteRangeMethod = {
  path: '/etcdserverpb.KV/DeleteRange',
  kind: 'unary',
  request: DeleteRangeRequest,
  response: DeleteRangeResponse,
} as const

export const txnMethod = {
  path: '/etcdserverpb.KV/Txn',
  kind: 'unary',
  request: TxnRequest,
  response: TxnResponse,
} as const

export const compactMethod = {
  path: '/etcdserverpb.KV/Compact',
  kind: 'unary',
  request: CompactionRequest,
  response: CompactionResponse,
} as const

export const KvService = {
  range: rangeMethod,
  rangeStream: rangeStreamMethod,
  put: putMethod,
  deleteRange: deleteRangeMethod,
  txn: txnMethod,
  compact: compactMethod,
} as const
