import { Readable } from 'node:stream'
import { describe, expect, test } from 'vitest'
import { toHexId } from '../../src/base/ids.js'
import { etcdStartOn } from '../sim/check/etcd-guard.js'
import { engineFlags, memberNames, put, read } from '../sim/scenarios/requests.js'
import { dataDirectory, peerUrlOf, SimulatedCluster } from '../sim/simulated-cluster.js'
import { bucketUrl } from '../sim/world/bucket.js'
import { clusterFlags } from '../sim/world/machine.js'
import { place, writeStoppedEtcd } from '../sim/world/stopped-etcd.js'
import { acceptOn } from './accept-steps.js'
import { remedyIn } from './printed.js'
import { recoverAndStart, recoverInTurn } from './recover-steps.js'
import { addEmpty, expectRecovered, findingsOf, remediesOf, stopAll } from './simulated-operator.js'

const force = ['--force-new-cluster']
const names = ['a', 'b', 'c']
const ignoring = 'ignoring --force-new-cluster, which the previous start had too'
const markerOf = (kind, id) => `${dataDirectory}/${kind}-${toHexId(id)}`

describe('a leftover --force-new-cluster', () => {
  /** a was forced and has peers again, which have acknowledged a write since it stopped. */
  async function recovered() {
    const cluster = await SimulatedCluster.start()
    for (const name of names) cluster.kill(name)
    await cluster.start('a', force)
    await addEmpty(cluster, 'a', 'bc')
    await put(cluster, 'a', 'key', 'old')
    await cluster.stop('a')
    await put(cluster, 'b', 'key', 'new')
    return cluster
  }

  test('is ignored while the peers are down, and reported until it is removed', async () => {
    const cluster = await recovered()
    await stopAll(cluster)
    await cluster.start('a', force)
    cluster.kill('a', 'power')
    await cluster.start('a', force)
    for (const name of 'bc') cluster.launch(name)
    await expectRecovered(cluster, 'new')
    expect(cluster.store('a').status.isForcedStart).toBe(false)

    const remedy = remedyIn(await remediesOf(cluster, 'b'), 'drop-force-flag')
    await cluster.stop('a')
    await cluster.start('a')
    await expectRecovered(cluster, 'new')
    expect(await findingsOf(cluster, 'b')).toEqual([])
    await stopAll(cluster)
    await cluster.start('a', remedy.flag('--force-new-cluster'))
    await expectRecovered(cluster, 'new')
  })

  test.each(['start', 'accept'])('applies again as the warning says (%s)', async (step) => {
    const cluster = await recovered()
    await stopAll(cluster)
    await cluster.start('a', force)
    const [{ fields }] = cluster.logs('a', ignoring)
    const remedy = remedyIn(fields.hint, 'force-again')
    await cluster.stop('a')
    if (step === 'start') await cluster.start('a').then(() => cluster.stop('a'))
    else await acceptOn(cluster, 'a', remedy)
    await cluster.start('a', remedy.flag('--force-new-cluster'))
    await expectRecovered(cluster, 'old')
  })

  test('does not force a member that has met a second cluster, until that is accepted', async () => {
    const cluster = await SimulatedCluster.start({ flags: force })
    await put(cluster, 'a', 'key', 'value')
    await stopAll(cluster)
    for (const name of 'bc') cluster.wipeDisk(name)
    for (const name of 'bc') cluster.launch(name, ['--confirm-first-start'])
    await cluster.converged()
    for (const value of 'xy') await put(cluster, 'b', 'key', value)
    cluster.launch('a')
    expect(await cluster.exited('a')).toMatchObject({ code: 'bootstrap-mismatch' })
    const error = await cluster.start('a').catch((error) => error)
    const remedy = remedyIn(error.message, 'renew-spent-force')
    await stopAll(cluster)
    await acceptOn(cluster, 'a', remedy)
    await cluster.start('a')
    await expectRecovered(cluster, 'value')
  })

  test('is ignored by a member that joined with it', async () => {
    const cluster = await SimulatedCluster.start()
    cluster.wipeDisk('a')
    await cluster.start('a', [...force, '--replace=a'])
    await cluster.advance(15_000)
    await cluster.stop('a')
    await put(cluster, 'b', 'key', 'new')
    await cluster.start('a', force)
    await expectRecovered(cluster, 'new')
  })

  test('still applies to a single member, without a warning', async () => {
    const cluster = await SimulatedCluster.start({ names: ['a'], flags: force })
    await put(cluster, 'a', 'key', 'value')
    await cluster.stop('a')
    await cluster.start('a')
    expect(cluster.store('a').status.isForcedStart).toBe(true)
    expect([await findingsOf(cluster, 'a'), cluster.logs('a', ignoring)]).toEqual([[], []])
  })

  test('is recognized by the file that 0.7.0 writes, which names the member', async () => {
    const cluster = await SimulatedCluster.start()
    const marker = markerOf('forced', cluster.idOf('a'))
    await stopAll(cluster)
    for (const name of 'ab') place(cluster.machine(name).disk, marker, Buffer.alloc(0))
    await cluster.start('a', force)
    expect(cluster.store('a').status.wasForced).toBe(false)
    await cluster.stop('a')
    await cluster.start('b', force)
    expect(await memberNames(cluster, 'b')).toEqual(['b'])
  })
})

describe('forcing a member that never received its data', () => {
  /** Starts all members, and kills them once one has loaded the data and leads. Returns it first. */
  async function interruptLoad(cluster) {
    for (const name of names) cluster.launch(name)
    const logged = names.map((name) => cluster.logs(name).length)
    const hasLoaded = (name, at) => {
      const lines = cluster.logs(name).slice(logged[at])
      return (
        lines.some(({ fields }) => /restore|migrate/.test(fields.decision)) &&
        lines.some(({ message }) => message === 'elected leader')
      )
    }
    await cluster.until(() => names.some(hasLoaded))
    const loader = names.find(hasLoaded)
    for (const name of names) cluster.kill(name)
    return [loader, ...names.filter((name) => name !== loader)]
  }

  /** Also checks that a supervisor's restart changes nothing. */
  async function rejection(cluster, name): Promise<string> {
    await expect(cluster.start(name, force)).rejects.toThrow('never received')
    const error = await cluster.start(name, force).catch((error) => error)
    expect(error).toMatchObject({ code: 'data-directory-unusable' })
    return error.message
  }

  async function interruptedRestore(engine) {
    const backup = [`--backup-directory=${bucketUrl}`, '--backup-continuous']
    const flags = [engine, ...backup, '--restore-if-empty', '--auto-replace']
    const cluster = await SimulatedCluster.start({ flags })
    await put(cluster, 'a', 'key', 'saved')
    await cluster.advance(5000)
    for (const name of names) cluster.wipeDisk(name)
    const [loader, ...others] = await interruptLoad(cluster)
    await rejection(cluster, others[0])
    return { cluster, loader, printed: await rejection(cluster, others[1]) }
  }

  test.each(engineFlags)('is rejected, and the loader still has it (%s)', async (engine) => {
    const { cluster, printed } = await interruptedRestore(engine)
    remedyIn(printed, 'start-without-force')
    for (const name of names) cluster.launch(name)
    await cluster.advance(5000)
    await expectRecovered(cluster, 'saved')
  })

  test('is rejected, and the archive still has it', async () => {
    const { cluster, loader, printed } = await interruptedRestore('--engine=level')
    cluster.wipeDisk(loader)
    await recoverInTurn(cluster, names, remedyIn(printed, 'recover-if-none-left'))
    await cluster.advance(5000)
    await expectRecovered(cluster, 'saved')
  })

  test("is rejected, and etcd's files still have it", async () => {
    const cluster = new SimulatedCluster({ flags: ['--migrate-from-etcd'] })
    for (const name of names) {
      await writeStoppedEtcd(cluster.machine(name).disk, clusterFlags(name, names), { key: 'etcd' })
    }
    const [, other] = await interruptLoad(cluster)
    const remedy = remedyIn(await rejection(cluster, other), 'return-to-etcd')
    for (const name of names) {
      const { disk } = cluster.machine(name)
      const entries = [...disk.copy(dataDirectory).keys()].flatMap(
        (path) => path.split('/')[3] ?? [],
      )
      expect(entries).toContain(remedy.values.guard)
      for (const entry of entries) if (entry !== 'member') disk.erase(`${dataDirectory}/${entry}`)
      expect(etcdStartOn(disk, dataDirectory)).toBe('serves')
    }
    for (const name of names) cluster.launch(name)
    await expectRecovered(cluster, 'etcd')
  })

  test('is rejected for a new member, and a snapshot file restores it', async () => {
    const cluster = await SimulatedCluster.start({ names: ['a'] })
    await put(cluster, 'a', 'key', 'saved')
    const saving = Readable.from(cluster.store('a').snapshot({})).map(({ blob }) =>
      Buffer.from(blob),
    )
    const file = Buffer.concat(await cluster.complete(saving.toArray()))
    const added = { peerUrls: [peerUrlOf('b')], isLearner: true }
    await cluster.complete(cluster.store('a').cluster.addMember(added))
    cluster.network.carry = () => {}
    await cluster.start('b')
    await stopAll(cluster)
    const remedy = remedyIn(await rejection(cluster, 'b'), 'recover-if-none-left')
    place(cluster.machine('b').disk, '/backups/saved.db', file)
    await recoverAndStart(cluster, 'b', `${remedy.command('recover')} --from /backups/saved.db`)
    expect(await read(cluster, 'b', 'key')).toBe('saved')
  })

  test('is rejected for an initial member that has met no other', async () => {
    const cluster = new SimulatedCluster()
    await cluster.start('a')
    await cluster.stop('a')
    await rejection(cluster, 'a')
  })
})
