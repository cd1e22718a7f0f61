import { spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { type Runtime, scavengeByLoad, v8FlagsFor } from '../../../src/cli/serve/v8-tuning.js'
import { FakeClock } from '../../support/fake-clock.js'

const node26: Runtime = {
  versions: { v8: '14.6.202.34-node.59' },
  execArgv: [],
  heapLimitBytes: 4 * 1024 ** 3,
}

test('the running Node gets flags, and accepts them', () => {
  const flags = v8FlagsFor({ ...node26, versions: process.versions })
  expect(flags).toEqual(v8FlagsFor(node26))
  expect(spawnSync(process.execPath, [...flags, '-e', '0']).status).toBe(0)
})

test.each([
  { v8: '99.1.0' },
  {},
  { ...node26.versions, bun: '1' },
  { ...node26.versions, deno: '2' },
])('an untested runtime gets no flags: %o', (versions) => {
  expect(v8FlagsFor({ ...node26, versions })).toEqual([])
})

test('a small heap keeps its default growth', () => {
  expect(v8FlagsFor(node26).join()).toContain('heap-growing')
  expect(v8FlagsFor({ ...node26, heapLimitBytes: 256 * 1024 ** 2 }).join()).not.toContain(
    'heap-growing',
  )
})

test('a small heap keeps its default scavenges', () => {
  expect(v8FlagsFor(node26).join()).toContain('minor-gc')
  expect(v8FlagsFor({ ...node26, heapLimitBytes: 256 * 1024 ** 2 }).join()).not.toContain(
    'minor-gc',
  )
})

test('scavenges are late only while the event loop is saturated', async () => {
  const clock = new FakeClock()
  const flags: string[] = []
  let busyMs = 0
  const timer = scavengeByLoad(
    clock,
    () => busyMs,
    (flag) => flags.push(flag),
  )
  const changes = []
  for (const workMs of [600, 1900, 2000, 600, 0]) {
    busyMs += workMs
    await clock.advance(2000)
    changes.push(flags.splice(0).join().replace('--minor-gc-task-trigger=', ''))
  }
  expect(changes).toEqual(['', '80', '', '25', ''])
  timer.cancel()
  expect(clock.timerCount).toBe(0)
})

test('a flag that was passed to node takes precedence', () => {
  const flags = v8FlagsFor({ ...node26, execArgv: ['--invocation_count_for_turbofan=5'] }).join()
  expect(flags).not.toContain('turbofan')
  expect(flags).toContain('maglev')
})
