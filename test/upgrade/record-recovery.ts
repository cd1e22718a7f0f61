// Usage: unshare -rn sh -c 'ip link set lo up && npx tsx test/upgrade/record-recovery.ts NAME'
// Records a cluster that has been recovered once and is prepared for a second recovery: the seed's
// data directory, a joining member's, and the backup. The ports are fixed, hence the network
// namespace. Never record over a released format: add a fixture for each new one.
import assert from 'node:assert/strict'
import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { ProcessRef } from '../../src/base/time/process-ref.js'
import { type RecoveryRequest, recover } from '../../src/extras/recovery/recover/recover.js'
import { Member } from '../../src/member/member.js'
import { system } from '../../src/system/index.js'
import { archivedThrough } from '../support/archive-progress.js'
import { recordingLogger } from '../support/recording-logger.js'
import { runLine } from '../support/run-command.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { packFixture } from './fixture.js'
import { type MemberName, recordedMember } from './recovery-members.js'

const [fixture] = process.argv.slice(2)
if (fixture === undefined) throw new Error('name the fixture, such as recovery-3')
await using folder = await temporaryFolder('fixture')
// The system clock's timers do not keep a process alive.
const processRef = new ProcessRef()
processRef.ref()
const environment = { ...system, logger: recordingLogger([]), onFatal: assert.ifError }

/** Runs the members until the backup has a new key. */
async function write(key: string, ...names: MemberName[]): Promise<void> {
  const members = await Promise.all(
    names.map((name) => Member.start(recordedMember(folder.path, name), environment)),
  )
  const { host } = new URL(members[0].clientUrls[0])
  const { code, err } = await runLine(`put ${key} value --endpoints=${host}`)
  assert.equal(code, 0, err)
  await archivedThrough(host)
  for (const member of members.toReversed()) await member.close()
}

async function prepare(name: 'seed' | 'join', request?: RecoveryRequest): Promise<void> {
  const { plan } = await recover(recordedMember(folder.path, name), environment, request)
  assert.equal(plan.action, name)
}

mkdirSync(join(folder.path, 'backup'))
await write('first', 'seed', 'join', 'lost')
rmSync(join(folder.path, 'lost'), { recursive: true })
await prepare('seed', { from: 'local' })
await write('second', 'seed')
await prepare('seed', { from: 'local' })
await prepare('join')
packFixture(fixture, 'level', folder.path)
processRef.unref()
