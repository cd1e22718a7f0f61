import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { inlineChecker } from '../../src/schema/inline-checker.js'
import { KeptSettings, unlimitedRoom } from '../../src/schema/kept-settings.js'
import { readTree, type SettingsTree } from '../../src/schema/settings-tree.js'
import { cases } from '../support/effort.js'
import { checkOf } from './checks.js'

const names = ['a', 'a/b', 'c', 'd/e', 'd/f', 'd/', '__proto__/x', '\xc3\xa9', '\xff']
const values = ['', '1', 'text', '{"b":1}', '\xc3\xa9', '\xff']
const edit = fc.tuple(
  fc.constantFrom(...names.map((name) => `p/${name}`)),
  fc.constantFrom(undefined, ...values),
)
const recheckOf = (
  baseId: number,
  edits: Iterable<[string, string | undefined]>,
  prefix = 'p/',
) => ({
  ...checkOf({}, {}, prefix),
  baseId,
  id: baseId + 1,
  edits: new Map(edits),
})

/** Leaves out the estimated sizes. */
function contentOf(tree: SettingsTree | undefined) {
  if (tree === undefined || 'violation' in tree) return tree
  const leaves = tree.leaves
    .entries()
    .map(([name, { key, value }]) => [name, { key, value }] as const)
  return { ...tree, leaves: new Map(leaves), unusual: new Set(tree.unusual.keys()) }
}

test('edited settings equal those that are read whole', async () => {
  const property = fc.property(
    fc.array(fc.array(edit, { maxLength: 2 }), { size: 'large' }),
    (writes) => {
      const kept = new KeptSettings()
      const stored = new Map<string, string>()
      kept.read({ ...checkOf({}), id: 0 })
      for (const [baseId, edits] of writes.entries()) {
        for (const [key, value] of new Map(edits)) {
          if (value === undefined) stored.delete(key)
          else stored.set(key, value)
        }
        const settings = Array.from(stored, ([key, value]) => ({ key, value }))
        expect(contentOf(kept.edit(recheckOf(baseId, edits)))).toEqual(
          contentOf(readTree('p/', settings)),
        )
      }
    },
  )
  await fc.assert(property, { numRuns: cases(100) })
})

test('overwriting, adding and removing keys builds no new tree', () => {
  const kept = new KeptSettings()
  const tree = kept.read({ ...checkOf({}, { 'a/b': '1', c: '2' }), id: 0 })
  expect(kept.edit(recheckOf(0, [['p/a/b', '3']]))).toBe(tree)
  expect(tree).toMatchObject({ object: { a: { b: 3 }, c: 2 } })
  const moved = recheckOf(1, Object.entries({ 'p/a/b': undefined, 'p/d/e': '4' }))
  expect(kept.edit(moved)).toBe(tree)
  expect(tree).toHaveProperty('object', { c: 2, d: { e: 4 } })
})

test('there is no verdict for an outdated or evicted base, or for a result that may be too large', async () => {
  const checker = inlineChecker({ ...unlimitedRoom, capacityBytes: 6 * 1024 * 1024 })
  const large = 'v'.repeat(4 * 1024 * 1024)
  await checker.check({ ...checkOf({}), id: 0 })
  expect(await checker.recheck(recheckOf(0, []))).toEqual({ violations: [], count: 0 })
  expect(await checker.recheck(recheckOf(0, []))).toBeUndefined()

  await checker.check({ ...checkOf({}, { a: large }), id: 2 })
  await checker.check({ ...checkOf({}, { a: large }, 'q/'), id: 3 })
  expect(await checker.recheck(recheckOf(2, []))).toBeUndefined()
  expect(await checker.recheck(recheckOf(3, [['q/b', large]], 'q/'))).toBeUndefined()

  const many = Array.from({ length: 20_001 }, (_, index): [string, string] => [`p/${index}`, ''])
  for (const edits of [many, Object.entries({ 'p/a': large, 'p/b': large })]) {
    const kept = new KeptSettings()
    kept.read({ ...checkOf({}), id: 5 })
    expect(kept.edit(recheckOf(5, edits))).toBeUndefined()
  }
})
