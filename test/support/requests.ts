import type { ErrorCode } from '../../src/base/errors/error-catalogue.js'
import {
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
  type WatchCreateRequest,
} from '../../src/wire/index.js'

export const bytes = (text: string): Buffer => Buffer.from(text, 'latin1')
export const putOp = (key: string, value: string): RequestOp =>
  RequestOp.create({ requestPut: PutRequest.create({ key: bytes(key), value: bytes(value) }) })
export const rangeOp = (key: string): RequestOp =>
  RequestOp.create({ requestRange: RangeRequest.create({ key: bytes(key) }) })
export const deleteOp = (key: string, rangeEnd = ''): RequestOp =>
  RequestOp.create({
    requestDeleteRange: DeleteRangeRequest.create({ key: bytes(key), rangeEnd: bytes(rangeEnd) }),
  })
export const txnOp = (init: Partial<TxnRequest>): RequestOp =>
  RequestOp.create({ requestTxn: TxnRequest.create(init) })

/** Returns the error code of a request that must fail. */
export async function rejection(call: Promise<unknown>): Promise<ErrorCode> {
  try {
    await call
  } catch (error) {
    return (error as { code: ErrorCode }).code
  }
  throw new Error('expected the request to be rejected')
}

/** A watch create request with string keys. */
export interface WatchFields
  extends Partial<Omit<WatchCreateRequest, 'key' | 'rangeEnd' | 'watchId'>> {
  readonly key?: string
  readonly rangeEnd?: string
  readonly watchId?: number
}

/** The default for `key` is `a`. */
export function watchRequest(request: WatchFields): Partial<WatchCreateRequest> {
  const { key, rangeEnd, watchId, ...rest } = request
  return {
    ...rest,
    key: Buffer.from(key ?? 'a', 'latin1'),
    rangeEnd: Buffer.from(rangeEnd ?? '', 'latin1'),
    watchId: BigInt(watchId ?? 0),
  }
}
