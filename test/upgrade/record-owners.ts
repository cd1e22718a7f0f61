// Usage: npm run build && npx tsx test/upgrade/record-owners.ts
// Records a killed member's data directory, a snapshot and a continuous backup, all with owners and
// token bindings. The archive has some in its second base, and others only in later entries.
import { rmSync } from 'node:fs'
import { listBaseSnapshots, readCatalogue } from '../../src/archive/format/index.js'
import { openTarget } from '../../src/archive/target/index.js'
import { UsersService } from '../../src/wire/generated/services.js'
import type { ChangeUserRequest } from '../../src/wire/index.js'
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
const change = async (actor: string, request: Partial<ChangeUserRequest>) => {
  await client.logIn(actor)
  await client.send(UsersService.change, request)
}
const put = async (key: string) => {
  await client.logIn('root')
  return client.put(key, '1')
}
const binding = (value: string) => ({
  issuer: 'https://ci.example',
  claims: [{ name: 'repository_id', value }],
})

await bases(1)
await run('auth enable --password-stdin', passwordOf('root'))
await change('root', { name: 'ann', create: true, password: passwordOf('ann'), own: ['a/', 'b/'] })
await change('ann', { name: 'a/ci', create: true, binding: binding('1') })
await put('a/key')
await bases(2)
await change('ann', { name: 'a/job', create: true, binding: binding('2'), own: ['a/x/'] })
await change('root', { name: 'ann', disown: ['b/'] })
const revision = await put('b/key')
await waitFor('the last write is archived', async () => {
  const { timelines } = await readCatalogue(target)
  return timelines[0]?.periods[0]?.last.revision === revision
})
await run(`snapshot save ${folder.path}/saved.db --user root:${passwordOf('root')}`)
await member.process.kill()
// These name the archive's location on this machine.
for (const name of ['backup-seen.json', 'backup-urls.json']) {
  rmSync(`${folder.path}/data/${name}`, { force: true })
}
packFixture('owners-1', 'level', folder.path)
