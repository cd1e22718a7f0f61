import { createHash } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { currentFormat } from '../../src/base/formats.js'
import { parseReport } from '../../src/settings/fleet/instance-report.js'
import { parseRecord } from '../../src/settings/fleet/rollout-record.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { unpackFixture } from './fixture.js'
import { rolloutFixtures, state } from './rollout-contents.js'
import { cacheAt, releasedKeys, stableKeys, untriedKeys } from './shared-cache.js'

async function pathIn(fixture: string, file: string): Promise<string> {
  const folder = await temporaryFolder('fixture')
  onTestFinished(() => folder.remove())
  unpackFixture(fixture, 'client', folder.path)
  return join(folder.path, file)
}

const read = async (fixture: string, file: string) =>
  readFileSync(await pathIn(fixture, file), 'utf8')

const halted = (id: number, reason: string) => ({
  id,
  version: { id, state: state(id) },
  stage: { name: 'halted', cause: 'inconclusive', failure: { reason } },
  lost: 0,
  repeats: 0,
})

test.each([
  ['rollout', 'record', halted(5, 'the program exited')],
  ['crash-note', 'record', halted(5, 'the program exited')],
  ['rollout-0.10.0', 'worked', undefined],
  ['rollout-0.10.0', 'good', undefined],
  ['rollout-0.10.0', 'verdict', halted(16, 'the program exited with code 3 before it was ready')],
])('the record in format 1 of %s/%s is converted', async (fixture, file, trial) => {
  const text = await read(fixture, file)
  const stable = { id: 2, state: state(2) }
  expect(parseRecord(text, 20)).toEqual({
    record: { prefixes: ['web/'], stable, trial, invited: [], wave: [] },
  })
  expect(parseRecord(text, 2)).toEqual({ problem: 'rollout state from another cluster' })
})

test.each(['rollout', 'rollout-0.10.0'])(
  'the cache of %s gives its proven values',
  async (name) => {
    expect(await cacheAt(await pathIn(name, 'cache'), 'rolling').read()).toEqual(releasedKeys)
  },
)

test.each([
  { file: 'released', rolling: releasedKeys, plain: releasedKeys },
  { file: 'rolling', rolling: stableKeys, plain: stableKeys },
  { file: 'shared', rolling: stableKeys, plain: untriedKeys },
])('the $file cache opens whole for each kind of process', async ({ file, rolling, plain }) => {
  const path = await pathIn('shared-cache-0.12.0', file)
  expect(await cacheAt(path, 'rolling').read()).toEqual(rolling)
  expect(await cacheAt(path, 'plain').read()).toEqual(plain)
})

test('cached stable keys in another version count as absent', async () => {
  const path = await pathIn('shared-cache-0.12.0', 'shared')
  const { data } = JSON.parse(readFileSync(path, 'utf8'))
  data.stable.format = currentFormat('cacheStableKeys') + 1
  const sha256 = createHash('sha256').update(JSON.stringify(data)).digest('hex')
  writeFileSync(path, JSON.stringify({ format: 1, sha256, data }))
  expect(await cacheAt(path, 'rolling').read()).toEqual(untriedKeys)
})

test.each(rolloutFixtures)('the record and the report of $name open whole', async (fixture) => {
  const { name, record, report } = fixture
  expect(parseRecord(await read(name, 'record'), 8)).toEqual({ record })
  expect(parseReport(await read(name, 'report'))).toEqual({ report })
})

test('the current format has a fixture', () => {
  const names = rolloutFixtures.map(({ name }) => name)
  expect(names).toContain(`rollout-${currentFormat('rolloutRecord')}`)
})
