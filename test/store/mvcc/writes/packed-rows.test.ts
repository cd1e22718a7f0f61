import { expect, test } from 'vitest'
import { PackedRows } from '../../../../src/store/mvcc/writes/packed-rows.js'

test('rows of any size keep their contents and share one allocation', () => {
  const packed = new PackedRows()
  const rows = [30, 200_000, 100_000, 1, 300_000, 30].map((size, at) => Buffer.alloc(size, at + 1))
  const copies = rows.map((row) => packed.copy(row))
  expect(copies.every((copy, at) => copy.equals(rows[at] as Buffer))).toBe(true)
  expect(new Set(copies.map(({ buffer }) => buffer)).size).toBe(1)
})
