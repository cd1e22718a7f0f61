import { expect, test } from 'vitest'
import { enableAuth } from '../../../src/store/index.js'
import { dataDirectory, peerUrlOf } from '../simulated-cluster.js'
import { Site } from './site.js'

async function seeded(): Promise<Site> {
  const site = await Site.start()
  site.killAll()
  await site.seed('a', 'local')
  await site.serve('a')
  return site
}

test('with authentication and no peer certificates, only former members join, and only once', async () => {
  const site = await seeded()
  const { cluster } = site
  const store = cluster.store('a')
  await cluster.complete(enableAuth(store, { users: {} }))
  await site.join('b', 'c')
  await site.expectVoters()
  const id = cluster.idOf('c')
  cluster.kill('c')
  await cluster.complete(store.cluster.removeMember({ id }))
  site.names = ['a', 'b', 'c', 'x']
  await site.join('c', 'x')
  for (const name of ['c', 'x']) {
    expect((await cluster.exited(name)).message).toContain(
      `metastore member add ${name} --peer-urls=${peerUrlOf(name)}`,
    )
  }
  await cluster.complete(store.cluster.addMember({ peerUrls: [peerUrlOf('x')] }))
  site.launch('x')
  await site.expectVoters(['a', 'b', 'x'])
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
