import { expect, test } from 'vitest'
import { configurationOf, type Entry } from '../../../src/consensus/raft/index.js'
import type { LogStorage } from '../../../src/consensus/wal/log-storage.js'
import { MemoryFiles } from '../driver/memory-files.js'
import { entries, openLog, plain, segmentName, write } from './wal-fixture.js'

/** Two such entries fill a segment. */
const entryBytes = 1500

async function append(log: LogStorage, first: number, last: number, term: number, commit: number) {
  for (const entry of entries(first, last, term, entryBytes)) {
    const hardState = { term, vote: 0n, commit: Math.min(commit, entry.index) }
    await log.append(write({ entries: [entry], hardState }))
  }
}

async function readAll(log: LogStorage, after: number, applied: number) {
  const reader = log.readAfter(after)
  const found: Entry[] = []
  let previousTerm = 0
  while (after + found.length < applied) {
    const read = await reader?.read(applied)
    if (read === undefined) return undefined
    if (found.length === 0) previousTerm = read.previous.term
    found.push(...read.entries)
  }
  return { previousTerm, entries: plain(found) }
}

test('never returns a replaced entry or its term, wherever the read starts', async () => {
  const files = new MemoryFiles()
  const { log } = await openLog(files)
  await append(log, 1, 12, 1, 3)
  await append(log, 8, 10, 2, 3)
  await append(log, 5, 14, 3, 11)
  const final = [...entries(1, 4, 1, entryBytes), ...entries(5, 13, 3, entryBytes)]
  const { log: reopened } = await openLog(files.copy(), { applied: 13, skipsOldSegments: true })
  for (let after = 1; after < 13; after++) {
    const expected = { previousTerm: final[after - 1]?.term, entries: plain(final.slice(after)) }
    expect(await readAll(log, after, 13)).toEqual(expected)
    expect(await readAll(reopened, after, 13)).toEqual(expected)
  }
})

test('reads frames that are larger than one read', async () => {
  const { log } = await openLog(new MemoryFiles())
  const large = entries(1, 3, 1, 300_000)
  await log.append(write({ entries: large }))
  expect((await readAll(log, 1, 3))?.entries).toEqual(plain(large.slice(1)))
})

test('has no entries that a snapshot skipped', async () => {
  const { log } = await openLog(new MemoryFiles())
  await append(log, 1, 6, 1, 2)
  await log.append(write({ snapshot: { index: 5, term: 2, configuration: configurationOf([7n]) } }))
  await append(log, 6, 8, 2, 8)
  expect(await readAll(log, 3, 8)).toBeUndefined()
  const expected = { previousTerm: 2, entries: plain(entries(6, 8, 2, entryBytes)) }
  expect(await readAll(log, 5, 8)).toEqual(expected)
})

test('compaction keeps full segments up to a size, and ends the readers of older ones', async () => {
  const files = new MemoryFiles()
  const { log } = await openLog(files)
  await append(log, 1, 20, 1, 20)
  const reader = log.readAfter(1)
  await log.compact(20, 3 * 8192)
  expect(files.paths.filter((path) => path.endsWith('.log'))).toHaveLength(4)
  expect(await reader?.read(20)).toBeUndefined()
  expect(await readAll(log, 11, 20)).toBeUndefined()
  expect((await readAll(log, 12, 20))?.entries).toHaveLength(8)
})

test('a restart does not replay old segments, whose damage is found when they are read', async () => {
  const files = new MemoryFiles()
  await append((await openLog(files)).log, 1, 20, 1, 20)
  files.bytes(segmentName(2)).fill(7, 5000, 5010)
  const retain = { entries: 4, bytes: 1e6 }
  const { log, recovered } = await openLog(files, { applied: 19, retain, skipsOldSegments: true })
  expect(plain(recovered.entries)).toEqual(plain(entries(16, 20, 1, entryBytes)))
  await expect(readAll(log, 1, 19)).rejects.toMatchObject({ code: 'log-corrupt' })
})
