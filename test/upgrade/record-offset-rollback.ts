// Usage: npx tsx test/upgrade/record-offset-rollback.ts
// Records a WAL that ends with a rollback which skipped a consumer's offsets.
import { Metastore } from '../../src/embed/metastore.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { packFixture } from './fixture.js'

await using folder = await temporaryFolder('fixture')
const server = await Metastore.create({ dataDirectory: folder.path, engine: 'memory' })
await server.client.put('app/size', '10')
await server.client.put('app/size', '20')
await server.client.put('app/__consumers/t/c', '{"topicId":1,"owner":"o","offsets":{"0":7}}')
await server.client.rollback('app/', { to: 2 })
await server.kill()
packFixture('offset-rollback', 'memory', folder.path)
