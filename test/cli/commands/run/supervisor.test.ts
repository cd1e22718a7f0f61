import { expect, test } from 'vitest'
import { Supervisor } from '../../../../src/cli/commands/run/supervisor.js'
import { readinessOf } from '../../../../src/client/rollout/readiness.js'
import { Rolling } from '../../../../src/client/rollout/rolling.js'
import { FakeClock } from '../../../support/fake-clock.js'

/** Starts a program with the value 1, takes the steps, and returns what followed. */
async function play(onChange, steps: string): Promise<string> {
  const clock = new FakeClock()
  const events = []
  const note = (what) => (environment) => events.push(`${what} ${environment.get('A')}`)
  const actions = {
    set(value) {
      supervisor.offer(new Map([['A', value]]))
      return clock.advance(500)
    },
    ready: () => clock.advance(3000),
    minute: () => clock.advance(60_000),
    send: (signal) => supervisor.receive(signal),
  }
  const turn = { attempt: {}, end: () => events.push('end'), abandon: () => events.push('abandon') }
  const rollout = {
    fallbacks: async () => ({ snapshots: [] }),
    start: async () => ({ defers: false }),
    watch() {},
    keepOpen: () => () => {},
    causeOfLapse: async () => 'change',
    endRetreat() {},
    take: ({ wanted }) =>
      new Promise((resolve) => {
        actions.admit = () => resolve({ change: wanted(), turn })
      }),
    note: (_, { type }) => ['ready', 'settled'].includes(type) || events.push(type),
  }
  const rolling =
    onChange !== 'rolling'
      ? undefined
      : new Rolling({
          isSame: (a, b) => a.get('A') === b.get('A'),
          clock,
          identity: {},
          rollout,
          report() {},
          sourceOf: (environment) => Object.assign(environment, { changedAt: 1 }),
          keep() {},
          onHealth() {},
          replace: (next) => supervisor.replace(next),
          onRejected: note('fails'),
        })
  const supervisor = new Supervisor({
    rolling,
    clock,
    onChange,
    killTimeoutMs: 10_000,
    report() {},
    readiness(environment, signal, onOverdue) {
      actions.overdue = () => onOverdue('overdue')
      return readinessOf({ clock })(environment, signal, onOverdue)
    },
    onApplied: note('works'),
    onFailed: note('fails'),
    spawn(environment) {
      note('start')(environment)
      const exited = new Promise((resolve) => {
        actions.exit = (code) => resolve(Number(code))
      })
      const terminate = async () => actions.exit(0)
      return { exited, hasStarted: true, terminate, forward() {}, signal() {} }
    },
  })
  await actions.set('1')
  await rolling?.start(new Map([['A', '1']]), true, [])
  void supervisor.run().then(async (code) => {
    rolling?.end()
    events.push(`exit ${code}`)
  })
  for (const [name, argument] of steps.split(', ').map((step) => step.split(' '))) {
    await actions[name](argument)
    await clock.advance(0)
  }
  return events.slice(1).join(', ')
}

test.each([
  ['none', 'exit 0', 'works 1, exit 0'],
  ['none', 'exit 2', 'fails 1, exit 2'],
  ['none', 'ready, exit 2', 'works 1, exit 2'],
  ['none', 'send SIGTERM, exit 1', 'exit 1'],
  ['none', 'send SIGTERM, ready, exit 0', 'exit 0'],
  ['none', 'send SIGHUP, exit 129', 'exit 129'],
  ['restart', 'set 2, ready', 'start 2, works 2'],
  ['restart', 'ready, set 2, exit 2', 'works 1, start 2, fails 2, exit 2'],
  ['restart', 'overdue, ready', 'fails 1, works 1'],
  [{ signal: 'SIGHUP' }, 'ready, set 2, exit 2', 'works 1, fails 2, exit 2'],
  [{ signal: 'SIGHUP' }, 'set 2, ready, ready', 'works 1, works 2'],
  ['rolling', 'overdue', 'fails 1, exit 1'],
  ['rolling', 'exit 0', 'works 1, exit 0'],
  ['rolling', 'ready, exit 2', 'works 1, exit 2'],
  ['rolling', 'send SIGTERM, exit 143', 'exit 143'],
])('readiness with %j: %s', async (onChange, steps, expected) => {
  expect(await play(onChange, steps)).toBe(expected)
})

test.each([
  ['admit, ready, minute, exit 2', 'start 2, end, works 2, exit 2'],
  ['admit, ready, exit 0', 'start 2, end, works 2, exit 0'],
  ['admit, ready, exit 2, ready', 'start 2, end, works 2, fails 2, failed, start 1, works 1'],
  [
    'admit, ready, exit 2, exit 0',
    'start 2, end, works 2, fails 2, failed, start 1, works 1, exit 0',
  ],
  ['admit, exit 2, ready, exit 0', 'start 2, fails 2, failed, start 1, end, works 1, exit 0'],
  ['admit, ready, send SIGTERM, exit 1', 'start 2, end, works 2, exit 1'],
  ['admit, exit 0, ready', 'start 2, fails 2, failed, start 1, end, works 1'],
  ['admit, overdue, ready', 'start 2, fails 2, failed, start 1, end, works 1'],
  ['admit, exit 2, exit 3', 'start 2, fails 2, failed, start 1, abandon, exit 3'],
  ['admit, send SIGTERM, exit 143', 'start 2, stopped, abandon, exit 143'],
  ['admit, set 3, ready, admit', 'start 2, end, works 2, start 3'],
  [
    'admit, set 3, exit 2, ready, admit',
    'start 2, fails 2, failed, start 1, end, works 1, start 3',
  ],
  ['set 3, admit', 'start 3'],
  ['set 1, admit', 'works 1, withdrawn, end'],
  ['send SIGTERM, admit', 'withdrawn, end'],
])('a rolling change from 1 to 2: %s', async (steps, expected) => {
  expect(await play('rolling', `ready, set 2, ${steps}`)).toBe(`works 1, ${expected}`)
})

test.each([
  ['stays ready', (ms) => ms >= 1000, 'ready at 11000'],
  ['becomes ready just in time', (ms) => ms >= 29_000, 'ready at 39000'],
  ['starts over after a failed probe', (ms) => ms !== 5000, 'ready at 15250'],
  [
    'keeps failing probes',
    (ms) => ms % 7000 > 0,
    'the program did not stay ready for 10 s at 35000',
  ],
])('--min-ready with a program that %s', async (_, isReady, expected) => {
  const clock = new FakeClock()
  const probe = () => (isReady(clock.nowMs()) ? Promise.resolve() : Promise.reject(new Error()))
  const events = []
  const note = (what) => events.push(`${what} at ${clock.nowMs()}`)
  const readiness = readinessOf({ clock, probe, minReadyMs: 10_000, report() {} })
  void readiness(new Map(), new AbortController().signal, note).then(() => note('ready'))
  await clock.advance(40_000)
  expect(events).toEqual([expected])
})
