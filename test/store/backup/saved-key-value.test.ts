import { expect, test, vi } from 'vitest'
import { decodeSavedKeyValue } from '../../../src/store/backup/saved-key-value.js'
import { KeyValue } from '../../../src/wire/index.js'

const fields = {
  key: Buffer.from('key'),
  value: Buffer.alloc(130, 'v'),
  createRevision: 2,
  modRevision: 2 ** 40,
  version: 300,
  lease: 2n ** 63n - 1n,
}
const { encoded } = KeyValue.of(fields)

function outcome(decode, bytes: Buffer): string {
  try {
    return decode(bytes).encoded.toString('hex')
  } catch (error) {
    return String(error)
  }
}

function expectSameAsDecode(bytes: Buffer): void {
  const [found, expected] = [decodeSavedKeyValue, KeyValue.decode].map((f) => outcome(f, bytes))
  if (found !== expected) expect(found, bytes.toString('hex')).toBe(expected)
}

test('a canonical row is copied without being encoded again', () => {
  using decode = vi.spyOn(KeyValue, 'decode')
  const page = Buffer.from(encoded)
  const keyValue = decodeSavedKeyValue(page)
  page.fill(0)
  expect(keyValue.encoded).toEqual(encoded)
  expect(decode).not.toHaveBeenCalled()
})

test.each(
  Object.entries({
    'no fields': '',
    'fields out of order': '10020a016b',
    'a repeated field': '0a016b0a016c',
    'an unknown field': '0a016b3801',
    'a zero': '0a016b1000',
    'an empty value': '0a016b2a00',
    'a padded number': '0a016b108200',
    'a padded length': '0a81006b',
    'a revision above 2^53': '0a016b18818080808080807f',
    'a negative lease': '0a016b30ffffffffffffffffff01',
    'a lease above 64 bits': '0a016b30ffffffffffffffffff02',
  }),
)('a row with %s is decoded like any other message', (_, hex) => {
  expectSameAsDecode(Buffer.from(hex, 'hex'))
})

test('a damaged row is decoded or rejected like any other message', () => {
  for (let at = 0; at < encoded.length; at++) {
    expectSameAsDecode(encoded.subarray(0, at))
    for (const byte of [0, 1, 10, 16, 42, 48, 127, 128, 255]) {
      expectSameAsDecode(Buffer.from(encoded).fill(byte, at, at + 1))
    }
  }
})
