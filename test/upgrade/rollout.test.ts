import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { cacheFileAt, SnapshotCache } from '../../src/client/config/snapshot-cache.js'
import { parseRecord } from '../../src/client/rollout/state/rollout-record.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { unpackFixture } from './fixture.js'
import { cached, record } from './rollout-contents.js'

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
