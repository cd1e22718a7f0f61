import { expect, test } from 'vitest'
import { Segments } from '../../src/store/mvcc/key-index/segments.js'
import { Slabs } from '../../src/store/mvcc/slabs.js'

const mebibyte = 1024 * 1024
const reservedBytes = (blocks: readonly Uint8Array[]) =>
  [...new Set(blocks.map((block) => block.buffer))].reduce((sum, one) => sum + one.byteLength, 0)

/** Segments of 1 MiB, each starting with its position. */
function numberedSegments(count: number): Segments {
  const segments = new Segments()
  for (let at = 0; at < count; at++) {
    segments.add(mebibyte / 8)
    segments.numbers[at]?.set([at])
  }
  return segments
}

test('a small owner reserves no slab, and a larger one fills each slab', () => {
  expect(reservedBytes(numberedSegments(2).bytes)).toBe(2 * mebibyte)
  expect(reservedBytes(numberedSegments(35).bytes)).toBe(35 * mebibyte)
  const segments = numberedSegments(36)
  expect(reservedBytes(segments.bytes)).toBe(68 * mebibyte)
  expect(segments.sizeBytes).toBe(36 * mebibyte)
})

test('blocks are aligned, and empty and very large ones stay out of slabs', () => {
  const slabs = new Slabs()
  const blocks = [3, 9, 1, 0, 40 * mebibyte].map((bytes) => slabs.take(bytes, 8 * mebibyte))
  expect(blocks.map((block) => block.byteOffset)).toEqual([0, 8, 24, 0, 0])
  expect(blocks.slice(3).map((block) => block.buffer.byteLength)).toEqual([0, 40 * mebibyte])
})

test('released segments count until their slab is sparse, and the last one keeps no slab', () => {
  const segments = numberedSegments(10)
  for (let at = 0; at < 5; at++) segments.release(at)
  expect(segments.sizeBytes).toBe(8 * mebibyte)
  segments.release(5)
  expect(segments.sizeBytes).toBe(4 * mebibyte)
  expect(segments.numbers.slice(6).map((numbers) => numbers[0])).toEqual([6, 7, 8, 9])
  for (const at of [6, 7, 8]) segments.release(at)
  expect([segments.sizeBytes, reservedBytes(segments.bytes)]).toEqual([mebibyte, mebibyte])
  expect(segments.numbers[9]?.[0]).toBe(9)
})

test('a queue of segments keeps its contents and earlier views, and wastes at most half', () => {
  const segments = numberedSegments(4)
  const earlier = [...segments.numbers]
  for (let next = 4; next < 20; next++) {
    segments.dropFirst(1)
    segments.add(mebibyte / 8)
    expect(segments.numbers.map((numbers) => numbers[0])).toEqual([next - 3, next - 2, next - 1, 0])
    segments.numbers[3]?.set([next])
    expect(segments.sizeBytes).toBeLessThanOrEqual(8 * mebibyte)
  }
  expect(earlier.map((numbers) => numbers[0])).toEqual([0, 1, 2, 3])
})
