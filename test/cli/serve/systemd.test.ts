import { expect, test } from 'vitest'
import { isSystemdService } from '../../../src/cli/serve/systemd.js'

const unit = { INVOCATION_ID: 'id', JOURNAL_STREAM: '8:1' }
const notifying = { ...unit, NOTIFY_SOCKET: '/run/notify' }

test.each([
  ['a notifying service', { ...notifying, SYSTEMD_EXEC_PID: '70' }, 1, true],
  ["a simple service of a user's manager", { ...unit, SYSTEMD_EXEC_PID: '70' }, 50, true],
  ['a service of systemd 247', notifying, 1, true],
  ['a container that was given the socket', { NOTIFY_SOCKET: '/run/notify' }, 0, true],
  ['a program without systemd', {}, 1, false],
  ['a program in a terminal', { ...unit, SYSTEMD_EXEC_PID: '50' }, 60, false],
  ["a notifying CI runner's job", { ...notifying, SYSTEMD_EXEC_PID: '50' }, 50, false],
  ['that job after its parent exited', { ...notifying, SYSTEMD_EXEC_PID: '50' }, 1, false],
  ['that job on systemd 247', notifying, 50, false],
])('%s', (_name, env, ppid, expected) => {
  expect(isSystemdService({ env, pid: 70, ppid })).toBe(expected)
})
