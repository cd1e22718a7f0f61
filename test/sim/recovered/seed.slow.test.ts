import { expect, test } from 'vitest'
import { planRestore, readCatalogue } from '../../../src/archive/format/index.js'
import { put, read } from '../scenarios/requests.js'
import { dataDirectory } from '../simulated-cluster.js'
import { readerOf } from '../world/bucket.js'
import { backupFlags, Site, settleMs } from './site.js'

test.each([
  { source: 'local', moves: false, layout: ['--engine=memory'] },
  { source: 'local', moves: true, layout: ['--engine=level', '--wal-dir=/wal/member'] },
  { source: 'backup', moves: false, layout: ['--engine=level', '--wal-dir=/wal/member'] },
  { source: 'backup', moves: true, layout: ['--engine=memory'] },
  { source: 'snapshot', moves: true, layout: ['--engine=level'] },
] as const)(
  'a seed grows into a cluster that survives a total loss: %j',
  async ({ source, moves, layout }) => {
    const site = await Site.start([...backupFlags, ...layout])
    const { cluster } = site
    await site.createTopic()
    await cluster.stop('a')
    await put(cluster, await cluster.converged(), 'key', 'archived')
    await cluster.advance(settleMs)
    site.killAll()
    if (moves) site.names = ['x', 'y', 'z']
    const [seed, ...others] = site.names
    if (source === 'local') cluster.machine(seed).disk = cluster.machine('a').disk
    await site.seed(seed, source)
    await site.join(...others)
    // Longer than an ordinary start waits to join.
    if (source === 'snapshot') await cluster.advance(20_000)
    site.launch(seed)
    await site.expectVoters()
    expect(await read(cluster, seed, 'key')).toBe(source === 'backup' ? 'archived' : 'old')
    await put(cluster, seed, 'key', 'recovered')
    await cluster.advance(settleMs)
    expect(await site.problems()).toEqual([])
    if (source !== 'snapshot') {
      expect(await site.readTopic(seed)).toEqual({ records: ['record'], replicas: 3 })
    }

    site.killAll()
    site.launch(...site.names)
    await site.expectVoters()
    for (const name of site.names) cluster.wipeDisk(name)
    site.launch(...site.names)
    await site.expectVoters()
    expect(await read(cluster, seed, 'key')).toBe('recovered')
  },
)

test.each(['local', 'backup'] as const)(
  'a seed from %s data tells returning members of their removal',
  async (source) => {
    const site = await Site.start(backupFlags)
    site.killAll()
    await site.seed('a', source)
    await site.serve('a')
    for (const name of ['b', 'c']) expect(await site.failureOf(name)).toContain('removed')
    await site.join('b', 'c')
    await site.expectVoters()
  },
)

test('repeated restores keep every copy, and stay above all that was seen', async () => {
  const site = await Site.start(backupFlags)
  site.killAll()
  await site.seed('a', 'local')
  await site.serve('a')
  const store = site.cluster.store('a')
  const highest = { revision: store.header().revision, term: store.getRaftStatus().term }
  site.killAll()
  const copies = []
  for (let count = 0; count < 5; count++) copies.push(await site.seed('a', 'backup'))
  for (const { setAside } of copies)
    expect(site.cluster.machine('a').disk.has(`${setAside}/member.json`)).toBe(true)
  await site.serve('a')
  expect(site.cluster.store('a').header().revision).toBeGreaterThan(highest.revision)
  expect(site.cluster.store('a').getRaftStatus().term).toBeGreaterThan(highest.term)
})

test('a source that cannot be restored changes nothing', async () => {
  const site = await Site.start(backupFlags)
  const { bucket } = site.cluster
  site.killAll()
  for (const [key, bytes] of bucket.objects) if (key.endsWith('.db')) bytes.fill(7, 9000)
  await expect(site.seed('a', 'backup')).rejects.toThrow(/unchanged.*--from local/)
  site.launch('a', 'b')
  await site.cluster.converged()
  expect(await read(site.cluster, 'a', 'key')).toBe('old')
})

test.each([0, 1000, 3000])(
  'three seeds that start %i ms apart become one cluster',
  async (gapMs) => {
    const site = await Site.start()
    site.killAll()
    for (const name of site.names)
      expect(await site.recover(name)).toMatchObject({ action: 'seed' })
    for (const name of site.names) {
      site.launch(name)
      await site.cluster.advance(gapMs)
    }
    await site.expectVoters()
  },
)

test('only the seed with the latest claim starts, once it has read the claim', async () => {
  const site = await Site.start(backupFlags)
  const { cluster } = site
  site.killAll()
  await site.seed('a', 'local')
  await site.seed('b', 'backup')
  expect(await site.failureOf('a')).toContain('another member has been chosen')
  cluster.bucket.isUnreachable = () => true
  site.launch('b')
  await cluster.advance(30_000)
  expect(cluster.machine('b').port).toBeUndefined()
  cluster.bucket.isUnreachable = () => false
  await site.expectVoters(['b'])
})

test('a claim keeps the old members from restoring beside the seed', async () => {
  const site = await Site.start(backupFlags)
  const { cluster, names } = site
  for (const name of names) cluster.wipeDisk(name)
  site.names = ['x']
  await site.seed('x', 'backup')
  site.names = names
  site.launch('b', 'c')
  expect(await site.failureOf('a')).toContain('"x" has been chosen to recover the cluster')
})

test('a seed rejoins members that were merely stopped, and its claim lapses', async () => {
  const site = await Site.start(backupFlags)
  const { cluster } = site
  site.killAll()
  await site.seed('a', 'local')
  site.launch('b', 'c')
  await put(cluster, await cluster.converged(), 'key', 'later')
  await cluster.advance(settleMs)
  cluster.partition('a')
  expect(await site.failureOf('a')).toContain('the backup has changed')
  cluster.heal()
  site.launch('a')
  await site.expectVoters()
  expect(cluster.machine('a').disk.has(`${dataDirectory}/recovery.json`)).toBe(false)
  expect(await site.problems()).toEqual([])
})

test('a restored seed does not start beside its old cluster, and can join it', async () => {
  const site = await Site.start(backupFlags)
  site.killAll()
  await site.seed('a', 'backup')
  site.launch('b', 'c')
  await site.cluster.converged()
  expect(await site.failureOf('a')).toContain('already serving')
  await site.join('a')
  await site.expectVoters()
})

test('a seed whose backup is down until after a restart still becomes current', async () => {
  const site = await Site.start(backupFlags)
  const { cluster } = site
  site.killAll()
  await site.seed('a', 'local')
  site.launch('a')
  await cluster.until(() => site.recordOf('a').includes('serving'))
  cluster.bucket.isUnreachable = () => true
  await site.join('b', 'c')
  await site.expectVoters()
  await put(cluster, 'a', 'key', 'recovered')
  cluster.kill('a')
  cluster.bucket.isUnreachable = () => false
  await cluster.advance(30_000)
  site.launch('a')
  await site.expectVoters()
  expect(await site.problems()).toEqual([])
})

test('a seed starts beside a member without a quorum, and one that waits empty', async () => {
  const site = await Site.start(backupFlags)
  const { cluster } = site
  for (const name of ['a', 'c']) cluster.wipeDisk(name)
  site.launch('c')
  await cluster.advance(3000)
  await site.seed('a', 'backup')
  await site.serve('a')
  for (const name of ['b', 'c']) await cluster.exited(name)
  await site.join('b', 'c')
  await site.expectVoters()
})

test('a recovery continues after a crash in each stage', async () => {
  const site = await Site.start()
  const { cluster } = site
  const crashAt = async (text: string) => {
    await cluster.until(() => site.recordOf('a').includes(text))
    cluster.kill('a')
  }
  await site.createTopic()
  site.killAll()
  void site.beginSeed('a', 'local')
  await crashAt('prepared')
  await site.seed('a', 'local')
  site.launch('a')
  await crashAt('forcing')
  // Its log may have been rewritten, so it cannot simply return.
  site.launch('b', 'c')
  await cluster.converged()
  expect(await site.failureOf('a')).toContain('already serving')
  site.killAll()
  site.launch('a')
  await crashAt('serving')
  await site.serve('a')
  await site.join('b', 'c')
  await site.expectVoters()
  expect((await site.readTopic('a')).records).toEqual(['record'])
})

test('of two seeds that miss each other while they decide, one serves', async () => {
  const site = await Site.start()
  const { cluster } = site
  site.killAll()
  for (const name of ['a', 'b']) await site.seed(name, 'local')
  cluster.partition('a')
  await site.serve('a')
  const prepared = site.recordOf('b')
  site.launch('b')
  await cluster.until(() => site.recordOf('b') !== prepared)
  cluster.heal()
  await cluster.advance(settleMs)
  expect(cluster.running).toEqual(['a'])
})

test('an automatic restore does not complete an unfinished recovery', async () => {
  const site = await Site.start(backupFlags)
  site.killAll()
  await site.seed('a', 'local')
  await site.serve('a')
  await site.join('b')
  expect(await site.problems()).toContain('recovery-incomplete')
  await site.cluster.advance(settleMs)
  for (const name of 'ab') site.cluster.wipeDisk(name)
  site.names = ['a', 'b']
  site.launch('a', 'b')
  await site.expectVoters()
  expect(await site.problems()).toContain('recovery-incomplete')
})

test.for([
  { trace: 'its claim', kept: /\/recovery$/ },
  { trace: 'an empty run', kept: /(\/recovery|-recovered|-ancestry|-lineage|\/run)$/ },
])('a recovery stays clear of a lost one that left only $trace', async ({ kept }) => {
  const site = await Site.start(backupFlags)
  const { cluster } = site
  const { objects } = cluster.bucket
  site.killAll()
  const before = new Map(objects)
  await site.seed('a', 'local')
  await site.serve('a')
  await cluster.advance(2000)
  const lost = cluster.store('a').header().revision
  cluster.wipeDisk('a')
  for (const key of objects.keys()) if (!kept.test(key)) objects.delete(key)
  for (const [key, bytes] of before) objects.set(key, bytes)
  await site.seed('b', 'local')
  await site.serve('b')
  expect(cluster.store('b').header().revision).toBeGreaterThan(lost + 1_000_000)
  await site.join('a', 'c')
  await site.expectVoters()
  expect(await site.problems()).toEqual([])
  const started = cluster.logs('b').filter(({ message }) => message.includes('same timeline'))
  expect(started).toEqual([])
})

test('a new role counts as a write that the backup lacks', async () => {
  const site = await Site.start(backupFlags)
  const { cluster } = site
  await cluster.advance(settleMs)
  cluster.bucket.isUnreachable = () => true
  await cluster.complete(cluster.store('a').auth.change({ roleAdd: { name: 'reader' } }, {}))
  await cluster.advance(1000)
  site.killAll()
  // An upload may be in flight.
  await cluster.advance(100)
  cluster.bucket.isUnreachable = () => false
  cluster.wipeDisk('b')
  await site.recover('b')
  await site.serve('b')
  expect((await site.recover('a')).action).toBe('choose')
})

test('a recovered timeline counts even if an earlier copy of the backup names another as current', async () => {
  const site = await Site.start(backupFlags)
  const { cluster } = site
  const { objects } = cluster.bucket
  const earlier = objects.get('continuous/current')
  site.killAll()
  await site.seed('a', 'local')
  await site.serve('a')
  await put(cluster, 'a', 'key', 'new')
  await cluster.advance(settleMs)
  cluster.wipeDisk('a')
  for (const key of objects.keys()) if (/lineage|recover/.test(key)) objects.delete(key)
  objects.set('continuous/current', earlier)
  const catalogue = await readCatalogue(readerOf(objects))
  expect(() => planRestore(catalogue, { kind: 'latest' })).toThrow('choose one with --timeline')
  const { plan } = await cluster.complete(site.begin('b'))
  expect(plan).toMatchObject({
    action: 'choose',
    next: expect.arrayContaining([expect.stringContaining('--timeline')]),
  })
  await site.recover('b', { from: 'backup', timeline: catalogue.timelines.at(-1).id })
  await site.serve('b')
  expect(await read(cluster, 'b', 'key')).toBe('new')
})
