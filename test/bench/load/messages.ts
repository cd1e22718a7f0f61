import {
  AppendRequest,
  Compare,
  CompareResult,
  CompareTarget,
  LeaseGrantRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from '../../../src/wire/index.js'

const value = Buffer.alloc(256, 'v')

/** Returns the 16-byte key for `index`. */
export function distinctKey(index: number): Buffer {
  return Buffer.from(`key-${index.toString().padStart(12, '0')}`)
}

export function putMessage(index: number): Buffer {
  return PutRequest.encode(PutRequest.create({ key: distinctKey(index), value }))
}

/** A transaction that puts the keys from `first` to `end`, exclusive. */
export function bulkPutMessage(first: number, end: number): Buffer {
  const success = Array.from({ length: end - first }, (_unused, index) =>
    RequestOp.create({ requestPut: PutRequest.create({ key: distinctKey(first + index), value }) }),
  )
  return TxnRequest.encode(TxnRequest.create({ success }))
}

export function rangeMessage(serializable: boolean): Buffer {
  return RangeRequest.encode(RangeRequest.create({ key: distinctKey(0), serializable }))
}

/** A compare on the key's version followed by a put. It always takes the same branch. */
export function txnMessage(): Buffer {
  return TxnRequest.encode(
    TxnRequest.create({
      compare: [
        Compare.create({
          key: distinctKey(0),
          target: CompareTarget.VERSION,
          result: CompareResult.GREATER,
          version: 0,
        }),
      ],
      success: [
        RequestOp.create({ requestPut: PutRequest.create({ key: distinctKey(0), value }) }),
      ],
    }),
  )
}

export function leaseGrantMessage(): Buffer {
  return LeaseGrantRequest.encode(LeaseGrantRequest.create({ ttl: 3600 }))
}

export function appendMessage(topic: string, records: number): Buffer {
  return AppendRequest.encode(AppendRequest.create({ topic, records: Array(records).fill(value) }))
}

/** A JSON gateway request to put or read the first key. */
export function jsonMessage(call: 'put' | 'range'): Buffer {
  const key = distinctKey(0).toString('base64')
  const fields = call === 'put' ? { key, value: value.toString('base64') } : { key }
  return Buffer.from(JSON.stringify(fields))
}
