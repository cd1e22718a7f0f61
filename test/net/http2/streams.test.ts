import { describe, expect, test } from 'vitest'
import type { ServerStream } from '../../../src/net/http2/stream.js'
import { StreamTable } from '../../../src/net/http2/streams.js'

/** The table uses only the stream's ID. */
function streamOf(id: number): ServerStream {
  return { id } as ServerStream
}

describe('StreamTable', () => {
  test('finds a stream that stays open while thousands of others open and close', () => {
    const table = new StreamTable()
    const watch = streamOf(1)
    table.add(watch)
    // Compared inline, because `expect` is slower than the lookup.
    const wrong: number[] = []
    for (let id = 3; id < 20_000; id += 2) {
      const stream = streamOf(id)
      table.add(stream)
      const isFound = table.get(id) === stream
      table.remove(stream)
      if (!isFound || table.get(id) !== undefined || table.get(1) !== watch) wrong.push(id)
    }
    expect(wrong).toEqual([])
    expect(table.all()).toEqual([watch])
    table.remove(watch)
    expect(table.size).toBe(0)
    expect(table.get(1)).toBeUndefined()
  })

  test('behaves like a Map when streams open and close in any order', () => {
    const table = new StreamTable()
    const model = new Map<number, ServerStream>()
    const wrong: number[] = []
    let state = 1
    const draw = (bound: number) => {
      state = (state * 48_271) % 0x7fff_ffff
      return state % bound
    }
    for (let step = 0, id = 1; step < 30_000; step++) {
      const wanted = step % 10_000 < 5000 ? 3000 : 2
      if (model.size < wanted && draw(3) > 0) {
        id += 2 * (1 + draw(5))
        const stream = streamOf(id)
        table.add(stream)
        model.set(id, stream)
      } else {
        const ids = [...model.keys()]
        const gone = model.get(ids[draw(ids.length)] ?? 0)
        if (gone === undefined) continue
        table.remove(gone)
        table.remove(gone)
        model.delete(gone.id)
      }
      const asked = 1 + 2 * draw(id)
      if (table.get(asked) !== model.get(asked) || table.size !== model.size) wrong.push(step)
    }
    expect(wrong).toEqual([])
    expect(new Set(table.all())).toEqual(new Set(model.values()))
  })

  test('distinguishes IDs that map to the same slot', () => {
    const table = new StreamTable()
    table.add(streamOf(5))
    for (const id of [1, 3, 4, 7, 9, 5 + 2048, 2 ** 31 - 1]) expect(table.get(id)).toBeUndefined()
  })
})
