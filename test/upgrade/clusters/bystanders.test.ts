import { expect, test } from 'vitest'
import { Bystanders } from '../../cluster/bystanders/bystanders.js'
import { Operator } from '../../cluster/bystanders/operator.js'
import { releasedBuild } from './mixed-cluster.js'
import { latestRelease } from './tested-releases.js'

test("a rolling upgrade from the latest release does not disturb other people's clients", async () => {
  const { entryPoint: released } = await releasedBuild(latestRelease.commit)
  const operator = await Operator.start(released)
  const bystanders = await Bystanders.start(operator.access)
  const problems = await operator.restartEach(bystanders)
  expect(problems.slice(0, 2)).toEqual([['mixed-releases'], ['mixed-releases']])
  await bystanders.expectUndisturbed('a rolling upgrade')
})
