import { expect, test } from 'vitest'
import { automaticRowCacheBytes } from '../../../src/member/open/row-cache-size.js'

const mib = 1024 * 1024

test.each([
  { engine: 'level', availableMib: 128, expectedMib: 16 },
  { engine: 'level', availableMib: 2048, expectedMib: 256 },
  { engine: 'level', availableMib: 65_536, expectedMib: 512 },
  { engine: 'level', availableMib: Number.POSITIVE_INFINITY, expectedMib: 64 },
  { engine: 'memory', availableMib: 128, expectedMib: 16 },
  { engine: 'memory', availableMib: 65_536, expectedMib: 64 },
] as const)(
  'the $engine engine gets $expectedMib MiB of row cache out of $availableMib MiB',
  ({ engine, availableMib, expectedMib }) => {
    expect(automaticRowCacheBytes(availableMib * mib, engine)).toBe(expectedMib * mib)
  },
)
