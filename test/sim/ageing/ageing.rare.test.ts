import { expect, test } from 'vitest'
import { runAgeingSeed } from './ageing.js'
import { checkLevel } from './census.js'

test("a cluster with init's settings levels off, and recovers from a total loss", async () => {
  const { heartbeats } = await runAgeingSeed(2, { weeks: 14 })
  expect(heartbeats).toBeGreaterThan(400)
})

test('without early compaction, its history stops the writes', async () => {
  const run = runAgeingSeed(2, { weeks: 14, flags: ['--early-compaction=off'] })
  await expect(run).rejects.toThrow('stopped for lack of space')
})

test('the census tells steady growth from a sawtooth', () => {
  const year = (amountIn: (week: number) => number) =>
    Array.from({ length: 52 }, (_, week) => new Map([['files', amountIn(week)]]))
  const [steady, sawtooth] = [year((week) => week), year((week) => week % 20)]
  expect(() => checkLevel(steady, 0)).toThrow('files grew from 25 to 51')
  expect(() => checkLevel(sawtooth, 0)).not.toThrow()
})
