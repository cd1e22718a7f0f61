import { expect, test } from 'vitest'
import { connect, MetastoreCluster } from '../../src/index.js'
import { waitFor } from '../support/wait-for.js'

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
