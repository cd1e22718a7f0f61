import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { currentFormat } from '../../src/base/formats.js'
import { CrashNote, noteFileBeside } from '../../src/client/config/crash-note.js'
import { cacheFileAt, SnapshotCache } from '../../src/client/config/snapshot-cache.js'
import { parseRecord } from '../../src/client/rollout/state/rollout-record.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { unpackFixture } from './fixture.js'
import { cached, record, recordOnTrial } from './rollout-contents.js'

test('the rollout record and the cache fallback of 0.9.0 open whole', async () => {
  await using folder = await temporaryFolder('fixture')
  unpackFixture('rollout', 'client', folder.path)
  const text = readFileSync(join(folder.path, 'record'), 'utf8')
  expect(parseRecord(text, 7)).toEqual({ record })
  expect(parseRecord(text, 6)).toEqual({ problem: 'a rollout record from another cluster' })
  const file = cacheFileAt(join(folder.path, 'cache'))
  const cache = new SnapshotCache(file, [Buffer.from('web/')], expect.unreachable)
  expect(await cache.read()).toEqual(cached)
})

test('the crash note and the ready attempts of 0.10.0 open whole', async () => {
  await using folder = await temporaryFolder('fixture')
  unpackFixture('crash-note', 'client', folder.path)
  const text = readFileSync(join(folder.path, 'record'), 'utf8')
  expect(parseRecord(text, 7)).toEqual({ record: recordOnTrial })
  const note = new CrashNote(noteFileBeside(join(folder.path, 'cache')), ['web/'])
  expect(await note.take()).toEqual(recordOnTrial.candidate)
})

test('a new version of the rollout record is also one of the crash note', () => {
  expect(currentFormat('crashNote')).toBe(currentFormat('rolloutRecord'))
})
