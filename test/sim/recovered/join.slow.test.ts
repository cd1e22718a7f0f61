import { expect, test } from 'vitest'
import { decodeAncestry } from '../../../src/archive/format/index.js'
import { enableAuth } from '../../../src/store/index.js'
import { put } from '../scenarios/requests.js'
import { dataDirectory, peerUrlOf } from '../simulated-cluster.js'
import { backupFlags, Site } from './site.js'

async function seeded(): Promise<Site> {
  const site = await Site.start()
  site.killAll()
  await site.seed('a', 'local')
  await site.serve('a')
  return site
}

function remove({ cluster }: Site, id: bigint) {
  return cluster.complete(cluster.store('a').cluster.removeMember({ id }))
}

function formerId({ cluster }: Site, name: string): bigint {
  const { awaited } = decodeAncestry(cluster.store('a').status.recorded.ancestry).at(-1)
  return awaited.members.find((each) => each.name === name).id
}

function learnerIds({ cluster }: Site): bigint[] {
  const members = cluster.store('a').cluster.members.list()
  return members.filter(({ isLearner }) => isLearner).map(({ id }) => id)
}

/** Sends the request of a joining member, as if `recover` had not objected. */
function askToJoin({ cluster }: Site, name: string, host = name, replaces = name) {
  const request = { name, replaces, peerUrls: [peerUrlOf(host)], mayBeRemoved: true }
  const asked = cluster
    .machine(host)
    .runCommand(({ network }) => network.openDescriber(peerUrlOf('a')).describe(request))
  return cluster.complete(asked)
}

async function expectShutOut(site: Site, name: string): Promise<void> {
  const { disk } = site.cluster.machine(name)
  const before = [...disk.filesUnder(dataDirectory)].sort()
  const { action, next } = await site.recover(name, { from: 'cluster' })
  expect(action).toBe('reject')
  expect(next.join()).toContain(`metastore member add ${name} --peer-urls=${peerUrlOf(name)}`)
  expect([...disk.filesUnder(dataDirectory)].sort()).toEqual(before)
  await expect(askToJoin(site, name)).rejects.toThrow(/was removed|does not expect/)
}

test('former members join once, and any other machine needs member add', async () => {
  const site = await seeded()
  const { cluster } = site
  await site.join('b', 'c')
  await site.expectVoters()
  const id = cluster.idOf('c')
  cluster.kill('c')
  await remove(site, id)
  site.names = ['a', 'b', 'c', 'x']
  await expectShutOut(site, 'c')
  await expectShutOut(site, 'x')
  await cluster.complete(cluster.store('a').cluster.addMember({ peerUrls: [peerUrlOf('c')] }))
  await site.join('c')
  await site.expectVoters(['a', 'b', 'c'])
})

test('an awaited member may have a new address, unless only that authenticates it', async () => {
  const site = await seeded()
  expect((await askToJoin(site, 'b', 'x')).joiningId).not.toBe(0n)
  await site.cluster.complete(enableAuth(site.cluster.store('a'), { users: {} }))
  await expect(askToJoin(site, 'c', 'y')).rejects.toThrow('does not expect')
  expect((await askToJoin(site, 'c')).joiningId).not.toBe(0n)
})

test('a member that is removed while the recovery waits for it stays out', async () => {
  const site = await seeded()
  await remove(site, formerId(site, 'c'))
  await expectShutOut(site, 'c')
  await site.join('b')
  await site.expectVoters(['a', 'b'])
})

test.for(['former', 'new'])(
  'a returning member that is removed by its %s ID stays out',
  async (which) => {
    const site = await seeded()
    const other = await askToJoin(site, 'b')
    const { joiningId } = await askToJoin(site, 'c')
    await remove(site, which === 'new' ? joiningId : formerId(site, 'c'))
    expect(learnerIds(site)).toEqual([other.joiningId])
    await expectShutOut(site, 'c')
    await site.cluster.complete(
      site.cluster.store('a').cluster.addMember({ peerUrls: [peerUrlOf('c')], isLearner: true }),
    )
  },
)

test("a learner that the operator has added at a former member's address outlasts its removal", async () => {
  const site = await seeded()
  const { cluster } = site
  const { member } = await cluster.complete(
    cluster.store('a').cluster.addMember({ peerUrls: [peerUrlOf('c')], isLearner: true }),
  )
  await remove(site, formerId(site, 'c'))
  expect(learnerIds(site)).toEqual([member.id])
})

test('a member that was removed after the restored point stays out', async () => {
  const site = await Site.start(backupFlags)
  const { cluster } = site
  await cluster.advance(3000)
  await put(cluster, 'a', 'key', 'before')
  const { revision } = cluster.store('a').status.recorded
  const id = cluster.idOf('c')
  cluster.kill('c')
  await cluster.converged()
  await remove(site, id)
  await put(cluster, 'a', 'key', 'after')
  await cluster.advance(5000)
  site.killAll()
  expect((await site.recover('a', { to: { kind: 'revision', revision } })).action).toBe('seed')
  await site.serve('a')
  await expectShutOut(site, 'c')
  await expect(askToJoin(site, 'b', 'c')).rejects.toThrow('member c was removed')
  await site.join('b')
  await site.expectVoters(['a', 'b'])
})

test('a member that is removed before its promotion is no longer awaited', async () => {
  const site = await seeded()
  const { cluster } = site
  await site.join('c')
  const find = () =>
    cluster
      .store('a')
      .cluster.members.list()
      .find(({ name }) => name === 'c')
  await cluster.until(() => find() !== undefined)
  cluster.kill('c')
  expect(find().isLearner).toBe(true)
  await remove(site, find().id)
  await expectShutOut(site, 'c')
})

test('a removed machine cannot replace a member that is down', async () => {
  const site = await Site.start([], [...'abcd'])
  const { cluster } = site
  await remove(site, cluster.idOf('d'))
  await cluster.exited('d')
  cluster.wipeDisk('b')
  cluster.wipeDisk('d')
  await cluster.advance(5000)
  cluster.launch('d', ['--replace=b'])
  expect((await cluster.exited('d')).message).toMatch(/d was removed.*metastore member add d/s)
  await expect(askToJoin(site, 'x')).rejects.toThrow('does not expect')
  cluster.launch('b', ['--replace=b'])
  await site.expectVoters([...'abc'])
})

test('after a restore, a machine that was removed earlier cannot replace a member', async () => {
  const site = await Site.start(backupFlags, [...'abcd'])
  const { cluster } = site
  await remove(site, cluster.idOf('d'))
  await cluster.exited('d')
  await cluster.advance(5000)
  site.killAll()
  site.names = [...'abc']
  for (const name of 'abcd') cluster.wipeDisk(name)
  await site.seed('a', 'backup')
  await site.serve('a')
  await site.join('b', 'c')
  await site.expectVoters()
  cluster.kill('b')
  await cluster.advance(5000)
  cluster.launch('d', ['--replace=b'])
  expect((await cluster.exited('d')).message).toMatch(/d was removed.*member add d/s)
  await expect(askToJoin(site, 'b', 'd')).rejects.toThrow('member d was removed')
  // An earlier release's backup would have no record.
  await expect(askToJoin(site, 'y', 'y', 'b')).rejects.toThrow('from a removed one')
  // The member itself may still come back at a new address.
  expect((await askToJoin(site, 'b', 'x')).joiningId).not.toBe(0n)
})

test('a restore of an earlier point keeps out a machine that came and went after it', async () => {
  const site = await Site.start(backupFlags)
  const { cluster } = site
  await cluster.complete(enableAuth(cluster.store('a'), { users: {} }))
  await cluster.advance(3000)
  await put(cluster, 'a', 'key', 'before')
  const { revision } = cluster.store('a').status.recorded
  await put(cluster, 'a', 'key', 'after')
  const learner = { peerUrls: [peerUrlOf('d')], isLearner: true }
  const { member } = await cluster.complete(cluster.store('a').cluster.addMember(learner))
  site.names = [...'abcd']
  site.launch('d')
  await cluster.until(() =>
    cluster
      .store('a')
      .cluster.members.list()
      .some(({ name }) => name === 'd'),
  )
  site.names = [...'abc']
  await remove(site, member.id)
  await cluster.advance(5000)
  site.killAll()
  await site.recover('a', { to: { kind: 'revision', revision } })
  await site.serve('a')
  await expect(askToJoin(site, 'b', 'd')).rejects.toThrow('member d was removed')
})

test('a new machine adds itself only until the cluster has removed a member', async () => {
  const site = await Site.start()
  const { joiningId } = await askToJoin(site, 'x')
  await remove(site, joiningId)
  await expect(askToJoin(site, 'x')).rejects.toThrow('does not expect')
})

test('a copy of a running member cannot take its place', async () => {
  const site = await seeded()
  const { cluster } = site
  await site.join('b')
  await site.expectVoters(['a', 'b'])
  const added = cluster.store('a').cluster.readmitMember([peerUrlOf('b')], 0n)
  await expect(cluster.complete(added)).rejects.toMatchObject({ code: 'peer-url-exists' })
})

test('a member that loses its data before its promotion joins again', async () => {
  const site = await seeded()
  const { cluster } = site
  await site.join('b')
  await cluster.until(() => cluster.machine('b').port !== undefined)
  cluster.wipeDisk('b')
  await site.join('b')
  await site.expectVoters(['a', 'b'])
})

test('an incomplete data directory is set aside, and a foreign one is left alone', async () => {
  const site = await seeded()
  const { cluster } = site
  cluster.machine('b').disk.erase(`${dataDirectory}/member.json`)
  await site.join('b')
  await site.expectVoters(['a', 'b'])
  cluster.wipeDisk('c')
  const { disk } = cluster.machine('c')
  const path = `${dataDirectory}/notes.txt`
  await cluster.complete(cluster.machine('c').runCommand(() => disk.makeDirectory(dataDirectory)))
  disk.restore(path, new Map([[path, Buffer.from('mine')]]))
  await expect(site.join('c')).rejects.toThrow('not a metastore directory')
  expect([...disk.filesUnder(dataDirectory)]).toEqual([path])
})

test('a waiting member exits if its record has changed meanwhile', async () => {
  const site = await seeded()
  const { cluster } = site
  await site.join('b')
  cluster.partition('b')
  await cluster.advance(1000)
  cluster.machine('b').disk.erase(`${dataDirectory}/recovery.json`)
  cluster.heal()
  expect((await cluster.exited('b')).message).toContain('ran while this member was starting')
})

test('at most eight members join at a time, and an outdated request adds none', async () => {
  const { cluster } = await seeded()
  const add = (name: string, membershipId = 0n) =>
    cluster.complete(cluster.store('a').cluster.readmitMember([peerUrlOf(name)], membershipId))
  await expect(add('b', 1n)).rejects.toThrow('the membership has changed')
  for (const name of 'bcdefghi') await add(name)
  await expect(add('j')).rejects.toMatchObject({ code: 'too-many-learners' })
})
