import { expect, test } from 'vitest'
import { runTopicSeed } from './topic-run.js'

test('acknowledged records survive file damage, and every replica recovers', async () => {
  const events = new Set<string>()
  for (const seed of [1, 2, 3]) {
    const { failure, counts } = await runTopicSeed(seed)
    expect(failure, `npm run sim -- --topics --trace --seed ${seed}`).toBeUndefined()
    for (const event of counts.keys()) events.add(event)
  }
  expect([...events]).toEqual(expect.arrayContaining(['record file syncs', 'rebuilds finished']))
})

test('the same seed gives the same run', async () => {
  const { fingerprint } = await runTopicSeed(4)
  expect((await runTopicSeed(4)).fingerprint).toBe(fingerprint)
})
