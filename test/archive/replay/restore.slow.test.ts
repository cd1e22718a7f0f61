import { copyFile, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import {
  encodeRun,
  listRestores,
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
  const restore = (directory: string, ...flags: string[]) =>
    snapshotCommand(
      'restore',
      '--from',
      archive,
      '--data-dir',
      `${folder.path}/${directory}`,
      ...flags,
    )
  const restoreMember = (directory: string, ...flags: string[]) =>
    restore(directory, ...memberFlags(directory), ...flags)
  const clusterIdOf = async (directory: string) =>
    JSON.parse(await readFile(`${folder.path}/${directory}/member.json`, 'utf8')).clusterId
  return { ...folder, archive, cluster, restore, restoreMember, clusterIdOf }
}

test('members restore the same point of a growing archive, or else get different cluster IDs', async () => {
  await using set = await setUp()
  expect(await set.restoreMember('a1')).toEqual([
    0,
    expect.stringContaining('to revision 3 of 1970'),
  ])
  await set.cluster.segment(put(3000))
  const [, followed] = await set.restoreMember('b1')
  expect(followed).toMatch(
    /to revision 3 .*followed the point that member a .*grown to revision 4/s,
  )
  expect(await set.clusterIdOf('b1')).toBe(await set.clusterIdOf('a1'))
  const [, again] = await set.restoreMember('b2', '--json')
  expect(again).toContain('"restoredRevision":4,"restoredTime":"1970-01-01T00:00:03.000Z"')
  expect(await set.clusterIdOf('b2')).not.toBe(await set.clusterIdOf('a1'))
})

test("members agree on a past time after the archive's end, and say where it ends", async () => {
  await using set = await setUp()
  const restored = [0, expect.stringMatching(/to revision 3 .*the archive ends at revision 3 /s)]
  expect(await set.restoreMember('a1', '--to', '2000-01-01')).toEqual(restored)
  await set.cluster.segment(put(3000))
  const followed = await set.restoreMember('b1', '--to', '2000-01-01')
  expect(followed).toEqual(restored)
  expect(followed[1]).toContain('grown to revision 4')
  expect(await set.clusterIdOf('b1')).toBe(await set.clusterIdOf('a1'))
})

/** Adds what a restored cluster has archived, as far as a listing shows it. */
async function addTimeline({ cluster: { target } }, clusterId: string, revision: number) {
  const after = { index: 1, term: 1, revision, timeMs: 9000 }
  const origin = { timeline: 'd'.repeat(16), writer: 'e'.repeat(16), clusterId }
  const { key, bytes } = encodeRun({ ...origin, member: 'a', after })
  await target.put(key, bytes)
}

const to = (revision: number) => ['--timeline=a', `--to=${revision}`]
const raisedTo = (revision: number) => [0, expect.stringContaining(`\nrevision ${revision}\n`)]

test('a second restore reuses no revision, and a late member of the first keeps its own', async () => {
  await using set = await setUp()
  expect(await set.restoreMember('a1', ...to(3))).toEqual(raisedTo(1_000_000_003))
  await addTimeline(set, await set.clusterIdOf('a1'), 1_000_000_020)
  expect(await set.restoreMember('b1', ...to(3))).toEqual(raisedTo(1_000_000_003))
  for (const directory of ['a2', 'b2']) {
    expect(await set.restoreMember(directory, ...to(3))).toEqual(raisedTo(2_000_000_003))
  }
  expect(await set.restore('single', ...to(2))).toEqual(raisedTo(3_000_000_002))
  expect(await set.restore('kept', ...to(2), '--bump-revision', '0')).toEqual(raisedTo(2))
})

test('a second restore avoids the revisions of a first that never archived anything', async () => {
  await using set = await setUp()
  expect(await set.restore('first')).toEqual(raisedTo(1_000_000_003))
  expect(await set.restore('second')).toEqual(raisedTo(2_000_000_003))
  for (const member of ['a', 'b']) {
    expect(await set.restoreMember(member)).toEqual(raisedTo(3_000_000_003))
  }
})

test("a restore from an archive's snapshot records its parent, and sees earlier restores", async () => {
  await using set = await setUp()
  const file = `${set.archive}/${await set.cluster.base()}`
  const restore = (directory: string, ...flags: string[]) =>
    snapshotCommand('restore', file, `--data-dir=${set.path}/${directory}`, ...flags)
  const restoreMember = (directory: string, ...flags: string[]) =>
    restore(directory, ...memberFlags(directory), ...flags)
  const quietly = (revision: number) => [0, expect.stringMatching(`\nrevision ${revision}\n$`)]
  for (const member of ['a1', 'b1'])
    expect(await restoreMember(member)).toEqual(quietly(1_000_000_003))
  const [first] = await listRestores(set.cluster.target)
  const lineage = await readLineage(set.cluster.target, restoreLineageKey(first))
  expect(lineage.parent).toBe('a'.repeat(16))

  expect(await restore('single')).toEqual(quietly(2_000_000_003))
  const [, printed] = await restoreMember('a2')
  expect(printed).toMatch(/\nrevision 1000000003\n.*every member with --bump-revision 3000000000\n/)
  expect(await restoreMember('a3', '--bump-revision=3000000000')).toEqual(quietly(3_000_000_003))
})

test('a restore from a scheduled snapshot avoids the revisions of newer ones, or says that it cannot', async () => {
  await using set = await setUp()
  const file = `${set.archive}/${await set.cluster.base()}`
  await rm(`${set.archive}/continuous`, { recursive: true })
  const restore = (path: string, directory: string) =>
    snapshotCommand('restore', path, `--data-dir=${set.path}/${directory}`)
  await restore(file, 'first')
  {
    await using server = await createMetastore({ dataDirectory: `${set.path}/first` })
    const newer = `${set.archive}/${snapshotName(5000)}`
    await snapshotCommand('save', newer, `--endpoints=${server.endpoints[0]}`)
  }
  await writeFile(`${set.archive}/${snapshotName(6000)}`, 'damaged')
  expect(await restore(file, 'second')).toEqual(raisedTo(2_000_000_003))

  await copyFile(file, `${set.path}/copy.db`)
  const [, printed] = await restore(`${set.path}/copy.db`, 'third')
  expect(printed).toMatch(/\nrevision 1000000003\n.*--bump-revision 2000000000,/)
})

test('with read-only access, the token tells a late member from a second restore', async () => {
  await using set = await setUp()
  await writeFile(`${set.archive}/restores`, '')
  expect((await set.restoreMember('a1', ...to(3)))[1]).toMatch(
    /cannot record the parent.* --bump-revision 2000000000 /,
  )
  await addTimeline(set, await set.clusterIdOf('a1'), 1_000_000_020)
  const late = await set.restoreMember('b1', ...to(3))
  expect(late).toEqual(raisedTo(1_000_000_003))
  expect(late[1]).toContain('give every member a new --initial-cluster-token')
  const again = await set.restoreMember('a2', ...to(3), '--initial-cluster-token=new')
  expect(again).toEqual(raisedTo(2_000_000_003))
})

test('history is restored only if the revision is not bumped', async () => {
  await using set = await setUp()
  await set.cluster.segment(at(3000, operation.put('gone', '')))
  await set.cluster.segment(at(4000, operation.deleteRange('gone', '')))
  expect((await set.restore('bumped'))[1]).toContain('restored 1 change ')
  expect((await set.restore('whole', '--bump-revision', '0'))[1]).toContain('restored 4 changes ')
})

test('without a place to record the point, a cluster needs a fixed one', async () => {
  await using set = await setUp()
  await writeFile(`${set.archive}/restores`, '')
  for (const flags of [[], ['--to', '2000-01-01']]) {
    expect(await set.restoreMember('a', ...flags)).toEqual([
      1,
      expect.stringMatching(/give every member .* --to 3\n/),
    ])
  }
  expect(await set.restoreMember('a', '--to', '3')).toEqual([
    0,
    expect.stringContaining('revision 1000000003'),
  ])
})

test('a point that cannot be restored is an error that leaves nothing behind', async () => {
  await using set = await setUp()
  const damaged = await set.cluster.segment(put(3000))
  await set.cluster.segment(put(4000))
  await set.cluster.target.put(damaged, (await set.cluster.target.get(damaged)).subarray(0, -1))
  for (const [flags, last] of [
    [[], 3],
    [['--to', '6'], 5],
    [['--to', '2999-01-01'], 5],
  ] as const) {
    const advice = `the last point that can be restored is revision ${last} `
    expect(await set.restore('data', ...flags)).toEqual([1, expect.stringContaining(advice)])
  }
  expect(await set.restore('data', 'file.db')).toEqual([2, expect.stringContaining('not both')])
  expect(await snapshotCommand('restore', 'file.db', '--to', '3')).toEqual([
    2,
    expect.stringContaining('needs --from'),
  ])
  expect(await readdir(set.path)).toEqual(['archive'])
  const [, printed] = await set.restore(
    'data',
    '--to',
    '1970-01-01T00:00:01.5Z',
    '--bump-revision',
    '0',
  )
  expect(printed).toMatch(/restoring \[#+\] 100%.*\nrevision 2\n$/s)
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
  const [, printed] = await snapshotCommand(
    'restore',
    '--from',
    archive,
    '--data-dir',
    dataDirectory,
  )
  expect(printed).toMatch(/restored 1 record in 2 topics from .*archive/)
  await using server = await createMetastore({ dataDirectory })
  using client = new TopicsClient(server.endpoints[0] ?? '')
  expect(await client.read('kept', 0)).toEqual(['saved'])
  for (const partition of [0, 1]) expect(await client.append('replaced', partition, 'new')).toBe(0)
})
