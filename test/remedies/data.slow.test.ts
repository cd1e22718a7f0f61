import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { toHexId } from '../../src/base/ids.js'
import { runCommand } from '../../src/cli/command.js'
import { AlarmAction } from '../../src/wire/index.js'
import { engineFlags, put, read, replaced } from '../sim/scenarios/requests.js'
import { dataDirectory, SimulatedCluster } from '../sim/simulated-cluster.js'
import { createMetastore } from '../support/embedded-server.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { remedyIn } from './printed.js'
import { recoverAndStart, recoverFrom } from './recover-steps.js'
import { expectRecovered, findingsOf, remediesOf, stopAll } from './simulated-operator.js'

describe('writes-lost', () => {
  const readLocally = (cluster) => read(cluster, 'a', 'key', { serializable: true })
  const lostWrites = async (cluster, name) =>
    (await findingsOf(cluster, name)).filter(({ id }) => id === 'writes-lost')
  const reported = [{ severity: 'critical', detail: 'member a has writes that the leader lacks' }]

  /** b and c run on old disks, and have elected a leader while a is stopped. */
  async function onOldDisks(flags) {
    const cluster = await SimulatedCluster.start({ flags: ['--auto-replace', ...flags] })
    await put(cluster, 'a', 'key', 'old')
    await cluster.converged()
    const copies = [...'bc'].map((name) => {
      const { disk } = cluster.machine(name)
      const { rows, position } = disk.engine
      return { disk, files: disk.copy(dataDirectory), rows: new Map(rows), position }
    })
    for (let count = 0; count < 8; count++) await put(cluster, 'a', 'key', 'acknowledged')
    await cluster.advance(1000)
    for (const name of 'abc') cluster.kill(name)
    for (const { disk, files, ...engine } of copies) {
      disk.restore(dataDirectory, files)
      Object.assign(disk.engine, engine)
    }
    for (const name of 'bc') cluster.launch(name)
    await cluster.converged()
    return cluster
  }

  async function writeMore(cluster) {
    for (let count = 0; count < 20; count++) await put(cluster, 'b', 'key', 'later')
    await cluster.advance(10_000)
  }

  async function overruled(flags, isLate = false) {
    const cluster = await onOldDisks(flags)
    if (isLate) await writeMore(cluster)
    await cluster.start('a')
    await writeMore(cluster)
    expect(await lostWrites(cluster, 'b')).toMatchObject(reported)
    expect(await readLocally(cluster)).toBe('acknowledged')
    return { cluster, printed: await remediesOf(cluster, 'b') }
  }

  test.each(engineFlags)('the survivor keeps its writes through a restart (%s)', async (engine) => {
    const { cluster, printed } = await overruled([engine], engine === '--engine=level')
    const marker = `${dataDirectory}/overruled-${toHexId(cluster.idOf('a'))}`
    expect(cluster.machine('a').disk.has(marker)).toBe(true)
    await stopAll(cluster)
    await cluster.start('a')
    expect(await lostWrites(cluster, 'a')).toMatchObject(reported)

    await recoverFrom(cluster, 'abc', remedyIn(printed, 'keep-lost-writes'))
    await cluster.stop('a')
    await cluster.start('a')
    await expectRecovered(cluster, 'acknowledged')
  })

  test('the survivor takes no snapshot from the leader, and can be given up', async () => {
    const { cluster, printed } = await overruled([])
    const types = new Set()
    const { network } = cluster
    const carry = network.carry.bind(network)
    const id = cluster.idOf('a')
    network.carry = (sender, message) => {
      if (message.from === id) types.add(message.type)
      carry(sender, message)
    }
    await writeMore(cluster)
    expect([...types]).toEqual([])

    await cluster.stop('a')

    await recoverAndStart(cluster, 'a', remedyIn(printed, 'give-up-lost-writes').command('recover'))
    await replaced(cluster, 'a', id)
    await expectRecovered(cluster, 'later')
  })

  test('the survivor is protected after the leader has compacted its log', async () => {
    const cluster = await onOldDisks(['--snapshot-catchup-entries=1', '--engine=level'])
    await writeMore(cluster)
    await writeMore(cluster)
    cluster.launch('a')
    await cluster.advance(15_000)
    expect(await lostWrites(cluster, 'b')).toMatchObject(reported)
    expect(await readLocally(cluster)).toBe('acknowledged')
  })

  test('a quorum that its leader contradicts continues without that leader', async () => {
    const cluster = await SimulatedCluster.start()
    await put(cluster, 'a', 'key', 'old')
    await cluster.stop('c')
    const copy = cluster.copyOf(cluster.machine('b').disk)
    const run = async (names, value) => {
      await stopAll(cluster)
      for (const name of names) cluster.launch(name)
      await cluster.converged()
      await put(cluster, 'b', 'key', value)
      await cluster.advance(6000)
    }
    // Its later term makes a win the election.
    for (let terms = 0; terms < 4; terms++) await run('ab', 'acknowledged')
    await stopAll(cluster)
    cluster.machine('b').disk = copy
    await run('bc', 'later')
    await stopAll(cluster)
    for (const name of 'abc') cluster.launch(name)
    const marker = (name) => `${dataDirectory}/overruled-${toHexId(cluster.idOf(name))}`
    await cluster.advance(20_000)
    await writeMore(cluster)

    const survivors = cluster.logs('b', 'a member has committed writes that the leader lacks')
    const idsOf = (names) => [...names].map((name) => toHexId(cluster.idOf(name)))
    expect(survivors.map(({ fields }) => fields.memberId)).toEqual(idsOf('ba'))
    expect(await lostWrites(cluster, 'b')).toMatchObject(reported)
    expect(await readLocally(cluster)).toBe('acknowledged')
    const marked = [...'abc'].filter((name) => cluster.machine(name).disk.has(marker(name)))
    expect(marked).toEqual(['a'])

    const remedy = remedyIn(await remediesOf(cluster, 'b'), 'give-up-lost-writes')
    const id = cluster.idOf('a')
    await cluster.stop('a')
    await recoverAndStart(cluster, 'a', remedy.command('recover'))
    await replaced(cluster, 'a', id)
    await expectRecovered(cluster, 'later')
  })

  /** No Raft message shows the survivor the conflict. */
  async function noticedByLeader() {
    const cluster = await onOldDisks([])
    const { network } = cluster
    const carry = network.carry.bind(network)
    const ids = [cluster.idOf('b'), cluster.idOf('c')]
    network.carry = (sender, message) => {
      const isToSurvivor = message.type === 'append-request' && !ids.includes(message.to)
      const matching = { previousIndex: 0, previousTerm: 0, entries: [] }
      carry(sender, isToSurvivor ? { ...message, ...matching } : message)
    }
    await cluster.start('a')
    await cluster.advance(3000)
    network.carry = carry
    await writeMore(cluster)
    expect(await lostWrites(cluster, 'b')).toMatchObject(reported)
    expect(await readLocally(cluster)).toBe('acknowledged')
    const { findings } = cluster.machine('a').port.services.statuses.own().problems
    return { cluster, findings }
  }

  test('the leader tells a survivor that cannot tell, which remembers it', async () => {
    const { cluster, findings } = await noticedByLeader()
    expect(findings.map(({ id }) => id)).toContain('writes-lost')
    await stopAll(cluster)
    await cluster.start('a')
    expect(await lostWrites(cluster, 'a')).toMatchObject(reported)
  })

  test.each([1, 5000])("is not reported for a deposed leader's write (%i)", async (retained) => {
    const flags = [`--snapshot-catchup-entries=${retained}`, '--engine=level']
    const cluster = await SimulatedCluster.start({ flags })
    const leader = await cluster.converged()
    cluster.partition(leader)
    await expect(put(cluster, leader, 'key', 'unsure')).rejects.toThrow()
    for (let count = 0; count < 20; count++) {
      await put(cluster, leader === 'a' ? 'b' : 'a', 'key', 'value')
    }
    await cluster.advance(10_000)
    cluster.heal()
    await expectRecovered(cluster, 'value')
  })
})

describe('data-corrupt', () => {
  async function withWrongValueOnB(names) {
    const cluster = await SimulatedCluster.start({ names, flags: ['--engine=level'] })
    await put(cluster, 'a', 'key', 'right value')
    await cluster.converged()
    const id = cluster.idOf('b')
    await cluster.stop('b')
    const { rows } = cluster.machine('b').disk.engine
    const [key, row] = [...rows].find(([, value]) => value.includes('right value'))
    rows.set(key, Buffer.from(row.toString('latin1').replace('right', 'wrong'), 'latin1'))
    await cluster.start('b')
    await cluster.advance(10_000)
    return { cluster, id }
  }

  test('a member that differs from the majority is replaced', async () => {
    const { cluster, id } = await withWrongValueOnB(['a', 'b', 'c'])
    const { message } = await cluster.exited('b')
    const remedy = remedyIn(message, 'replace-damaged-member')
    cluster.wipeDisk('b')
    cluster.launch('b', remedy.flag('--replace', { NAME: 'b' }))
    await replaced(cluster, 'b', id)
    await expectRecovered(cluster, 'right value')
  })

  test('clears without a majority once the right member continues alone', async () => {
    const { cluster } = await withWrongValueOnB(['a', 'b'])
    const remedy = remedyIn(await remediesOf(cluster, 'a'), 'continue-from-one-member')
    await recoverFrom(cluster, 'ab', remedy)
    expect(remedy.commands).toContain('etcdctl alarm disarm')
    const store = cluster.store('a')
    for (const alarm of (await cluster.complete(store.alarm({}))).alarms) {
      await cluster.complete(store.alarm({ ...alarm, action: AlarmAction.DEACTIVATE }))
    }
    await put(cluster, 'b', 'other', '')
    await expectRecovered(cluster, 'right value')
  })
})

test('partitions-lost clears once the loss is accepted', async () => {
  await using folder = await temporaryFolder('partitions-lost')
  const options = { name: 'a', dataDirectory: folder.path }
  const run = async ({ endpoints }, line: string) => {
    let printed = ''
    const stdout = { write: (text: string) => (printed += text) }
    const argv = ['node', 'metastore', ...line.split(' ')]
    const env = { ETCDCTL_ENDPOINTS: endpoints.join() }
    await runCommand({ argv, env, stdout, stderr: stdout } as never)
    return printed
  }
  {
    await using before = await createMetastore(options)
    await run(before, 'topic create orders')
    await run(before, 'topic append orders gone')
  }
  await rm(join(folder.path, 'partitions'), { recursive: true })
  await using server = await createMetastore(options)
  const status = () => run(server, 'status')
  await expect.poll(status, { timeout: 10_000 }).toContain('lost data')
  const remedy = remedyIn(await status(), 'find-lost-partitions')
  const described = await run(server, remedy.command('topic describe', { TOPIC: 'orders' }))
  const [, NUMBER] = /--partition (\d+)/.exec(described)
  await run(server, remedy.command('topic accept-loss', { TOPIC: 'orders', NUMBER }))
  await expect.poll(status, { timeout: 10_000 }).not.toContain('lost data')
  await run(server, 'topic append orders kept')
  expect(await run(server, 'topic read orders')).toBe('kept\n')
})
