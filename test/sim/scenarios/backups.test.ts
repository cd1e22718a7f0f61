import { expect, test } from 'vitest'
import { clusterStatus } from '../../../src/api/grpc/index.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { leaderFirst } from './requests.js'

const directory = '/backups'

test('a follower writes the backups, another takes over when it is killed, and the leader reports their age', async () => {
  const flags = [`--backup-directory=${directory}`, '--backup-every=1s']
  const cluster = await SimulatedCluster.start({ flags })
  const savedBy = (name: string) => cluster.logs(name, 'saved backup').length
  const nextWriter = async () => {
    const before = new Map(cluster.running.map((name) => [name, savedBy(name)]))
    const writer = () => cluster.running.find((name) => savedBy(name) !== before.get(name))
    await cluster.until(() => writer() !== undefined)
    const name = writer() as string
    // Simulates a shared directory. Members read only the names of its files.
    const path = String(cluster.logs(name, 'saved backup').at(-1)?.fields.path)
    expect(await cluster.complete(cluster.machine(name).disk.exists(path))).toBe(true)
    for (const other of cluster.running.filter((each) => each !== name)) {
      const file = await cluster.complete(cluster.machine(other).disk.open(path, 'create'))
      await cluster.complete(file.close())
    }
    return name
  }
  const [leader, ...followers] = await leaderFirst(cluster)
  const first = await nextWriter()
  cluster.kill(first)
  expect([first, await nextWriter()].sort()).toEqual(followers)

  await cluster.advance(1100)
  const { clock } = cluster
  const { store, statuses } = cluster.machine(leader).port?.services ?? expect.unreachable()
  const { members } = await cluster.complete(clusterStatus({ store, statuses, clock }, {}))
  expect(members.filter(({ backups }) => backups && backups.ageSeconds >= 0)).toHaveLength(2)
})
