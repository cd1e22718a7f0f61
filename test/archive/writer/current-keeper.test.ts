import { readFileSync } from 'node:fs'
import { setImmediate } from 'node:timers/promises'
import { expect, test, vi } from 'vitest'
import {
  type Catalogue,
  currentKey,
  encodeMemberList,
  readCatalogue,
  readCurrent,
  readLineage,
  timelineLineageKey,
  writeCurrent,
  writeLineage,
} from '../../../src/archive/format/index.js'
import { CurrentKeeper, restorableTimeline, rivalsOf } from '../../../src/archive/writer/index.js'
import { recordLineage } from '../../../src/archive/writer/record-lineage.js'
import { chooseStartingPoint } from '../../../src/archive/writer/starting-point.js'
import { chooseRunningTimeline } from '../../../src/extras/backup/choose-timeline.js'
import { readArchive } from '../../../src/extras/backup/read-archive.js'
import { recordParent } from '../../../src/extras/backup/restore/restore-parent.js'
import { clusterFlags, configurationOf } from '../../sim/world/machine.js'
import { hourMs, id, position, SampleArchive } from '../format/sample-archive.js'

const { signal } = new AbortController()
const atHour = (hour: number) => ({ kind: 'time' as const, timeMs: hour * hourMs })
const urlOf = (host: string) => `http://${host}:2380`

function forkAt(hour: number) {
  const parent = { clusterId: 1n, origins: [], memberIds: [], end: position(3) }
  return { id: id('f'), dateMs: hour * hourMs, revision: 4, parent, givenUp: [], replaces: [] }
}

class Archive extends SampleArchive {
  locate = () => 's3://bucket'
  /** When the next cluster was restored, and when its data was last recovered. */
  hours: { restored?: number; forked?: number } = {}

  /** Adds a timeline of two hours, and returns the check of its writer. */
  async begin(timeline: string, hour: number, how = 'empty', hosts = 'a', hasBase = true) {
    const catalogue = await readCatalogue(this)
    const { timelines } = catalogue
    const members = [...hosts].map((name) => ({
      id: 1n,
      name,
      peerUrls: [urlOf(name)],
      isLearner: false,
    }))
    const { restored = hour, forked } = this.hours
    const created = {
      ancestry: forked === undefined ? [] : [forkAt(forked)],
      next: id(timeline),
      existing: ['forced', 'copied'].includes(how) ? [{ timeline: id('1') }] : [],
      listed: new Set(timelines.map((each) => each.id)),
      restored: { clusterId: 1n, revision: how === 'empty' ? 0 : hour },
      isForced: how === 'forced',
      lastWriteMs: this.position(hour).timeMs,
    }
    if (how === 'automatic' || how === 'manual') {
      const options = { target: this, isAutomatic: how === 'automatic' }
      await recordParent(options, catalogue, timelines.at(-1), created.restored, restored * hourMs)
    }
    await recordLineage({ target: this, dateMs: () => hour * hourMs }, created, signal)
    const { key, bytes } = encodeMemberList(
      { timeline: id(timeline), writer: id('a'), index: hour },
      members,
    )
    await this.put(key, bytes)
    await this.run('a', [hour, hour + 2], { timeline })
    if (hasBase) this.base('a', hour, { timeline })
    return this.writer(timeline)
  }

  /** A new process. Its check returns the timeline that is in its way. */
  writer(timeline: string) {
    const keeper = new CurrentKeeper(this, id(timeline), { nowMs: () => 0 })
    let catalogue: Catalogue
    return async () => {
      if (await keeper.look()) {
        await keeper.settle(await readCatalogue(this))
        catalogue = await readCatalogue(this)
      }
      const own = restorableTimeline(catalogue, id(timeline))
      return own && rivalsOf(catalogue, own).at(-1)?.id[0]
    }
  }

  /** What `--restore-if-empty` finds. */
  read() {
    const configuration = configurationOf([...clusterFlags('a', ['a']), '--backup-directory=/b'])
    return readArchive({ configuration, environment: {} }, this, signal)
  }

  async found() {
    const { source, facts } = await this.read()
    return source?.timeline.id[0] ?? facts.kind
  }

  drop({ snapshot, key }) {
    for (const name of [snapshot, key]) this.files.delete(name)
  }
}

async function withSecond(how: string, hosts = 'a') {
  const archive = new Archive()
  const first = await archive.begin('1', 1)
  await first()
  return { archive, first, second: await archive.begin('2', 10, how, hosts) }
}

test.each(['a', 'b'])('an automatic restore on %s becomes current', async (host) => {
  const { archive, second } = await withSecond('automatic', host)
  expect(await archive.found(), 'before the record has moved').toBe('unusable')
  expect([await second(), await archive.found()]).toEqual([undefined, '2'])
  expect(await archive.restore(atHour(15))).toBe('[10] 11 12')
  expect(await archive.restore(atHour(5))).toBe('[1] 2 3')
})

/** The first cluster ends at hour 3. The second reaches the archive only at hour 10. */
async function withLateWriter(how: string, hours: Archive['hours'], lastWriteHour = 8) {
  const archive = new Archive()
  await archive.begin('1', 1)
  archive.hours = hours
  archive.wrongHours = { 10: lastWriteHour }
  await archive.begin('2', 10, how)
  await writeCurrent(archive, { timeline: id('2'), passedOver: [id('1')] })
  return archive
}

test.each([
  ['forced', { forked: 6 }],
  ['automatic', { restored: 6 }],
  ['automatic', { restored: 6, forked: 0.5 }],
  ['manual', { restored: 6 }],
  ['manual', { restored: 4, forked: 6 }],
])('a cluster from %s data has the times before its first snapshot: %j', async (how, hours) => {
  const archive = await withLateWriter(how, hours)
  expect(await archive.restore(atHour(9))).toBe('[10] 11 12')
  await expect(archive.restore(atHour(7))).rejects.toMatchObject({ code: 'time-not-recorded' })
  expect(await archive.restore(atHour(7), '1')).toBe('[1] 2 3')
  expect(await archive.restore(atHour(5))).toBe('[1] 2 3')
})

test.each([0.5, 2])(
  'a recovery dated hour %d takes no time from a timeline that went on',
  async (forked) => {
    const archive = await withLateWriter('forced', { forked })
    for (const hour of [2.5, 5]) expect(await archive.restore(atHour(hour))).toBe('[1] 2 3')
  },
)

test('without a write, a recovery takes the times after it, but a prepared restore does not', async () => {
  const recovered = await withLateWriter('forced', { forked: 6 }, 2)
  expect(await recovered.restore(atHour(7))).toBe('[10] 11 12')
  const restored = await withLateWriter('manual', { restored: 6 }, 2)
  expect(await restored.restore(atHour(7))).toBe('[1] 2 3')
})

const others = ['empty', 'copied', 'forced', 'manual', 'unrecorded']

test.each(others)(
  'a cluster from %s data is current only once the record is deleted',
  async (how) => {
    const { archive, second } = await withSecond(how)
    expect([await second(), await archive.found()]).toEqual(['1', 'unusable'])
    await expect(archive.restore()).rejects.toThrow('choose one with --timeline')
    expect(await archive.restore(undefined, '2')).toBe('[10] 11 12')
    const list = vi.spyOn(archive, 'list')
    expect(await second()).toBe('1')
    expect(list).not.toHaveBeenCalled()
    await archive.delete(currentKey)
    expect([await second(), await archive.found()]).toEqual([undefined, '2'])
  },
)

/** Runs `accept`. Each of its pauses runs `meanwhile`. */
function accept(archive: Archive, meanwhile: () => Promise<unknown>, options = {}) {
  let nowMs = 0
  const clock = {
    nowMs: () => nowMs,
    schedule(ms: number, fire: () => void) {
      nowMs += 20 * ms
      void meanwhile().then(fire)
      return { cancel() {} }
    },
  }
  return chooseRunningTimeline(archive, clock as never, options)
}

test.each(['1', '2'])('accept chooses the running timeline %s', async (running) => {
  const { archive, first, second } = await withSecond('copied')
  await second()
  await first()
  const writer = running === '1' ? first : second
  expect(await accept(archive, writer)).toMatchObject({ id: id(running) })
  expect([await writer(), await archive.found()]).toEqual([undefined, running])
  expect(await accept(archive, writer), 'again').toMatchObject({ id: id(running) })
})

test('accept leaves the choice as it was if it is killed, times out or is declined', async () => {
  const { archive, first, second } = await withSecond('copied')
  await second()
  await first()
  await accept(archive, first)
  const before = await readCurrent(archive)
  const killed = new Archive()
  const copy = async () => {
    for (const [key, bytes] of archive.files) killed.files.set(key, bytes)
  }
  await expect(accept(archive, copy)).rejects.toThrow('no running cluster')
  expect(await readCurrent(archive)).toEqual(before)
  expect(await killed.found()).toBe('1')
  const later = killed.writer('2')
  expect([await later(), await later(), await killed.found()]).toEqual(['1', '1', '1'])
  await expect(accept(archive, archive.writer('2'))).rejects.toThrow('had not reported')
  expect(await readCurrent(archive)).toEqual(before)
})

test('accept fails if a further timeline appears, and a dry run writes nothing', async () => {
  const { archive, second } = await withSecond('copied')
  await second()
  const files = new Map(archive.files)
  expect(await accept(archive, second, { isDryRun: true })).toBeUndefined()
  expect(archive.files).toEqual(files)
  const meanwhile = () => second().then(() => archive.begin('3', 20))
  await expect(accept(archive, meanwhile)).rejects.toThrow('had not reported')
})

test.each(others)('the holder reports a cluster from %s data until it is chosen', async (how) => {
  const { archive, first, second } = await withSecond(how)
  await second()
  expect([await first(), await archive.found()]).toEqual(['2', 'unusable'])
  expect(await readCurrent(archive)).toEqual({ timeline: id('1'), passedOver: [] })
  await archive.delete(currentKey)
  expect([await first(), await archive.writer('2')()]).toEqual([undefined, '1'])
  expect(await archive.restore()).toBe('[1] 2 3')
})

test('a restore from an unrelated timeline leaves the earlier times to the one that was current', async () => {
  const { archive } = await withSecond('empty')
  const third = await archive.begin('3', 20, 'manual')
  await third()
  await accept(archive, third)
  expect(await archive.restore(atHour(5))).toBe('[1] 2 3')
})

test.each([
  { how: 'automatic', hosts: 'abc', wentOn: false, awaited: 'abc' },
  { how: 'automatic', hosts: 'abc', wentOn: true, awaited: 'a' },
  { how: 'manual', hosts: 'xyz', wentOn: false, awaited: 'a' },
  { how: 'copied', hosts: 'abc', wentOn: false, awaited: 'a' },
])(
  "a restore takes a successor's members before its first snapshot, but not a copy's: %j",
  async ({ how, hosts, wentOn, awaited }) => {
    const archive = new Archive()
    await (await archive.begin('1', 1))()
    await archive.begin('2', 10, how, hosts, false)
    if (wentOn) await archive.run('a', [3, 11])
    const { source, facts } = await archive.read()
    expect(source.timeline.id).toBe(id('1'))
    expect(facts.members.map(({ name }) => name).join('')).toBe(awaited)
  },
)

test('a cluster without writes is in no way', async () => {
  const archive = new Archive()
  archive.base('a', 1)
  await archive.writer('1')()
  const second = await archive.begin('2', 10)
  expect([await second(), await archive.found()]).toEqual([undefined, '2'])
})

test('a restore asks again if the cluster that an automatic restore has replaced still runs', async () => {
  const { archive, first, second } = await withSecond('automatic')
  await second()
  expect([await first(), await second(), await archive.found()]).toEqual(['2', '1', 'unusable'])
  await archive.delete(currentKey)
  expect([await first(), await second(), await archive.found()]).toEqual([undefined, '1', '1'])
})

test('a new timeline without writes changes no restore', async () => {
  const archive = new Archive()
  const first = await archive.begin('1', 1)
  await first()
  archive.base('a', 1, { timeline: '2', hour: 9 })
  expect([await archive.writer('2')(), await first()]).toEqual(['1', undefined])
  expect(await archive.found()).toBe('1')
})

test.each([
  ['names a timeline', { timeline: id('1'), passedOver: [] }],
  ['is undecided', { passedOver: [] }],
])('a running cluster leaves the record of a newly mounted archive that %s', async (_, record) => {
  const archive = new Archive()
  const second = await archive.begin('2', 10)
  await second()
  await archive.begin('1', 1)
  await writeCurrent(archive, record)
  expect([await second(), (await readCurrent(archive)).timeline]).toEqual(['1', record.timeline])
  await archive.delete(currentKey)
  expect([await second(), await archive.found()]).toEqual([undefined, '2'])
})

test('deleting the record gives up only the timelines that the writer has seen', async () => {
  const archive = new Archive()
  const second = await archive.begin('2', 10)
  await second()
  await archive.begin('1', 1)
  await archive.delete(currentKey)
  expect([await second(), await archive.found()]).toEqual(['1', 'unusable'])
  await archive.delete(currentKey)
  expect([await second(), await archive.found()]).toEqual([undefined, '2'])
})

test('a revived cluster reports a successor that has not moved the record, and leaves it there', async () => {
  const { archive } = await withSecond('automatic')
  expect([await archive.writer('1')(), (await readCurrent(archive)).timeline]).toEqual([
    '2',
    id('1'),
  ])
})

test('a writer does not change a record that has moved since its look', async () => {
  const archive = new Archive()
  await archive.begin('1', 1)
  const keeper = new CurrentKeeper(archive, id('1'), { nowMs: () => 0 })
  await keeper.look()
  await keeper.settle(await readCatalogue(archive))
  await keeper.look()
  await (await archive.begin('2', 10, 'automatic'))()
  expect(await keeper.settle(await readCatalogue(archive))).toBe(false)
  expect(await archive.found()).toBe('2')
})

test('a timeline without a snapshot is not current', async () => {
  const { archive, second } = await withSecond('automatic')
  archive.drop(archive.base('a', 10, { timeline: '2' }))
  await second()
  expect(await archive.found()).toBe('1')
})

test('a damaged record stops a restore, and only the latest cluster repairs it', async () => {
  const { archive, second } = await withSecond('automatic')
  await second()
  archive.flip(currentKey)
  expect((await readCatalogue(archive)).problems).toEqual([expect.stringContaining(currentKey)])
  expect([await archive.writer('1')(), await archive.found()]).toEqual(['2', 'unusable'])
  expect(await archive.restore(undefined, '2')).toBe('[10] 11 12')
  expect([await second(), await archive.found()]).toEqual([undefined, '2'])
})

test('no other timeline stands in for a current one that is gone', async () => {
  const { archive, second } = await withSecond('automatic')
  await second()
  for (const key of archive.files.keys()) if (key.includes(id('2'))) archive.files.delete(key)
  expect(await archive.found()).toBe('unusable')
})

test('an ambiguous archive without a record waits for the operator', async () => {
  const { archive, second } = await withSecond('empty')
  await archive.delete(currentKey)
  expect([await second(), await second(), await archive.found()]).toEqual(['1', '1', 'unusable'])
  await archive.delete(currentKey)
  expect([await second(), await archive.found()]).toEqual([undefined, '2'])
})

test('a first writer takes the record beside a timeline that never had a snapshot', async () => {
  const archive = new Archive()
  await archive.begin('1', 1, 'empty', 'a', false)
  const second = await archive.begin('2', 10)
  expect([await archive.found(), await second(), await archive.found()]).toEqual([
    'unusable',
    undefined,
    '2',
  ])
})

test('a current timeline whose snapshot is missing stays current', async () => {
  const { archive, second } = await withSecond('empty')
  archive.drop(archive.base('a', 1))
  expect([await second(), await archive.found()]).toEqual(['1', 'unusable'])
})

test.each([
  ['its own', 5, 8, 'new'],
  ['possibly its own', 1, 1, 'new'],
  ['possibly its own, but the earlier one is in its log', 1, 8, 'continue'],
  ["a copy's", 20, 8, 'continue'],
  ["a copy's, and its log has moved on", 20, 1, 'gap'],
])('a writer passes over a forked timeline that is %s', async (_, firstIndex, endIndex, kind) => {
  const existing = [
    { timeline: 'forked', tip: { isForked: true, first: position(firstIndex) } },
    { timeline: 'earlier', tip: { position: position(endIndex) } },
  ]
  const log = {
    last: position(10),
    positionAt: (index) => (index < 5 ? undefined : position(index)),
  }
  const reader = { read: async () => undefined }
  expect(await chooseStartingPoint({ existing, next: 'next' }, log, reader)).toMatchObject({ kind })
})

test('without a record, an empty start hides nothing', async () => {
  const archive = new Archive()
  await archive.begin('1', 1)
  archive.base('a', 1, { timeline: '2', hour: 9 })
  expect([await archive.writer('2')(), await archive.found()]).toEqual(['1', '1'])
})

test.each(['0.5.0', '0.6.0'])(
  'a time that retention has removed is an error in an archive of %s',
  async (release) => {
    const { archive, second } = await withSecond('automatic')
    await second()
    archive.drop(archive.base('a', 10, { timeline: '2' }))
    for (const index of [11, 12]) archive.base('a', index, { timeline: '2' })
    if (release === '0.5.0') {
      await archive.delete(currentKey)
      await writeLineage(archive, timelineLineageKey(id('2')), {
        parent: id('1'),
        supersedes: [id('1')],
      })
    }
    await second()
    await expect(archive.restore(atHour(10.5))).rejects.toMatchObject({
      code: 'time-not-recorded',
      message: expect.stringContaining(`The archive also has:\n  ${id('1')}`),
    })
    expect(await archive.restore(atHour(release === '0.5.0' ? 3 : 9))).toBe('[1] 2 3')
  },
)

test('a record of version 1, and a lineage of version 2, are read', async () => {
  const archive = new Archive()
  const fixture = (name) => readFileSync(new URL(`../format/fixtures/${name}.bin`, import.meta.url))
  await archive.put(currentKey, fixture('current-1'))
  await archive.put('key', fixture('lineage-2'))
  expect(await readCurrent(archive)).toEqual({ timeline: id('2'), passedOver: [id('1')] })
  expect(await readLineage(archive, 'key')).toEqual({
    parent: '',
    supersedes: [id('1')],
    startMs: 5,
  })
})

test.each([undefined, 5])('a lineage with start time %s has version 2', async (startMs) => {
  const archive = new Archive()
  await writeLineage(archive, 'key', { parent: id('1'), supersedes: [], startMs })
  expect((await archive.get('key')).readUInt32LE(8)).toBe(2)
})

test('the members of many timelines are read eight at a time', async () => {
  const archive = new Archive()
  for (const timeline of '123456789bc') await archive.begin(timeline, 1, 'empty', 'z')
  await archive.begin('a', 1)
  const requests = { pending: 0, most: 0 }
  const get = archive.get.bind(archive)
  vi.spyOn(archive, 'get').mockImplementation(async (...args) => {
    requests.most = Math.max(requests.most, ++requests.pending)
    await setImmediate()
    requests.pending--
    return get(...args)
  })
  expect(await archive.found()).toBe('unusable')
  expect(requests.most).toBe(8)
})
