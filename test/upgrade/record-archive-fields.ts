// Usage: npx tsx test/upgrade/record-archive-fields.ts
// Records an archive whose run has a `place`, once for each value of `handover`,
// and then after an automatic restore, whose lineage has `recoveredMs`.
// The member is simulated, so that its place is the same on every machine.
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { readCurrent, writeCurrent } from '../../src/archive/format/index.js'
import { openTarget } from '../../src/archive/target/index.js'
import { put } from '../sim/scenarios/requests.js'
import { SimulatedCluster } from '../sim/simulated-cluster.js'
import { bucketUrl } from '../sim/world/bucket.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { packFixture } from './fixture.js'

const flags = [`--backup-directory=${bucketUrl}`]
const cluster = await SimulatedCluster.start({ flags, names: ['a'] })
await cluster.advance(8000)
await put(cluster, 'a', 'key', 'value')
await cluster.advance(8000)

await using folder = await temporaryFolder('fixture')
function copyBucket(folderName: string): string {
  const archive = `${folder.path}/${folderName}`
  for (const [name, bytes] of cluster.bucket.objects) {
    mkdirSync(dirname(`${archive}/${name}`), { recursive: true })
    writeFileSync(`${archive}/${name}`, bytes)
  }
  return archive
}

for (const handover of ['open', 'declined'] as const) {
  const target = await openTarget(copyBucket(handover))
  await writeCurrent(target, { passedOver: [], ...(await readCurrent(target)), handover })
}

await cluster.stop('a')
cluster.wipeDisk('a')
cluster.bucket.isUnreachable = () => cluster.machine('a').member !== undefined
await cluster.start('a')
await cluster.advance(8000)
await put(cluster, 'a', 'later', 'write')
cluster.bucket.isUnreachable = () => false
await cluster.advance(60_000)
copyBucket('restored')
packFixture('archive-fields-0.11.0', 'level', folder.path)
