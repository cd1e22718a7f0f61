// A fleet in which `run` of the latest release and of this build work side by side.

import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { openWebFleet } from '../../cli/commands/run/rolling-service.js'
import { createMetastore } from '../../support/embedded-server.js'
import { waitFor } from '../../support/wait-for.js'
import { builtRelease } from '../released-builds.js'
import { latestRelease } from './tested-releases.js'

/** The first instance coordinates, and the last is the first to try a change. */
test.each([
  { coordinator: 'the release', released: [0, 2] },
  { coordinator: 'this build', released: [1, 3] },
])('a mixed fleet that $coordinator coordinates takes only good changes', async ({ released }) => {
  const old = join(await builtRelease(latestRelease.commit), 'dist', 'main.js')
  const server = await createMetastore()
  onTestFinished(() => server.close())
  const fleet = await openWebFleet(server.endpoints[0])
  for (const at of [0, 1, 2, 3]) await fleet.start(at, released.includes(at) ? old : undefined)
  const expectWaits = async (code: number, text: string, mode: string) => {
    const waits = [old, undefined].map((main) =>
      fleet.instances('--wait --expect 4 --timeout 60s', main),
    )
    for (const result of await Promise.all(waits)) {
      expect(result, fleet.logs().join('\n')).toEqual({
        code,
        output: expect.stringContaining(text),
      })
    }
    await fleet.allServe(mode)
  }

  const fewest = await fleet.fewestDuring(async () => {
    await fleet.client.put('web/mode', 'good')
    await expectWaits(0, 'current', 'good')
    await fleet.client.put('web/mode', 'crash')
    await expectWaits(1, 'exited with code 3', 'good')
  })
  expect(fewest).toBe(3)

  // The upgrade replaces the coordinator in one fleet, and the first to try the fix in the other.
  await fleet.client.put('web/mode', 'fixed')
  // An instance that is stopped before it is ready would hold the trial until its report expires.
  const countFixed = async () => (await fleet.answers()).filter((each) => each === 'fixed').length
  await waitFor('the second wave', async () => (await countFixed()) >= 2, 60_000)
  await fleet.client.put('web/mode', 'newest')
  await fleet.start(released.includes(0) ? 0 : 3)
  await expectWaits(0, 'current', 'newest')
})
