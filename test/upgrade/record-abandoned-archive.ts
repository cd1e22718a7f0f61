// Usage: npx tsx test/upgrade/record-abandoned-archive.ts
// Records the archive that a simulated member has left, in `archive/`, and that member's `backup-urls.json`.
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { dataDirectory, SimulatedCluster } from '../sim/simulated-cluster.js'
import { bucketUrl } from '../sim/world/bucket.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { packFixture } from './fixture.js'

const flags = [`--backup-directory=${bucketUrl}`, '--backup-continuous']
const cluster = await SimulatedCluster.start({ names: ['a'], flags })
await cluster.complete(cluster.store('a').put({ key: Buffer.from('key') }))
await cluster.advance(8000)
await cluster.stop('a')
cluster.addBucket('s3://simulation/new')
await cluster.start('a', ['--backup-directory=s3://simulation/new'])
await cluster.advance(8000)

await using folder = await temporaryFolder('fixture')
for (const [name, bytes] of cluster.bucket.objects) {
  const path = join(folder.path, 'archive', name)
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, bytes)
}
const urls = cluster.machine('a').disk.file(`${dataDirectory}/backup-urls.json`)
writeFileSync(join(folder.path, 'backup-urls.json'), urls.read(Infinity, 0))
packFixture('abandoned-archive', 'level', folder.path)
