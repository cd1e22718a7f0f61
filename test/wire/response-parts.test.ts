import { describe, expect, test } from 'vitest'
import {
  DeleteRangeResponse,
  EncodedDeleteRangeResponse,
  EncodingDeleteRangeResponse,
  EncodingTxnResponse,
  encodeKeyValues,
  TxnResponse,
} from '../../src/wire/index.js'
import { header, keyValueOf, mixedTxnResponse } from '../support/txn-responses.js'

describe('a transaction response', () => {
  test('is the same in parts as in one piece', () => {
    const response = mixedTxnResponse(keyValueOf('large', 600_000))
    const parts = EncodingTxnResponse.encodeParts?.(response) ?? []
    expect(Buffer.concat(parts).equals(TxnResponse.encode(response))).toBe(true)
  })

  test('copies none of its values', () => {
    const large = keyValueOf('large', 600_000)
    const response = mixedTxnResponse(large)
    const parts = EncodingTxnResponse.encodeParts?.(response) ?? []
    expect(parts.filter((part) => part === large.encoded)).toHaveLength(4)
    expect(parts.filter(({ length }) => length > 1000)).toHaveLength(6)
  })

  test('stays in one piece while it is small', () => {
    const response = mixedTxnResponse(keyValueOf('small', 100_000))
    expect(EncodingTxnResponse.encodeParts?.(response)).toBe(undefined)
  })
})

test('the previous values of a large deletion are sent as they were read', () => {
  const prevKvs = ['a', 'b', 'c'].map((key) => keyValueOf(key, 800_000))
  const encoded = encodeKeyValues(prevKvs)
  const response = new EncodedDeleteRangeResponse(header, 3, encoded)
  const parts = EncodingDeleteRangeResponse.encodeParts?.(response) ?? []
  const expected = DeleteRangeResponse.encode({ header, deleted: 3, prevKvs })
  expect(parts.at(-1) === encoded.fields[0]).toBe(true)
  expect(Buffer.concat(parts).equals(expected)).toBe(true)
  expect(EncodingDeleteRangeResponse.encode(response).equals(expected)).toBe(true)
})
