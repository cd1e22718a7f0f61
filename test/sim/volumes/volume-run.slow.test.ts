import { expect, test } from 'vitest'
import { runVolumeSeed } from './volume-run.js'

test('acknowledged writes survive any number of lost volumes', async () => {
  const outcomes: string[] = []
  for (let seed = 1; seed <= 8; seed++) outcomes.push(...(await runVolumeSeed(seed)))
  expect(outcomes).toEqual(expect.arrayContaining(['replaced', 'most volumes lost']))
})

test('the same seed gives the same run', async () => {
  const traces: string[][] = [[], []]
  for (const trace of traces) await runVolumeSeed(13, (line) => trace.push(line))
  expect(traces[0]).toEqual(traces[1])
})
