import { expect, test } from 'vitest'
import { AuthUserAddRequest } from '../../../src/wire/index.js'
import { peerUrlOf, SimulatedCluster } from '../simulated-cluster.js'
import { engineFlags, leaderFirst, put, read, replaced } from './requests.js'

function startCluster(engine: string, names: readonly string[]) {
  const tuning = { storage: { segmentBytes: 4096, snapshotThresholdBytes: 1024 } }
  return SimulatedCluster.start({ names, tuning, flags: [engine, '--snapshot-catchup-entries=1'] })
}

/** Compacts the leader's log, so that the partitioned member needs a snapshot. */
async function outrun(cluster: SimulatedCluster, leader: string) {
  for (let at = 0; at < 20; at++) await put(cluster, leader, 'key', 'x'.repeat(1024))
  await cluster.advance(3000)
  const sent = { snapshots: 0 }
  cluster.network.onSnapshot = () => sent.snapshots++
  return sent
}

test.each(engineFlags)(
  'a leader with %s accepts writes from a replacement that it learned of through a snapshot',
  async (engine) => {
    const cluster = await startCluster(engine, ['a', 'b', 'c', 'd', 'e'])
    const [leader, absent, lost] = await leaderFirst(cluster)
    const lostId = cluster.idOf(lost)
    cluster.wipeDisk(lost)
    cluster.partition(absent)
    await cluster.advance(3000)
    await cluster.start(lost, [`--replace=${lost}`])
    await cluster.until(() => cluster.store(leader).status.wasRemoved(lostId))
    const sent = await outrun(cluster, leader)
    cluster.heal()
    await replaced(cluster, lost, lostId)
    expect(sent.snapshots).toBe(1)

    await cluster.complete(cluster.store(leader).moveLeader(cluster.idOf(absent)))
    expect(await cluster.converged()).toBe(absent)
    // With authentication, proposals from a peer that is not a known member are dropped.
    const { auth } = cluster.store(absent)
    const userAdd = AuthUserAddRequest.create({ name: 'root', options: { noPassword: true } })
    await cluster.complete(auth.change({ userAdd }))
    await cluster.complete(auth.change({ userGrantRole: { user: 'root', role: 'root' } }))
    await cluster.complete(auth.change({ enable: {} }))
    await put(cluster, lost, 'key', 'forwarded')
    expect(await read(cluster, absent, 'key')).toBe('forwarded')
  },
)

test.each(engineFlags)(
  'a snapshot replaces state and members in one step with %s',
  async (engine) => {
    const cluster = await startCluster(engine, ['a', 'b', 'c'])
    const [leader, absent] = await leaderFirst(cluster)
    cluster.partition(absent)
    const request = { peerUrls: [peerUrlOf('d')], isLearner: true }
    await cluster.complete(cluster.store(leader).cluster.addMember(request))
    const sent = await outrun(cluster, leader)
    const store = cluster.store(absent)
    const views = new Set<string>()
    cluster.heal()
    await cluster.until(() => {
      const { revision } = store.header()
      void store.members().then(({ length }) => views.add(`${length} members at ${revision}`))
      return revision > 1
    })
    await cluster.converged()
    expect(sent.snapshots).toBe(1)
    expect([...views]).toEqual(['3 members at 1', '4 members at 21'])
    expect(cluster.logs(absent, 'added member')).toHaveLength(1)
  },
)
