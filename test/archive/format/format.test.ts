import { brotliCompressSync, crc32 } from 'node:zlib'
import { describe, expect, test, vi } from 'vitest'
import { decodeApplyState } from '../../../src/archive/format/files/manifests.js'
import { runFolder } from '../../../src/archive/format/files/names.js'
import { decodeParts } from '../../../src/archive/format/files/segment.js'
import {
  applyRetention,
  compressInThreadPool,
  decodeBase,
  decodeRun,
  encodeSegment,
  findExpired,
  findTip,
  listBaseSnapshots,
  planRestore,
  readCatalogue,
  snapshotDateMs,
  snapshotName,
} from '../../../src/archive/format/index.js'
import { Command, CommandHeader } from '../../../src/wire/index.js'
import { hourMs, id, position, range, SampleArchive } from './sample-archive.js'

const atHour = (hour: number) => ({ kind: 'time' as const, timeMs: hour * hourMs })
const code = (code) => expect.objectContaining({ code })

describe('files', () => {
  const segment = {
    run: { timeline: id('1'), writer: id('a'), afterIndex: 1 },
    after: position(1),
    last: position(3),
    entries: ['', 'put'].map((text, at) => ({ index: 2 + at, term: 1, data: Buffer.from(text) })),
    hashes: [{ kind: 'keys' as const, index: 2, revision: 2, compactRevision: -1, hash: 7 }],
  }

  test('a segment round-trips', async () => {
    const { key, bytes } = await encodeSegment(segment, compressInThreadPool)
    expect(decodeParts(key, bytes)).toEqual([segment])
  })

  test('a segment cannot inflate beyond its declared size', async () => {
    const { key, bytes } = await encodeSegment(segment, () => brotliCompressSync(Buffer.alloc(1e5)))
    expect(() => decodeParts(key, bytes)).toThrow(/damaged.*larger than 23 bytes/)
  })

  test.each([
    ['.seg', decodeParts],
    ['/run', decodeRun],
    ['.base', decodeApplyState],
  ])('%s: damage, another name and a newer version are told apart', async (suffix, decode) => {
    const archive = new SampleArchive()
    archive.base('a', 1)
    await archive.run('a', [1, 3])
    const [key, bytes] = [...archive.files].find(([key]) => key.endsWith(suffix)) ?? expect.fail()
    const outcome = (bytes: Buffer, name = key) => {
      try {
        return decode(name, bytes) && 'accepted'
      } catch (error) {
        return (error as { code: string }).code
      }
    }
    const damaged = range(0, bytes.length - 1).flatMap((at) => [
      bytes.subarray(0, at),
      Buffer.from(bytes.map((byte, offset) => (offset === at ? byte ^ 2 : byte))),
    ])
    expect(new Set(damaged.map((each) => outcome(each)))).toEqual(new Set(['data-corrupt']))
    expect(() => decode(key.replace(id('a'), id('b')), bytes)).toThrow('renamed, or copied')
    bytes.writeUInt32LE(2, 8)
    bytes.writeUInt32LE(crc32(bytes.subarray(0, 12)), 12)
    expect(outcome(bytes)).toBe('program-too-old')
    expect(() => decode(key, bytes)).toThrow('format 2, and this release reads up to 1')
  })
})

describe('the catalogue', () => {
  test('plans the latest state, a revision and a time from the nearest base', async () => {
    const archive = new SampleArchive()
    archive.base('a', 2)
    archive.base('a', 5)
    await archive.run('a', [1, 3, 4, 6])
    await archive.run('b', [6, 7, 9], { parent: 'a' })
    for (const name of ['notes', 'continuous/x/run', 'continuous/x.base', snapshotName(0)]) {
      archive.files.set(name, Buffer.of(1))
    }
    expect(await archive.restore()).toBe('[5] 6 7 8 9')
    expect(await archive.restore(2)).toBe('[2]')
    expect(await archive.restore(4)).toBe('[2] 3 4')
    expect(await archive.restore(5)).toBe('[2] 3 4 5 6')
    expect(await archive.restore(atHour(6.5))).toBe('[5] 6 7')
    expect(await archive.restore(atHour(99))).toBe('[5] 6 7 8 9')
    await expect(archive.restore(1)).rejects.toThrow(
      'first point that can be restored is revision 2',
    )
    await expect(archive.restore(atHour(1))).rejects.toEqual(code('time-not-recorded'))
    await expect(archive.restore(10)).rejects.toThrow(
      'last point that can be restored is revision 9',
    )
    const catalogue = await readCatalogue(archive)
    expect(catalogue).toMatchObject({ snapshots: [{ dateMs: 0 }], problems: [] })
    const { bases } = planRestore(catalogue, { kind: 'latest' })
    expect(bases.map(({ position }) => position.index)).toEqual([5, 2])
  })

  test.each([
    [
      'segment',
      async (archive) => archive.run('a', [4, 5, 6]).then(([key]) => archive.delete(key)),
    ],
    ['run', (archive) => archive.run('a', [6, 7])],
    ['last segment, by an empty run', (archive) => archive.run('b', [5], { parent: 'a' })],
  ])('detects a missing %s', async (_, write) => {
    const archive = new SampleArchive()
    archive.base('a', 2)
    await archive.run('a', [2, 4])
    await write(archive)
    const message = /has a gap.*can be restored is revision 4 \(1970-01-01T04:00:00.000Z\)$/
    for (const point of [undefined, 5, atHour(4.5)]) {
      await expect(archive.restore(point)).rejects.toThrow(message)
    }
    expect(await archive.restore(4)).toBe('[2] 3 4')
    expect(await archive.restore(atHour(4))).toBe('[2] 3 4')
  })

  test('a first revision without a time does not precede every time', async () => {
    const archive = new SampleArchive()
    archive.wrongHours = { 1: 0 }
    archive.base('a', 1)
    await archive.run('a', [1, 2, 3])
    await expect(archive.restore(atHour(0.5))).rejects.toThrow(
      'first point that can be restored is revision 1 (1970-01-01T01:00:00.000Z)',
    )
    expect(await archive.restore(atHour(1))).toBe('[1] 2')
    expect(await archive.restore(1)).toBe('[1]')
  })

  test('a clock glitch does not cut a plan short, or mislead it', async () => {
    const archive = new SampleArchive()
    archive.wrongHours = { 3: 9000, 4: 9001, 8: 0.5 }
    archive.base('a', 1)
    archive.base('a', 8, { hour: 0.5 })
    await archive.run('a', range(1, 4))
    await archive.run('a', range(4, 9))
    expect(await archive.restore(atHour(5.5))).toBe('[1] 2 3 4 5 6')
    expect(await archive.restore(atHour(4.5))).toBe('[1] 2 3 4 5')
    expect(await archive.restore(atHour(1.5))).toBe('[1] 2')
  })

  test('a later base starts a new period', async () => {
    const archive = new SampleArchive()
    archive.base('a', 2)
    await archive.run('a', [2, 4])
    archive.base('b', 7)
    expect(await findTip(archive, id('1'))).toMatchObject({ position: position(4), hasBase: true })
    await archive.run('b', [7])
    expect(await findTip(archive, id('1'))).toMatchObject({ position: position(7), hasBase: true })
    expect(await archive.periods()).toEqual(['2-4 7-7'])
    expect(await archive.restore()).toBe('[7]')
    await expect(archive.restore(6)).rejects.toThrow(/is revision 4 .* next is revision 7/)
  })

  test('a damaged segment is an error only for the points that need it', async () => {
    const archive = new SampleArchive()
    archive.base('a', 1)
    const keys = await archive.run('a', [1, 2, 3, 4])
    archive.flip(keys[1])
    await expect(archive.restore()).rejects.toThrow(/\.seg is damaged.* is revision 2 /)
    expect(await archive.restore(2)).toBe('[1] 2')
  })

  test('an older base replaces one whose manifest is damaged or snapshot missing', async () => {
    const archive = new SampleArchive()
    archive.base('a', 1)
    archive.flip(archive.base('a', 2).key, 40)
    archive.files.delete(archive.base('a', 3).snapshot)
    await archive.run('a', [1, 4])
    expect(await archive.restore()).toBe('[1] 2 3 4')
    expect((await readCatalogue(archive)).problems).toHaveLength(2)
    expect((await listBaseSnapshots(archive)).size).toBe(3)
  })

  test('two writers of the same entries are one history, and cover for each other', async () => {
    const archive = new SampleArchive()
    archive.base('a', 1)
    const keys = await archive.run('a', [1, 2, 4, 7])
    await archive.run('b', [2, 3, 5, 6], { parent: 'a' })
    archive.flip(keys[1])
    expect(await archive.periods()).toEqual(['1-7'])
    expect(await archive.restore()).toBe('[1] 2 3 4 5 6 7')
    const tip = { writer: id('a'), entry: { index: 7 }, hasBase: true }
    expect(await findTip(archive, id('1'))).toMatchObject(tip)
  })

  test('a writer that cannot be compared covers for nothing', async () => {
    const archive = new SampleArchive()
    archive.base('a', 1)
    const keys = await archive.run('a', [1, 2, 4, 5])
    await archive.run('b', [2, 4], { parent: 'a', text: 'x' })
    archive.flip(keys[1])
    await expect(archive.restore()).rejects.toThrow(/damaged.* is revision 2 /)
  })

  test('a fork must be chosen, and never borrows from the other', async () => {
    const archive = new SampleArchive()
    archive.base('a', 1)
    await archive.run('a', [1, 3, 6])
    await archive.run('b', [2, 4], { parent: 'a', text: 'x' })
    await archive.run('c', [4, 5], { parent: 'b', text: 'x' })
    const [a, b] = ['a', 'b'].map((writer) => `${id('1')}.${id(writer)}`)
    await expect(archive.restore()).rejects.toThrow(new RegExp(`--timeline:\n  ${a} .*\n  ${b} `))
    expect(await archive.restore(undefined, a)).toBe('[1] 2 3 4 5 6')
    expect(await archive.restore(undefined, b)).toBe('[1] 2 x3 x4 x5')
  })

  test("one writer's stand-ins are no fork of another's entries", async () => {
    const archive = new SampleArchive()
    archive.base('a', 1)
    const encode = (header) =>
      Command.encode(Command.create({ header: CommandHeader.create(header) }))
    await archive.run('a', [1, 3, 6], { data: encode({ user: 'ann' }) })
    await archive.run('b', [2, 4], { parent: 'a', data: encode({ changedNothing: true }) })
    expect((await readCatalogue(archive)).timelines).toHaveLength(1)
  })

  test('a timeline must be chosen unless only one holds the point', async () => {
    const archive = new SampleArchive()
    await expect(archive.restore()).rejects.toEqual(code('backup-not-found'))
    archive.base('a', 1)
    await archive.run('a', [1, 2])
    archive.base('b', 8, { timeline: '2' })
    for (const point of [undefined, atHour(9), 5]) {
      await expect(archive.restore(point)).rejects.toThrow('choose one with --timeline')
    }
    await expect(archive.restore(2, '3')).rejects.toThrow('no timeline "3"')
    expect([await archive.restore(2), await archive.restore(atHour(3))]).toEqual(['[1] 2', '[1] 2'])
    expect(await archive.restore(undefined, '22')).toBe('[8]')
  })

  test('a listing that misses a segment being written shows no gap', async () => {
    const archive = new SampleArchive()
    archive.base('a', 1)
    const [, key = ''] = await archive.run('a', [1, 2, 3, 4])
    const bytes = await archive.get(key)
    archive.files.delete(key)
    let listings = 0
    archive.before = (_, name) => name === 'continuous' && listings++ && archive.put(key, bytes)
    expect(await archive.periods()).toEqual(['1-4'])
  })

  test('the tip has no base if its snapshot or a segment after it is gone', async () => {
    const archive = new SampleArchive()
    const { snapshot } = archive.base('a', 1)
    const [key = ''] = await archive.run('a', [1, 2, 3])
    for (const name of [snapshot, key]) {
      const bytes = await archive.get(name)
      await archive.delete(name)
      expect(await findTip(archive, id('1'))).toMatchObject({ hasBase: false })
      await archive.put(name, bytes)
    }
  })
})

describe('retention', () => {
  const folderOf = (writer: string, afterIndex: number) =>
    runFolder({ timeline: id('1'), writer: id(writer), afterIndex })
  const retain = (target: SampleArchive, { hour = 10, writer = 'b', signal } = {}) =>
    applyRetention({
      target,
      origin: { timeline: id('1'), writer: id(writer) },
      retentionMs: 3 * hourMs,
      everyMs: 2 * hourMs,
      nowMs: hour * hourMs,
      signal,
    })

  /** A base every two hours from 2 to 10, and a takeover at 5. */
  async function sample() {
    const archive = new SampleArchive()
    const bases = [2, 4, 6, 8, 10].map((index) => archive.base(index < 5 ? 'a' : 'b', index))
    await archive.run('a', range(2, 5))
    await archive.run('b', range(5, 10), { parent: 'a' })
    return { archive, snapshots: bases.map(({ snapshot }) => snapshot), bases }
  }

  test('keeps the base from which the whole window can be restored', async () => {
    const { archive, snapshots } = await sample()
    for (const name of snapshots) archive.files.set(`${name}.records`, Buffer.of(1))
    expect(await retain(archive)).toEqual({
      snapshots: snapshots.slice(0, 2),
      segments: 3,
      damaged: [],
    })
    expect(await archive.periods()).toEqual(['6-10'])
    expect(await archive.restore(atHour(7))).toBe('[6] 7 8')
    expect([...archive.files.keys()].filter((key) => /aaaa|T0[24]/.test(key))).toEqual([])
  })

  test('deletes nothing that only a damaged base covers', async () => {
    const { archive, snapshots, bases } = await sample()
    archive.flip(snapshots[2], 0)
    archive.flip(bases[1]?.key)
    expect(await retain(archive)).toMatchObject({
      snapshots: [],
      segments: 0,
      damaged: { length: 2 },
    })
  })

  test('can be interrupted at any step, and run by two members at once', async () => {
    const { archive: whole } = await sample()
    await retain(whole)
    for (const step of range(0, 8)) {
      const { archive } = await sample()
      let deletes = 0
      archive.before = (operation) => {
        if (operation === 'delete' && deletes++ === step) throw new Error('interrupted')
      }
      await expect(retain(archive)).rejects.toThrow('interrupted')
      expect(await readCatalogue(archive)).toMatchObject({
        timelines: [{ gaps: [] }],
        problems: [],
      })
      await Promise.all([retain(archive), retain(archive)])
      expect([...archive.files.keys()]).toEqual([...whole.files.keys()])
    }
  })

  test('a clock that jumps ages the archive by one interval at most', async () => {
    const { archive } = await sample()
    await retain(archive, { hour: 0 })
    expect(await archive.periods()).toEqual(['2-10'])
    await retain(archive, { hour: 9000 })
    expect(await archive.periods()).toEqual(['6-10'])
    await archive.run('b', [10, 11])
    archive.base('b', 11, { hour: 9000 })
    await retain(archive, { hour: 9000 })
    expect(await archive.periods()).toEqual(['8-11'])
  })

  test("leaves other timelines' and people's files, and the last topic records", async () => {
    const { archive, snapshots } = await sample()
    archive.base('c', 1, { timeline: '2' })
    const folder = folderOf('a', 2)
    const foreign = [
      ...(await archive.run('c', [1, 2], { timeline: '2' })),
      snapshotName(hourMs),
      `${snapshots[1]}.records`,
    ]
    for (const name of [
      snapshots[0],
      snapshotName(0),
      `${folder}/notes`,
      `${snapshots[1]}.records`,
    ]) {
      archive.files.set(name ?? '', Buffer.from('mine'))
      foreign.push(name ?? '')
    }
    expect(await retain(archive)).toMatchObject({ snapshots: [], segments: 3 })
    expect(foreign.filter((name) => !archive.files.has(name))).toEqual([])
  })

  test("keeps the last topic records even if a fork's base has some", async () => {
    const { archive, snapshots } = await sample()
    await archive.run('c', [3, 5], { parent: 'a', text: 'x' })
    const own = [snapshots[2], `${snapshots[2]}.records`]
    const { snapshot } = archive.base('c', 5)
    for (const name of [own[1], `${snapshot}.records`]) archive.files.set(name, Buffer.of(1))
    await archive.run('b', [10, 12], { parent: 'a' })
    archive.base('b', 12)
    await retain(archive, { hour: 12 })
    expect(own.filter((name) => !archive.files.has(name))).toEqual([])
  })

  test('leaves a fork, and the history that it shares', async () => {
    const { archive } = await sample()
    await archive.run('c', [3, 5], { parent: 'a', text: 'x' })
    await retain(archive)
    expect(await archive.restore(undefined, `${id('1')}.${id('c')}`)).toBe('[2] 3 x4 x5')
  })

  test('leaves a live clone that is far behind in the log', async () => {
    const { archive } = await sample()
    const { snapshot, key } = archive.base('c', 1, { hour: 9 })
    await retain(archive)
    expect(decodeBase(key, await archive.get(key)).snapshot).toBe(snapshot)
    expect(archive.files.has(snapshot)).toBe(true)
  })

  test('keeps a segment that spans the anchor, and its run', async () => {
    const archive = new SampleArchive()
    for (const index of [2, 4, 6, 8, 10]) archive.base(index < 8 ? 'a' : 'b', index)
    await archive.run('a', [2, 4, 7])
    await archive.run('b', range(7, 10), { parent: 'a' })
    expect(await retain(archive)).toMatchObject({ segments: 1 })
    expect(await archive.periods()).toEqual(['6-10'])
    expect(await archive.restore(7)).toMatch(/^\[6\] 7/)
    expect(await archive.list(folderOf('a', 2))).toHaveLength(2)
  })

  test('a base whose snapshot is missing is no anchor', async () => {
    const { archive, snapshots } = await sample()
    archive.files.delete(snapshots[2])
    expect(await retain(archive)).toEqual({ snapshots: [snapshots[0]], segments: 1, damaged: [] })
  })

  test('a failed download is not reported as damage', async () => {
    const { archive } = await sample()
    archive.stream = () => {
      throw new Error('offline')
    }
    await expect(retain(archive)).rejects.toThrow('offline')
  })

  test('a member that has written nothing deletes nothing', async () => {
    const { archive } = await sample()
    expect(await retain(archive, { writer: 'f' })).toEqual({
      snapshots: [],
      segments: 0,
      damaged: [],
    })
  })

  test('a fork does not apply retention to the other history', async () => {
    const { archive } = await sample()
    await archive.run('c', [3, 5], { parent: 'a', text: 'x' })
    expect(await retain(archive, { writer: 'c' })).toMatchObject({ snapshots: [], segments: 0 })
  })

  test('beside a fork, keeps only the shared segments and the last one that differs', async () => {
    const archive = new SampleArchive()
    for (const index of [1, 6, 8, 10]) archive.base('b', index)
    const segments = await archive.run('b', range(1, 10))
    await archive.run('c', [2, 4], { parent: 'b', text: 'x' })
    await retain(archive)
    expect(range(2, 10).filter((_, at) => !archive.files.has(segments[at]))).toEqual([3, 5])
  })

  test('keeps a snapshot that another manifest also names', async () => {
    const { archive, snapshots } = await sample()
    const bytes = await archive.get(snapshots[0])
    archive.base('c', 2, { timeline: '2', database: bytes.subarray(0, -32) })
    expect(await retain(archive)).toMatchObject({ snapshots: [snapshots[1]] })
  })

  test("keeps the manifest of the caller's last run, even without segments", async () => {
    const { archive } = await sample()
    await retain(archive, { writer: 'a' })
    expect(await archive.list(folderOf('a', 2))).toHaveLength(1)
  })

  test('deletes the temporary files of expired segments', async () => {
    const { archive } = await sample()
    const [key] = await archive.run('a', range(2, 5))
    await archive.put(`${key}.12ab.part`, Buffer.of())
    await retain(archive)
    expect(await archive.list(folderOf('a', 2))).toEqual([])
  })

  test.each([
    ['an earlier writer that is no ancestor', 'c', 1],
    ['an ancestor whose clock was ahead', 'a', 9],
  ])('does not mistake %s for a clone', async (_, writer, hour) => {
    const { archive } = await sample()
    archive.base(writer, 1, { hour })
    await retain(archive)
    expect(await archive.periods()).toEqual(['6-10'])
  })

  test('its signal aborts any deletion in progress', async () => {
    const abortDeletion = async (place: number) => {
      const { archive, snapshots } = await sample()
      for (const name of snapshots) archive.files.set(`${name}.records`, Buffer.of(1))
      const closing = new AbortController()
      const reasons = []
      vi.spyOn(archive, 'delete').mockImplementation(async (name, { signal }) => {
        if (reasons.length === place) closing.abort('closed')
        reasons.push(signal?.reason)
        archive.files.delete(name)
      })
      await retain(archive, { signal: closing.signal })
      return reasons
    }
    const { length } = await abortDeletion(-1)
    expect(length).toBeGreaterThan(2)
    for (let place = 0; place < length; place++) {
      expect((await abortDeletion(place))[place]).toBe('closed')
    }
  })

  test.each([
    [1, false, 'abc'],
    [1, true, 'bc'],
    [5, false, ''],
  ])('by count %i, keeping the last records: %s', async (count, keepsLastRecords, expected) => {
    const snapshots = [...'abcd'].map((snapshot) => ({ snapshot }))
    // Records are useless without their snapshot.
    const files = new Set(['a', 'a.records', 'b.records', 'c', 'd'])
    const { expired } = await findExpired(snapshots, { rule: { count }, files, keepsLastRecords })
    expect(expired.map(({ snapshot }) => snapshot).join('')).toBe(expected)
  })

  test('keeps the 30 days that init promises, in at most 32 daily snapshots', async () => {
    const everyMs = 24 * hourMs
    const retentionMs = 30 * everyMs
    const options = { files: new Set<string>(), keepsLastRecords: false }
    let kept: { snapshot: string }[] = []
    for (let nowMs = everyMs; nowMs < 90 * everyMs; nowMs += everyMs + 1000) {
      kept.push({ snapshot: snapshotName(nowMs) })
      expect(kept.length).toBeLessThanOrEqual(32)
      const rule = { retentionMs, everyMs, nowMs, isIntact: async () => true }
      const { expired } = await findExpired(kept, { ...options, rule })
      kept = kept.slice(expired.length)
      const oldestMs = snapshotDateMs(kept[0].snapshot)
      expect(oldestMs).toBeLessThanOrEqual(Math.max(everyMs, nowMs - retentionMs))
    }
  })
})
