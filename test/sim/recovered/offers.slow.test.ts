import { expect, test } from 'vitest'
import { readOffers } from '../../../src/archive/format/index.js'
import { put, read } from '../scenarios/requests.js'
import { dataDirectory } from '../simulated-cluster.js'
import { readerOf } from '../world/bucket.js'
import { backupFlags, Site, settleMs } from './site.js'

/** Every member has a write that the backup lacks. */
async function aheadOfBackup(...flags: string[]) {
  const site = await Site.start([...backupFlags, ...flags])
  const { cluster } = site
  await cluster.advance(settleMs)
  cluster.bucket.isUnreachable = () => true
  await put(cluster, 'a', 'key', 'unarchived')
  await cluster.converged()
  site.killAll()
  await cluster.advance(1000)
  cluster.bucket.isUnreachable = () => false
  return site
}

test.each([0, 5000, 20_000])(
  'a survivor whose run begins %i ms late is the source',
  async (lateMs) => {
    const site = await aheadOfBackup()
    const { cluster } = site
    for (const name of 'bc') cluster.wipeDisk(name)
    const runs = [site.begin('b'), site.begin('c')]
    await cluster.advance(lateMs)
    await cluster.complete(Promise.all([...runs, site.begin('a')]))
    site.launch('b', 'c')
    await cluster.advance(settleMs)
    site.launch('a')
    await site.expectVoters()
    expect(await read(cluster, 'b', 'key')).toBe('unarchived')
    await cluster.advance(1000)
    expect([...cluster.bucket.objects.keys()].filter((key) => key.endsWith('-offer'))).toEqual([])
  },
)

test('members keep their data for a seed that never starts, and then take its place', async () => {
  const site = await aheadOfBackup()
  const { cluster } = site
  for (const name of site.names) await site.recover(name)
  expect(cluster.machine('b').disk.has(`${dataDirectory}/member.json`)).toBe(true)
  cluster.wipeDisk('a')
  site.launch('b', 'c')
  expect(await site.recover('a')).toMatchObject({ action: 'join' })
  site.launch('a')
  await site.expectVoters()
  expect(await read(cluster, 'a', 'key')).toBe('unarchived')
})

test.each(['--engine=memory', '--wal-dir=/wal/member'])(
  '--from local brings back data that was set aside for a lost cluster or an unused restore (%s)',
  async (layout) => {
    const site = await aheadOfBackup(layout)
    await site.seed('a', 'backup')
    await site.seed('a', 'local')
    await site.serve('a')
    expect(await site.recover('b')).toMatchObject({ action: 'join', givesUp: [] })
    site.cluster.wipeDisk('a')
    await site.seed('b', 'local')
    await site.serve('b')
    expect(await read(site.cluster, 'b', 'key')).toBe('unarchived')
  },
)

test('a named source waits for a decision on writes that turn up later', async () => {
  const site = await aheadOfBackup()
  const { cluster } = site
  cluster.wipeDisk('a')
  await site.seed('a', 'backup')
  expect(await site.recover('b')).toMatchObject({ action: 'choose' })
  site.launch('a')
  await cluster.advance(settleMs)
  expect(cluster.machine('a').port).toBeUndefined()
  await site.join('b', 'c')
  await site.expectVoters()
  expect(await read(cluster, 'b', 'key')).toBe('old')
})

test('of two seeds that share only the backup, one serves', async () => {
  const site = await aheadOfBackup()
  const { cluster } = site
  cluster.partition('a')
  await cluster.complete(Promise.all([site.begin('a'), site.begin('b')]))
  site.launch('a', 'b')
  await cluster.advance(4 * settleMs)
  expect(['a', 'b'].filter((name) => cluster.machine(name).port)).toHaveLength(1)
  cluster.heal()
  await site.expectVoters(['a', 'b'])
})

test.each([
  ['its disk', []],
  ['an empty disk', ['b']],
])('a member that joins with %s at a new address leaves the offers %j', async (disk, left) => {
  const site = await aheadOfBackup()
  const { cluster } = site
  const holders = async () =>
    (await readOffers(readerOf(cluster.bucket.objects)))
      .filter(({ history }) => history)
      .map(({ name }) => name)
  cluster.wipeDisk('a')
  await site.seed('a', 'backup')
  await site.serve('a')
  await cluster.advance(settleMs)
  expect(await site.recover('b')).toMatchObject({ action: 'choose' })
  expect(await holders()).toEqual(['b'])
  if (disk === 'its disk') cluster.machine('b2').disk = cluster.machine('b').disk
  const { plan } = await cluster.complete(site.begin('b', { from: 'cluster' }, 'b2'))
  expect(plan.action, plan.reason).toBe('join')
  expect(await holders()).toEqual(left)
})

test.each(['recovered', 'given up'])(
  'a waiting seed does not start when the member with later writes stops, until it is %s',
  async (fate) => {
    const site = await aheadOfBackup()
    const { cluster } = site
    cluster.wipeDisk('b')
    expect(await site.recover('b')).toMatchObject({ action: 'seed', source: 'backup' })
    // Otherwise, a may archive its write, and the seed then rightly starts with it.
    cluster.bucket.isUnreachable = (name) => name === 'a'
    site.launch('a', 'b')
    await cluster.advance(settleMs)
    cluster.kill('a')
    cluster.bucket.isUnreachable = () => false
    await cluster.advance(settleMs)
    expect(cluster.machine('b').port?.urls).toBeUndefined()
    if (fate === 'recovered') await site.recover('a')
    else {
      await cluster.stop('b')
      await site.seed('b', 'backup')
      await site.serve('b')
      await site.recover('a', { from: 'cluster' })
    }
    site.launch('a')
    await site.expectVoters(['a', 'b'])
    expect(await read(cluster, 'b', 'key')).toBe(fate === 'recovered' ? 'unarchived' : 'old')
  },
)

test.for([
  { which: 'may be a copy', hasRun: false, left: [] },
  { which: 'has run before', hasRun: true, left: ['a'] },
])('beside a live writer, a machine that $which leaves $left', async ({ hasRun, left }) => {
  const site = await aheadOfBackup()
  const { cluster } = site
  if (hasRun) await site.recover('a', { from: 'cluster' })
  cluster.partition('a')
  site.launch('b', 'c')
  await cluster.advance(3 * settleMs)
  expect((await site.recover('a', { from: 'local' })).reason).toContain('still writes')
  const offers = await readOffers(readerOf(cluster.bucket.objects))
  expect(offers.map(({ name }) => name)).toEqual(left)
})
