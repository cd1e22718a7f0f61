import type { DescMethod } from '@bufbuild/protobuf'
import { expect, test } from 'vitest'
import { JsonEncoder } from '../../../../src/api/http/gateway/json-encoder.js'
import { EncodingTxnResponse, TxnResponse } from '../../../../src/wire/index.js'
import { methodDescriptor } from '../../../../src/wire/registry.js'
import { keyValueOf, mixedTxnResponse } from '../../../support/txn-responses.js'

const { output } = methodDescriptor('/etcdserverpb.KV/Txn') as DescMethod

function drain(encoder: JsonEncoder): string {
  let text = ''
  while (!encoder.isDone && !encoder.isStarved) text += encoder.next()
  return text
}

test('converts nested messages whose parts arrive one at a time', () => {
  const response = mixedTxnResponse(keyValueOf('large', 400_000))
  const whole = TxnResponse.encode(response)
  const encoder = new JsonEncoder(output, [], 'base64', whole.length)
  let [text, givenBytes] = ['', 0]
  for (const part of EncodingTxnResponse.encodeParts?.(response) ?? []) {
    encoder.append(part)
    givenBytes += part.length
    text += drain(encoder)
    // The next part is sent only once this one is reported as read.
    expect(encoder.readBytes).toBe(givenBytes)
  }
  expect(encoder.isDone).toBe(true)
  expect(text === drain(new JsonEncoder(output, [whole], 'base64'))).toBe(true)
})
