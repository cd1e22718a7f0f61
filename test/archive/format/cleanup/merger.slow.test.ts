import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import * as v from 'valibot'
import { expect, test, vi } from 'vitest'
import { openHeader } from '../../../../src/archive/format/files/envelope.js'
import { decodeParts } from '../../../../src/archive/format/files/segment.js'
import {
  applyRetention,
  compressInline,
  encodeSegment,
  findDamagedSegments,
  findTip,
  Merger,
  type Point,
  planRestore,
  readCatalogue,
  readEntries,
} from '../../../../src/archive/format/index.js'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import { hourMs, id, position, range, SampleArchive } from '../sample-archive.js'

/** Writer `f` has no run, so that all runs are complete. */
function mergerOf(target: SampleArchive, { writer = 'f', graceMs = 0, batchSegments = 3 } = {}) {
  const clock = { ms: 0 }
  const problems: string[] = []
  const merger = new Merger({
    target,
    compress: compressInline,
    tuning: { batchSegments, graceMs, intervalMs: 0 },
    nowMs: () => clock.ms,
    onProblem: (problem) => problems.push(problem),
  })
  const step = (isFull = false) => merger.step({ timeline: id('1'), writer: id(writer) }, isFull)
  const finish = async (isFull = false) => {
    for (let steps = 0; await step(isFull); steps++) expect(steps).toBeLessThan(200)
  }
  return { step, finish, clock, problems }
}

const segmentKeys = ({ files }: SampleArchive) =>
  [...files.keys()].filter((key) => /seg$/.test(key))

/** The entries of each segment, such as `2-5`. */
const spans = (archive: SampleArchive) =>
  segmentKeys(archive)
    .sort()
    .map((key) => /\/0*(\d+)-0*(\d+)-/.exec(key.slice(12))?.slice(1).join('-'))
    .join(' ')

async function sample(last = 9) {
  const archive = new SampleArchive()
  archive.base('a', 1)
  return { archive, keys: await archive.run('a', range(1, last)) }
}

/** What the replay is given for each revision and hour, including positions and hashes. */
async function everyRestore(archive: SampleArchive, timeline?: string) {
  const catalogue = await readCatalogue(archive)
  const points: Point[] = range(0, 15).flatMap((at) => [
    { kind: 'revision', revision: at },
    { kind: 'time', timeMs: (at + 0.5) * hourMs },
  ])
  const read = async (point: Point) => {
    const plan = planRestore(catalogue, point, timeline)
    const segments: unknown[] = [plan.through]
    for await (const each of readEntries(archive, plan, plan.bases[0] ?? expect.fail())) {
      segments.push(each)
    }
    return segments
  }
  return Promise.all(points.map((point) => read(point).catch(String)))
}

test('a merged file is an ordinary segment with every entry and hash', async () => {
  const { archive } = await sample()
  await mergerOf(archive).finish()
  expect(spans(archive)).toBe('2-9')
  const [key = ''] = segmentKeys(archive)
  const bytes = await archive.get(key)
  const entries = decodeParts(key, bytes).flatMap((part) => part.entries)
  expect(entries.map(({ data }) => Number(data))).toEqual(range(2, 9))
  // 0.4.0 ignores the parts, and reads the hashes from the header.
  const { hashes } = openHeader('archiveSegment', { key, bytes }, v.any())
  expect(hashes.map(({ index }) => index)).toEqual(range(2, 9))
})

test.each([
  [{}, '2-6 7-9 10-14'],
  [{ 3: 9000, 4: 9001 }, '2-4 5-5 6-6 7-9 10-14'],
  [{ 10: 0.5, 11: 0.6 }, '2-6 7-9 10-10 11-14'],
  [{ 12: 10.5 }, '2-6 7-9 10-11 12-12 13-14'],
])('every point is restored as before, with the wrong hours %o', async (wrongHours, expected) => {
  const archive = Object.assign(new SampleArchive(), { wrongHours })
  archive.base('a', 1)
  archive.base('a', 7)
  await archive.run('a', [1, 2, 3, 4, 5, 6, 8, 9])
  await archive.run('b', range(9, 14), { parent: 'a' })
  const [before, tip] = [await everyRestore(archive), await findTip(archive, id('1'))]
  const { finish, clock } = mergerOf(archive, { graceMs: 1 })
  for (; clock.ms < 2; clock.ms++) {
    await finish()
    expect(await everyRestore(archive)).toEqual(before)
  }
  expect(spans(archive)).toBe(expected)
  expect(await findTip(archive, id('1'))).toEqual(tip)
})

test('an open run is merged in batches, and again when it is complete', async () => {
  const { archive } = await sample(3)
  const { finish } = mergerOf(archive, { writer: 'a' })
  await finish()
  expect(spans(archive)).toBe('2-2 3-3')
  await archive.run('a', range(1, 5))
  await finish()
  const all = await sample(9)
  for (const key of all.keys.slice(4)) await archive.put(key, await all.archive.get(key))
  await finish()
  expect(spans(archive)).toBe('2-5 6-9')
  await archive.run('a', [9, 10])
  await finish()
  expect(spans(archive)).toBe('2-9 10-10')
})

test('originals outlive a copy that listed them, unless the target is full', async () => {
  for (const isFull of [false, true]) {
    const { archive } = await sample(3)
    const { finish, clock } = mergerOf(archive, { graceMs: 10 })
    await finish()
    clock.ms = 9
    await finish()
    expect(spans(archive)).toBe('2-2 2-3 3-3')
    if (!isFull) clock.ms++
    await finish(isFull)
    expect(spans(archive)).toBe('2-3')
  }
})

test('a backlog is merged newest first, a bounded number of files at a time', async () => {
  const archive = new SampleArchive()
  for (const at of range(0, 39)) await archive.run('a', range(2 * at, 2 * at + 2))
  const { finish, clock } = mergerOf(archive, { graceMs: 1 })
  await finish()
  expect(segmentKeys(archive)).toHaveLength(80 + 32)
  expect(spans(archive)).toMatch(/^1-1 2-2 .* 79-80 80-80$/)
  for (clock.ms = 1; clock.ms < 3; clock.ms++) await finish()
  expect(segmentKeys(archive)).toHaveLength(40)
})

test('can be interrupted at any request, and finished by two members at once', async () => {
  for (let limit = 0, isDone = false; !isDone; limit++) {
    const { archive } = await sample(5)
    let requests = 0
    archive.before = () => {
      if (requests++ === limit) throw new Error('interrupted')
    }
    isDone = await mergerOf(archive)
      .finish()
      .then(
        () => true,
        () => false,
      )
    archive.before = () => {}
    expect(await archive.restore()).toBe('[1] 2 3 4 5')
    await Promise.all([mergerOf(archive).finish(), mergerOf(archive).finish()])
    expect(spans(archive)).toBe('2-5')
  }
})

test('merged segments that overlap in part are merged again', async () => {
  const { archive, keys } = await sample()
  const before = await everyRestore(archive)
  for (const left of [keys.slice(0, 5), keys.slice(3)]) {
    const other = await sample()
    for (const key of keys) if (!left.includes(key)) await other.archive.delete(key)
    await mergerOf(other.archive).finish()
    for (const [key, bytes] of other.archive.files) await archive.put(key, bytes)
  }
  for (const key of keys) await archive.delete(key)
  expect(spans(archive)).toBe('2-6 5-9')
  expect(await everyRestore(archive)).toEqual(before)
  await mergerOf(archive).finish()
  expect(spans(archive)).toBe('2-9')
  expect(await everyRestore(archive)).toEqual(before)
})

test('a damaged merged segment is bypassed and written again before anything is deleted', async () => {
  const { archive } = await sample(4)
  const { step, finish, problems } = mergerOf(archive)
  await step()
  archive.flip(segmentKeys(archive).at(-1))
  await step()
  expect([spans(archive), problems.length]).toEqual(['2-2 2-4 3-3 4-4', 1])
  expect(await archive.restore()).toBe('[1] 2 3 4')
  await finish()
  expect([spans(archive), await archive.restore()]).toEqual(['2-4', '[1] 2 3 4'])
})

test('damage, holes, large segments and other timelines stay as they are', async () => {
  const { archive, keys } = await sample(12)
  archive.flip(keys[2])
  await archive.delete(keys[5] ?? '')
  const [large] = decodeParts(keys[8] ?? '', await archive.get(keys[8] ?? ''))
  const entries = [{ index: 10, term: 1, data: randomBytes(2 ** 20) }]
  const { key, bytes } = await encodeSegment({ ...large, entries }, compressInline)
  await archive.put(key, bytes)
  await archive.run('c', range(20, 22), { timeline: '2' })
  const { finish, problems } = mergerOf(archive)
  await finish()
  expect(spans(archive)).toBe('2-3 4-4 5-6 8-9 10-10 11-12 21-21 22-22')
  expect(problems).toEqual([expect.stringContaining('is damaged')])
})

test('a merged segment holds at most 4 MiB', async () => {
  const archive = new SampleArchive()
  await archive.run('a', range(1, 6), { text: 'x'.repeat(2 ** 20) })
  await mergerOf(archive).finish()
  expect(spans(archive)).toBe('2-4 5-6')
})

test('merging stops on a target that denies deletion', async () => {
  const { archive } = await sample(3)
  await archive.run('a', range(3, 5))
  archive.before = (operation) => operation === 'delete' && expect.fail('denied')
  const { finish } = mergerOf(archive)
  for (const _ of range(1, 3)) await expect(finish()).rejects.toThrow('denied')
  expect(spans(archive)).toBe('2-2 3-3 4-4 4-5 5-5')
})

test('forks stay apart', async () => {
  const { archive } = await sample()
  await archive.run('b', [3, 4, 5], { parent: 'a', text: 'x' })
  const forks = async () => {
    const { timelines } = await readCatalogue(archive)
    return Promise.all(timelines.map(({ id }) => everyRestore(archive, id)))
  }
  const before = await forks()
  await mergerOf(archive).finish()
  expect([spans(archive), before.length]).toEqual(['2-9 4-5', 2])
  expect(await forks()).toEqual(before)
})

test.each([
  ['a restore', (archive) => archive.restore(), `[1] ${range(2, 20).join(' ')}`],
  ['a new writer', async (archive) => (await findTip(archive, id('1')))?.hasBase, true],
  [
    'a search for damage',
    async (archive) => {
      const [timeline = expect.fail()] = (await readCatalogue(archive)).timelines
      return findDamagedSegments(archive, timeline, timeline.periods[0] ?? expect.fail())
    },
    [],
  ],
])('%s is not misled by a merge after its listing', async (_, read, expected) => {
  const { archive } = await sample(20)
  const merged = (await sample(20)).archive
  await mergerOf(merged).finish()
  const get = archive.get.bind(archive)
  archive.get = (name, options) => {
    if (name.endsWith('.seg')) {
      archive.files.clear()
      for (const [key, bytes] of merged.files) archive.files.set(key, bytes)
    }
    return get(name, options)
  }
  expect(await read(archive)).toEqual(expected)
})

test('retention deletes the same entries during a merge', async () => {
  const { archive } = await sample(10)
  for (const index of [4, 6, 8, 10]) archive.base('a', index)
  const origin = { timeline: id('1'), writer: id('a') }
  const options = { target: archive, origin, retentionMs: 3 * hourMs, everyMs: 2 * hourMs }
  const retain = () => applyRetention({ ...options, nowMs: position(10).timeMs })
  await Promise.all([mergerOf(archive).finish(), retain()])
  await retain()
  expect([spans(archive), await archive.restore(8)]).toEqual(['6-7 8-9 10-10', '[6] 7 8'])
})

test('a merged segment of 0.5.0 is split into its originals', async () => {
  const { archive, keys } = await sample(4)
  const key = keys[2]?.replace(/4-(0+4-)/, '2-$1') ?? ''
  const bytes = readFileSync(new URL('../fixtures/merged-1.seg', import.meta.url))
  const originals = keys.map(async (each) => decodeParts(each, await archive.get(each)))
  expect(decodeParts(key, bytes)).toEqual((await Promise.all(originals)).flat())
})

test('a segment that no key opens is not damaged, and is merged once the key is back', async () => {
  const { archive } = await sample(4)
  const { finish, problems } = mergerOf(archive)
  const get = archive.get.bind(archive)
  const locked = vi
    .spyOn(archive, 'get')
    .mockImplementation((name, options) =>
      name.endsWith('.seg') ? Promise.reject(new MetastoreError('backup-key')) : get(name, options),
    )
  await expect(finish()).rejects.toMatchObject({ code: 'backup-key' })
  locked.mockRestore()
  await finish()
  expect([spans(archive), problems]).toEqual(['2-4', []])
})
