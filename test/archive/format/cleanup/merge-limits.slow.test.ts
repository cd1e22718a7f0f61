import { expect, test } from 'vitest'
import { maxRunSegments } from '../../../../src/archive/format/index.js'
import { archiveSteadyWrites } from './steady-writes.js'

test('at one write per second, a week takes under 10,000 files and a day 1,000 requests', async () => {
  // The second run is almost full, and so has the most files.
  const seconds = 2 * maxRunSegments - 10
  const { archive, mostFiles, requests, restored } = await archiveSteadyWrites(seconds)
  expect(restored).toBe(seconds)
  const [complete] = await archive.list('continuous')
  const files = (await archive.list(`continuous/${complete}`)).length
  const runsPerDay = 86_400 / maxRunSegments
  expect(mostFiles + 7 * runsPerDay * (files + 1)).toBeLessThan(10_000)
  // The catalogue lists every run and reads its manifest. The replay lists and reads a day of them.
  expect(requests + 7 * runsPerDay * 2 + runsPerDay * files).toBeLessThan(1000)
})
