// Usage: npm run build && npx tsx test/upgrade/record-lease-users.ts
// Records a killed member's data directory, a snapshot and a continuous backup, all with leases that
// have a user. The archive has grants before and after its second base, and a user's revocation.
import { rmSync } from 'node:fs'
import { listBaseSnapshots, readCatalogue } from '../../src/archive/format/index.js'
import { openTarget } from '../../src/archive/target/index.js'
import { LeaseService } from '../../src/wire/generated/services.js'
import { startMember } from '../support/member-process.js'
import { runLine } from '../support/run-command.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { packFixture } from './fixture.js'
import { FixtureClient, passwordOf } from './fixture-client.js'

await using folder = await temporaryFolder('fixture')
const archive = `${folder.path}/archive`
await using member = await startMember({
  engine: 'level',
  dataDirectory: `${folder.path}/data`,
  flags: ['--backup-directory', archive, '--backup-every', '15s', '--bcrypt-cost', '4'],
})
using client = new FixtureClient(member.endpoint)
const target = await openTarget(archive)
const bases = (count: number) =>
  waitFor(`${count} bases`, async () => (await listBaseSnapshots(target)).size >= count, 60_000)
const run = async (line: string, input = '') => {
  const { code, err } = await runLine(line, { ETCDCTL_ENDPOINTS: member.endpoint }, input)
  if (code !== 0) throw new Error(err)
}
const grant = async (id: bigint, user?: string) => {
  if (user !== undefined) await client.logIn(user)
  await client.send(LeaseService.leaseGrant, { id, ttl: 86_400 })
}
const asRoot = `--user root:${passwordOf('root')}`

await bases(1)
await grant(1n)
for (const user of ['ann', 'gone']) {
  await run(`user add ${user} --write ${user}/ --password-stdin`, passwordOf(user))
}
await run('auth enable --password-stdin', passwordOf('root'))
await grant(2n, 'ann')
await client.put('ann/a', '1', 2n)
await grant(3n, 'gone')
await bases(2)
await run(`user remove gone ${asRoot}`)
await grant(4n, 'ann')
const revision = await client.put('ann/b', '1', 4n)
await waitFor('the last write is archived', async () => {
  const { timelines } = await readCatalogue(target)
  return timelines[0]?.periods[0]?.last.revision === revision
})
await run(`snapshot save ${folder.path}/saved.db ${asRoot}`)
await member.process.kill()
// These name the archive's location on this machine.
for (const name of ['backup-seen.json', 'backup-urls.json']) {
  rmSync(`${folder.path}/data/${name}`, { force: true })
}
packFixture('lease-users-1', 'level', folder.path)
