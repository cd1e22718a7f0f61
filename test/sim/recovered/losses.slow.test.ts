import { expect, test } from 'vitest'
import { planLines } from '../../../src/cli/output/recovery-printing.js'
import type { RecoveryRequest } from '../../../src/extras/recovery/recover/recover.js'
import { put } from '../scenarios/requests.js'
import { beforeAuth, securedSite } from './access-site.js'
import { backupFlags, Site } from './site.js'
import { keysOnlyFlags, TopicSite } from './topic-site.js'

const [watches, locks] = [/^watches that saw/, /^locks and elections/].map((text) =>
  expect.stringMatching(text),
)

async function preview(site: Site, request: RecoveryRequest = {}, name = 'a') {
  const run = site.begin(name, { ...request, isDryRun: true })
  const { facts, plan } = await site.cluster.complete(run)
  expect(['seed', 'join'], plan.reason).toContain(plan.action)
  return { ...plan, ...plan.losses, text: planLines(facts, plan).join('\n') }
}

const logged = ({ cluster }: Site, what = 'recovery') =>
  cluster.logs('a', `the ${what} may have lost writes`).map(({ fields }) => fields.hint)

/** Returns the last revision, once the backup has it. */
async function write({ cluster }: Site, count: number): Promise<number> {
  for (let at = 0; at < count; at++) await put(cluster, 'a', 'key', `${at}`)
  await cluster.advance(3000)
  return cluster.store('a').status.recorded.revision
}

const grant = ({ cluster }: Site) => cluster.complete(cluster.store('a').leaseGrant({ ttl: 600 }))
const back = (revision: number) => ({ to: { kind: 'revision', revision } }) as const

/** Returns a moment after two records in the only partition, which three records and four writes follow. */
async function mistaken(flags: string[]) {
  const site = await TopicSite.open({ flags, names: 'a' })
  for (const record of 'ab') await site.append(record)
  const revision = await write(site, 1)
  const timeMs = Date.UTC(2030, 0, 1) + Math.floor(site.cluster.clock.nowMs())
  await site.cluster.advance(60_000)
  for (const record of 'cde') await site.append(record)
  await write(site, 4)
  site.killAll()
  return { site, revision, request: { to: { kind: 'time', timeMs } } as const }
}

test.for([
  ['the backup and the disk', backupFlags, false],
  ['only the backup', backupFlags, true],
  ['only the disk', keysOnlyFlags, false],
] as const)('going back counts what it then drops, if %s has records', async ([, flags, wipes]) => {
  const { site, revision, request } = await mistaken(flags)
  if (wipes) site.cluster.wipeDisk('a')
  const plan = await preview(site, request)
  expect(plan.givesUp).toContainEqual(expect.stringMatching(/^any topic records after 2030/))
  expect(plan.revisions).toMatchObject([{ count: 4, after: revision, sinceMs: request.to.timeMs }])
  expect(plan.text).toMatch(/4 revisions .* the backup, written between .* \(1 min 1 s\)/)
  expect(plan.text).toContain('3 records in topic orders: offsets 2-4 of partition 0')
  expect([plan.hasUnknownRevisions, plan.hasUnknownOffsets]).toEqual([wipes, wipes])
  expect(plan.text).not.toContain('compacted')
  // Each broker has a lease.
  expect(plan.warnings).toEqual([watches, locks])
  await site.recover('a', request)
  await site.serve('a')
  await site.expectRecords('a', 'b')
  expect(logged(site)).toEqual([watches, locks])
})

test.for([
  ['a revision', back(2)],
  ['a snapshot', { from: { file: '/snapshot.db' } }],
] as const)('an empty machine counts the records of a topic newer than %s', async ([, request]) => {
  const site = await Site.start(backupFlags)
  const [, snapshot] = [...site.cluster.bucket.objects].find(([key]) => key.endsWith('.db'))
  await site.createTopic()
  site.killAll()
  site.cluster.wipeDisk('a')
  site.cluster.machine('a').disk.restore('/snapshot.db', new Map([['/snapshot.db', snapshot]]))
  const { givesUp, offsets } = await preview(site, request)
  expect(givesUp.join()).toContain('topic records')
  expect(offsets).toEqual([{ topic: 'orders', partition: 0, first: 0, last: 0 }])
})

test('counts leave out the revisions that an earlier recovery has skipped', async () => {
  const site = await TopicSite.open({ flags: keysOnlyFlags, names: 'a' })
  const revision = await write(site, 1)
  await write(site, 2)
  site.killAll()
  await site.seed('a', 'local')
  await site.serve('a')
  await site.cluster.advance(10_000)
  const raised = site.cluster.store('a').status.recorded.ancestry
  const last = await write(site, 3)
  site.killAll()
  const count = 2 + last - JSON.parse(raised).ancestry[0].revision
  expect(count).toBeLessThan(20)
  expect((await preview(site, back(revision))).revisions).toMatchObject([{ count, last }])
})

test.for([true, false])('the lag of a backup may hide writes (leases: %s)', async (hasLease) => {
  const site = await Site.start(backupFlags)
  if (hasLease) await grant(site)
  await write(site, 1)
  site.killAll()
  for (const name of site.names) site.cluster.wipeDisk(name)
  const plan = await preview(site)
  expect(plan.text).toContain('unknown: the number and time span of any revisions after revision 3')
  expect(plan.text).not.toContain('unknown: the offsets')
  expect(plan.warnings).toEqual(hasLease ? [watches, locks] : [watches])
  await site.recover('a')
  await site.serve('a')
  expect(logged(site)).toEqual(expect.arrayContaining([...plan.warnings]))
})

test('a survivor warns in its plan, and once in its log', async () => {
  const site = await Site.start()
  await grant(site)
  await write(site, 1)
  site.killAll()
  expect((await preview(site)).warnings).toEqual([watches, locks])
  await site.recover('a')
  await site.serve('a')
  await site.cluster.stop('a')
  await site.serve('a')
  expect(logged(site)).toEqual([watches, locks])
  expect(logged(site, 'forced start')).toEqual([])
})

test.for([true, false])('--force-new-cluster warns once (leases: %s)', async (hasLease) => {
  const site = await Site.start()
  const { cluster } = site
  if (hasLease) await grant(site)
  await write(site, 1)
  site.killAll()
  for (let starts = 0; starts < 2; starts++) {
    await cluster.start('a', ['--force-new-cluster'])
    await cluster.converged(['a'])
    await cluster.stop('a')
  }
  const missed = expect.stringContaining('can miss events')
  expect(logged(site, 'forced start')).toEqual(hasLease ? [missed, locks] : [missed])
})

test('the only member loses nothing by continuing from its data, and says nothing', async () => {
  const site = await TopicSite.open({ flags: backupFlags, names: 'a' })
  await grant(site)
  await site.append('record')
  await write(site, 1)
  site.killAll()
  expect((await preview(site, { from: 'local' })).text).not.toMatch(/Losses|Running programs/)
  await site.seed('a', 'local')
  await site.serve('a')
  expect(logged(site)).toEqual([])
})

test('a member that joins counts the writes that only it has', async () => {
  const site = await Site.start()
  const { cluster } = site
  await cluster.stop('c')
  await cluster.converged()
  await grant(site)
  await write(site, 5)
  site.killAll()
  await site.seed('c', 'local')
  await site.serve('c')
  const plan = await preview(site, { from: 'cluster' })
  expect(plan.text).toContain('5 revisions (after 2, up to 7) in the local data, written between')
  expect(plan.warnings).toEqual([watches, locks])
  cluster.wipeDisk('b')
  expect((await preview(site, {}, 'b')).text).not.toMatch(/Losses|Running programs/)
})

test('the plan names the users that the newest access lacks', async () => {
  const { text, access } = await preview(await securedSite(), beforeAuth)
  expect(text).toContain('users that only the source has are dropped: "former"\n')
  expect(access.droppedUsers).toEqual(['former'])
})
