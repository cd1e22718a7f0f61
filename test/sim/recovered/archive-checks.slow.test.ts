import { expect, test } from 'vitest'
import { put } from '../scenarios/requests.js'
import { backupFlags } from './site.js'
import { TopicSite } from './topic-site.js'

async function archived(flags: string[] = []): Promise<TopicSite> {
  const site = await TopicSite.open({ flags: [...backupFlags, ...flags], names: 'a' })
  await put(site.cluster, 'a', 'key', 'value')
  await site.cluster.advance(3000)
  await archive(site, 'first', 'second')
  return site
}

async function archive(site: TopicSite, ...records: string[]): Promise<void> {
  for (const record of records) {
    await site.append(record)
    await site.cluster.advance(2000)
  }
}

async function restart(site: TopicSite): Promise<void> {
  await site.cluster.stop('a')
  await site.serve('a')
  await site.cluster.advance(5000)
}

function segmentsWith({ cluster }: TopicSite, record: string): string[] {
  return [...cluster.bucket.uploaded].flatMap(([key, bytes]) =>
    key.includes('-records-') && bytes.includes(record) ? key : [],
  )
}

const statusOf = ({ cluster }: TopicSite) =>
  cluster.machine('a').port.services.statuses.own().archive

test('merges, retention and restarts look like no loss', async () => {
  const site = await archived(['--backup-every=11m', '--backup-retention=11m'])
  for (let round = 0; round < 3; round++) {
    await archive(site, 'more', 'still more')
    await site.cluster.advance(round === 0 ? 1_300_000 : 400_000)
    expect(statusOf(site).gaps).toBe(0)
    await restart(site)
  }
  expect(site.cluster.bucket.objects.has(segmentsWith(site, 'first')[0])).toBe(false)
  expect(statusOf(site).gaps).toBe(0)
})

test('a lost record segment counts as one gap, however often its repair fails', async () => {
  const site = await archived()
  const { cluster } = site
  cluster.bucket.objects.delete(segmentsWith(site, 'first')[0])
  cluster.bucket.rejects = () => true
  await cluster.advance(180_000)
  expect(statusOf(site).gaps).toBe(1)
  expect(statusOf(site).lagMs).toBeGreaterThan(60_000)
  cluster.bucket.rejects = () => false
  await cluster.advance(15_000)
  await restart(site)
  expect(segmentsWith(site, 'first')).toHaveLength(2)
  await site.loseAll()
  await site.expectRecords('first', 'second')
})

test('an earlier run that cannot be read holds up no new record', async () => {
  const site = await archived()
  await restart(site)
  await archive(site, 'third')
  const [denied] = segmentsWith(site, 'first')
  site.cluster.bucket.readError = (name) => (name === denied ? 'backup-denied' : undefined)
  await restart(site)
  await archive(site, 'fourth')
  expect(segmentsWith(site, 'fourth')).toHaveLength(1)
  expect(site.cluster.logs('a', 'cannot check the archived topic records')).toHaveLength(1)
})

test('a writer begins another run if its manifest is gone', async () => {
  const site = await archived()
  const { objects } = site.cluster.bucket
  const manifests = () => [...objects.keys()].filter((key) => /(?<!records)-\d+\/run$/.test(key))
  await site.cluster.advance(15_000)
  for (const key of manifests()) objects.delete(key)
  await site.cluster.advance(65_000)
  expect(manifests()).toHaveLength(1)
})

test('a snapshot that cannot be read is not taken for a damaged one', async () => {
  const site = await archived()
  site.cluster.bucket.readError = (name) => (name.endsWith('.db') ? 'backup-denied' : undefined)
  await site.cluster.advance(200_000)
  expect(statusOf(site).gaps).toBe(0)
})

test.for([
  ['backup-denied', /-records-.*seg$/, 'cannot read'],
  ['backup-failed', /-records-.*run$/, 'cannot read'],
  ['backup-denied', /^restores$/, 'no usable continuous backup'],
] as const)(
  'a restore fails with %s for %s, and can be repeated',
  async ([code, pattern, error]) => {
    const site = await archived()
    site.cluster.wipeDisk('a')
    site.cluster.bucket.readError = (name) => (pattern.test(name) ? code : undefined)
    await expect(site.seed('a', 'backup')).rejects.toThrow(error)
    site.cluster.bucket.readError = () => undefined
    await site.bringBack('a')
    await site.expectRecords('first', 'second')
  },
)
