import { expect, test } from 'vitest'
import { readinessOf } from '../../../../src/cli/commands/run/readiness.js'
import { Supervisor } from '../../../../src/cli/commands/run/supervisor.js'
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
    send: (signal) => supervisor.receive(signal),
  }
  const supervisor = new Supervisor({
    clock,
    onChange,
    killTimeoutMs: 10_000,
    report() {},
    readiness(environment, signal, onOverdue) {
      actions.overdue = onOverdue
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
