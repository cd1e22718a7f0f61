import { expect, test } from 'vitest'
import {
  rememberRemovalByOwner,
  rememberRemovedUser,
} from '../../../src/store/mvcc/auth/removed-users.js'
import { wasUserRemoved } from '../../../src/store/mvcc/index.js'
import { rejection } from '../../support/requests.js'
import { StoreCluster } from '../store-cluster.js'

test('all members remember a name', async () => {
  await using cluster = await StoreCluster.start()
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
  const removed = cluster
    .all()
    .map(({ auth }) => names.filter((name) => auth.checkUserName(name).wasRemoved))
  expect(removed).toEqual([['ann'], ['ann'], ['ann']])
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

test("an owner's removals never push out root's", () => {
  const rows = new Map()
  rememberRemovedUser(rows, 'ann')
  for (let at = 0; at < 1000; at++) rememberRemovalByOwner(rows, `${at}`)
  expect(['ann', '498', '499'].map((name) => wasUserRemoved(rows, name))).toEqual([
    true,
    true,
    false,
  ])
})
