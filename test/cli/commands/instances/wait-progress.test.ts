import { expect, test } from 'vitest'
import { progressOf, WaitProgress } from '../../../../src/cli/commands/instances/wait-progress.js'
import { FakeClock } from '../../../support/fake-clock.js'

function open(stream: object, env = {}) {
  const [clock, writes] = [new FakeClock(), []]
  const stderr = { write: (text) => writes.push(text), ...stream }
  return { clock, writes, progress: new WaitProgress({ stderr, env }, clock) }
}

const hostile = { state: 'behind', report: { host: '\x1b[2J\n\r\u009b界'.repeat(9), pid: 7 } }
const hostileText = progressOf({ instances: [hostile], fleets: [] }, [], 'live/', 1)

test.each([
  ['a pipe', {}, {}],
  ['a dumb terminal', { isTTY: true }, { TERM: 'dumb' }],
])('%s gets one line per change', async (_, stream, env) => {
  const { clock, writes, progress } = open(stream, env)
  for (const text of ['a', 'a', 'b', hostileText]) progress.show(text)
  await clock.advance(5000)
  progress[Symbol.dispose]()
  expect(writes).toEqual([
    'metastore: a\n',
    'metastore: b\n',
    expect.stringMatching(/^\P{Cc}+\n$/u),
  ])
})

test('a terminal gets one line that counts the seconds, and is erased at the end', async () => {
  const { clock, writes, progress } = open({ isTTY: true })
  progress.show('a')
  await clock.advance(1500)
  progress.show('b')
  progress[Symbol.dispose]()
  expect(writes).toEqual(['\r[0 s] a\x1b[K', '\r[1 s] a\x1b[K', '\r[1 s] b\x1b[K', '\r\x1b[K'])
  expect(clock.timerCount).toBe(0)
})

test('a host name can neither control a terminal nor wrap its line', () => {
  const { writes, progress } = open({ isTTY: true, columns: 100 })
  progress.show(hostileText)
  const line = writes[0].slice(1, -3)
  expect(line).toMatch(/^\P{Cc}+界\P{Cc}*$/u)
  expect(line.replaceAll('界', '..').length).toBeLessThan(100)
})
