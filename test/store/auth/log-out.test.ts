import { expect, test } from 'vitest'
import { thisRelease } from '../../../src/store/mvcc/index.js'
import { turnOnAuth } from '../../support/users.js'
import { type ClusterOptions, idOf, type Store, StoreCluster } from '../store-cluster.js'

const passwords = {
  hash: async (password: string) => `hash of ${password}`,
  matches: async (password: string, hash: string) => hash === `hash of ${password}`,
  close: async () => {},
}

const start = (third: ClusterOptions = {}) =>
  StoreCluster.start((id) => ({ passwords, ...(id === 3n && third) }))
const userOf = (store: Store, token: string) => store.auth.identify(() => ({ token })).user
const usersOf = (cluster: StoreCluster, token: string) =>
  cluster.all().map((store) => userOf(store, token))

async function logInTwice(cluster: StoreCluster) {
  const leader = await cluster.leader()
  for (const store of cluster.all()) {
    const id = idOf(store)
    await cluster.wait(store.publish({ id, name: `${id}`, peerUrls: [], clientUrls: [] }))
  }
  await cluster.wait(turnOnAuth(leader))
  const logIn = () => cluster.wait(leader.auth.authenticate({ name: 'ann', password: 'hers' }))
  const tokens = [(await logIn()).token, (await logIn()).token] as const
  await cluster.settled()
  return tokens
}

test("a logout revokes its token on every member, and keeps the user's other login", async () => {
  await using cluster = await start()
  const [token, other] = await logInTwice(cluster)
  const { auth } = await cluster.follower()
  expect(await cluster.wait(auth.logOut(token))).toEqual({ revoked: true })
  await cluster.settled()
  expect(usersOf(cluster, token)).toEqual([undefined, undefined, undefined])
  expect(usersOf(cluster, other)).toEqual(['ann', 'ann', 'ann'])
})

test('only the whole token revokes a login', async () => {
  await using cluster = await start()
  const [token] = await logInTwice(cluster)
  for (const each of [undefined, token.replace(/^\w+/, 'wrong')]) {
    expect(await cluster.wait(cluster.store(1n).auth.logOut(each))).toEqual({ revoked: false })
  }
  await cluster.settled()
  expect(usersOf(cluster, token)).toEqual(['ann', 'ann', 'ann'])
})

test('beside a member on 0.11.0, the serving member alone revokes the token', async () => {
  await using cluster = await start({ release: { ...thisRelease, version: '0.11.0' } })
  const [token] = await logInTwice(cluster)
  const logOut = cluster.wait(cluster.store(1n).auth.logOut(token))
  await expect(logOut).rejects.toMatchObject({ code: 'not-capable' })
  expect(usersOf(cluster, token)).toEqual([undefined, 'ann', 'ann'])
})

test('without a quorum, the serving member still revokes the token', async () => {
  await using cluster = await start()
  const [token] = await logInTwice(cluster)
  const alone = await cluster.follower()
  cluster.network.isolate(idOf(alone))
  await expect(cluster.wait(alone.auth.logOut(token))).rejects.toThrow(/timed out|no leader/)
  expect(userOf(alone, token)).toBeUndefined()
})
