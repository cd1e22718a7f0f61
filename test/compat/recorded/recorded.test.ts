import { describe, expect, test } from 'vitest'
import { deliberateDifferences, Exceptions, notBuiltYet } from './differences.js'
import { findEtcdctl } from './etcd-programs.js'
import { replay } from './replay.js'
import { readScenarios } from './scenario.js'

const etcdctl = findEtcdctl()
/** A real etcd must match the recordings exactly. */
const isEtcd = process.env.METASTORE_COMPAT_SUBJECT === 'etcd'
const lists = isEtcd ? ([[], []] as const) : ([deliberateDifferences, notBuiltYet] as const)
const all = readScenarios()
const scenarios = all.filter(
  ({ steps }) => etcdctl !== undefined || steps.every(({ step }) => step.run === undefined),
)
if (scenarios.length < all.length) {
  const left = all.filter((scenario) => !scenarios.includes(scenario)).map(({ name }) => name)
  console.warn(
    `omitted because etcdctl 3.7 was not found (set METASTORE_ETCDCTL): ${left.join(', ')}`,
  )
}

describe.concurrent('responses match those recorded from etcd 3.7.1', () => {
  test.each(scenarios)('$name: $about', async (scenario) => {
    const exceptions = new Exceptions(scenario, ...lists)
    const different = await replay(scenario, etcdctl, (line) => exceptions.compares(line))
    expect(exceptions.judge(different)).toBe('')
  })
})
