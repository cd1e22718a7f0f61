import { describe, expect, test } from 'vitest'
import { newRelease, oldRelease } from '../../support/releases.js'
import { bytes } from '../../support/requests.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { bucketUrl } from '../world/bucket.js'
import { clusterFlags } from '../world/machine.js'
import { leaderFirst } from './requests.js'

async function findingsOf(cluster: SimulatedCluster, name = 'a') {
  const { statuses } = cluster.machine(name).port.services
  return (await cluster.complete(statuses.survey())).problems.findings
}

async function kindsOf(cluster: SimulatedCluster, name = 'a') {
  return [...new Set((await findingsOf(cluster, name)).map(({ id }) => id))]
}

test('members that fail cost the fault tolerance, and then the quorum', async () => {
  const cluster = await SimulatedCluster.start()
  expect(await kindsOf(cluster)).toEqual([])
  const [leader, first, second] = await leaderFirst(cluster)
  cluster.kill(first)
  expect(await kindsOf(cluster, leader)).toEqual(['member-unreachable', 'no-fault-tolerance'])
  cluster.kill(second)
  await cluster.advance(5000)
  expect((await findingsOf(cluster, leader))[0]).toMatchObject({
    id: 'no-quorum',
    detail: 'there is no leader; 1 of 3 voting members respond, and a quorum is 2',
  })
  cluster.launch(first)
  cluster.launch(second)
  await cluster.converged()
  expect(await kindsOf(cluster, leader)).toEqual([])
})

test('a third member sees a broken link between two others', async () => {
  const cluster = await SimulatedCluster.start()
  const [leader, first, second] = await leaderFirst(cluster)
  cluster.network.cutLink(first, second)
  cluster.network.cutLink(second, first)
  await cluster.advance(15_000)
  expect((await findingsOf(cluster, leader)).map(({ detail }) => detail)).toEqual([
    `member ${first} cannot reach ${second}`,
    `member ${second} cannot reach ${first}`,
  ])
})

test('an idle cluster notices a wrong clock and another release', async () => {
  const cluster = await SimulatedCluster.start({ tuning: { release: oldRelease } })
  await cluster.stop('c')
  let offsetMs = 0
  const options = { dateOffsetMs: () => offsetMs, tuning: { release: newRelease } }
  cluster.machine('c').start(clusterFlags('c', ['a', 'b', 'c']), options)
  await cluster.converged()
  offsetMs = 90_000
  expect((await findingsOf(cluster)).map(({ detail }) => detail)).toEqual([
    expect.stringMatching(/^member c's clock is 1 min 30 s ahead of [ab]'s$/),
    'a runs 8.0.3, b runs 8.0.3, c runs 9.0.0',
  ])
  offsetMs = 800
  cluster.kill('b')
  expect(await kindsOf(cluster)).not.toContain('clock-skew')
  expect((await findingsOf(cluster)).at(-1).detail).toContain('b runs 8.0.3')
})

test('a disk is reported before it rejects data, and until it has space again', async () => {
  const cluster = await SimulatedCluster.start({ names: ['a'] })
  const { disk } = cluster.machine('a')
  await cluster.stop('a')
  disk.capacityBytes = 2 ** 24
  await cluster.start('a')
  const other = await cluster.complete(disk.open('/other', 'create'))
  const kindsWith = async (freeShare: number) => {
    const grownBytes = Math.round(disk.capacityBytes * (1 - freeShare)) - disk.usedBytes
    await cluster.complete(other.truncate((await other.size()) + grownBytes))
    await cluster.advance(2500)
    return kindsOf(cluster)
  }
  expect(await kindsWith(0.5)).toEqual([])
  expect(await kindsWith(0.22)).toEqual(['disk-low'])
  expect(await kindsWith(0.05)).toEqual(['disk-full'])
  expect(await kindsWith(0.5)).toEqual([])
  for (const freeShare of [0.22, 0.1]) {
    const kinds = await kindsWith(freeShare)
    await cluster.stop('a')
    await cluster.start('a')
    expect(await kindsWith(freeShare)).toEqual(kinds)
    expect(await kindsWith(0.5)).toEqual([])
  }
})

describe.each([
  ['scheduled', ['--backup-continuous=false']],
  ['continuous', ['--backup-continuous']],
])('%s backups of an idle cluster', (_, mode) => {
  async function backedUp(location: string, names = ['a']) {
    const flags = [`--backup-directory=${location}`, '--backup-every=10m', ...mode]
    const cluster = await SimulatedCluster.start({ names, flags })
    await cluster.complete(cluster.store('a').put({ key: bytes('key') }))
    await cluster.advance(65_000)
    expect(await kindsOf(cluster)).toEqual([])
    return cluster
  }

  test('fail while the bucket is gone', async () => {
    const cluster = await backedUp(bucketUrl, ['a', 'b', 'c'])
    cluster.bucket.isUnreachable = () => true
    await cluster.advance(65_000)
    expect(await kindsOf(cluster)).toContain('backup-failing')
    cluster.bucket.isUnreachable = () => false
    await cluster.advance(65_000)
    expect(await kindsOf(cluster)).toEqual([])
  })

  test('are behind once two snapshots are missing', async () => {
    const cluster = await backedUp(bucketUrl)
    cluster.bucket.rejects = (change) => change === 'put'
    await cluster.advance(20 * 60_000)
    expect(await kindsOf(cluster)).toEqual(['backup-failing'])
    await cluster.advance(6 * 60_000)
    expect(await kindsOf(cluster)).toEqual(['backup-failing', 'backup-behind'])
  })

  test.each([bucketUrl, '/backups'])('have a gap after %s is emptied', async (location) => {
    const cluster = await backedUp(location)
    cluster.bucket.objects.clear()
    cluster.machine('a').disk.erase('/backups')
    cluster.machine('a').disk.provide('/backups')
    await cluster.advance(65_000)
    const lasting = mode.includes('--backup-continuous') ? ['backup-missing'] : []
    expect(await kindsOf(cluster)).toEqual([...lasting, 'backup-gap'])
    await cluster.advance(3_600_000)
    expect(await kindsOf(cluster)).toEqual(lasting)
  })
})
