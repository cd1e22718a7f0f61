import { expect, test } from 'vitest'
import { FileUpdater } from '../../../../src/cli/commands/transfer/file-updater.js'
import type { Check } from '../../../../src/cli/commands/transfer/output-file.js'
import { HookError } from '../../../../src/cli/commands/transfer/shell-hook.js'
import { FakeClock } from '../../../support/fake-clock.js'

function start() {
  const clock = new FakeClock()
  const events: string[] = []
  const verdicts: string[] = []
  const world = {
    keys: 'a',
    file: 'old',
    check: async () => {},
    reload: async () => {},
  }
  const updater = new FileUpdater({
    clock,
    file: {
      read: async () => Buffer.from(world.file),
      replace: async (content: Buffer, check?: Check) => {
        await check?.('candidate')
        world.file = content.toString()
      },
    },
    render: async () => {
      if (world.keys === '') throw new Error('no keys')
      return { content: Buffer.from(world.keys), revision: 1 }
    },
    significant: (content) => [content],
    check: () => world.check(),
    reload: () => world.reload(),
    onEvent: ({ state }) => events.push(state),
    verdicts: {
      written: () => verdicts.push('written'),
      inUse: () => verdicts.push('in use'),
      rejected: () => verdicts.push('rejected'),
    },
  })
  const change = (keys: string, waitMs = 500) => {
    world.keys = keys
    updater.changed()
    return clock.advance(waitMs)
  }
  return { clock, world, updater, change, verdicts, events: () => events.splice(0).join(' ') }
}

const fail = () => Promise.reject(new HookError('failed', ''))

test('writes once per burst, and not at all if the burst changes nothing', async () => {
  const { world, change, events } = start()
  for (const keys of ['a', 'b', 'c']) await change(keys, 400)
  expect(world.file).toBe('old')
  await change('d')
  await change('e', 100)
  await change('d')
  expect([world.file, events()]).toEqual(['d', 'updated reloaded'])
})

test('keys are in use only after the reload, and a failure of the disk does not reject them', async () => {
  const { clock, world, change, verdicts } = start()
  world.reload = fail
  await change('b')
  expect(verdicts.splice(0)).toEqual(['written'])
  world.reload = async () => {}
  await clock.advance(1000)
  expect(verdicts.splice(0)).toEqual(['in use'])
  world.check = () => Promise.reject(new Error('ENOSPC'))
  await change('c')
  expect(verdicts).toEqual([])
  world.check = fail
  await change('d')
  expect(verdicts).toEqual(['rejected'])
})

test('reports a failed check once per content, and retries it silently', async () => {
  const { clock, world, change, events } = start()
  world.check = fail
  await change('bad', 100_000)
  await change('worse', 100_000)
  expect([world.file, events()]).toEqual(['old', 'kept kept'])
  world.check = async () => {}
  await clock.advance(30_000)
  expect([world.file, events(), clock.timerCount]).toEqual(['worse', 'updated reloaded', 0])
})

test('keeps the file while there are no keys, and does not reload when they return', async () => {
  const { world, change, events } = start()
  await change('', 100_000)
  await change('')
  await change('old')
  expect([world.file, events()]).toEqual(['old', 'kept unchanged'])
})

test('retries a failed reload without overwriting a manual repair', async () => {
  const { clock, world, updater, change, events } = start()
  world.reload = fail
  await change('a', 100_000)
  expect([events(), updater.needsReload]).toEqual(['updated reload-failed', true])
  world.file = 'repaired'
  world.reload = async () => {}
  await clock.advance(30_000)
  expect([world.file, events(), clock.timerCount]).toEqual(['repaired', 'reloaded', 0])
})

test('installs what was checked, then the latest of the changes during the check', async () => {
  const { clock, world, change, events } = start()
  const checks: (() => void)[] = []
  world.check = () => new Promise((resolve) => checks.push(resolve))
  for (const keys of ['a', 'b', 'c']) await change(keys)
  for (const expected of ['a', 'c']) {
    expect(checks).toHaveLength(1)
    checks.pop()?.()
    await clock.advance(0)
    expect([world.file, events()]).toEqual([expected, 'updated reloaded'])
  }
  expect(checks).toEqual([])
})
