import {
  EncodedDeleteRangeResponse,
  EncodedRangeResponse,
  encodeKeyValues,
  KeyValue,
  RangeResponse,
  ResponseOp,
  TxnResponse,
} from '../../src/wire/index.js'

export const header = { clusterId: 7n, memberId: 9n, revision: 12, raftTerm: 3 }

export function keyValueOf(key: string, valueBytes: number): KeyValue {
  const value = Buffer.alloc(valueBytes, key)
  const facts = { createRevision: 2, modRevision: 12, version: 4, lease: 0n }
  return KeyValue.of({ key: Buffer.from(key), value, ...facts })
}

/** Has every kind of operation, also empty and nested, and `keyValue` six times. */
export function mixedTxnResponse(keyValue: KeyValue): TxnResponse {
  const list = () => encodeKeyValues([keyValueOf('a', 0), keyValue, keyValueOf('z', 3)])
  const get = { responseRange: RangeResponse.create({ header, kvs: [keyValue], count: 1 }) }
  const txn = (...operations: Partial<ResponseOp>[]) =>
    TxnResponse.create({ responses: operations.map((each) => ResponseOp.create(each)) })
  const outer = txn(
    get,
    { responseRange: RangeResponse.create() },
    { responseRange: new EncodedRangeResponse(header, list(), true, 300) },
    { responseRange: new EncodedRangeResponse(header, encodeKeyValues([]), false, 0) },
    { responsePut: { header, prevKv: keyValue } },
    { responsePut: { header, prevKv: undefined } },
    { responseDeleteRange: { header, deleted: 1, prevKvs: [keyValue] } },
    { responseDeleteRange: new EncodedDeleteRangeResponse(header, 3, list()) },
    { responseTxn: txn({ responseTxn: txn() }, { responseTxn: txn(get) }) },
    { responseTxn: txn() },
  )
  return { ...outer, header, succeeded: true }
}
