import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { CopyPool } from '../../../src/base/encoding/copy-pool.js'

const mebibyte = 1024 * 1024

test('a copy stays intact until it is released, and for good once it is shared', async () => {
  const step = fc.record({
    bytes: fc.integer({ min: 20_000, max: 33_000 }),
    lag: fc.nat(30),
    action: fc.nat(30),
  })
  const property = fc.property(fc.array(step, { minLength: 100, maxLength: 200 }), (steps) => {
    const pool = new CopyPool(mebibyte)
    let held: { sequence: number; copy: Buffer; isShared: boolean }[] = []
    for (const [sequence, { bytes, lag, action }] of steps.entries()) {
      const copy = pool.copy(Buffer.alloc(bytes, sequence), sequence)
      if (copy !== undefined) held.push({ sequence, copy, isShared: false })
      if (held.some(({ copy, sequence }) => copy[0] !== sequence || copy.at(-1) !== sequence))
        return false
      if (action === 15) {
        pool.share()
        for (const each of held) each.isShared = true
      }
      pool.release(sequence - lag)
      held = held.filter((each) => each.isShared || each.sequence > sequence - lag)
    }
    return true
  })
  await fc.assert(property, { numRuns: 10 })
})

test('a full pool makes no copies, and reuses its memory after a release', () => {
  const pool = new CopyPool(mebibyte)
  const bytes = Buffer.alloc(mebibyte / 32)
  const memory = new Set(Array.from({ length: 32 }, () => pool.copy(bytes, 1)?.buffer))
  expect(memory.has(undefined)).toBe(false)
  expect(pool.copy(bytes, 2)).toBeUndefined()
  pool.release(1)
  expect(memory.has(pool.copy(bytes, 2)?.buffer)).toBe(true)
})

test('only buffers of 1 to 32 KiB are copied', () => {
  const pool = new CopyPool(mebibyte)
  const lengths = [1023, 1024, 32_768, 32_769].map((n) => pool.copy(Buffer.alloc(n), 1)?.length)
  expect(lengths).toEqual([undefined, 1024, 32_768, undefined])
})
