// A fleet of the latest release's `run`, upgraded one instance at a time.

import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { openWebFleet } from '../cli/commands/run/rolling-service.js'
import { createMetastore } from '../support/embedded-server.js'
import { builtRelease } from './released-builds.js'
import { releases } from './releases.js'

async function startOldFleet() {
  const old = join(await builtRelease(releases.at(-1).commit), 'dist', 'main.js')
  const server = await createMetastore()
  onTestFinished(() => server.close())
  const fleet = await openWebFleet(server.endpoints[0])
  await Promise.all([0, 1, 2, 3].map((at) => fleet.start(at, old)))
  const passes = async (main?: string, flags = '') => {
    const { code, output } = await fleet.instances(`--wait --expect 4${flags}`, main)
    expect(code, output + fleet.logs().join('\n')).toBe(0)
  }
  await passes(old)
  return { ...fleet, old, passes }
}

test('good changes arrive before, during and after the upgrade', async () => {
  const fleet = await startOldFleet()
  const deploy = (mode: string) =>
    fleet.fewestDuring(async () => {
      await fleet.client.put('web/mode', mode)
      await Promise.all([fleet.passes(fleet.old), fleet.passes()])
      expect(await fleet.answers()).toEqual(Array(4).fill(mode))
    })
  expect(await deploy('before')).toBe(3)
  for (const at of [0, 1, 2]) {
    await fleet.start(at)
    await fleet.passes()
    expect(await deploy(`during-${at}`)).toBeGreaterThanOrEqual(2)
  }
  await fleet.client.put('web/mode', 'meanwhile')
  await fleet.start(3)
  await fleet.passes()
  expect(await deploy('after')).toBe(3)
})

test('a change that the old release has rejected stays halted, until it is undone', async () => {
  const fleet = await startOldFleet()
  await fleet.client.put('web/mode', 'crash')
  expect((await fleet.instances('--wait', fleet.old)).code).toBe(1)
  await fleet.allServe('one')
  for (const at of [0, 1, 2, 3]) await fleet.start(at)
  const result = await fleet.instances('--check')
  expect(result).toEqual({ code: 1, output: expect.stringContaining('exited with code 3') })
  await fleet.client.put('web/mode', 'one')
  await fleet.passes()
  expect(fleet.logs().join()).not.toContain('trying')
})
