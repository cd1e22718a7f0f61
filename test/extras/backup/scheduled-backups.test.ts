import { rm } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { openTarget } from '../../../src/archive/target/index.js'
import { writesBackup } from '../../../src/archive/writer/writer-choice.js'
import { ScheduledBackups } from '../../../src/extras/backup/scheduled-backups.js'
import { MemberStatus, StatusResponse } from '../../../src/wire/index.js'
import { listArchive, putInArchive } from '../../support/archive-files.js'
import { withoutStallTimer } from '../../support/backup-clock.js'
import { createMetastore } from '../../support/embedded-server.js'
import { FakeClock } from '../../support/fake-clock.js'
import { type Line, recordingLogger } from '../../support/recording-logger.js'
import { snapshotCommand } from '../../support/snapshot-command.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'

const minuteMs = 60_000
const owner = { directoryId: 1n, isOfCluster: (id) => id === 1n }
const nameAt = (minute: number) => `metastore-1970-01-01T00-0${minute}-00.000Z.db`

/**
 * One letter per member: `L` leader, `f` follower, `l` learner, `d` down, `c` cut off from the
 * leader, `x` failing backups, `n` no backup directory.
 */
function statuses(word: string): MemberStatus[] {
  return [...word].map((letter, at) => {
    const memberId = BigInt(at + 1)
    if (letter === 'd') return MemberStatus.create({ memberId })
    const leader = letter === 'c' ? 0n : BigInt(word.indexOf('L') + 1)
    const status = StatusResponse.create({ leader, isLearner: letter === 'l' })
    const backups = letter === 'n' ? undefined : { ageSeconds: -1, failing: letter === 'x' }
    return MemberStatus.create({ memberId, status, backups })
  })
}

test.each([
  ['L', [1]],
  ['Lff', [2]],
  ['fLf', [1]],
  ['Ldf', [3]],
  ['Lcf', [3]],
  ['Ll', [1]],
  ['Lnn', [1]],
  ['Lxf', [2, 3]],
  ['Lxd', [1, 2]],
  ['cdd', []],
])('with members %s, %j attempt the backup', (word, expected) => {
  const members = statuses(word)
  const writers = members.filter(
    ({ memberId, backups }) => backups && writesBackup(memberId, members),
  )
  expect(writers.map(({ memberId }) => Number(memberId))).toEqual(expected)
})

test('a member writes a backup when the last one is old enough, and keeps the newest', async () => {
  await using folder = await temporaryFolder('backups')
  await using server = await createMetastore()
  const directory = `${folder.path}/backups`
  const configuration = { directory, everyMs: 2 * minuteMs, keep: 2, includesRecords: false }
  const clock = new FakeClock()
  const lines: Line[] = []
  const member = { cluster: 'L', isBroken: false }
  const clusterStatus = async () => ({ members: statuses(member.cluster) })
  const target = await openTarget(directory)
  const start = () => {
    const store = {
      getRaftStatus: () => ({ ...server.store.getRaftStatus(), nodeId: 1n }),
      range: () => server.store.range({ key: 'k' }),
      snapshot: () => {
        if (member.isBroken) throw new Error('no view of the engine')
        return server.store.snapshot()
      },
    }
    const backups = new ScheduledBackups({
      configuration,
      store,
      target,
      owner,
      clock: withoutStallTimer(clock),
      clusterStatus,
      logger: recordingLogger(lines),
      dateMs: () => clock.nowMs(),
    })
    return { backups }
  }
  // The next check is scheduled when the current one finishes.
  const isIdle = () => waitFor('the next look is planned', () => clock.timerCount === 1)
  const passMinute = async () => {
    await clock.advance(minuteMs)
    await isIdle()
  }

  const first = start()
  await isIdle()
  expect(await listArchive(directory)).toEqual([nameAt(0), 'owners'])
  await putInArchive(directory, `${nameAt(0)}.1234.part`, 'left by a crash')
  await putInArchive(directory, 'notes.txt', 'of somebody else')
  const farAhead = 'metastore-1999-01-01T00-00-00.000Z.db'
  await putInArchive(directory, farAhead, 'dated by a wrong clock')
  await passMinute()
  expect(first.backups.lastBackupMs).toBe(0)
  await passMinute()
  expect(await listArchive(directory)).toEqual([
    nameAt(0),
    nameAt(2),
    farAhead,
    'notes.txt',
    'owners',
  ])
  await rm(`${directory}/${farAhead}`)
  await first.backups.close()
  expect(clock.timerCount).toBe(0)

  const second = start()
  await isIdle()
  expect(second.backups.lastBackupMs).toBe(2 * minuteMs)
  await passMinute()
  member.isBroken = true
  await passMinute()
  expect(lines.at(-1)).toMatchObject({
    level: 'error',
    message: 'backup failed',
    fields: { lastBackup: '1970-01-01T00:02:00.000Z' },
  })
  expect(second.backups.isBackupFailing).toBe(true)
  member.isBroken = false
  await passMinute()
  expect(await listArchive(directory)).toEqual([nameAt(2), nameAt(5), 'notes.txt', 'owners'])
  expect(lines.at(-1)).toMatchObject({ message: 'saved backup', fields: { lastAgeSeconds: 180 } })

  expect(second.backups.isBackupFailing).toBe(false)
  member.cluster = 'Lf'
  await passMinute()
  await passMinute()
  await passMinute()
  expect(await listArchive(directory)).toEqual([nameAt(2), nameAt(5), 'notes.txt', 'owners'])
  await second.backups.close()
  const [code, status] = await snapshotCommand('status', `${directory}/${nameAt(5)}`)
  expect([code, status]).toEqual([0, expect.stringContaining('checksum: valid')])
})

test.each([
  ['is empty', 0],
  ['has had more writes', 5],
])('a cluster that has lost its data and %s keeps the backups of that data', async (_, writes) => {
  await using folder = await temporaryFolder('backups')
  const directory = folder.path
  const clock = new FakeClock()
  const backUpTwice = async (value: string, puts: number) => {
    await using server = await createMetastore()
    for (let left = puts; left > 0; left--) await server.store.put({ key: 'k', value })
    const backups = new ScheduledBackups({
      configuration: { directory, everyMs: minuteMs, keep: 2, includesRecords: false },
      store: {
        getRaftStatus: () => ({ ...server.store.getRaftStatus(), nodeId: 1n }),
        range: () => server.store.range({ key: 'k' }),
        snapshot: () => server.store.snapshot(),
      },
      target: await openTarget(directory),
      owner,
      clock: withoutStallTimer(clock),
      clusterStatus: async () => ({ members: statuses('L') }),
      logger: recordingLogger([]),
      dateMs: () => clock.nowMs(),
    })
    const isIdle = () => waitFor('the next check is scheduled', () => clock.timerCount === 1)
    await isIdle()
    await clock.advance(minuteMs)
    await isIdle()
    await backups.close()
    await clock.advance(minuteMs)
  }
  await backUpTwice('old', 3)
  await putInArchive(directory, `${nameAt(1)}.records`, 'records')
  await backUpTwice('new', writes)
  const lost = [nameAt(0), nameAt(1), `${nameAt(1)}.records`]
  expect(await listArchive(directory)).toEqual([...lost, nameAt(2), nameAt(3), 'owners'])
  expect(await listArchive(directory, 'owners')).toEqual([`${nameAt(2)}.1`, `${nameAt(3)}.1`])
})
