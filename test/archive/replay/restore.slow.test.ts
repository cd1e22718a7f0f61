import { copyFile, readdir, rm, writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import {
  encodeRun,
  listRestores,
  type Point,
  readCatalogue,
  readLineage,
  restoreLineageKey,
  snapshotName,
} from '../../../src/archive/format/index.js'
import { openTarget } from '../../../src/archive/target/index.js'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import { TopicsService } from '../../../src/wire/generated/services.js'
import { PutRequest } from '../../../src/wire/index.js'
import { operation } from '../../store/mvcc/state-harness.js'
import { createMetastore } from '../../support/embedded-server.js'
import { restoreArchive } from '../../support/restore-archive.js'
import { runLine } from '../../support/run-command.js'
import { serveMember } from '../../support/served-member.js'
import { snapshotCommand } from '../../support/snapshot-command.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'
import { TopicsClient } from '../../topics/controller/topics-cluster.js'
import { ArchivedState, at } from '../archived-state.js'

const put = (timeMs: number) => at(timeMs, operation.put('k', `${timeMs}`, 0n))

/** The directory's first letter names the member. */
function memberFlags([name]: string) {
  const peers = { a: 'http://127.0.0.1:1', b: 'http://127.0.0.1:2' }
  const members = `--initial-cluster=a=${peers.a},b=${peers.b}`
  return [members, `--name=${name}`, `--initial-advertise-peer-urls=${peers[name]}`]
}

async function setUp() {
  const folder = await temporaryFolder('archive-restore')
  const archive = `${folder.path}/archive`
  const cluster = await ArchivedState.open(await openTarget(archive))
  await cluster.base()
  await cluster.segment(put(1000), put(2000))
  const restore = (directory: string, point: Point = { kind: 'latest' }) =>
    restoreArchive(archive, `${folder.path}/${directory}`, { point, timeline: 'a' })
  return { ...folder, archive, cluster, restore }
}

const toRevision = (revision: number): Point => ({ kind: 'revision', revision })
const toTime = (timeMs: number): Point => ({ kind: 'time', timeMs })

test("a restore to a past time after the archive's end says where it ends", async () => {
  await using set = await setUp()
  const [port] = await freePorts(1)
  const member = `--initial-advertise-peer-urls=http://127.0.0.1:${port} --yes`
  const recover = (name: string, to: string) =>
    runLine(`recover --from ${set.archive} --data-dir ${set.path}/${name} ${member} --to ${to}`, {})
  expect(await recover('late', '2000-01-01')).toMatchObject({
    code: 0,
    err: expect.stringContaining('the archive ends at revision 3 '),
  })
  expect(await recover('within', '1970-01-01T00:00:01.5Z')).toMatchObject({ code: 0, err: '' })
})

/** Adds what a restored cluster has archived, as far as a listing shows it. */
async function addTimeline({ cluster: { target } }, clusterId: string, revision: number) {
  const after = { index: 1, term: 1, revision, timeMs: 9000 }
  const origin = { timeline: 'd'.repeat(16), writer: 'e'.repeat(16), clusterId }
  const { key, bytes } = encodeRun({ ...origin, member: 'a', after })
  await target.put(key, bytes)
}

const revisionIn = ([, printed]: unknown[]) => Number(/\nrevision (\d+)\n/.exec(String(printed))[1])

test('a second restore reuses no revision of a first, whether or not that has archived anything', async () => {
  await using set = await setUp()
  expect((await set.restore('first')).revision).toBe(1_000_000_003)
  expect((await set.restore('second')).revision).toBe(2_000_000_003)
  await addTimeline(set, 'c'.repeat(16), 3_000_000_020)
  expect((await set.restore('third', toRevision(2))).revision).toBe(4_000_000_002)
})

test("a restore from an archive's snapshot records its parent, and sees earlier restores", async () => {
  await using set = await setUp()
  const file = `${set.archive}/${await set.cluster.base()}`
  const restore = (directory: string, ...flags: string[]) =>
    snapshotCommand('restore', file, `--data-dir=${set.path}/${directory}`, ...flags)
  const restoreMember = (directory: string, ...flags: string[]) =>
    restore(directory, ...memberFlags(directory), ...flags)
  const quietly = [0, expect.stringMatching(/\nrevision \d+\n$/)]
  const [a, b] = [await restoreMember('a1'), await restoreMember('b1')]
  expect([a, b, revisionIn(b)]).toEqual([quietly, quietly, revisionIn(a)])
  const [first] = await listRestores(set.cluster.target)
  const lineage = await readLineage(set.cluster.target, restoreLineageKey(first))
  expect(lineage.parent).toBe('a'.repeat(16))

  const single = await restore('single')
  expect(single).toEqual(quietly)
  expect(single[1]).toContain('metastore accept backup-not-current')
  const again = await restoreMember('a2')
  expect(revisionIn(again)).toBe(revisionIn(a))
  const [bump] = /--bump-revision \d+/.exec(again[1])
  const bumped = await restoreMember('a3', ...bump.split(' '))
  expect(bumped).toEqual(quietly)
  expect(revisionIn(bumped)).toBeGreaterThan(revisionIn(single))
})

test('a restore from a scheduled snapshot avoids the revisions of newer ones', async () => {
  await using set = await setUp()
  const file = `${set.archive}/${await set.cluster.base()}`
  await rm(`${set.archive}/continuous`, { recursive: true })
  const restore = (directory: string, ...flags: string[]) =>
    snapshotCommand('restore', file, `--data-dir=${set.path}/${directory}`, ...flags)
  // Far ahead of the clock.
  expect(revisionIn(await restore('first', '--bump-revision=50000000000000'))).toBe(5e13 + 3)
  {
    await using server = await createMetastore({ dataDirectory: `${set.path}/first` })
    const newer = `${set.archive}/${snapshotName(5000)}`
    await snapshotCommand('save', newer, `--endpoints=${server.endpoints[0]}`)
  }
  await writeFile(`${set.archive}/${snapshotName(6000)}`, 'damaged')
  expect(revisionIn(await restore('second'))).toBeGreaterThan(5e13 + 5e8)
})

test('each restore of a lone file continues above the last, and members agree', async () => {
  await using set = await setUp()
  const file = `${set.path}/copy.db`
  await copyFile(`${set.archive}/${await set.cluster.base()}`, file)
  const restore = (directory: string, ...flags: string[]) =>
    snapshotCommand('restore', file, `--data-dir=${set.path}/${directory}`, ...flags)
  const member = async (directory: string, token: string) =>
    revisionIn(
      await restore(directory, ...memberFlags(directory), `--initial-cluster-token=${token}`),
    )
  const first = await restore('first')
  expect(first).toEqual([0, expect.stringMatching(/\nrevision \d+\n$/)])
  expect(first[1]).not.toContain('accept')
  const second = await restore('second', `--backup-directory=${set.archive}`, '--backup-continuous')
  expect(second[1]).toContain('metastore accept backup-not-current')
  expect(revisionIn(second)).toBeGreaterThan(revisionIn(first))
  expect(revisionIn(await restore('exact', '--bump-revision=1000000000'))).toBe(1_000_000_003)

  const ninth = await member('a1', 'restored-9')
  expect(await member('b1', 'restored-9')).toBe(ninth)
  expect(await member('a2', 'other-10')).toBeGreaterThan(ninth + 1e9)
  expect(await member('a3', 'monday')).not.toBe(await member('a4', 'friday'))
})

test('a restore from a read-only archive warns that it leaves no record', async () => {
  await using set = await setUp()
  await writeFile(`${set.archive}/restores`, '')
  const { revision, warnings } = await set.restore('data')
  expect([revision, warnings]).toEqual([
    1_000_000_003,
    [expect.stringContaining('cannot record the parent')],
  ])
})

test('a point that cannot be restored is an error that leaves nothing behind', async () => {
  await using set = await setUp()
  const damaged = await set.cluster.segment(put(3000))
  await set.cluster.segment(put(4000))
  await set.cluster.target.put(damaged, (await set.cluster.target.get(damaged)).subarray(0, -1))
  for (const [point, last] of [
    [undefined, 3],
    [toRevision(6), 5],
    [toTime(Date.UTC(2999, 0)), 5],
  ] as const) {
    const advice = `the last point that can be restored is revision ${last} `
    await expect(set.restore('data', point)).rejects.toThrow(advice)
  }
  expect(await readdir(set.path)).toEqual(['archive'])
  expect((await set.restore('data', toTime(1500))).replayed.revision).toBe(2)
  expect(await readdir(`${set.path}/data`)).not.toContain('restoring')
})

test("topics are as of the point, with the records of the archive's snapshot", async () => {
  await using folder = await temporaryFolder('archive-restore')
  const [archive, dataDirectory] = [`${folder.path}/archive`, `${folder.path}/restored`]
  const [port] = await freePorts(1)
  const flags = [
    '--data-dir',
    `${folder.path}/old`,
    '--listen-client-urls',
    `http://127.0.0.1:${port}`,
    '--listen-peer-urls',
    'http://127.0.0.1:0',
  ]
  {
    await using served = await serveMember(...flags)
    using client = new TopicsClient(new URL(served.url).host)
    for (const topic of ['kept', 'replaced']) {
      await client.create(topic, 1, 1)
      await client.append(topic, 0, 'saved')
    }
  }
  {
    const backup = [
      '--backup-directory',
      archive,
      '--backup-continuous',
      '--backup-include-records',
    ]
    await using served = await serveMember(...flags, ...backup, '--backup-segment-interval=100ms')
    using client = new TopicsClient(new URL(served.url).host)
    const target = await openTarget(archive)
    const end = async () =>
      (await readCatalogue(target)).timelines[0]?.periods[0]?.last.revision ?? 0
    await waitFor('a base', async () => (await end()) > 0)
    await client.raw.call(TopicsService.deleteTopic, { name: 'replaced' })
    await client.create('replaced', 2, 1)
    const { header } = await served.member.store.put(
      PutRequest.create({ key: Buffer.from('last') }),
    )
    await waitFor('the changes are archived', async () => (await end()) >= (header?.revision ?? 0))
  }
  expect(await restoreArchive(archive, dataDirectory)).toMatchObject({
    topics: 2,
    records: { records: 1 },
  })
  await using server = await createMetastore({ dataDirectory })
  using client = new TopicsClient(server.endpoints[0] ?? '')
  expect(await client.read('kept', 0)).toEqual(['saved'])
  for (const partition of [0, 1]) expect(await client.append('replaced', partition, 'new')).toBe(0)
})
