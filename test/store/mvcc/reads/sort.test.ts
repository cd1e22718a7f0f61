import { expect, test, vi } from 'vitest'
import { MemoryEngine } from '../../../../src/store/engine/index.js'
import { KeyValueState } from '../../../../src/store/mvcc/index.js'
import { sortInTurns } from '../../../../src/store/mvcc/reads/sort.js'
import { runSteps } from '../../../../src/store/mvcc/steps.js'
import { KeyValue, RangeRequest, SortOrder, SortTarget } from '../../../../src/wire/index.js'
import { seededRandom } from '../../../support/seeded-random.js'
import { applyAll } from '../apply-commands.js'
import { bytes, operation } from '../state-harness.js'

test('sorts any number of keys stably, yielding periodically', async () => {
  const random = seededRandom(1)
  for (const count of [0, 1, 1023, 1024, 1025, 2049, 10_000]) {
    const keyValues = Array.from({ length: count }, (_, index) =>
      KeyValue.of({
        key: Buffer.from(`${index}`),
        value: Buffer.from(`${random.below(500)}`),
        createRevision: 2,
        modRevision: 2,
        version: 1,
        lease: 0n,
      }),
    )
    const expected = [...keyValues].sort((left, right) => left.value.compare(right.value))
    let pauses = 0
    const pause = async () => {
      pauses++
    }
    const compare = (left: KeyValue, right: KeyValue) => left.compareValue(right)
    const sorted = await runSteps(sortInTurns(keyValues, compare, pause))
    const keysOf = (all: readonly KeyValue[]) => all.map(({ key }) => key.toString()).join()
    expect(keysOf(sorted) === keysOf(expected)).toBe(true)
    expect(pauses).toBeGreaterThanOrEqual(Math.floor((count - 1) / 2048))
  }
})

test('a sorted range with a limit compares most keys only once', async () => {
  const random = seededRandom(2)
  const state = await KeyValueState.open(new MemoryEngine(), { keysPerTurn: 32 })
  const values = Array.from({ length: 2000 }, () => `${random.below(900) + 100}`)
  await applyAll(state, ...values.map((value, at) => operation.put(`k${1000 + at}`, value, 0n)))
  const compare = vi.spyOn(KeyValue.prototype, 'compareValue')
  const sort = { sortTarget: SortTarget.VALUE, sortOrder: SortOrder.DESCEND, limit: 5 }
  const { keyValues, more } = await state.range(
    RangeRequest.create({ key: bytes('k'), rangeEnd: bytes('l'), ...sort }),
  )
  const comparisons = compare.mock.calls.length
  compare.mockRestore()
  const expected = [...values.keys()].sort((left, right) => values[right] - values[left])
  expect(keyValues.map(({ key }) => `${key}`)).toEqual(
    expected.slice(0, 5).map((at) => `k${1000 + at}`),
  )
  expect(more).toBe(true)
  expect(comparisons).toBeLessThan(1.2 * values.length)
})
