import { expect, test } from 'vitest'
import { topicBugs } from './planted-bugs.js'
import { runTopicSeed } from './topic-run.js'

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
