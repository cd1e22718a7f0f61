import { expect, test } from 'vitest'
import { SimulatedCluster } from '../simulated-cluster.js'
import { durationMs, engineFlags, expectEqualData, leaderFirst, put } from './requests.js'

const missedEntries = 10_000
const putsInFlight = 500

test.each(engineFlags)(
  'a member with %s that missed 10,000 entries catches up from one snapshot within 10 s',
  async (engine) => {
    const flags = [engine, '--snapshot-catchup-entries=500']
    const cluster = await SimulatedCluster.start({ flags })
    const [leader, absent] = await leaderFirst(cluster)
    await put(cluster, absent, 'before', 'value')
    cluster.kill(absent)
    const value = Buffer.alloc(256, 'value ')
    for (let first = 0; first < missedEntries; first += putsInFlight) {
      const keys = Array.from({ length: putsInFlight }, (_, at) => Buffer.from(`key ${first + at}`))
      await cluster.complete(
        Promise.all(keys.map((key) => cluster.store(leader).put({ key, value }))),
      )
    }

    let snapshots = 0
    cluster.network.onSnapshot = () => snapshots++
    cluster.launch(absent)
    expect(await durationMs(cluster, () => cluster.converged())).toBeLessThan(10_000)
    expect(snapshots).toBe(1)
    await expectEqualData(cluster)
  },
)

test.each(engineFlags)(
  'a member with %s catches up from the WAL of a new leader',
  async (engine) => {
    const storage = { segmentBytes: 8192, snapshotThresholdBytes: 4096, catchUpBytes: 1024 * 1024 }
    const flags = [engine, '--snapshot-catchup-entries=8']
    const cluster = await SimulatedCluster.start({ flags, tuning: { storage } })
    const [leader, absent] = await leaderFirst(cluster)
    await put(cluster, absent, 'before', 'value')
    await cluster.converged()
    cluster.kill(absent)
    for (let key = 0; key < 100; key++) await put(cluster, leader, `key ${key}`, 'x'.repeat(500))
    cluster.kill(leader)

    let snapshots = 0
    cluster.network.onSnapshot = () => snapshots++
    cluster.launch(absent)
    await cluster.converged()
    expect(snapshots).toBe(0)
    await expectEqualData(cluster)
  },
)
