import { expect, test } from 'vitest'
import { getFromLayers, Overlay } from '../../../../src/store/engine/level/overlay.js'

const row = (fill: number) => Buffer.alloc(4096, fill)
const commit = (overlay: Overlay, key: string, fill: number) =>
  overlay.commit(new Map([[key, row(fill)]]))

/** Writes a batch, and returns the memory that held its row. */
function writeBatch(overlay: Overlay) {
  commit(overlay, 'other', 9)
  const memory = overlay.startBatch().get('other', null)?.buffer
  overlay.finishBatch()
  return memory
}

test('batches reuse the same memory, also after one of them was read', () => {
  const overlay = new Overlay()
  commit(overlay, 'a', 1)
  overlay.snapshot()
  expect(new Set(Array.from({ length: 5 }, () => writeBatch(overlay))).size).toBe(2)
})

test.each([
  ['a lookup', (overlay: Overlay) => overlay.get('a')],
  ['a snapshot', (overlay: Overlay) => getFromLayers(overlay.snapshot(), 'a')],
])('a value from %s outlives its batch', (_, read) => {
  const overlay = new Overlay()
  commit(overlay, 'a', 1)
  overlay.startBatch()
  const value = read(overlay)
  overlay.finishBatch()
  writeBatch(overlay)
  expect(value?.equals(row(1))).toBe(true)
})

test('rows committed during a batch stay intact after it', () => {
  const overlay = new Overlay()
  overlay.startBatch()
  commit(overlay, 'a', 1)
  overlay.finishBatch()
  commit(overlay, 'b', 2)
  expect(overlay.get('a')?.equals(row(1))).toBe(true)
})
