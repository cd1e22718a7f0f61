import { expect, test } from 'vitest'
import { methodPermissions } from '../../src/api/grpc/permissions.js'
import { program } from '../../src/base/caller.js'
import { idOf, type Store, StoreCluster } from '../store/store-cluster.js'
import { bytes } from '../support/requests.js'

const trusted = { caller: program }
const memberRemove = '/etcdserverpb.Cluster/MemberRemove'
const snapshot = '/etcdserverpb.Maintenance/Snapshot'

/** Checks a request that has the certificate of `name`. */
function admit(store: Store, path: string, name?: string) {
  const peer = { address: '127.0.0.1:1', certificate: { subject: { CN: name } } }
  return methodPermissions(store)({ path, kind: 'unary' }).onCall({
    peer,
    metadata: () => undefined,
  })
}

function callerOf(store: Store, commonName?: string) {
  return { caller: store.auth.identify(() => ({ token: undefined, commonName })) }
}

async function addAdmin({ auth }: Store, name: string): Promise<void> {
  await auth.change(
    { userAdd: { name, password: '', hashedPassword: '', options: { noPassword: true } } },
    trusted,
  )
  await auth.change({ userGrantRole: { user: name, role: 'root' } }, trusted)
}

/** Returns a follower that has missed what `change` did, and is about to hear of it. */
async function fallBehind(
  cluster: StoreCluster,
  isEnabled: boolean,
  change: (leader: Store) => Promise<unknown>,
): Promise<Store> {
  const leader = await cluster.leader()
  const follower = await cluster.follower()
  for (const name of ['root', 'ann']) await cluster.wait(addAdmin(leader, name))
  await cluster.wait(leader.leaseGrant({ id: 1n, ttl: 600 }, trusted))
  await cluster.wait(leader.leaseGrant({ id: 2n, ttl: 600 }, trusted))
  await cluster.wait(leader.put({ key: bytes('k'), lease: 1n }, trusted))
  if (isEnabled) await cluster.wait(enable(leader))
  await cluster.settled()
  cluster.network.isolate(idOf(follower))
  await cluster.wait(change(leader))
  cluster.network.heal()
  return follower
}

const enable = ({ auth }: Store) => auth.change({ enable: {} }, trusted)
const removeAnn = ({ auth }: Store) => auth.change({ userDelete: { name: 'ann' } }, trusted)

const actions: Record<string, (store: Store, name?: string) => Promise<unknown>> = {
  'remove a member': (store, name) => admit(store, memberRemove, name),
  'take a snapshot': (store, name) => admit(store, snapshot, name),
  'grant a lease': (store, name) => store.leaseGrant({ ttl: 60 }, callerOf(store, name)),
  'revoke a lease': (store, name) => store.leaseRevoke({ id: 2n }, callerOf(store, name)),
  'renew a lease': (store, name) => store.leaseKeepAlive({ id: 2n }, callerOf(store, name)),
  'list leases': (store, name) => store.leaseLeases(callerOf(store, name)),
  'list leased keys': (store, name) =>
    store.leaseTimeToLive({ id: 1n, keys: true }, callerOf(store, name)),
}

for (const [what, act] of Object.entries(actions)) {
  test(`a client needs a login to ${what} through a member that missed auth enable`, async () => {
    await using cluster = await StoreCluster.start()
    const follower = await fallBehind(cluster, false, enable)
    await expect(cluster.wait(act(follower))).rejects.toThrow('user name is empty')
  })

  test(`a removed user cannot ${what} through a member that still knows it`, async () => {
    await using cluster = await StoreCluster.start()
    const follower = await fallBehind(cluster, true, removeAnn)
    await expect(cluster.wait(act(follower, 'ann'))).rejects.toThrow('permission denied')
  })

  test(`a new user can ${what} through a member that does not know it yet`, async () => {
    await using cluster = await StoreCluster.start()
    const follower = await fallBehind(cluster, true, (leader) => addAdmin(leader, 'bob'))
    await expect(cluster.wait(act(follower, 'bob').then(() => 'done'))).resolves.toBe('done')
  })
}

test('without a quorum, only root can inspect a member, and nobody can change the members', async () => {
  await using cluster = await StoreCluster.start()
  const follower = await fallBehind(cluster, true, removeAnn)
  cluster.network.isolate(idOf(follower))
  await cluster.wait(admit(follower, snapshot, 'root'), 1500)
  await expect(cluster.wait(admit(follower, memberRemove, 'ann'))).rejects.toThrow('no leader')
  // No time passes once the member knows that it has no leader.
  await admit(follower, snapshot, 'root')
  await expect(admit(follower, snapshot)).rejects.toThrow('user name is empty')
})
