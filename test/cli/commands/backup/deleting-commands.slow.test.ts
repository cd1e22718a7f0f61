import { mkdir, readdir, writeFile } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import {
  recoveredKey,
  timelineLineageKey,
  writeClaim,
  writeCurrent,
  writeLineage,
} from '../../../../src/archive/format/index.js'
import { openTarget } from '../../../../src/archive/target/index.js'
import { toHexId } from '../../../../src/base/ids.js'
import { deleteTimeline, planDeletion } from '../../../../src/extras/backup/delete-timeline.js'
import { encodeRecord } from '../../../../src/member/data-directory/member-record.js'
import { id, position, SampleArchive } from '../../../archive/format/sample-archive.js'
import { runLine } from '../../../support/run-command.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'

/** Timeline 1 has been passed over for 2, which is of another cluster. */
async function twoTimelines() {
  const archive = new SampleArchive()
  await archive.run('a', [1, 2, 3])
  const old = archive.base('a', 1)
  await archive.put(`${old.snapshot}.records`, Buffer.from('records'))
  await archive.run('b', [10, 12], { timeline: '2' })
  archive.base('b', 10, { timeline: '2', clusterId: 'd' })
  await writeCurrent(archive, { timeline: id('2'), passedOver: [id('1')] })
  return { archive, old }
}

async function onDisk({ files }: SampleArchive) {
  const { path, remove } = await temporaryFolder('deleting-commands')
  onTestFinished(remove)
  const target = await openTarget(join(path, 'backup'))
  for (const [key, bytes] of files) await target.put(key, bytes)
  const run = (line: string, answer?: Parameters<typeof runLine>[2]) =>
    runLine(
      `${line} --backup-key-file none`.replaceAll('~', path),
      {},
      answer,
      answer !== undefined,
    )
  const list = async () =>
    (await readdir(path, { recursive: true, withFileTypes: true }))
      .map(({ parentPath, name }) => relative(path, join(parentPath, name)))
      .sort()
  return { path, target, run, list }
}

const deletion = `snapshot delete ~/backup --timeline ${id('1')}`

test('snapshot delete shows an old timeline, asks, and deletes nothing else', async () => {
  const { archive, old } = await twoTimelines()
  const { run, list } = await onDisk(archive)
  const before = await list()
  expect((await run(`${deletion} --dry-run --yes`)).out).toContain(old.snapshot)
  expect((await run(deletion)).err).toContain('add --yes')
  expect((await run(deletion, 'n\n')).err).toContain(old.snapshot)
  expect(await list()).toEqual(before)
  expect(await run(deletion, 'y\n')).toMatchObject({ code: 0 })
  const isKept = (name: string) => !name.includes(id('1')) && !name.includes(old.snapshot)
  expect(await list()).toEqual(before.filter(isKept))
  expect((await run(`${deletion} --yes`)).err).toContain('has no timeline')
})

test('snapshot delete names a directory that does not exist', async () => {
  const { run } = await onDisk(new SampleArchive())
  expect((await run(`${deletion} --yes`)).err).toContain('backup: no such directory')
})

test('accept without a problem lists those that it takes', async () => {
  const [, known] = /use one of (.*)/.exec((await runLine('accept other', {})).err)
  const { err } = await runLine('accept', {})
  for (const name of known.split(', ')) expect(err).toContain(name)
})

test('snapshot delete keeps a timeline that becomes current while it asks', async () => {
  const { run, list, target } = await onDisk((await twoTimelines()).archive)
  const before = await list()
  const { err } = await run(deletion, async () => {
    await writeCurrent(target, { timeline: id('1'), passedOver: [id('2')] })
    return 'y\n'
  })
  expect(err).toContain('it is the current one')
  expect(await list()).toEqual(before)
})

test('no timeline is deleted while the choice is open, or about to change', async () => {
  const { archive } = await twoTimelines()
  await archive.run('c', [20], { timeline: '3' })
  expect((await planDeletion(archive, id('3'))).keys, 'without a base').toHaveLength(1)
  const lineage = { parent: id('2'), supersedes: [id('2')], startMs: position(20).timeMs }
  await writeLineage(archive, timelineLineageKey(id('3')), lineage)
  await expect(planDeletion(archive, id('3'))).rejects.toThrow('about to replace')
  await writeCurrent(archive, { timeline: id('1'), passedOver: [] })
  await expect(planDeletion(archive, id('2'))).rejects.toThrow('no single current timeline')
})

test.each(['shared', 'overwritten'])('a snapshot that is %s stays', async (how) => {
  const { archive, old } = await twoTimelines()
  if (how === 'overwritten') archive.flip(old.snapshot)
  else archive.base('c', 1, { timeline: '2', clusterId: 'd', database: Buffer.from('1 a 1') })
  expect((await planDeletion(archive, id('1'))).snapshots).toEqual([])
})

test('a deletion that stops at any file can be repeated', async () => {
  const remove = async (from: SampleArchive) =>
    deleteTimeline(from, await planDeletion(from, id('1')))
  const { archive: whole } = await twoTimelines()
  const order: string[] = []
  whole.before = (operation, name) => {
    if (operation === 'delete' && whole.files.has(name)) order.push(name)
  }
  await remove(whole)
  expect(order).toHaveLength(6)
  for (const last of order) {
    const { archive } = await twoTimelines()
    for (const name of order.slice(0, order.indexOf(last))) archive.files.delete(name)
    expect(await archive.restore()).toBe('[10] 11 12')
    await remove(archive)
    expect([...archive.files.keys()]).toEqual([...whole.files.keys()])
  }
})

/** A stopped member 2 of cluster 1. */
async function memberWith(markers: string[], archive = new SampleArchive()) {
  const site = await onDisk(archive)
  const data = join(site.path, 'data')
  await mkdir(data)
  const identity = { engine: 'level', clusterId: 1n, memberId: 2n, name: 'a', initialMembers: [] }
  await writeFile(join(data, 'member.json'), encodeRecord(identity as never, 'everything'))
  for (const marker of markers) await writeFile(join(data, marker.replace(/2$/, toHexId(2n))), '')
  const accept = (line: string, answer?: string) =>
    site.run(`accept ${line} --data-dir ~/data --backup-directory ~/backup`, answer)
  const removedBy = async (line: string, answer?: string) => {
    const before = await site.list()
    await accept(line, answer)
    const after = await site.list()
    return before.flatMap((name) => (after.includes(name) ? [] : name.replace(/0{15}/, '')))
  }
  return { accept, removedBy }
}

async function rehearsed(clusterId: bigint) {
  const archive = new SampleArchive()
  await archive.put(recoveredKey(clusterId), Buffer.from('mark'))
  const seed = { id: 'a', name: 'x', peerUrls: [], position: position(1), isDeliberate: false }
  await writeClaim(archive, { ...seed, clusterId, dateMs: 0, term: 1, replaces: [] })
  return archive
}

test('accept recovery-ignored shows the marks, asks, and deletes them', async () => {
  const { accept, removedBy } = await memberWith(['removed-2', 'superseded-2'], await rehearsed(1n))
  expect((await accept('recovery-ignored', 'n\n')).err).toContain('1-recovered')
  expect(await removedBy('recovery-ignored')).toEqual([])
  expect(await removedBy('recovery-ignored --dry-run --yes')).toEqual([])
  expect(await removedBy('recovery-ignored', 'y\n')).toEqual([
    'backup/continuous/1-recovered',
    'backup/continuous/recovery',
    'data/removed-2',
    'data/superseded-2',
  ])
  expect((await accept('recovery-ignored --yes')).err).toContain('neither')
})

test("it keeps an ordinary removal, and another cluster's recovery", async () => {
  const removed = await memberWith(['removed-2'], await rehearsed(1n))
  expect(await removed.removedBy('recovery-ignored --yes')).not.toContain('data/removed-2')
  const sharing = await memberWith(['superseded-2'], await rehearsed(3n))
  expect(await sharing.removedBy('recovery-ignored --yes')).toEqual(['data/superseded-2'])
})

test.each([
  ['data-lost', ['data/data-lost-2', 'data/joining-2']],
  ['bootstrap-mismatch', ['data/outvoted-2']],
  ['force-flag-ignored', ['data/forced-2']],
])('accept %s removes only its markers', async (problem, removed) => {
  const kinds = ['data-lost', 'joining', 'outvoted', 'forced', 'removed', 'overruled']
  const { accept, removedBy } = await memberWith(kinds.map((kind) => `${kind}-2`))
  expect(await removedBy(`${problem} --dry-run`)).toEqual([])
  expect(await removedBy(problem)).toEqual(removed)
  expect((await accept(problem)).err).toContain(`records no ${problem}`)
})

test('accept backup-missing removes its file once, and not in a dry run', async () => {
  const { accept, removedBy } = await memberWith(['backup-missing.json'])
  expect(await removedBy('backup-missing --dry-run')).toEqual([])
  expect(await removedBy('backup-missing')).toEqual(['data/backup-missing.json'])
  expect((await accept('backup-missing')).err).toContain('records no missing backup')
})

test('accept needs a known problem, and a continuous backup to choose in', async () => {
  const { run } = await onDisk(new SampleArchive())
  expect((await run('accept anything')).err).toContain('use one of backup-not-current')
  expect((await runLine('accept backup-not-current', {})).err).toContain('--backup-directory')
  const { err } = await run('accept backup-not-current --backup-directory ~/backup --dry-run')
  expect(err).toContain('has no continuous backup')
})
