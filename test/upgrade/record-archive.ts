// Usage: npm run build && npx tsx test/upgrade/record-archive.ts NAME
// Records a continuous backup by two writers, and what the cluster held. Never record over a
// released version: add a fixture for each new one.
import { writeFileSync } from 'node:fs'
import { listBaseSnapshots, readCatalogue } from '../../src/archive/format/index.js'
import { openTarget } from '../../src/archive/target/index.js'
import {
  AuthService,
  KvService,
  LeaseService,
  TopicsService,
} from '../../src/wire/generated/services.js'
import { Permission } from '../../src/wire/index.js'
import { startMember } from '../support/member-process.js'
import { bytes } from '../support/requests.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { readArchivedContents } from './archive-contents.js'
import { packFixture } from './fixture.js'
import { FixtureClient, passwordOf } from './fixture-client.js'

const [name] = process.argv.slice(2)
if (name === undefined) throw new Error('name the fixture, such as archive-2')
await using folder = await temporaryFolder('fixture')
const directory = `${folder.path}/archive`
const target = await openTarget(directory)
const start = (...flags: string[]) =>
  startMember({
    engine: 'level',
    dataDirectory: `${folder.path}/data`,
    flags: ['--backup-directory', directory, '--backup-continuous', '--bcrypt-cost', '4', ...flags],
  })
const archived = (revision: number) =>
  waitFor(`revision ${revision} is archived`, async () => {
    const { timelines } = await readCatalogue(target)
    return (timelines[0]?.periods[0]?.last.revision ?? 0) >= revision
  })

await using first = await start()
using before = new FixtureClient(first.endpoint)
await archived(1)
await before.put('a', 'compacted')
await before.put('checkpointed', 'older than the compaction')
await before.send(LeaseService.leaseGrant, { id: 1n, ttl: 86_400 })
await before.put('leased', 'kept', 1n)
await before.send(TopicsService.createTopic, {
  name: 'orders',
  partitions: 2,
  replicationFactor: 1,
})
for (const name of ['root', 'alice']) {
  await before.send(AuthService.userAdd, { name, password: passwordOf(name) })
}
await before.send(AuthService.roleAdd, { name: 'app' })
const perm = Permission.create({ key: bytes('a') })
await before.send(AuthService.roleGrantPermission, { name: 'app', perm })
await before.send(AuthService.userGrantRole, { user: 'root', role: 'root' })
await before.send(AuthService.authEnable)
await before.logIn('root')
const compactRevision = await before.put('a', 'first writer')
await archived(compactRevision)
await first.process.kill()

await using second = await start('--backup-every', '9s')
using after = new FixtureClient(second.endpoint)
await after.logIn('root')
// The lease is in the second base, and expires in a segment after it.
await after.send(LeaseService.leaseGrant, { id: 2n, ttl: 12 })
await after.put('expired', 'gone', 2n)
await waitFor('a second base', async () => {
  return (await listBaseSnapshots(target)).size === 2
})
await after.put(Buffer.of(0, 255), Buffer.of(255, 0))
await after.send(KvService.compact, { revision: compactRevision, physical: true })
await waitFor('the lease has expired', async () => {
  return (await after.send(KvService.range, { key: bytes('expired') })).count === 0
})
const revision = await after.put('a', 'second writer')
const contents = await readArchivedContents(after, revision)
await archived(revision)
await second.process.stop()

packFixture(name, 'level', directory)
const expected = `${JSON.stringify({ revision, contents }, undefined, 2)}\n`
writeFileSync(`${import.meta.dirname}/fixtures/${name}-level.expected.json`, expected)
