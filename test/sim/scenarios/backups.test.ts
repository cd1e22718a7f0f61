import { expect, test } from 'vitest'
import { clusterStatus } from '../../../src/api/grpc/index.js'
import { unbound } from '../../support/bound-store.js'
import { TopicSite } from '../recovered/topic-site.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { bucketUrl } from '../world/bucket.js'
import { leaderFirst } from './requests.js'

const directory = '/backups'
const owners = `${directory}/owners`

test('a follower writes the backups, another takes over when it is killed, and the leader reports their age', async () => {
  const flags = [
    `--backup-directory=${directory}`,
    '--backup-every=1s',
    '--backup-continuous=false',
  ]
  const cluster = await SimulatedCluster.start({ flags })
  const savedBy = (name: string) => cluster.logs(name, 'saved backup').length
  const nextWriter = async () => {
    const before = new Map(cluster.running.map((name) => [name, savedBy(name)]))
    const writer = () => cluster.running.find((name) => savedBy(name) !== before.get(name))
    await cluster.until(() => writer() !== undefined)
    const name = writer() as string
    // Simulates a shared directory. Members read only the names of its files.
    const path = String(cluster.logs(name, 'saved backup').at(-1)?.fields.path)
    const { disk: own } = cluster.machine(name)
    expect(await cluster.complete(own.exists(path))).toBe(true)
    const markers = (await cluster.complete(own.list(owners))).map((each) => `${owners}/${each}`)
    for (const other of cluster.running.filter((each) => each !== name)) {
      const { disk } = cluster.machine(other)
      await cluster.complete(disk.makeDirectory(owners))
      for (const each of [path, ...markers]) {
        if (await cluster.complete(disk.exists(each))) continue
        await cluster.complete((await cluster.complete(disk.open(each, 'create'))).close())
      }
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
  const { members } = await cluster.complete(
    clusterStatus({ store: unbound(store), statuses, clock }, {}),
  )
  expect(members.filter(({ backups }) => backups && backups.ageSeconds >= 0)).toHaveLength(2)
})

test('scheduled backups have a records file for as long as there are topics', async () => {
  const flags = [
    `--backup-directory=${bucketUrl}`,
    '--backup-every=1s',
    '--backup-keep=1',
    '--backup-continuous=false',
  ]
  const site = await TopicSite.open({ flags, names: 'a' })
  const { cluster } = site
  const recordsFiles = () =>
    [...cluster.bucket.objects.keys()].filter((key) => /records$/.test(key))
  await site.append('first')
  await cluster.until(() => cluster.logs('a', 'saved backup').at(-1)?.fields.records === 1)
  expect(recordsFiles()).not.toEqual([])
  await site.delete()
  await cluster.advance(5000)
  expect(recordsFiles()).toEqual([])
  expect(await site.problems()).toEqual([])
})
