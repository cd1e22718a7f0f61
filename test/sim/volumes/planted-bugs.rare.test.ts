import { expect, test } from 'vitest'
import { messageOf } from '../../../src/base/errors/errors.js'
import { volumeBugs } from './planted-bugs.js'
import { runVolumeSeed } from './volume-run.js'

test.each(volumeBugs)('the simulator finds that $name', async ({ symptom, inject }) => {
  const failures: string[] = []
  const remove = inject()
  try {
    for (let seed = 1; seed <= 60 && !symptom.test(failures.at(-1) ?? ''); seed++) {
      failures.push(await runVolumeSeed(seed).then(() => 'passed', messageOf))
    }
  } finally {
    remove()
  }
  expect(failures).toContainEqual(expect.stringMatching(symptom))
})
