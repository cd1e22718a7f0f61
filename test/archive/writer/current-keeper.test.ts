import { readFileSync } from 'node:fs'
import { setImmediate } from 'node:timers/promises'
import { expect, test, vi } from 'vitest'
import {
  type Catalogue,
  currentKey,
  encodeMemberList,
  latestTimelines,
  latestTimelinesOf,
  readCatalogue,
  readCurrent,
  readLineage,
  restoreLineageKey,
  timelineLineageKey,
  writeCurrent,
  writeLineage,
} from '../../../src/archive/format/index.js'
import { CurrentKeeper, restorableTimeline, rivalsOf } from '../../../src/archive/writer/index.js'
import { recordLineage } from '../../../src/archive/writer/record-lineage.js'
import { chooseStartingPoint } from '../../../src/archive/writer/starting-point.js'
import { toHexId } from '../../../src/base/ids.js'
import { readArchive } from '../../../src/extras/backup/read-archive.js'
import { identityFromFlags } from '../../../src/member/decide/facts.js'
import { configurationOf } from '../../sim/world/machine.js'
import { hourMs, id, position, SampleArchive } from '../format/sample-archive.js'

const { signal } = new AbortController()
const atHour = (hour: number) => ({ kind: 'time' as const, timeMs: hour * hourMs })
const urlOf = (host: string) => `http://${host}:2380`

class Archive extends SampleArchive {
  nowMs = 0
  locate = () => 's3://bucket'

  /** Adds a timeline of two hours, and returns the check of its writer. */
  async begin(timeline: string, hour: number, how = 'empty', hosts = 'a', hasBase = true) {
    const { timelines } = await readCatalogue(this)
    const members = [...hosts].map((name) => ({
      id: 1n,
      name,
      peerUrls: [urlOf(name)],
      isLearner: false,
    }))
    const created = {
      next: id(timeline),
      existing: ['forced', 'behind', 'copied'].includes(how) ? [{ timeline: id('1') }] : [],
      listed: new Set(timelines.map((each) => each.id)),
      restored: { clusterId: 1n, revision: how === 'empty' ? 0 : hour },
      isForced: ['forced', 'behind'].includes(how),
      continued: how === 'forced' ? id('1') : undefined,
      members,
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
  writer(timeline: string, clusterId?: string) {
    const keeper = new CurrentKeeper(this, id(timeline), { nowMs: () => this.nowMs })
    let catalogue: Catalogue
    return async () => {
      if (await keeper.look()) {
        await keeper.settle(await readCatalogue(this))
        catalogue = await readCatalogue(this)
      }
      const own = restorableTimeline(catalogue, id(timeline))
      return own && rivalsOf(catalogue, own, clusterId).at(-1)?.id[0]
    }
  }

  /** What `--restore-if-empty` finds on a host. */
  read(host = 'a') {
    const flags = [`--name=${host}`, `--initial-advertise-peer-urls=${urlOf(host)}`]
    const startup = { configuration: configurationOf(flags), environment: {} }
    return readArchive(startup, this, signal)
  }

  async found(host = 'a') {
    const { source, facts } = await this.read(host)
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

test.each(['restored', 'forced'])(
  'a %s cluster stays current when the old one is revived',
  async (how) => {
    const { archive, second } = await withSecond(how)
    expect(await archive.found(), 'before the record has moved').toBe('2')
    expect(await second()).toBeUndefined()
    await archive.run('a', [3, 20])
    expect(await archive.writer('1')()).toBe('2')
    expect(await archive.found()).toBe('2')
    expect(await archive.restore(atHour(15))).toBe('[10] 11 12')
  },
)

test.each(['empty', 'copied'])(
  'a cluster from %s data is current only once the record is deleted',
  async (how) => {
    const { archive, second } = await withSecond(how)
    expect([await second(), await archive.found()]).toEqual(['1', '1'])
    const list = vi.spyOn(archive, 'list')
    expect(await second()).toBe('1')
    expect(list).not.toHaveBeenCalled()
    await archive.delete(currentKey)
    expect([await second(), await archive.found()]).toEqual([undefined, '2'])
  },
)

test.each([
  { how: 'restored', hosts: 'abc', wentOn: false, awaited: 'abc' },
  { how: 'forced', hosts: 'abc', wentOn: false, awaited: 'abc' },
  { how: 'restored', hosts: 'abc', wentOn: true, awaited: 'a' },
  { how: 'restored', hosts: 'xyz', wentOn: false, awaited: 'a' },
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

test.each(['restored', 'forced'])(
  'a running cluster takes the record back from a %s copy with its own address, for good',
  async (how) => {
    const { archive, first, second } = await withSecond(how)
    await second()
    expect([await first(), await second()]).toEqual([undefined, '1'])
    expect([await archive.writer('2')(), await archive.found()]).toEqual(['1', '1'])
  },
)

test.each([
  ['names a timeline', { timeline: id('1'), passedOver: [] }],
  ['is undecided', { passedOver: [] }],
])('a running cluster leaves the record of a newly mounted archive that %s', async (_, record) => {
  const archive = new Archive()
  const second = await archive.begin('2', 10)
  await second()
  await archive.begin('1', 1)
  await writeCurrent(archive, record)
  expect([await second(), await readCurrent(archive)]).toEqual(['1', record])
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
  const { archive } = await withSecond('restored')
  expect([await archive.writer('1')(), await archive.found()]).toEqual(['2', '2'])
})

test('a writer does not take back a record that has moved since its look', async () => {
  const archive = new Archive()
  await archive.begin('1', 1)
  const keeper = new CurrentKeeper(archive, id('1'), { nowMs: () => archive.nowMs })
  await keeper.look()
  await keeper.settle(await readCatalogue(archive))
  await keeper.look()
  await (await archive.begin('2', 10, 'restored'))()
  expect(await keeper.settle(await readCatalogue(archive))).toBe(false)
  await keeper.look()
  archive.nowMs += 60_000
  expect(await keeper.settle(await readCatalogue(archive))).toBe(false)
  expect(await archive.found()).toBe('2')
})

const contenders = [
  ['restored', 'b'],
  ['behind', 'a'],
]

test.each(contenders)('a copy (%s, on %s) never moves the record', async (how, host) => {
  const { archive, first, second } = await withSecond(how, host)
  expect([await second(), (await readCurrent(archive)).timeline]).toEqual(['1', id('1')])
  expect([await first(), await archive.writer('2')()]).toEqual([undefined, '1'])
  expect(await readCurrent(archive)).toEqual({ timeline: id('1'), passedOver: [id('2')] })
  expect([await archive.found(), await archive.restore()]).toEqual(['1', '[1] 2 3'])
})

test.each(contenders)(
  'a recovery (%s, on %s) that may be a copy waits for the operator',
  async (how, host) => {
    const { archive, second } = await withSecond(how, host)
    expect([await archive.found(), await second()]).toEqual(['unusable', '1'])
    await expect(archive.restore()).rejects.toThrow('--timeline')
    await archive.delete(currentKey)
    expect([await second(), await archive.writer('1')()]).toEqual([undefined, '2'])
    expect([await archive.found('a'), await archive.found(host)]).toEqual(['2', '2'])
  },
)

test.each([
  ['ac', '3'],
  ['b', '1'],
])('after a copy on b, a restore on %s leaves timeline %s current', async (hosts, current) => {
  const { archive, second } = await withSecond('restored', 'b')
  await second()
  await (await archive.begin('3', 20, 'restored', hosts))()
  expect((await readCurrent(archive)).timeline).toBe(id(current))
})

test('a forced volume of a replaced cluster changes no restore', async () => {
  const { archive, first, second } = await withSecond('restored')
  await second()
  const third = await archive.begin('3', 20, 'forced')
  archive.nowMs += 60_000
  expect([await first(), await third(), await archive.found()]).toEqual(['2', '2', '2'])
})

test('a timeline without a snapshot is not current', async () => {
  const { archive, second } = await withSecond('restored')
  archive.drop(archive.base('a', 10, { timeline: '2' }))
  await second()
  expect(await archive.found()).toBe('1')
})

test('a damaged record stops a restore, and only its holder repairs it', async () => {
  const { archive, second } = await withSecond('restored')
  await second()
  archive.flip(currentKey)
  expect((await readCatalogue(archive)).problems).toEqual([expect.stringContaining(currentKey)])
  expect([await archive.writer('1')(), await archive.found()]).toEqual(['2', 'unusable'])
  expect(await archive.restore(undefined, '2')).toBe('[10] 11 12')
  expect([await second(), await archive.found()]).toEqual([undefined, '2'])
})

test('no other timeline stands in for a current one that is gone', async () => {
  const { archive, second } = await withSecond('restored')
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

/** Timeline 2 has the cluster ID that the flags of host a give, and runs from hour 10 to 12. */
async function withOwnId(otherHour: number, how = 'empty') {
  const flags = configurationOf(['--name=a', `--initial-advertise-peer-urls=${urlOf('a')}`])
  const clusterId = toHexId(identityFromFlags(flags).clusterId)
  const archive = new Archive()
  await archive.begin('2', 10)
  archive.base('a', 10, { timeline: '2', clusterId })
  await archive.begin('1', otherHour, how)
  return { archive, check: archive.writer('2', clusterId) }
}

test('until a record names a timeline, the cluster ID chooses, as in 0.5.0', async () => {
  const { archive, check } = await withOwnId(1)
  expect([await archive.found(), await check(), await archive.found()]).toEqual([
    '2',
    undefined,
    '2',
  ])
  expect((await readCurrent(archive)).timeline).toBeUndefined()
  await writeCurrent(archive, { timeline: id('1'), passedOver: [id('2')] })
  expect([await check(), await archive.found()]).toEqual(['1', '1'])
})

test.each([
  ['began later', 20, 'empty'],
  ['was restored from it', 11, 'restored'],
])('the cluster ID does not rule out a timeline that %s', async (_, hour, how) => {
  const { archive, check } = await withOwnId(hour, how)
  expect([await check(), await archive.found()]).toEqual(['1', 'unusable'])
})

test('the cluster ID does not choose if the record is damaged', async () => {
  const { archive, check } = await withOwnId(1)
  await check()
  archive.flip(currentKey)
  expect(await archive.found()).toBe('unusable')
})

test('the cluster ID rules out no unreadable or unnamed timeline, and prefers no unused one', () => {
  const timeline = (clusterId: string, hour: number, revision = 5) => ({
    id: clusterId,
    clusterId,
    periods: [],
    end: { revision, timeMs: hour * hourMs },
  })
  const [own, other] = [timeline('own', 10), timeline('other', 1)]
  const chosen = (...timelines) => latestTimelinesOf({ timelines }, 'own').map((each) => each.id)
  expect(chosen(other, own)).toEqual(['own'])
  expect(chosen({ ...other, unreadable: new Error() }, own)).toEqual(['other', 'own'])
  expect(chosen({ ...other, clusterId: '' }, own)).toEqual(['other', 'own'])
  const unused = { ...timeline('own', 10, 1), lineage: { supersedes: ['gone'] } }
  expect(chosen(other, unused)).toEqual(['other', 'own'])
  // A lineage without a start is from 0.5.0.
  const guessed = { ...other, periods: [{ bases: [] }], lineage: { supersedes: ['own'] } }
  expect(chosen(guessed, own)).toEqual(['own'])
})

test.each([
  ['one cluster', 'c', []],
  ['two clusters', 'd', ['2']],
])(
  'a restore replaces the undecided timelines of only one cluster: %s',
  async (_, clusterId, kept) => {
    const archive = new Archive()
    await archive.begin('1', 1)
    await archive.begin('2', 10)
    archive.base('a', 10, { timeline: '2', clusterId })
    const source = restoreLineageKey({ clusterId: 1n, revision: 20 })
    await writeLineage(archive, source, { parent: id('1'), supersedes: [id('1')] })
    await archive.begin('3', 20, 'restored')
    const latest = latestTimelines(await readCatalogue(archive))
    expect(latest.map((each) => each.id[0])).toEqual([...kept, '3'])
  },
)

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

test.each([
  ['b', '2', '2'],
  ['ab', '1', 'unusable'],
])(
  'a second cluster on %s is restored only if it shares no member',
  async (hosts, recorded, unrecorded) => {
    const { archive } = await withSecond('empty', hosts)
    expect([await archive.found('a'), await archive.found('b')]).toEqual(['1', recorded])
    await archive.delete(currentKey)
    expect(await archive.found('b')).toBe(unrecorded)
  },
)

test.each(['0.5.0', '0.6.0'])(
  'a time that retention has removed is an error in an archive of %s',
  async (release) => {
    const { archive, second } = await withSecond('restored')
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

test.each([
  [undefined, 1],
  [5, 2],
])('a lineage with start time %s has version %i', async (startMs, version) => {
  const archive = new Archive()
  await writeLineage(archive, 'key', { parent: id('1'), supersedes: [], startMs })
  expect((await archive.get('key')).readUInt32LE(8)).toBe(version)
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
  expect(await archive.found('a')).toBe('a')
  expect(requests.most).toBe(8)
})
