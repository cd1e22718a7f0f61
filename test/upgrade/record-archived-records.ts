// Usage: npm run build && npx tsx test/upgrade/record-archived-records.ts NAME
// Records the archive of a recovered member: a partition lineage and record segments.
// Never record over a released format: add a fixture for each new one.
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { openTarget } from '../../src/archive/target/index.js'
import { ProcessRef } from '../../src/base/time/process-ref.js'
import { freePorts } from '../../src/embed/testing/free-ports.js'
import { archivedThrough } from '../support/archive-progress.js'
import { archivedRecords } from '../support/archived-records.js'
import { entryPoint } from '../support/member-process.js'
import { StartedProcess } from '../support/started-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { outputOf } from './archived-records.js'
import { packFixture } from './fixture.js'

const [fixture] = process.argv.slice(2)
if (fixture === undefined) throw new Error('name the fixture, such as archived-records-2')
await using folder = await temporaryFolder('fixture')
// The system clock's timers do not keep a process alive.
const processRef = new ProcessRef()
processRef.ref()
const [archive, file] = [`${folder.path}/archive`, `${folder.path}/metastore.yaml`]
const [endpoint, peer] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`)
const settings = {
  name: 'only',
  'data-dir': `${folder.path}/data`,
  'listen-client-urls': `http://${endpoint}`,
  'advertise-client-urls': `http://${endpoint}`,
  'listen-peer-urls': `http://${peer}`,
  'initial-advertise-peer-urls': `http://${peer}`,
  'initial-cluster': `only=http://${peer}`,
  'backup-directory': archive,
  'backup-continuous': true,
  'backup-include-records': true,
}
writeFileSync(file, JSON.stringify(settings))
mkdirSync(archive)
const target = await openTarget(archive)
let count = 0

async function start(): Promise<StartedProcess> {
  const args = [entryPoint, '--config-file', file]
  const member = await StartedProcess.start({
    command: process.execPath,
    args,
    readyText: 'ready to serve',
  })
  await archivedThrough(endpoint)
  return member
}

async function append(record: string): Promise<void> {
  await outputOf(`topic append orders ${record} --endpoints=${endpoint}`)
  count++
  await archivedThrough(endpoint)
  await waitFor(`${record} is archived`, async () => (await archivedRecords(target)) === count)
}

await using lost = await start()
await outputOf(`topic create orders --endpoints=${endpoint}`)
await append('first')
await lost.kill()
rmSync(settings['data-dir'], { recursive: true })
await outputOf(`recover --config-file ${file} --yes`)
await using recovered = await start()
await append('second')
await append('third')
await recovered.stop()
packFixture(fixture, 'level', archive)
processRef.unref()
