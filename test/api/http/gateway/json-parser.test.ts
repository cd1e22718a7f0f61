import { fromBinary, toJson } from '@bufbuild/protobuf'
import { expect, test } from 'vitest'
import { encodeRequest } from '../../../../src/api/http/gateway/json-messages.js'
import { parseMessage } from '../../../../src/api/http/gateway/json-parser.js'
import { methodDescriptor } from '../../../../src/wire/registry.js'

const limit = { maxElements: 300, tooManyElements: () => new Error('too many elements') }

function inputOf(method: string) {
  const type = methodDescriptor(`/etcdserverpb.${method}`)?.input
  if (type === undefined) throw new Error(`no method ${method}`)
  return type
}

function roundTrip(method: string, text: string): unknown {
  const type = inputOf(method)
  const encoded = encodeRequest(type, text, 'base64', limit)
  return toJson(type, fromBinary(type, encoded), { useProtoFieldName: true })
}

test.each([
  ['9007199254740993', '9007199254740993'],
  [' 9223372036854775807 ', '9223372036854775807'],
  ['-9223372036854775808', '-9223372036854775808'],
  ['"9007199254740993"', '9007199254740993'],
  ['9007199254740993.0', '9007199254740993'],
  ['9.007199254740993e15', '9007199254740993'],
  ['90071992547409930E-1', '9007199254740993'],
  ['"1e3"', '1000'],
])('the int64 %s is %s', (text, ID) => {
  expect(roundTrip('Lease/LeaseRevoke', `{"ID":${text}}`)).toEqual({ ID })
})

test.each([
  '9223372036854775808',
  '-9223372036854775809',
  '9007199254740993.5',
  '1e999999999',
  '1e-1',
  '01',
  '"many"',
  `"${'9'.repeat(1000)}"`,
])('value %# is not an int64', (text) => {
  expect(() => roundTrip('Lease/LeaseRevoke', `{"ID":${text}}`)).toThrow(/ID|malformed JSON/)
})

test('unsigned, nested and oneof fields keep every digit', () => {
  expect(roundTrip('Cluster/MemberRemove', '{"ID":18446744073709551615}')).toEqual({
    ID: '18446744073709551615',
  })
  const id = '7587883297559178245'
  const txn = `{"compare":[{"lease":${id}}],"success":[{"requestPut":{"lease":${id}}}]}`
  expect(roundTrip('KV/Txn', txn)).toEqual({
    compare: [{ lease: id }],
    success: [{ request_put: { lease: id } }],
  })
})

test.each([
  ['KV/Range', '{"key":"YQ==","key":"Yg=="}'],
  ['KV/Range', '{"key":null,"key":"Yg=="}'],
  ['KV/Range', '{"key":"YQ==","\\u006bey":"Yg=="}'],
  ['KV/Range', '{"range_end":"YQ==","rangeEnd":"Yg=="}'],
  ['KV/Txn', '{"success":[{"request_put":{"lease":1,"lease":2}}]}'],
])('%s rejects the duplicate field in %s', (method, text) => {
  expect(() => roundTrip(method, text)).toThrow(/duplicate field/)
})

test('unknown fields may repeat, and null is the default value', () => {
  const text = '{"x":{"a":["},\\"",1]},"x":2,"limit":null,"key":"YQ=="}'
  expect(parseMessage(inputOf('KV/Range'), text, limit)).toEqual({ key: 'YQ==' })
})

test.each([
  '{"success":[{},]}',
  '{"success":[{}{}]}',
  '{"success":[{}}',
  '{"x":[1}}',
  '{"x":}',
  '{"x" 1}',
  '{"x":1,}',
  '{x:1}',
  '{"x":"\n"}',
  '{"x":"',
  '{}{}',
])('%j is malformed', (text) => {
  expect(() => roundTrip('KV/Txn', text)).toThrow(/malformed JSON/)
})

test.each([
  ['a list', `{"success":[${'{},'.repeat(301)}`, /too many elements/],
  ['unknown fields', `{${'"x":1,'.repeat(301)}`, /too many elements/],
  ['an unknown list', `{"x":[${'1,'.repeat(301)}`, /too many elements/],
  ['nested messages', '{"success":[{"request_txn":'.repeat(100), /nested/],
  ['nested unknown lists', `{"x":${'['.repeat(250)}`, /nested/],
])('parsing of %s stops at the limit, before the end of the text', (_what, text, error) => {
  expect(() => roundTrip('KV/Txn', text)).toThrow(error)
})

const long = Buffer.alloc(2000, Buffer.from([0xfb, 0xff, 0x01])).toString('base64')
const txnOf = (value: string) => ({
  success: [{}, { request_txn: { compare: [{ value }], failure: [{ request_put: { value } }] } }],
})

test.each([
  ['standard', long],
  ['URL-safe', Buffer.from(long, 'base64').toString('base64url')],
  ['wrapped', long.replace(/.{76}/g, '$&\n')],
])('long %s base64 is decoded at any depth', (_, value) => {
  expect(roundTrip('KV/Txn', JSON.stringify(txnOf(value)))).toEqual(txnOf(long))
})

test('long base64 with an invalid character is rejected', () => {
  expect(() => roundTrip('KV/Put', `{"value":"!${long}"}`)).toThrow('invalid base64')
})

test('long text keeps its quotes and backslashes', () => {
  const type = inputOf('KV/Txn')
  const text = 'é"\\"\\\\'.repeat(300)
  const base64 = Buffer.from(text).toString('base64')
  expect(encodeRequest(type, JSON.stringify(txnOf(text)), 'text', limit)).toEqual(
    encodeRequest(type, JSON.stringify(txnOf(base64)), 'base64', limit),
  )
})
