import { expect, test } from 'vitest'
import { acceptOn } from '../../remedies/accept-steps.js'
import { remedyIn } from '../../remedies/printed.js'
import { dataDirectory, peerUrlOf, SimulatedCluster } from '../simulated-cluster.js'
import { durationMs, expectEqualData, put, read, replaced } from './requests.js'

const impatient = '--wait-cluster-ready-timeout=500ms'
const flags = [impatient, '--auto-replace', '--auto-replace-after=1s']
const file = `${dataDirectory}/identities.json`

/** a and b have lost their volumes and formed a new cluster, while c was down. */
async function splitCluster(beforeLoss = (_: SimulatedCluster) => {}) {
  const cluster = await SimulatedCluster.start({ flags })
  await put(cluster, 'c', 'key', 'old')
  await cluster.stop('c')
  beforeLoss(cluster)
  for (const name of ['a', 'b']) cluster.wipeDisk(name)
  for (const name of ['a', 'b']) cluster.launch(name, ['--confirm-first-start'])
  await cluster.converged()
  await put(cluster, 'a', 'key', 'new')
  return cluster
}

function forgetIdentities(cluster: SimulatedCluster, name: string): void {
  cluster.kill(name)
  cluster.machine(name).disk.erase(file)
}

/** Started as a alone, and holds `key`. */
async function grownCluster(added: readonly string[]) {
  const cluster = await SimulatedCluster.start({ names: ['a'], flags })
  for (const name of added) {
    await cluster.complete(cluster.store('a').cluster.addMember({ peerUrls: [peerUrlOf(name)] }))
    await cluster.start(name)
    await cluster.converged()
    await cluster.advance(6000)
  }
  await put(cluster, 'a', 'key', 'value')
  return cluster
}

function leaderOf(cluster: SimulatedCluster, name: string): bigint {
  return cluster.store(name).getRaftStatus().leaderId
}

test('the only intact member exits, and its error says how to keep its data', async () => {
  const cluster = await splitCluster()
  cluster.launch('c')
  expect(await cluster.exited('c')).toMatchObject({
    code: 'bootstrap-mismatch',
    message: expect.stringMatching(
      /This member is at revision 2 \(last write: \d{4}-.*Z\); member \w+ is at revision 2 .*--from local.*--from cluster/s,
    ),
  })
  expect(await read(cluster, 'a', 'key')).toBe('new')
  for (const name of ['a', 'b']) cluster.wipeDisk(name)
  await cluster.start('c', ['--force-new-cluster'])
  expect(await read(cluster, 'c', 'key')).toBe('old')
})

test('--force-new-cluster keeps the intact member running if the others still are', async () => {
  const cluster = await splitCluster()
  await cluster.start('c', ['--force-new-cluster'])
  await cluster.advance(5000)
  expect(await read(cluster, 'c', 'key')).toBe('old')
})

test('the new cluster can be kept instead, as the error says', async () => {
  const cluster = await splitCluster()
  cluster.wipeDisk('c')
  await cluster.start('c', ['--replace=c'])
  await expectEqualData(cluster)
  expect(await read(cluster, 'c', 'key', { serializable: true })).toBe('new')
})

test('the log identifies the bootstrap of a member that has lost the file', async () => {
  const cluster = await splitCluster((before) => forgetIdentities(before, 'c'))
  cluster.launch('c')
  expect(await cluster.exited('c')).toMatchObject({ code: 'bootstrap-mismatch' })
})

test('members of different bootstraps do not elect a leader together', async () => {
  const cluster = await splitCluster()
  cluster.kill('b')
  await cluster.start('c')
  await cluster.advance(10_000)
  expect([leaderOf(cluster, 'a'), leaderOf(cluster, 'c')]).toEqual([0n, 0n])
  expect(await read(cluster, 'c', 'key', { serializable: true })).toBe('old')
  const warning = 'ignoring a peer whose data comes from another bootstrap'
  expect(cluster.logs('c', warning)).toHaveLength(1)
})

test('an empty member does not elect a lagging one', async () => {
  const cluster = await SimulatedCluster.start({ flags })
  cluster.kill('c')
  await cluster.converged()
  await put(cluster, 'a', 'key', 'value')
  const formerId = cluster.idOf('a')
  cluster.kill('b')
  cluster.wipeDisk('a')
  await cluster.start('a')
  await cluster.start('c')
  await cluster.advance(5000)
  expect(leaderOf(cluster, 'c')).toBe(0n)
  cluster.launch('b')
  await replaced(cluster, 'a', formerId)
  for (const name of cluster.running) expect(await read(cluster, name, 'key')).toBe('value')
})

test('an initial member that starts late waits for the others, and says so', async () => {
  const cluster = new SimulatedCluster({ flags })
  for (const name of ['a', 'b']) cluster.launch(name, ['--confirm-first-start'])
  await cluster.converged()
  await put(cluster, 'a', 'key', 'value')
  cluster.kill('b')
  await cluster.start('c')
  await cluster.advance(5000)
  expect(cluster.logs('c').map(({ message }) => message)).toContainEqual(
    expect.stringMatching(/^waiting for a majority of the other voters/),
  )
  cluster.launch('b')
  await expectEqualData(cluster)
  expect(await read(cluster, 'c', 'key')).toBe('value')
})

test('the log records one bootstrap and every directory, and outlasts the files', async () => {
  const cluster = await SimulatedCluster.start({ flags: [impatient] })
  const { bootstrap, directories } = cluster.store('a').status.recorded
  expect(new Set(directories.values()).size).toBe(3)
  expect(directories.get(bootstrap.memberId)).toBe(bootstrap.directoryId)
  for (const name of cluster.running) forgetIdentities(cluster, name)
  for (const name of ['a', 'b']) cluster.launch(name)
  await cluster.converged()
  await cluster.start('c')
  await put(cluster, 'c', 'key', 'value')
  for (const name of cluster.running) {
    expect(cluster.store(name).status.recorded).toMatchObject({ bootstrap, directories })
  }
})

test('the first member of a grown cluster does not go on alone without its data', async () => {
  const cluster = await grownCluster(['b', 'c'])
  cluster.wipeDisk('a')
  cluster.launch('a')
  expect(await cluster.exited('a')).toMatchObject({ code: 'bootstrap-mismatch' })
  await cluster.converged()
  expect(await read(cluster, 'b', 'key')).toBe('value')
})

test.each([[['b']], [['b', 'c']]])(
  'the first member does not go on alone without its data if it meets only b of %j',
  async (added) => {
    const cluster = await grownCluster(added)
    cluster.kill('c')
    cluster.wipeDisk('a')
    cluster.launch('a')
    expect(await cluster.exited('a')).toMatchObject({ code: 'bootstrap-mismatch' })
  },
)

test('the first member of a grown cluster is replaced if it joins without its data', async () => {
  const cluster = await grownCluster(['b', 'c'])
  const formerId = cluster.idOf('a')
  const members = cluster.running.map((name) => `${name}=${peerUrlOf(name)}`)
  cluster.wipeDisk('a')
  cluster.launch('a', ['--initial-cluster-state=existing', `--initial-cluster=${members}`])
  await replaced(cluster, 'a', formerId)
  expect(await read(cluster, 'a', 'key')).toBe('value')
})

test('a member of another bootstrap exits without waiting for a leader', async () => {
  const cluster = await splitCluster()
  cluster.launch('c', ['--wait-cluster-ready-timeout=30s'])
  expect(await durationMs(cluster, () => cluster.exited('c'))).toBeLessThan(1000)
  expect(cluster.machine('c').failure).toMatchObject({ code: 'bootstrap-mismatch' })
})

test('a corrupt record of the directories is reported by name', async () => {
  const cluster = await SimulatedCluster.start()
  await cluster.stop('a')
  const stored = cluster.machine('a').disk.file(file)
  // Still a valid ID.
  const at = stored
    .read(stored.size, 0)
    .toString()
    .search(/(?<="directoryId": "[0-9a-f]*)[0-7]/)
  stored.corrupt(at, 0)
  await expect(cluster.start('a')).rejects.toThrow(`${file} is corrupt`)
})

test.each([
  ['at their start', false],
  ['after their start', true],
])(
  'members that learn of their loss %s form no cluster once the survivor stops',
  async (_, isLate) => {
    const cluster = await SimulatedCluster.start({ flags: [impatient] })
    await put(cluster, 'a', 'key', 'value')
    for (const name of ['b', 'c']) cluster.wipeDisk(name)
    for (const name of ['b', 'c']) {
      if (isLate) {
        cluster.partition(name)
        await cluster.start(name)
        cluster.heal()
      } else cluster.launch(name)
      expect(await cluster.exited(name)).toMatchObject({ code: 'data-lost' })
      cluster.machine(name).disk.losePower()
    }
    await cluster.stop('a')
    for (const name of ['b', 'c']) cluster.launch(name)
    for (const name of ['b', 'c']) {
      const { message } = await cluster.exited(name)
      await acceptOn(cluster, name, remedyIn(message, 'create-empty-cluster'))
    }
    for (const name of ['b', 'c']) cluster.launch(name, ['--confirm-first-start'])
    await cluster.converged()
    expect(await read(cluster, 'b', 'key')).toBeUndefined()
  },
)

test('a member replaces itself again after every initial member has been replaced', async () => {
  const cluster = await SimulatedCluster.start({ flags })
  await put(cluster, 'a', 'key', 'value')
  for (const name of ['a', 'b', 'c', 'a']) {
    const formerId = cluster.idOf(name)
    cluster.wipeDisk(name)
    cluster.launch(name)
    await replaced(cluster, name, formerId)
  }
  expect(await read(cluster, 'a', 'key')).toBe('value')
})
