// Usage: npx tsx test/upgrade/record-recovery.ts
// Records what `recover` leaves: a seed's data directory, a joining member's, and the backup with the claim.
import { join } from 'node:path'
import { openTarget } from '../../src/archive/target/index.js'
import { Metastore } from '../../src/embed/metastore.js'
import { prepareJoin, prepareSeed } from '../../src/member/recover/actions.js'
import { system } from '../../src/member/system/index.js'
import { configurationOf } from '../sim/world/machine.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { packFixture } from './fixture.js'

await using folder = await temporaryFolder('fixture')
const server = await Metastore.create({ dataDirectory: join(folder.path, 'seed'), engine: 'level' })
const { header } = await server.store.put({ key: Buffer.from('key'), value: Buffer.from('value') })
await server.close()
const environment = system
const backup = await openTarget(join(folder.path, 'backup'), {
  files: environment.disk.fileSystem,
  random: environment.random,
})
const contextOf = (name: string) => ({
  configuration: configurationOf([`--name=${name}`, `--data-dir=${join(folder.path, name)}`]),
  environment,
  backup,
})
const { clusterId, revision } = header
await prepareSeed(contextOf('seed'), {
  source: { kind: 'local' },
  clusterId,
  formerMembers: [{ id: 7n, name: 'join', peerUrls: [] }],
  position: { index: 6, term: 1, revision, timeMs: 0 },
  highest: { revision, term: 1 },
  isDeliberate: true,
})
await prepareJoin(contextOf('join'), { peerUrls: ['http://localhost:2380'], clusterId })
packFixture('recovery', 'level', folder.path)
