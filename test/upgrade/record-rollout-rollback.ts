// Usage: npx tsx test/upgrade/record-rollout-rollback.ts
// Records how this release rolls back a prefix that has a rollout state key.
import { Metastore } from '../../src/embed/metastore.js'
import { thisRelease } from '../../src/store/mvcc/index.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { packFixture } from './fixture.js'

await using folder = await temporaryFolder('fixture')
const server = await Metastore.create({ dataDirectory: folder.path, engine: 'memory' })
const to = await server.client.put('app/size', '10')
await server.client.put('app/size', '20')
await server.client.put('app/.rollout/0123456789abcdef/record', '{}')
await server.client.rollback('app/', { to })
await server.kill()
packFixture(`rollout-rollback-${thisRelease.version}`, 'memory', folder.path)
