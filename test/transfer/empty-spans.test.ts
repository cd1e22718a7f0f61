import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  firstKeysOf,
  importWarnings,
  defaultTransactionLimits as limits,
  planImport,
  readCurrent,
} from '../../src/transfer/index.js'

const keyOf = (at: number) => `k/${String(at).padStart(5, '0')}`

function fileOf(count: number) {
  // Not in key order.
  const entries = Array.from({ length: count }, (_, line) => ({
    key: keyOf((line * 7) % count),
    value: 'v',
    line,
  }))
  return { entries, prefix: 'k/', isPartial: false, warnings: [] }
}

function storeOf(keys: string[], allows = (_read) => true) {
  const entries = keys.toSorted().map((key) => ({ key, value: '', modRevision: 1 }))
  const store = {
    requests: 0,
    denials: 0,
    kindOf: () => 'denied',
    async read(reads) {
      store.requests++
      if (!reads.every(allows)) throw new Error(`denial ${++store.denials}`)
      const first = ({ key, rangeEnd }) =>
        entries.find((each) => each.key >= key && each.key < (rangeEnd || `${key}\0`)) ?? []
      return { entries: reads.flatMap(first), revision: 9 }
    },
  }
  return store
}

async function compare(store, file) {
  const { entries, revision } = await readCurrent(store, file, { prefix: undefined, limits })
  const warnings = await importWarnings(planImport(file, entries, {}).changes, {
    prefix: file.prefix,
    isDump: true,
    limits,
    firstKeys: firstKeysOf(store),
    hints: { prune: '' },
  })
  return { found: entries.map(({ key }) => key).sort(), revision, warnings }
}

test('20,000 new keys are compared in a few requests', async () => {
  const store = storeOf(['a', 'z'])
  expect(await compare(store, fileOf(20_000))).toEqual({ found: [], revision: 9, warnings: [] })
  expect(store.requests).toBe(5)
})

test('a stored key is found wherever it lies in its span, and so is one below an added key', async () => {
  const file = fileOf(1100)
  const position = fc.oneof(fc.nat(1099), fc.constantFrom(0, 127, 128, 1023, 1024, 1099))
  const property = fc.asyncProperty(position, position, async (stored, parent) => {
    fc.pre(stored !== parent)
    const { found, warnings } = await compare(storeOf([keyOf(stored), `${keyOf(parent)}/x`]), file)
    expect(found).toEqual([keyOf(stored)])
    expect(warnings).toEqual([expect.stringContaining(`${keyOf(parent)}/x`)])
  })
  await fc.assert(property, { seed: 1 })
})

test('a user who may read only single keys is denied each kind of range once', async () => {
  const store = storeOf([keyOf(500)], ({ rangeEnd }) => !rangeEnd)
  expect((await compare(store, fileOf(20_000))).found).toEqual([keyOf(500)])
  expect(store.denials).toBe(3)
})
