import { expect, test, vi } from 'vitest'
import { connect, MetastoreCluster } from '../../../src/index.js'
import { waitFor } from '../../support/wait-for.js'

test('finds all members from one endpoint, and still reports without a quorum', async () => {
  await using cluster = await MetastoreCluster.create(3)
  await using client = connect(cluster.endpoints[0])
  await waitFor('a healthy cluster', async () => (await client.status()).healthy)
  const roles = (await client.status()).members.map(({ role }) => role)
  expect(roles.sort()).toEqual(['follower', 'follower', 'leader'])
  await cluster.kill('b')
  await cluster.kill('c')
  const status = () => client.status({ timeoutMs: 500 })
  await waitFor('no leader', async () => (await status()).members[0]?.leader === undefined)
  expect((await status()).problems).toEqual([
    'member a has no leader',
    expect.stringMatching(/^member b is unreachable: /),
    expect.stringMatching(/^member c is unreachable: /),
  ])
})

test('a password login tells a missing quorum from members that are all down', async () => {
  const login = { user: 'root', password: 'secret' }
  const auth = { users: { root: { password: login.password } } }
  await using cluster = await MetastoreCluster.create(3, { auth })
  // The leader accepts the login, and only then notices that it has lost its quorum.
  const leader = await cluster.leader()
  const names = ['a', 'b', 'c']
  const survivor = names.find((name) => cluster.member(name) === leader)
  await cluster.kill(...names.filter((name) => name !== survivor))
  await using client = connect(cluster.endpoints, login)
  await expect(client.status()).rejects.toMatchObject({
    code: 'no-leader',
    message: expect.stringMatching(/^No quorum \(no-quorum\).* has no leader.*a majority/s),
  })
  await cluster.kill(survivor)
  await expect(client.status({ timeoutMs: 500 })).rejects.toThrow('no member responds')
})

test('reports a learner although it refuses logins and the member list', async () => {
  const login = { user: 'root', password: 'secret' }
  const auth = { users: { root: { password: login.password } } }
  await using cluster = await MetastoreCluster.create(2, { auth })
  const leader = await cluster.leader()
  const learner = cluster.members.find((member) => member !== leader)
  // Embedded servers cannot join as learners, so a follower poses as one.
  const { replicatedStore } = learner
  const status = { ...replicatedStore.getRaftStatus(), state: 'learner' }
  vi.spyOn(replicatedStore, 'getRaftStatus').mockReturnValue(status)

  await using client = connect(leader.endpoints, login)
  const { members } = await client.status()
  expect(members.map(({ role }) => role).sort()).toEqual(['leader', 'learner'])

  await using stranded = connect(learner.endpoints, login)
  await expect(stranded.status()).rejects.toMatchObject({
    code: 'learner-refuses',
    message: expect.stringContaining('add the endpoint of a voting member'),
  })
})
