// Incidents that users have met, with the outcome that they expect. The explorer's rules hold throughout.

import { expect, test } from 'vitest'
import { asProgram } from '../../../src/base/caller.js'
import { recordLimits } from '../../../src/settings/fleet/rollout-record.js'
import { withFleet } from './explore.js'
import { checkGuarantee } from './guarantee.js'
import { Operator } from './operator.js'
import { checkProgress } from './progress.js'
import { parseScenario } from './scenario.js'
import { steps } from './steps.js'
import { reportPrefix } from './values.js'
import { checkVerdicts } from './verdict-rules.js'

/** Returns what all programs run in the end, what is stored, and each trial's last stage or cause. */
function outcomeOf(text: string) {
  const scenario = parseScenario(text)
  return withFleet(1, scenario, async (fleet) => {
    const { ledger, pods } = fleet
    const stage = { fleet, operator: new Operator(fleet) }
    for (const [name, ...operands] of scenario.steps.map((step) => step.split(' ')))
      await steps[name].run(stage, ...operands)
    await fleet.settle()
    await fleet.settle()
    checkGuarantee(ledger)
    checkVerdicts(ledger)
    checkProgress(ledger)
    expect(ledger.violations).toEqual(new Map())
    const running = new Set(pods.map((pod) => (pod.isServing ? pod.program.run.id : 'down')))
    const trials = ledger.trials.map(({ halt, stage }) => halt?.cause ?? stage)
    return { running: [...running].join(), stored: ledger.stored.id, trials: trials.join(' ') }
  })
}

const first = 'good-1 good-2 good-3'
const second = 'good-4 good-2 good-3'

test.for([
  ['a value crashes a program late', '4 ready: set a late, guard, sleep 50', first, 'failed'],
  ['a value crashes a slow start without a probe', '4 slow: set a crash, guard', first, 'failed'],
  ['a value fails the probes', '4 ready: set a sick, guard', first, 'failed'],
  [
    'a bad value crashes Node services, and a good one follows',
    '4 node: set a soon, sleep 45, set a good',
    'good-5 good-2 good-3',
    'lost spreading',
  ],
  [
    'the first values crash every Node service, and the one that tries a good change is stopped',
    '5 ready brief cold node: set ab crash, sleep 2, set a good, sleep 2, term oldest, sleep 600',
    'good-6 good-5 good-3',
    'spreading',
  ],
  [
    'a program is killed once with a good change, and the operator retries',
    '3 ready: set a good, sleep 3, crash last, sleep 10, term last, sleep 10, retry',
    second,
    'failed spreading',
  ],
  [
    'a bad change is undone in a database outage',
    '4 ready: set a good, settle, database 14, set b crash, sleep 4, revert',
    second,
    'spreading paused',
  ],
  [
    'a good change is deployed while programs exit for lack of a database',
    '2 ready needy: database 15, set a good, guard',
    second,
    'paused spreading',
  ],
  [
    'a good change is deployed while probes fail for ten minutes',
    '4 ready: database 600, set a good, guard, sleep 600',
    second,
    'paused spreading',
  ],
  [
    'the instance that met an outage is removed for good',
    '4 needy: database 8, set a good, sleep 3, scale 3, sleep 400',
    second,
    'paused spreading',
  ],
  ['a value makes a program exit with 0', '4 ready piped: set a soon, guard', first, 'failed'],
  [
    'a value crashes only the holder of a lock',
    '3 ready brief: set a solo, guard',
    first,
    'failed',
  ],
  [
    'the holder of a lock exits just before the only other instance ends its bake',
    '2 brief: set a solo, sleep 11, crash oldest, guard',
    first,
    'failed',
  ],
  [
    'the password changes, and Node services close before they fail',
    '2 node closing: rekey 70, sleep 45',
    'good-1 good-2 good-4',
    'spreading',
  ],
  [
    'the password changes, and programs fail with exit code 0',
    '2 piped: rekey 70, sleep 45',
    'good-1 good-2 good-4',
    'spreading',
  ],
  ['the password changes', '3 ready: rekey 70, sleep 45', 'good-1 good-2 good-4', 'spreading'],
  [
    'the values change more often than the bake time',
    '2 ready brief: churn 90, sleep 90',
    'good-1 good-26 good-3',
    expect.stringMatching(/^(spreading ?){4,}$/),
  ],
  [
    'a bad deploy is replaced while it waits',
    '2 ready brief: deploy soon, sleep 1, set a good',
    'good-5 good-2 good-3',
    'checking spreading',
  ],
  [
    'a bad change follows a rotated secret that is still on trial',
    '3 ready brief: set x good, sleep 5, set a crash, guard',
    'good-1 good-2 good-4',
    'spreading failed',
  ],
  ['jobs take a change', '1 ready job: set a good, batches 30, sleep 30', second, 'baking'],
  [
    'the coordinator is killed, and the next one is cut off',
    '4 ready: set a good, sleep 5, kill oldest, sleep 20, cut oldest 70',
    second,
    'spreading',
  ],
  [
    'a new image needs values that the old one rejects',
    '4 ready schema: prepare, sleep 10, promote, migrate',
    'good-1 good-2 next-4 good-3',
    'failed',
  ],
])('the fleet ends on good stored values if %s', async ([, text, values, trials]) => {
  expect(await outcomeOf(text)).toEqual({ running: values, stored: values, trials })
})

test.for([
  ['it gets containers killed', '4 ready: set a oom, guard', 'oom-4 good-2 good-3', 'lost'],
  [
    'it hangs until a liveness probe acts',
    '3 ready eager: set a hang',
    'hang-4 good-2 good-3',
    'lost',
  ],
  [
    'it kills each process after its wave',
    '3 ready brief slow node: set a late',
    'late-4 good-2 good-3',
    'lost',
  ],
  [
    'it crashes Node services that close first',
    '4 ready node closing: set a soon, sleep 50',
    'soon-4 good-2 good-3',
    'lost',
  ],
  [
    'an instance without a cache joins',
    '2 ready: set a crash, settle, scale 3',
    'crash-4 good-2 good-3',
    'failed',
  ],
  [
    'it follows a rotated secret that has not had its trial, which no undo may remove',
    '3 ready: set x good, set a crash, guard',
    'crash-5 good-2 good-4',
    'failed',
  ],
])('a bad change leaves the fleet on the stable values if %s', async ([, text, stored, trials]) => {
  expect(await outcomeOf(text)).toEqual({ running: first, stored, trials })
})

test.for([
  ['good', 0],
  ['crash', 1],
] as const)('a wait for a %s change ends while a leased key keeps changing', ([kind, exitCode]) =>
  withFleet(1, { size: 4, features: ['ready'] }, async (fleet) => {
    const { clock, ledger } = fleet
    fleet.rotate(600_000)
    await fleet.write({ a: kind })
    // The key has changed again before the wait begins.
    await clock.advance(45_000)
    const result = await clock.complete(new Operator(fleet).wait(300_000), 310_000)
    expect(result).toMatchObject({ exitCode })
    expect(result.durationMs).toBeLessThan(2 * fleet.setup.rolloutMs)
    await clock.advance(90_000)
    expect(ledger.runs.filter(({ behaviour }) => behaviour === 'crash')).toHaveLength(exitCode)
  }),
)

test('a new process stays down if the change is halted, and the stable values are compacted', async () => {
  expect(await outcomeOf('2 ready brief: set a soon, sleep 20, compact, scale 3')).toEqual({
    running: `${first},down`,
    stored: 'soon-4 good-2 good-3',
    trials: 'failed',
  })
})

test('a change that kills containers gets no further process for each one that is lost', async () => {
  const { trials } = await outcomeOf(
    '3 brief uncached needy flaky: deploy sick, sleep 2, set y good, set a oom, sleep 35, rekey 13, cut 1 1, rewrite, sleep 13',
  )
  expect(trials).toMatch(/ lost$/)
})

test('a trial does not wait for the holder of a lock whose report has expired', async () => {
  const { trials } = await outcomeOf(
    '2 brief: cut oldest 35, sleep 20, set x solo, sleep 13, revert',
  )
  expect(trials).toMatch(/^baking/)
})

test('a report with a very long name is not invited', () =>
  withFleet(1, { size: 1, features: ['ready', 'brief'] }, async (fleet) => {
    const { clock, ledger, server } = fleet
    const key = Buffer.from(reportPrefix + fleet.pods[0].life.record.name)
    const [{ value, lease }] = (await clock.complete(server.store.range({ key }, asProgram))).kvs
    const forged = {
      key: Buffer.from(reportPrefix + 'x'.repeat(recordLimits.length)),
      value,
      lease,
    }
    await clock.complete(server.store.put(forged, asProgram))
    await fleet.write({ a: 'good' })
    await fleet.settle()
    expect(ledger.stable.id).toBe(second)
  }))
