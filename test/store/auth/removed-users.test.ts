import { expect, test } from 'vitest'
import { rememberRemovedUser } from '../../../src/store/mvcc/auth/removed-users.js'
import { thisRelease, wasUserRemoved } from '../../../src/store/mvcc/index.js'
import { rejection } from '../../support/requests.js'
import { StoreCluster } from '../store-cluster.js'

async function removeUsers(lastVersion: string) {
  await using cluster = await StoreCluster.start((id) =>
    id === 3n ? { release: { ...thisRelease, version: lastVersion } } : {},
  )
  await cluster.leader()
  for (const [id, store] of cluster.stores) {
    await cluster.wait(store.publish({ id, name: `m${id}`, peerUrls: [], clientUrls: [] }))
  }
  const change = (request) => cluster.wait(cluster.store(1n).auth.change(request))
  for (const name of ['ann', 'root', 'kept']) {
    await change({ userAdd: { name, hashedPassword: '', options: { noPassword: true } } })
  }
  for (const name of ['ann', 'root']) await change({ userDelete: { name } })
  expect(await rejection(change({ userDelete: { name: 'never' } }))).toBe('user-not-found')
  await cluster.settled()
  const names = ['ann', 'Ann', 'root', 'kept', 'never']
  return {
    removed: cluster
      .all()
      .map(({ auth }) => names.filter((name) => auth.checkUserName(name).wasRemoved)),
    hash: (await cluster.wait(cluster.store(1n).hash())).hash,
  }
}

test('all members remember a name, or none while one is older, and the hash is the same', async () => {
  const [upgraded, mixed] = [await removeUsers(thisRelease.version), await removeUsers('0.7.0')]
  expect(upgraded).toEqual({ removed: [['ann'], ['ann'], ['ann']], hash: expect.any(Number) })
  expect(mixed).toEqual({ removed: [[], [], []], hash: upgraded.hash })
})

test('the 1000 most recently removed names are kept', () => {
  const rows = new Map()
  for (let at = 0; at < 1000; at++) rememberRemovedUser(rows, `${at}`)
  for (const name of ['0', '0', 'new']) rememberRemovedUser(rows, name)
  expect(['0', '1', '2', 'new'].filter((name) => !wasUserRemoved(rows, name))).toEqual(['1'])
})

test('a row in a later format is ignored', () => {
  const rows = new Map()
  rememberRemovedUser(rows, 'ann')
  for (const row of rows.values()) row[0]++
  expect(wasUserRemoved(rows, 'ann')).toBe(false)
})
