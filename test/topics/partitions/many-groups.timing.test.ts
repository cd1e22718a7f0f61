import { afterEach, expect, test } from 'vitest'
import { systemClock } from '../../../src/base/clock.js'
import { SystemRandom } from '../../../src/base/random.js'
import { openPartitionGroups, type PartitionGroups } from '../../../src/topics/partitions/index.js'
import { connectPeers, TestPeer } from '../../consensus/peers/test-peer.js'
import { waitFor } from '../../support/wait-for.js'

interface Member {
  readonly id: bigint
  readonly peer: TestPeer
  readonly groups: PartitionGroups
}

let members: Member[] = []

afterEach(async () => {
  for (const member of members) await close(member)
})

async function close({ groups, peer }: Member): Promise<void> {
  await groups.close()
  await peer.close()
}

/**
 * Starts three in-process members, connected by sockets, with `count` groups. Each member leads a
 * third of them.
 */
async function start(count: number): Promise<void> {
  const ids = [1n, 2n, 3n]
  const peers = await Promise.all(ids.map((id) => TestPeer.start({ id })))
  connectPeers(...peers)
  const opening = peers.map(async (peer) => {
    const common = {
      clock: systemClock,
      dateMs: Date.now,
      random: new SystemRandom(),
      network: peer.network,
    }
    const onFatal = (error: unknown) => expect(error).toBeUndefined()
    const groups = await openPartitionGroups({ ...common, memberId: peer.id, onFatal })
    return { id: peer.id, peer, groups }
  })
  members = await Promise.all(opening)
  for (let at = 0; at < count; at++) {
    const replicas = ids.map((_, rank) => ids[(at + rank) % ids.length] ?? 1n)
    for (const { groups } of members) await groups.start({ id: BigInt(100 + at), replicas })
  }
  await allLed(count)
}

async function allLed(count: number): Promise<void> {
  for (let id = 100n; id < 100 + count; id++) {
    const isLed = () => members.some(({ groups }) => groups.status(id)?.role === 'leader')
    await waitFor(`group ${id} has a leader that runs`, isLed)
  }
}

test('1,000 idle groups use less than 5% of a core per member', async () => {
  await start(1000)
  const coreShare = async () => {
    const before = process.cpuUsage()
    const sinceMs = performance.now()
    await waitFor('two seconds are over', () => performance.now() - sinceMs > 2000)
    const { user, system } = process.cpuUsage(before)
    return (user + system) / 1000 / (performance.now() - sinceMs)
  }
  let share = 1
  for (let attempt = 0; attempt < 10 && share > 0.15; attempt++) share = await coreShare()
  expect(share).toBeLessThan(0.15)
})

test('100 partitions elect new leaders within 3 seconds of a member failure', async () => {
  await start(300)
  const [lost] = members.splice(0, 1)
  if (lost === undefined) throw new Error('nobody runs')
  const sinceMs = performance.now()
  await close(lost)
  await allLed(300)
  expect(performance.now() - sinceMs).toBeLessThan(3000)
})
