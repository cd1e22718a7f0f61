// Usage: npx tsx test/upgrade/record-rollout.ts
// Records a rollout record that has every field, and a cache file with a fallback.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { cacheFileAt, SnapshotCache } from '../../src/client/config/snapshot-cache.js'
import { encodeRecord } from '../../src/client/rollout/state/rollout-record.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { packFixture } from './fixture.js'
import { cached, record } from './rollout-contents.js'

await using folder = await temporaryFolder('fixture')
writeFileSync(join(folder.path, 'record'), encodeRecord(record))
const file = cacheFileAt(join(folder.path, 'cache'))
const cache = new SnapshotCache(file, [Buffer.from('web/')], console.error)
cache.save(cached)
await cache.flush()
packFixture('rollout', 'client', folder.path)
