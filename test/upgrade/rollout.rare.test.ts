// A fleet of 0.10.0's `run`, upgraded one instance at a time.

import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { openWebFleet } from '../cli/commands/run/rolling-service.js'
import { createMetastore } from '../support/embedded-server.js'
import { builtRelease } from './released-builds.js'

async function startOldFleet() {
  const old = join(await builtRelease('4d2bd06'), 'dist', 'main.js')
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

test('a bad change is tried once by each release, and both waits fail', async () => {
  const fleet = await startOldFleet()
  for (const at of [0, 1]) await fleet.start(at)
  await fleet.passes()
  const fewest = await fleet.fewestDuring(async () => {
    await fleet.client.put('web/mode', 'crash')
    await expect
      .poll(() =>
        fleet
          .logs()
          .join()
          .match(/returning to/g),
      )
      .toHaveLength(2)
    await fleet.allServe('one')
    for (const main of [fleet.old, undefined]) {
      const result = await fleet.instances('--wait', main)
      expect(result).toEqual({ code: 1, output: expect.stringContaining('exited with code 3') })
    }
  })
  expect(fewest).toBeGreaterThanOrEqual(2)
  expect(
    fleet
      .logs()
      .join()
      .match(/restarting:/g),
  ).toHaveLength(2)
  await fleet.client.put('web/mode', 'two')
  await Promise.all([fleet.passes(fleet.old), fleet.passes()])
})

test('a change that 0.10.0 has rejected stays halted, until it is undone', async () => {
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
