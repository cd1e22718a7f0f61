// Usage: npm run build && npx tsx test/upgrade/record-charged-entries.ts
// Records a killed member's WAL and continuous backup, with an entry that keeps a quota's limit, one
// that uses its margin, and one whose kept values are limited. The archive has both kinds
// of stand-in.
import { rejects } from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { listBaseSnapshots, readCatalogue } from '../../src/archive/format/index.js'
import { openTarget } from '../../src/archive/target/index.js'
import { KvService, RulesService } from '../../src/wire/generated/services.js'
import { PutRequest, RequestOp } from '../../src/wire/index.js'
import { startMember } from '../support/member-process.js'
import { bytes, deleteOp, putOp } from '../support/requests.js'
import { runLine } from '../support/run-command.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { packFixture } from './fixture.js'
import { FixtureClient } from './fixture-client.js'

await using folder = await temporaryFolder('fixture')
const archive = `${folder.path}/archive`
await using member = await startMember({
  engine: 'memory',
  dataDirectory: `${folder.path}/data`,
  flags: ['--backup-directory', archive],
})
using client = new FixtureClient(member.endpoint)
const target = await openTarget(archive)
const run = async (line: string) => {
  const { code, err } = await runLine(line, { ETCDCTL_ENDPOINTS: member.endpoint })
  if (code !== 0) throw new Error(err)
}
await waitFor('a base', async () => (await listBaseSnapshots(target)).size > 0, 60_000)

const prefix = bytes('data/')
await client.send(RulesService.change, { prefix, setQuota: { bytes: 600, writesPerSecond: 0 } })
await client.send(RulesService.change, {
  prefix,
  setQuota: { bytes: 0, writesPerSecond: 100 },
  keepBytes: true,
})
const good = await client.put('data/a', 'good')
await client.put('data/a', 'bad')
await rejects(client.put('data/a', 'rejected'.repeat(200)))
await run(`rollback data/ --to ${good} --yes`)

const keys = Array.from({ length: 11 }, (_, at) => `kept/${at}`)
const keep = (key: string) =>
  RequestOp.create({ requestPut: PutRequest.create({ key: bytes(key), ignoreValue: true }) })
await client.send(KvService.txn, { success: keys.map((key) => putOp(key, 'kept')) })
await client.send(KvService.txn, { success: keys.map(keep) })

const padding = '~'.repeat(3000)
await client.send(KvService.txn, {
  success: [putOp('taken', '1'), deleteOp('kept/1', `kept/9${padding}`)],
  failure: [putOp('untaken', padding)],
})
const revision = await client.put('last', '1')
await waitFor('the last write is archived', async () => {
  const { timelines } = await readCatalogue(target)
  return timelines[0]?.periods[0]?.last.revision === revision
})
await member.process.kill()
// These name the archive's location on this machine.
for (const name of ['backup-seen.json', 'backup-urls.json']) {
  rmSync(`${folder.path}/data/${name}`, { force: true })
}
packFixture('charged-entries-1', 'memory', folder.path)
