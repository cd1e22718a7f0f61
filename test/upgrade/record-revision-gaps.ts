// Usage: npx tsx test/upgrade/record-revision-gaps.ts
// Records a single member's data directory after its revision was raised from 2 to 2e12.
import { CancelSource } from '../../src/base/async/cancel-signal.js'
import { Metastore } from '../../src/embed/metastore.js'
import { boundStore } from '../support/bound-store.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { packFixture } from './fixture.js'

await using folder = await temporaryFolder('fixture')
const server = await Metastore.create({ dataDirectory: folder.path, engine: 'level' })
const store = boundStore(server.replicatedStore)
await store.put({ key: Buffer.from('key'), value: Buffer.from('old') })
await store.cluster.raiseRevision(
  { revision: 2e12, committed: 0, access: undefined },
  new CancelSource(),
)
await server.close()
packFixture('revision-gaps', 'level', folder.path)
