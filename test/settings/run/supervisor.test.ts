import { expect, test } from 'vitest'
import { readinessOf } from '../../../src/settings/rollout/readiness.js'
import { Supervisor } from '../../../src/settings/run/supervisor.js'
import { FakeClock } from '../../support/fake-clock.js'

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
    replace: (value) => supervisor.replace(new Map([['A', value]])),
    send: (signal) => supervisor.receive(signal),
  }
  const stable = new Map([['A', '1']])
  let running = stable
  const follower = {
    started() {},
    failed() {
      note('fails')(running)
      return running.get('A') === '1' ? undefined : { values: stable }
    },
    completed() {
      if (running.get('A') !== '1') return follower.failed()
      note('finishes')(running)
    },
    stop: () => events.push('stop'),
  }
  const supervisor = new Supervisor({
    follower: onChange === 'rolling' ? follower : undefined,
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
      running = environment
      const exited = new Promise((resolve) => {
        actions.exit = (code) => resolve(Number(code))
      })
      const terminate = async () => actions.exit(0)
      return { exited, hasStarted: true, terminate, forward() {}, signal() {} }
    },
  })
  await actions.set('1')
  void supervisor.run().then((code) => events.push(`exit ${code}`))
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
])('readiness with %j: %s', async (onChange, steps, expected) => {
  expect(await play(onChange, steps)).toBe(expected)
})

test.each([
  ['exit 0', 'finishes 1, stop, exit 0'],
  ['exit 2', 'fails 1, stop, exit 2'],
  ['set 2, ready', ''],
  ['send SIGTERM, exit 143', 'stop, exit 143'],
  ['send SIGHUP, exit 129', 'exit 129'],
  ['replace 2, exit 2', 'start 2, fails 2, start 1'],
  ['replace 2, exit 0', 'start 2, fails 2, start 1'],
  ['replace 2, exit 2, exit 3', 'start 2, fails 2, start 1, fails 1, stop, exit 3'],
  ['replace 2, send SIGTERM, exit 1', 'start 2, stop, exit 1'],
])('with a follower whose stable value is 1: %s', async (steps, expected) => {
  expect(await play('rolling', steps)).toBe(expected)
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
