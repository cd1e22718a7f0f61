import { cp, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ReplaceableLevelEngine } from '../../src/store/engine/index.js'
import { changeRows } from '../../src/store/mvcc/rows/rows.js'
import { ClusterService, MaintenanceService } from '../../src/wire/generated/services.js'
import { AlarmAction, AlarmRequest, AlarmType } from '../../src/wire/index.js'
import { ClusterProcesses, clusterFlags, type MemberSpec } from '../support/cluster-processes.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { ClusterClients } from './cluster-clients.js'

const wanted = 'the value that all have'
const other = 'the value that one has!'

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

// A flipped bit fails the start. Diverged data is found while serving, so the command restarts the member.
test.each([
  ['a flipped bit in its tables', flipBit, 'rejoining as a new member'],
  ['diverged data', changeStoredValue, 'stopping after a fatal error'],
])(
  'with --auto-replace, a member with %s gets its data from the others and keeps its own',
  async (_, damage, logged) => {
    await using folder = await temporaryFolder('healing')
    const flags = ['--auto-replace', '--auto-replace-after', '2s']
    await using cluster = await ClusterProcesses.start({
      engine: 'level',
      folder: folder.path,
      flags,
    })
    using clients = new ClusterClients(cluster.specs)
    const leader = await clients.converged(cluster.specs)
    expect(await clients.put(leader, 'k', wanted)).toHaveProperty('response')
    await clients.converged(cluster.specs)
    const damaged = cluster.specs.find((spec) => spec !== leader) as MemberSpec
    const formerId = await clients.memberId(damaged)
    await cluster.stop(damaged)
    await damage(damaged)
    const { process: restarted } = await cluster.start(damaged)
    await waitFor(
      'the former ID is removed',
      async () => {
        const request = { linearizable: false }
        const { members } = await clients.of(leader).call(ClusterService.memberList, request)
        return members.every(({ id }) => id !== formerId)
      },
      60_000,
    )
    await clients.converged(cluster.specs)
    expect(restarted.output).toContain(logged)
    expect(await clients.read(damaged, 'k')).toBe(wanted)
    const { alarms } = await clients
      .of(leader)
      .call(MaintenanceService.alarm, AlarmRequest.create())
    expect(alarms).toEqual([])
    const copy = join(damaged.dataDirectory, 'set-aside', '1')
    expect(await readdir(copy)).toEqual(expect.arrayContaining(['level', 'log', 'member.json']))
    if (damage !== changeStoredValue) return
    // The manual's way to recover a copy, while its former peers run.
    await cluster.stop(damaged)
    const dataDirectory = join(folder.path, 'recovered')
    await cp(copy, dataDirectory, { recursive: true })
    const recovery = [...clusterFlags(damaged, cluster.specs), '--force-new-cluster']
    await cluster.start(damaged, { dataDirectory, flags: recovery })
    await clients.converged([damaged])
    const disarm = { action: AlarmAction.DEACTIVATE, alarm: AlarmType.CORRUPT, memberId: formerId }
    await clients.of(damaged).call(MaintenanceService.alarm, disarm)
    await cluster.stop(damaged)
    await cluster.start(damaged, { dataDirectory, flags: clusterFlags(damaged, cluster.specs) })
    await clients.converged([damaged])
    expect(await clients.read(damaged, 'k')).toBe(other)
    expect(await clients.put(damaged, 'k', wanted)).toHaveProperty('response')
  },
)
