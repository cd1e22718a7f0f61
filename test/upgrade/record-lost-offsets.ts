// Usage: npx tsx test/upgrade/record-lost-offsets.ts
// Records how this release rolls back consumer offsets that exist, are absent or lost their topic.
import { Metastore } from '../../src/embed/metastore.js'
import { thisRelease } from '../../src/store/mvcc/index.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { packFixture } from './fixture.js'

await using folder = await temporaryFolder('fixture')
const server = await Metastore.create({ dataDirectory: folder.path, engine: 'memory' })
const { client } = server
await client.topics.create('t', { partitions: 1 })
const [topic] = (await server.store.range({ key: Buffer.from('__metastore/topics/t') })).kvs
const save = (name, next, topicId = topic.createRevision) =>
  client.put(
    `app/__consumers/t/${name}`,
    JSON.stringify({ topicId, owner: 'o', offsets: { 0: next } }),
  )
await save('absent', 1)
await save('stale', 1, 1)
await save('existing', 1)
const to = await client.put('app/size', '10')
await server.store.deleteRange({ key: Buffer.from('app/'), rangeEnd: Buffer.from('app0') })
await save('existing', 7)
await client.rollback('app/', { to })
await server.kill()
packFixture(`lost-offsets-${thisRelease.version}`, 'memory', folder.path)
