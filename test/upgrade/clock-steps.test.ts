import { copyFileSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { systemFileSystem } from '../../src/base/disk/file-system.js'
import { silentLogger } from '../../src/base/logging/logger.js'
import { openClockSteps } from '../../src/topics/partitions/records/clock-steps-file.js'
import { temporaryFolder } from '../support/temporary-folder.js'

const startMs = 1893470000000

async function open(directory: string, dateMs: () => number) {
  const warnings = []
  const logger = { ...silentLogger, warn: (message) => warnings.push(message) }
  const storage = { fileSystem: systemFileSystem, directory, logger }
  const steps = await openClockSteps({ clock: { nowMs: () => 0 }, dateMs, storage })
  await steps.idle
  return { steps, warnings }
}

test('format 1 has the periods, and the next start ends the last one for good', async () => {
  await using folder = await temporaryFolder('upgrade')
  copyFileSync(
    `${import.meta.dirname}/fixtures/clock-steps-1.json`,
    `${folder.path}/clock-steps.json`,
  )
  for (const dateMs of [startMs, startMs + 60_000]) {
    const { steps, warnings } = await open(folder.path, () => dateMs)
    const times = [1893456000000, 1893457000000, startMs, startMs + 1]
    expect(times.map((timeMs) => timeMs - steps.datedBefore(timeMs))).toEqual([3601000, 0, 5000, 0])
    expect(warnings).toEqual([])
  }
})

test.for(['', '{', '{"formatVersion":2}'])(
  'after a file with %j, no earlier date counts',
  async (text) => {
    await using folder = await temporaryFolder('upgrade')
    writeFileSync(`${folder.path}/clock-steps.json`, text)
    for (const expected of [[expect.stringContaining('may expire late')], []]) {
      const { steps, warnings } = await open(folder.path, () => startMs)
      expect([steps.datedBefore(startMs), steps.datedBefore(startMs + 1)]).toEqual([0, startMs + 1])
      expect(warnings).toEqual(expected)
    }
  },
)

test('a step that cannot be stored is logged, and still applies', async () => {
  await using folder = await temporaryFolder('upgrade')
  let dateMs = startMs
  const { steps, warnings } = await open(`${folder.path}/missing`, () => dateMs)
  dateMs -= 9000
  steps.read()
  await steps.idle
  expect(warnings).toEqual([expect.stringContaining('may expire early')])
  expect(steps.datedBefore(startMs)).toBe(startMs - 9000)
})
