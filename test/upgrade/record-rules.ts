// Usage: npm run build && npx tsx test/upgrade/record-rules.ts [2]
// Records a killed member's data directory, a snapshot and a continuous backup, all with prefix
// rules. The archive has approved and rejected writes before and after its second base.
import { rejects } from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { listBaseSnapshots, readCatalogue } from '../../src/archive/format/index.js'
import { openTarget } from '../../src/archive/target/index.js'
import { KvService, RulesService } from '../../src/wire/generated/services.js'
import { startMember } from '../support/member-process.js'
import { bytes } from '../support/requests.js'
import { runLine } from '../support/run-command.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { packFixture } from './fixture.js'
import { FixtureClient } from './fixture-client.js'

const version = process.argv[2] ?? '1'
await using folder = await temporaryFolder('fixture')
const archive = `${folder.path}/archive`
await using member = await startMember({
  engine: 'level',
  dataDirectory: `${folder.path}/data`,
  flags: ['--backup-directory', archive, '--backup-continuous', '--backup-every', '15s'],
})
using client = new FixtureClient(member.endpoint)
const target = await openTarget(archive)
const bases = (count: number) =>
  waitFor(`${count} bases`, async () => (await listBaseSnapshots(target)).size >= count, 60_000)
const setQuota = (limit: number) =>
  client.send(RulesService.change, {
    prefix: bytes('data/'),
    setQuota: { bytes: limit, writesPerSecond: 100 },
  })

await bases(1)
await client.put('shop/discount', '10')
const json = '{"properties":{"discount":{"type":"integer","maximum":50}}}'
await client.send(RulesService.change, {
  prefix: bytes('shop/'),
  setSchema: {
    files: [{ name: 'shop.json', json }],
    expands: version === '2',
    exactFormats: false,
  },
})
await setQuota(300)
await client.put('shop/discount', '20')
await client.put('data/a', '1')
await rejects(client.put('data/a', 'rejected'))
await bases(2)
await client.put('shop/name', 'deleted')
await client.send(KvService.deleteRange, { key: bytes('shop/name') })
await rejects(client.put('data/a', 'rejected'))
await setQuota(600)
await client.put('data/a', '2')
const revision = await client.put('shop/discount', '30')
await waitFor('the last write is archived', async () => {
  const { timelines } = await readCatalogue(target)
  return timelines[0]?.periods[0]?.last.revision === revision
})
await runLine(`snapshot save ${folder.path}/saved.db --endpoints ${member.endpoint}`, {})
await member.process.kill()
// These name the archive's location on this machine.
for (const name of ['backup-seen.json', 'backup-urls.json']) {
  rmSync(`${folder.path}/data/${name}`, { force: true })
}
packFixture(`rules-${version}`, 'level', folder.path)
