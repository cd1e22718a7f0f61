import { expect, test } from 'vitest'
import { topicBugs } from './planted-bugs.js'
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

test.each(topicBugs)('the simulator finds that $name', async ({ faults, symptom, inject }) => {
  const failures: string[] = []
  const remove = inject()
  try {
    for (let seed = 1; seed <= 20 && !symptom.test(failures.at(-1) ?? ''); seed++) {
      failures.push((await runTopicSeed(seed, { faults })).failure ?? 'passed')
    }
  } finally {
    remove()
  }
  expect(failures).toContainEqual(expect.stringMatching(symptom))
})
