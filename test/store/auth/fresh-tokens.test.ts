import { expect, test } from 'vitest'
import { identity } from '../../../src/api/grpc/permissions.js'
import { unbound } from '../../support/bound-store.js'
import { turnOnAuth } from '../../support/users.js'
import { idOf, type Store, StoreCluster } from '../store-cluster.js'

/**
 * Runs the authentication interceptor. `waiting` is undefined if the request proceeds immediately.
 */
function request(store: Store, token: string) {
  const context = { metadata: () => token, peer: {}, caller: undefined }
  return { context, waiting: identity(unbound(store))({}).onCall(context) }
}

async function logInWithoutFollower(cluster: StoreCluster, missesEnabling = false) {
  const [leader, behind] = [await cluster.leader(), await cluster.follower()]
  if (missesEnabling) cluster.network.isolate(idOf(behind))
  await cluster.wait(turnOnAuth(leader))
  if (!missesEnabling) await cluster.settled()
  cluster.network.isolate(idOf(behind))
  const { token } = await cluster.wait(leader.auth.authenticate({ name: 'ann', password: 'hers' }))
  return { leader, behind, token }
}

const passwords = {
  hash: async (password: string) => `hash of ${password}`,
  matches: async (password: string, hash: string) => hash === `hash of ${password}`,
  close: async () => {},
}

test.each([
  ['the login', false],
  ['auth being enabled', true],
])('a member that missed %s catches up before checking a token', async (_, missesEnabling) => {
  await using cluster = await StoreCluster.start({ passwords })
  const { behind, token } = await logInWithoutFollower(cluster, missesEnabling)
  const { context, waiting } = request(behind, token)
  expect(context.caller.user).toBeUndefined()
  cluster.network.heal()
  await cluster.wait(waiting)
  expect(context.caller).toMatchObject({ user: 'ann', tokenError: undefined })
})

test('a member that cannot catch up rejects the token after a bounded wait', async () => {
  await using cluster = await StoreCluster.start({ passwords })
  const { behind, token } = await logInWithoutFollower(cluster)
  const { context, waiting } = request(behind, token)
  await cluster.wait(waiting)
  expect(context.caller.tokenError.code).toBe('invalid-auth-token')
})

test('known, outdated and malformed tokens do not wait', async () => {
  await using cluster = await StoreCluster.start({ passwords })
  const { leader, token } = await logInWithoutFollower(cluster)
  for (const each of [token, 'outdated.1', 'malformed']) {
    expect(request(leader, each).waiting).toBeUndefined()
  }
})
