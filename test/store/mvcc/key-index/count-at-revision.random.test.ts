import { expect, test } from 'vitest'
import { imageOf, restoreImage } from '../../../../src/store/mvcc/key-index/index-image.js'
import { KeyIndex } from '../../../../src/store/mvcc/key-index/key-index.js'
import { cases } from '../../../support/effort.js'
import { seededRandom } from '../../../support/seeded-random.js'

const keys = 3000
const seeds = Array.from({ length: cases(10) }, (_, at) => at + 1)

function name(key: number): Buffer {
  return Buffer.from(String(key).padStart(6, '0'))
}

function restored(index: KeyIndex): KeyIndex {
  const copy = new KeyIndex()
  const image = Array.from(imageOf(index, index.newestRevision), (piece) => new Uint8Array(piece))
  expect(restoreImage(copy, image)).toBe(true)
  return copy
}

test.each(seeds)('repeated counts match a model through all changes (seed %i)', (seed) => {
  const random = seededRandom(seed)
  let index = new KeyIndex()
  /** The keys at each revision. */
  const model = [new Set<number>()]
  let compacted = 0
  for (let main = 1; main <= 150; main++) {
    const live = new Set(model.at(-1))
    const [first, isPut] = [random.below(keys), random.below(2) === 0]
    const [end, step] = [first + 1 + random.below(900), 1 + random.below(2)]
    index.put(name(first), { main, sub: 0, lease: 0n, valueBytes: 1 })
    live.add(first)
    for (let key = first + 1, sub = 1; key < end; key += step) {
      if (isPut) index.put(name(key), { main, sub: sub++, lease: 0n, valueBytes: 1 })
      else if (index.delete(name(key), main, sub) !== 0) sub++
      live[isPut ? 'add' : 'delete'](key)
    }
    model.push(live)
    if (random.below(8) === 0) {
      compacted += random.below(main - compacted + 1)
      index.sweep(compacted, 1e6, () => {})
      index.forget(compacted, 1e6)
    }
    if (random.below(40) === 0) index = restored(index)
    for (let count = 0; count < 10; count++) {
      const revision = compacted + random.below(main - compacted + 1)
      const from = random.below(keys / 2)
      const to = from + random.below(keys)
      const expected = [...(model[revision] ?? [])].filter((key) => key >= from && key < to)
      const span = { start: name(from), end: name(to) }
      expect(index.countAt(span, revision, 1e6).count).toBe(expected.length)
    }
  }
})
