import { expect, test } from 'vitest'
import { sortInTurns } from '../../../../src/store/mvcc/reads/sort.js'
import { runSteps } from '../../../../src/store/mvcc/steps.js'
import { KeyValue } from '../../../../src/wire/index.js'
import { seededRandom } from '../../../support/seeded-random.js'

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
