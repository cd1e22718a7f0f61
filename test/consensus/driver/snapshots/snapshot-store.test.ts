import { expect, test } from 'vitest'
import { messageOf } from '../../../../src/base/errors/errors.js'
import type { SnapshotCapture, SnapshotSource } from '../../../../src/consensus/driver/index.js'
import {
  decodeSnapshotMetadata,
  encodeSnapshotMetadata,
  SnapshotStore,
} from '../../../../src/consensus/driver/snapshots/snapshot-store.js'
import { configurationOf } from '../../../../src/consensus/raft/index.js'
import { MemoryFiles } from '../memory-files.js'

const configuration = configurationOf([7n])

function openStore(fileSystem: MemoryFiles): Promise<SnapshotStore> {
  return SnapshotStore.open({ fileSystem, directory: '/snapshots', groupId: 1n, memberId: 7n })
}

function captureOf(index: number, texts: string[]): SnapshotCapture {
  async function* chunks() {
    for (const text of texts) yield Buffer.from(text)
  }
  return { index, chunks: chunks(), close: () => {} }
}

async function save(store: SnapshotStore, index: number, chunks = [`a${index}`, `b${index}`]) {
  await store.save(captureOf(index, chunks), { index, term: 2, configuration })
}

async function load(store: SnapshotStore) {
  let chunks: string[] = []
  const loaded = await store.load(async (source: SnapshotSource) => {
    chunks = []
    for await (const chunk of source.chunks) chunks.push(chunk.toString())
  })
  return { metadata: loaded?.metadata, chunks }
}

test('the newest snapshot is restored chunk by chunk, and two are kept', async () => {
  const files = new MemoryFiles()
  const store = await openStore(files)
  expect(await load(store)).toEqual({ metadata: undefined, chunks: [] })
  for (const index of [5, 9, 12]) await save(store, index)
  expect(store.compactIndex).toBe(9)
  expect(files.paths).toEqual([
    '/snapshots/0000000000000009.snapshot',
    '/snapshots/000000000000000c.snapshot',
  ])
  expect(await load(await openStore(files))).toEqual({
    metadata: { index: 12, term: 2, configuration },
    chunks: ['a12', 'b12'],
  })
})

test('the log cannot be compacted while there is only one snapshot', async () => {
  const store = await openStore(new MemoryFiles())
  await save(store, 5)
  expect(store.compactIndex).toBe(0)
})

test('a snapshot is synced before the rename, and its directory afterwards', async () => {
  const files = new MemoryFiles()
  const store = await openStore(files)
  files.trace.length = 0
  await save(store, 5)
  expect(files.trace.slice(-4)).toEqual([
    'sync /snapshots/next.tmp',
    'rename /snapshots/next.tmp /snapshots/0000000000000005.snapshot',
    'sync-directory /snapshots',
    'sync-directory /snapshots',
  ])
})

test('any corrupt byte or truncation is reported, and the older snapshot is restored', async () => {
  const files = new MemoryFiles()
  const store = await openStore(files)
  await save(store, 5)
  await save(store, 9)
  const path = '/snapshots/0000000000000009.snapshot'
  const whole = files.bytes(path)
  for (let at = 0; at < whole.length; at++) {
    const flipped = files.copy()
    const bytes = flipped.bytes(path)
    bytes[at] = (bytes[at] ?? 0) ^ (1 << (at % 8))
    const cut = files.copy()
    cut.set(path, whole.subarray(0, at))
    for (const image of [flipped, cut]) {
      const damaged = await openStore(image)
      expect((await load(damaged)).chunks).toEqual(['a5', 'b5'])
      expect(damaged.damaged.map(messageOf)).toEqual([expect.stringContaining(`${path} at offset`)])
    }
  }
})

test('the newest snapshot is reported if all are corrupt', async () => {
  const files = new MemoryFiles()
  const store = await openStore(files)
  await save(store, 5)
  await save(store, 9)
  for (const path of files.paths) files.bytes(path).fill(1, 40)
  await expect(load(await openStore(files))).rejects.toThrow(/0009\.snapshot at offset/)
})

test('a corrupt snapshot is replaced by the next one', async () => {
  const files = new MemoryFiles()
  const store = await openStore(files)
  await save(store, 5)
  await save(store, 9)
  files.bytes('/snapshots/0000000000000009.snapshot').fill(1, 40)
  const reopened = await openStore(files)
  await load(reopened)
  await save(reopened, 11)
  expect(files.paths.map((path) => path.slice(-11))).toEqual(['05.snapshot', '0b.snapshot'])
  expect(reopened.compactIndex).toBe(5)
})

test('a snapshot that does not fit on disk changes nothing', async () => {
  const files = new MemoryFiles()
  const store = await openStore(files)
  await save(store, 5)
  files.failure = (step) =>
    step.startsWith('write') ? Object.assign(new Error('full'), { code: 'ENOSPC' }) : undefined
  await expect(save(store, 9)).rejects.toMatchObject({ code: 'no-space' })
  expect(files.paths).toEqual(['/snapshots/0000000000000005.snapshot'])
})

test('a snapshot that belongs to another member is rejected', async () => {
  const files = new MemoryFiles()
  await save(await openStore(files), 5)
  const directory = '/snapshots'
  const other = await SnapshotStore.open({
    fileSystem: files,
    directory,
    groupId: 1n,
    memberId: 8n,
  })
  await expect(load(other)).rejects.toMatchObject({ code: 'data-directory-unusable' })
})

test('metadata of a later version is rejected, and not taken for damage', () => {
  const bytes = encodeSnapshotMetadata({ index: 5, term: 2, configuration })
  bytes[0]++
  expect(() => decodeSnapshotMetadata(bytes)).toThrow(
    expect.objectContaining({ code: 'data-directory-unusable' }),
  )
})
