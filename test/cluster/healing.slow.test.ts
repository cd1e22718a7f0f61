import { readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ClusterService, MaintenanceService } from '../../src/api/grpc/generated/services.js'
import { ReplaceableLevelEngine } from '../../src/store/engine/index.js'
import { changeRows } from '../../src/store/mvcc/rows/rows.js'
import { AlarmRequest, AlarmType } from '../../src/wire/index.js'
import { ClusterProcesses, clusterFlags, type MemberSpec } from '../support/cluster-processes.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { ClusterClients } from './cluster-clients.js'

const wanted = 'the value that all have'
const other = 'the value that one has!'

/** Starts three members, writes a key and stops one follower. */
async function startWithStopped(folder: string, flags: readonly string[]) {
  const cluster = await ClusterProcesses.start({ engine: 'level', folder, flags })
  const clients = new ClusterClients(cluster.specs)
  const leader = await clients.agreedLeader(cluster.specs)
  expect(await clients.put(leader, 'k', wanted)).toHaveProperty('response')
  await clients.converged(cluster.specs)
  const [stopped] = cluster.specs.filter((spec) => spec !== leader)
  if (stopped === undefined) throw new Error('no follower')
  await cluster.stop(stopped)
  return { cluster, clients, leader, stopped }
}

/** Changes the key's stored value as if the member had written it. */
async function changeStoredValue({ dataDirectory }: MemberSpec): Promise<void> {
  const engine = await ReplaceableLevelEngine.open({ folder: join(dataDirectory, 'level') })
  const view = engine.view()
  const rows = await view.scan(changeRows(0, 1_000_000)).next(1000)
  view.close()
  const row = rows.find(({ value }) => value.includes(wanted))
  if (row === undefined) throw new Error('key not found')
  const value = Buffer.from(row.value)
  value.write(other, value.indexOf(wanted))
  engine.commit(new Map([[row.key, value]]), engine.durablePosition)
  await engine.close()
}

/** Flips one bit of the value in LevelDB's tables. */
async function flipBit({ dataDirectory }: MemberSpec): Promise<void> {
  const folder = join(dataDirectory, 'level')
  // LevelDB flushes its log to a table on open.
  await (await ReplaceableLevelEngine.open({ folder })).close()
  const names = await readdir(folder, { recursive: true })
  for (const name of names.filter((each) => each.endsWith('.ldb'))) {
    const bytes = await readFile(join(folder, name))
    const at = bytes.indexOf('that all have')
    if (at < 0) continue
    bytes[at] = (bytes[at] ?? 0) ^ 1
    await writeFile(join(folder, name), bytes)
    return
  }
  throw new Error('no table contains the value')
}

async function membersInAlarm(
  clients: ClusterClients,
  spec: MemberSpec,
): Promise<readonly bigint[]> {
  const { alarms } = await clients.of(spec).call(MaintenanceService.alarm, AlarmRequest.create())
  return alarms.filter(({ alarm }) => alarm === AlarmType.CORRUPT).map(({ memberId }) => memberId)
}

test('a member with diverged data is detected at startup, reported and stopped, while the others keep serving', {
  timeout: 90_000,
}, async () => {
  await using folder = await temporaryFolder('healing')
  const { cluster, clients, leader, stopped } = await startWithStopped(folder.path, [])
  await using _cluster = cluster
  using _clients = clients
  await changeStoredValue(stopped)
  const flags = [
    ...clusterFlags(stopped, cluster.specs),
    '--feature-gates=InitialCorruptCheck=true',
  ]
  await expect(cluster.start(stopped, { flags })).rejects.toThrow(
    'differs from that of the other members',
  )
  const member = await cluster.start(stopped)
  const { code } = await member.process.ended
  expect(code).toBe(1)
  expect(member.process.output).toContain('differs from that of the other members')
  expect(await membersInAlarm(clients, leader)).toHaveLength(1)
  expect(await clients.put(leader, 'k', 'later')).toHaveProperty('response')
  await expect(cluster.start(stopped)).rejects.toThrow('differs from that of the other members')
})

const corruptions: readonly (readonly [string, (spec: MemberSpec) => Promise<void>])[] = [
  ['has diverged from its peers', changeStoredValue],
  ['has a flipped bit in its tables', flipBit],
  ['has an empty disk', ({ dataDirectory }) => rm(dataDirectory, { recursive: true })],
]

test.each(corruptions)(
  'with --auto-replace, a member that %s gets its data from the others',
  {
    timeout: 90_000,
  },
  async (_, corrupt) => {
    await using folder = await temporaryFolder('healing')
    const { cluster, clients, leader, stopped } = await startWithStopped(folder.path, [
      ...['--corrupt-check-time', '1s', '--auto-replace', '--auto-replace-after', '2s'],
    ])
    await using _cluster = cluster
    using _clients = clients
    const idBefore = await memberIdOf(clients, leader, stopped)
    await corrupt(stopped)
    await cluster.start(stopped)
    await waitFor('the member is a voter with a new ID', async () => {
      const id = await memberIdOf(clients, leader, stopped)
      return id !== undefined && id !== idBefore
    })
    await waitFor('the member has applied its promotion', async () => {
      const answer = await clients.of(stopped).unary(MaintenanceService.status, {})
      return 'response' in answer && !answer.response.isLearner
    })
    await clients.converged(cluster.specs)
    expect(await clients.read(stopped, 'k')).toBe(wanted)
    expect(await membersInAlarm(clients, leader)).toEqual([])
  },
)

/** Undefined while the member is a learner or is listed under two IDs. */
async function memberIdOf(clients: ClusterClients, asked: MemberSpec, { name }: MemberSpec) {
  const { members } = await clients.of(asked).call(ClusterService.memberList, {
    linearizable: false,
  })
  const [member, another] = members.filter((each) => each.name === name)
  return member?.isLearner === false && another === undefined ? member.id : undefined
}
