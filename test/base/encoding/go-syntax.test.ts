import { expect, test } from 'vitest'
import {
  parseGoBoolean,
  parseGoDuration,
  parseGoInteger,
} from '../../../src/base/encoding/go-syntax.js'

test.each([
  ['1 t T true TRUE True', true],
  ['0 f F false FALSE False', false],
  ['tRUE yes 2 true\n ', undefined],
])('each of %j is the boolean %s', (texts, value) => {
  for (const text of texts.split(' ')) expect(parseGoBoolean(text)).toBe(value)
})

test.each(['1000', '+1_000', '0x3e8', '0X_3E8', '0o1750', '01750', '0_1750', '0b1111101000'])(
  '%s is 1000',
  (text) => {
    expect(parseGoInteger(text)).toBe(1000n)
    expect(parseGoInteger(`-${text.replace('+', '')}`)).toBe(-1000n)
  },
)

test.each(['', '+', '_1', '1_', '1__0', '0x', '08', '0b2', '1e3', '1.0', ' 1', '1\n', '--1'])(
  '%j is not an integer',
  (text) => expect(parseGoInteger(text)).toBeUndefined(),
)

test.each([
  ['0', 0],
  ['-0', 0],
  ['-0s', 0],
  ['+5s', 5000],
  ['-1m30s', -90_000],
  ['.5s', 500],
  ['1.s', 1000],
  ['1h0m0.25s', 3_600_250],
  ['5ms', 5],
  ['1500us', 1.5],
  ['1500\u00b5s', 1.5],
  ['100000000ns', 100],
])('%s is %d ms', (text, milliseconds) => expect(parseGoDuration(text)).toBe(milliseconds))

test.each(['', '-', '5', '00', '.s', 's', '1d', '1S', '1h 5m', '1h-5m', '1h5', '1e3s'])(
  '%j is not a duration',
  (text) => expect(parseGoDuration(text)).toBeUndefined(),
)
