import { expect, test } from 'vitest'
import { AlarmType } from '../../../src/wire/index.js'
import { peerUrlOf, SimulatedCluster } from '../simulated-cluster.js'
import { expectEqualData, leaderFirst, put, read, replaced } from './requests.js'

const wanted = 'the value that all have'
const other = 'the value that one has!'
const differs = 'differs from that of the other members'

/** Starts three members, writes a key and stops one follower. */
async function startWithStopped(flags: readonly string[]) {
  const cluster = await SimulatedCluster.start({ flags: ['--engine=level', ...flags] })
  const [leader, stopped] = await leaderFirst(cluster)
  await put(cluster, leader, 'key', wanted)
  await expectEqualData(cluster)
  const stoppedId = cluster.idOf(stopped)
  await cluster.stop(stopped)
  return { cluster, leader, stopped, stoppedId }
}

/** Changes the key's stored value as if the member had written it. */
function changeStoredValue(cluster: SimulatedCluster, name: string): void {
  const { rows } = cluster.machine(name).disk.engine
  const row = [...rows].find(([, value]) => value.includes(wanted))
  if (row === undefined) throw new Error('key not found')
  const value = Buffer.from(row[1])
  value.write(other, value.indexOf(wanted))
  rows.set(row[0], value)
}

async function membersInAlarm(cluster: SimulatedCluster, asked: string): Promise<bigint[]> {
  const { alarms } = await cluster.complete(cluster.store(asked).alarm({}))
  return alarms.filter(({ alarm }) => alarm === AlarmType.CORRUPT).map(({ memberId }) => memberId)
}

test('a member with diverged data is detected at startup, reported and stopped, while the others keep serving', async () => {
  const { cluster, leader, stopped, stoppedId } = await startWithStopped([])
  changeStoredValue(cluster, stopped)
  const checkFirst = ['--feature-gates=InitialCorruptCheck=true']
  await expect(cluster.start(stopped, checkFirst)).rejects.toThrow(differs)
  await cluster.start(stopped)
  expect((await cluster.exited(stopped))?.message).toContain(differs)
  expect(await membersInAlarm(cluster, leader)).toEqual([stoppedId])
  await put(cluster, leader, 'key', 'later')
  await expect(cluster.start(stopped)).rejects.toThrow(differs)
})

test('a learner that is down does not keep a diverged member from being replaced', async () => {
  const { cluster, leader, stopped, stoppedId } = await startWithStopped(['--auto-replace'])
  const standby = { peerUrls: [peerUrlOf('standby')], isLearner: true }
  await cluster.complete(cluster.store(leader).cluster.addMember(standby))
  changeStoredValue(cluster, stopped)
  await cluster.start(stopped)
  await replaced(cluster, stopped, stoppedId)
  expect(await read(cluster, stopped, 'key')).toBe(wanted)
})

test.each([
  ['has diverged from its peers', changeStoredValue],
  ['has an empty disk', (cluster: SimulatedCluster, name: string) => cluster.wipeDisk(name)],
])('with --auto-replace, a member that %s gets its data from the others', async (_, damage) => {
  const flags = ['--corrupt-check-time=1s', '--auto-replace', '--auto-replace-after=2s']
  const { cluster, leader, stopped, stoppedId } = await startWithStopped(flags)
  damage(cluster, stopped)
  await cluster.start(stopped)
  await replaced(cluster, stopped, stoppedId)
  await expectEqualData(cluster)
  expect(await read(cluster, stopped, 'key')).toBe(wanted)
  expect(await membersInAlarm(cluster, leader)).toEqual([])
})
