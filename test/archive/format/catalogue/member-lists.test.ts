import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import {
  applyRetention,
  encodeMemberList,
  readCatalogue,
  readLatestMembers,
} from '../../../../src/archive/format/index.js'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import { encodeSnapshot } from '../../../../src/store/backup/index.js'
import { MemoryEngine } from '../../../../src/store/engine/index.js'
import { KeyValueState } from '../../../../src/store/mvcc/index.js'
import { Command, PutRequest } from '../../../../src/wire/index.js'
import { collect } from '../../../store/backup/memory-file.js'
import { hourMs, id, SampleArchive } from '../sample-archive.js'

const named = (name: string) => [{ id: 1n, name, peerUrls: [], clientUrls: [], isLearner: false }]

/** Each file has one member, which is named after it. */
class Archive extends SampleArchive {
  readonly reads: number[] = []
  failure: (name: string) => MetastoreError | undefined = () => undefined

  override async get(name: string, options = {}) {
    const failure = this.failure(name)
    if (failure) throw failure
    const bytes = await super.get(name, options)
    if (name.endsWith('.db')) this.reads.push(bytes.length)
    return bytes
  }

  memberList(writer: string, index: number, timeline = '1') {
    const origin = { timeline: id(timeline), writer: id(writer), index }
    const { key, bytes } = encodeMemberList(origin, named(`list ${writer}${index}`))
    this.files.set(key, bytes)
    return key
  }

  async snapshot(writer: string, index: number, puts = 0) {
    const state = await KeyValueState.open(new MemoryEngine())
    const put = PutRequest.create({ key: Buffer.of(1), value: Buffer.alloc(10_000) })
    for (let at = 1; at <= puts; at++) await state.apply(at, 1, Command.create({ put }))
    state.commit()
    const contents = state.capture(async () => {})
    const { pieces } = await encodeSnapshot(contents, {
      ...contents,
      members: named(`base ${index}`),
    })
    return this.base(writer, index, { database: Buffer.concat(await collect(pieces)) }).snapshot
  }

  async sources() {
    const { timelines } = await readCatalogue(this)
    const found = await Promise.all(timelines.map((each) => readLatestMembers(this, each)))
    return found.map((members) => members?.[0]?.name).sort()
  }

  retain(writer: string) {
    const origin = { timeline: id('1'), writer: id(writer) }
    const times = { retentionMs: hourMs, everyMs: hourMs, nowMs: 100 * hourMs }
    return applyRetention({ target: this, origin, ...times })
  }
}

test('each damaged or missing file gives way to the next best', async () => {
  const archive = new Archive()
  await archive.run('a', [1, 9])
  const [first, second] = [await archive.snapshot('a', 1), await archive.snapshot('a', 8)]
  const [older, newer] = [archive.memberList('a', 3), archive.memberList('a', 5)]
  archive.memberList('b', 9, '2')
  expect(await archive.sources()).toEqual(['list a5'])
  archive.flip(newer)
  expect(await archive.sources()).toEqual(['base 8'])
  await archive.put(second, Buffer.alloc(10_000))
  expect(await archive.sources()).toEqual(['list a3'])
  archive.failure = (name) => (name === older ? new MetastoreError('backup-not-found') : undefined)
  expect(await archive.sources()).toEqual(['base 1'])
  await archive.put(first, Buffer.alloc(0))
  expect(await archive.sources()).toEqual([undefined])
})

test('a later base of an earlier release outdates a list, and is read only in part', async () => {
  const archive = new Archive()
  await archive.run('a', [1, 5])
  archive.memberList('a', 3)
  await archive.run('b', [5, 9], { parent: 'a' })
  await archive.snapshot('b', 8, 1000)
  expect(await archive.sources()).toEqual(['base 8'])
  expect(archive.reads.length).toBeLessThan(10)
  expect(archive.reads.reduce((sum, bytes) => sum + bytes)).toBeLessThan(2_000_000)
})

test.each(['backup-unreachable', 'backup-failed'] as const)(
  '%s never yields older members',
  async (code) => {
    const archive = new Archive()
    archive.memberList('a', 1)
    const snapshot = await archive.snapshot('b', 2, 100)
    await archive.sources()
    for (const at of archive.reads.splice(0).keys()) {
      let reads = 0
      archive.failure = (name) =>
        name === snapshot && reads++ === at ? new MetastoreError(code) : undefined
      await expect(archive.sources()).rejects.toMatchObject({ code })
    }
    const list = archive.memberList('c', 3)
    archive.failure = (name) => (name === list ? new MetastoreError(code) : undefined)
    await expect(archive.sources()).rejects.toMatchObject({ code })
  },
)

test('a denied file is an error unless another is as new', async () => {
  const archive = new Archive()
  const cold = await archive.snapshot('b', 2)
  archive.failure = (name) => (name === cold ? new MetastoreError('backup-denied') : undefined)
  await expect(archive.sources()).rejects.toMatchObject({ code: 'backup-denied' })
  archive.memberList('a', 1)
  await expect(archive.sources()).rejects.toMatchObject({ code: 'backup-denied' })
  const list = archive.memberList('b', 1)
  archive.failure = (name) => (name === list ? new MetastoreError('backup-denied') : undefined)
  expect(await archive.sources()).toEqual(['base 2'])
})

test("each fork has its own members, and retention keeps the other's", async () => {
  const archive = new Archive()
  await archive.run('a', [1, 3, 6, 9])
  await archive.run('b', [3, 6], { parent: 'a', text: 'fork' })
  for (const index of [1, 8, 9]) archive.base('a', index)
  for (const index of [2, 5]) archive.memberList('a', index)
  await archive.retain('a')
  expect(await archive.sources()).toEqual(['list a2', 'list a5'])
  archive.memberList('b', 6)
  await archive.retain('a')
  expect(await archive.sources()).toEqual(['list a5', 'list b6'])
})

test('retention deletes the lists that were replaced before the anchor', async () => {
  const archive = new Archive()
  await archive.run('b', [2, 9])
  for (const index of [2, 6, 9]) archive.base('b', index)
  // An earlier release has deleted all other files of this writer.
  archive.memberList('a', 1)
  archive.memberList('b', 2)
  const kept = [
    archive.memberList('b', 4),
    archive.memberList('b', 7),
    archive.memberList('c', 1, '2'),
  ]
  await archive.retain('b')
  expect([...archive.files.keys()].filter((key) => key.endsWith('.members'))).toEqual(kept)
})

test('a list of version 1 is read', async () => {
  const archive = new Archive()
  await archive.run('a', [7])
  const key = `continuous/${id('1')}-${id('a')}-0000000000000007.members`
  await archive.put(key, readFileSync(new URL('../fixtures/members-1.bin', import.meta.url)))
  const [timeline] = (await readCatalogue(archive)).timelines
  expect(await readLatestMembers(archive, timeline)).toEqual([
    { id: 1n, name: 'a', peerUrls: ['https://a:2380', 'https://[::1]:2380'], isLearner: false },
    { id: 2n ** 64n - 1n, name: '', peerUrls: ['https://b:2380'], isLearner: true },
  ])
})
