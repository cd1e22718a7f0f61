import { expect, test, vi } from 'vitest'
import { configurationOf } from '../../../src/consensus/raft/index.js'
import type { LogWrite } from '../../../src/consensus/wal/log-storage.js'
import { WriteOrder } from '../../../src/consensus/wal/write-order.js'
import { MemoryFiles } from '../driver/memory-files.js'
import { directory, entries, entry, openLog, plain, segmentName, write } from './wal-fixture.js'

const hardState = { term: 3, vote: 7n, commit: 2 }

test('a reopened log returns the entries after the applied index', async () => {
  const files = new MemoryFiles()
  const { log } = await openLog(files)
  await log.append(write({ entries: entries(1, 3), hardState }))
  await log.append(write({ entries: [{ ...entry(4, 3), kind: 'configuration' }] }))
  await log.append(write({ configuration: { ...configurationOf([7n, 8n]), index: 2 } }))
  await log.close()
  const { recovered } = await openLog(files, { applied: 2 })
  expect(plain(recovered.entries)).toEqual(
    plain([...entries(3, 3), { ...entry(4, 3), kind: 'configuration' }]),
  )
  expect(recovered.previous).toEqual({ index: 2, term: 1 })
  expect(recovered.hardState).toEqual(hardState)
  expect(recovered.configuration).toEqual({ ...configurationOf([7n, 8n]), index: 2 })
  expect(recovered.tornTail).toBeUndefined()
})

test('an entry at an existing index truncates the log there, even across a restart', async () => {
  const files = new MemoryFiles()
  const first = await openLog(files)
  await first.log.append(write({ entries: entries(1, 5) }))
  await first.log.append(write({ entries: entries(3, 4, 2) }))
  await first.log.close()
  const second = await openLog(files)
  const expected = [...entries(1, 2), ...entries(3, 4, 2)]
  expect(plain(second.recovered.entries)).toEqual(plain(expected))
  await second.log.append(write({ entries: entries(2, 2, 3) }))
  await second.log.close()
  const third = await openLog(files, { applied: 1 })
  expect(plain(third.recovered.entries)).toEqual(plain(entries(2, 2, 3)))
})

test('a snapshot replaces all entries before it', async () => {
  const files = new MemoryFiles()
  const { log } = await openLog(files)
  const configuration = configurationOf([7n, 9n])
  await log.append(write({ entries: entries(1, 5) }))
  await log.append(write({ snapshot: { index: 90, term: 4, configuration } }))
  await log.append(write({ entries: entries(91, 92, 4) }))
  await log.close()
  const { recovered } = await openLog(files, { applied: 90 })
  expect(recovered.previous).toEqual({ index: 90, term: 4 })
  expect(plain(recovered.entries)).toEqual(plain(entries(91, 92, 4)))
  expect(recovered.configuration).toEqual({ ...configuration, index: 90 })
})

test('applied entries are returned up to the retention limits', async () => {
  const files = new MemoryFiles()
  const { log } = await openLog(files)
  await log.append(write({ entries: [...entries(1, 5), ...entries(6, 12, 2)] }))
  await log.append(write({ entries: entries(8, 16, 3) }))
  await log.close()
  const stored = [...entries(1, 5), ...entries(6, 7, 2), ...entries(8, 16, 3)]
  for (let applied = 0; applied <= 16; applied++) {
    for (let wanted = 0; wanted <= 17; wanted++) {
      const most = { entries: wanted, bytes: 1000 }
      const ofBytes = { entries: 1000, bytes: wanted * 20 + 19 }
      for (const retain of [most, ofBytes]) {
        const { log: again, recovered } = await openLog(files, { applied, retain })
        await again.close()
        const first = Math.max(0, applied - wanted)
        expect(plain(recovered.entries)).toEqual(plain(stored.slice(first)))
        expect(recovered.previous).toEqual({ index: first, term: stored[first - 1]?.term ?? 0 })
        expect(recovered.applied).toEqual({ index: applied, term: stored[applied - 1]?.term ?? 0 })
      }
    }
  }
})

test('entries replaced by a snapshot are not returned', async () => {
  const files = new MemoryFiles()
  const { log } = await openLog(files)
  const configuration = configurationOf([7n, 9n])
  await log.append(write({ entries: entries(1, 5) }))
  await log.append(write({ snapshot: { index: 90, term: 4, configuration } }))
  await log.append(write({ entries: entries(91, 95, 4) }))
  await log.close()
  const retain = { entries: 100, bytes: 1000 }
  const { recovered } = await openLog(files, { applied: 93, retain })
  expect(recovered.previous).toEqual({ index: 90, term: 4 })
  expect(recovered.applied).toEqual({ index: 93, term: 4 })
  expect(plain(recovered.entries)).toEqual(plain(entries(91, 95, 4)))
})

test('appends made during a write are batched into the next one', async () => {
  const files = new MemoryFiles()
  const { log } = await openLog(files)
  files.trace.length = 0
  const appended = [1, 2, 3, 4].map((index) => log.append(write({ entries: [entry(index)] })))
  await Promise.all(appended)
  const path = segmentName(1)
  const steps = stepsOn(files, path).map((step) => step.split(' ').slice(0, 2).join(' '))
  expect(steps).toEqual([`write ${path}`, `sync ${path}`, `write ${path}`, `sync ${path}`])
})

test('a commit-only update is deferred until the next entries or close', async () => {
  const files = new MemoryFiles()
  const { log } = await openLog(files)
  await log.append(write({ entries: entries(1, 3), hardState }))
  files.trace.length = 0
  const moved = { ...hardState, commit: 3 }
  await log.append(write({ hardState: moved, mustSync: false }))
  expect(stepsOn(files, segmentName(1))).toEqual([])
  await log.close()
  const { recovered } = await openLog(files)
  expect(recovered.hardState).toEqual(moved)
})

test('a segment is created as a temporary file, synced and renamed before it is used', async () => {
  const files = new MemoryFiles()
  const { log } = await openLog(files)
  await log.append(write({ entries: entries(1, 10, 1, 300) }))
  files.trace.length = 0
  await log.append(write({ entries: entries(11, 20, 1, 300) }))
  const path = segmentName(2)
  const renamed = files.trace.indexOf(`rename ${directory}/next.tmp ${path}`)
  expect(files.trace.slice(renamed - 2, renamed + 2)).toEqual([
    `write ${directory}/next.tmp 0 4096`,
    `sync ${directory}/next.tmp`,
    `rename ${directory}/next.tmp ${path}`,
    `sync-directory ${directory}`,
  ])
  expect(stepsOn(files, path)[0]).toMatch(`write ${path} 4096`)
  expect(stepsOn(files, path)[1]).toBe(`sync ${path}`)
  await log.close()
})

test('an oversized write gets a larger segment', async () => {
  const files = new MemoryFiles()
  const { log } = await openLog(files)
  await log.append(write({ entries: entries(1, 2, 1, 50_000) }))
  await log.append(write({ entries: entries(3, 3) }))
  await log.close()
  const { recovered } = await openLog(files)
  expect(plain(recovered.entries)).toEqual(plain([...entries(1, 2, 1, 50_000), ...entries(3, 3)]))
})

test('compaction removes whole segments, oldest first, and the log can be opened without them', async () => {
  const files = new MemoryFiles()
  const { log } = await openLog(files)
  await log.append(write({ entries: entries(1, 2, 2, 400), hardState }))
  for (let index = 3; index <= 40; index++) {
    await log.append(write({ entries: entries(index, index, 2, 400) }))
  }
  const before = (await files.list(directory)).length
  files.trace.length = 0
  await log.compact(30)
  const removed = files.trace.filter((step) => step.startsWith('remove'))
  expect(removed.length).toBeGreaterThan(2)
  expect(removed).toEqual(removed.map((_, at) => `remove ${segmentName(at + 1)}`))
  expect(files.trace.filter((step) => step.startsWith('sync-dir')).length).toBe(removed.length)
  expect((await files.list(directory)).length).toBe(before - removed.length)
  await log.close()
  const { recovered } = await openLog(files, { applied: 30 })
  expect(plain(recovered.entries)).toEqual(plain(entries(31, 40, 2, 400)))
  expect(recovered.hardState).toEqual(hardState)
  await expect(openLog(files, { applied: 3 })).rejects.toThrow(/the applied index is 3/)
})

test('a log opens after compacting a segment whose entries were overwritten', async () => {
  const files = new MemoryFiles()
  const { log } = await openLog(files)
  for (let index = 1; index <= 12; index++) {
    await log.append(write({ entries: entries(index, index, 1, 400) }))
  }
  await log.append(write({ entries: entries(8, 8, 2, 400) }))
  for (let index = 9; index <= 16; index++) {
    await log.append(write({ entries: entries(index, index, 2, 400) }))
  }
  await log.compact(12)
  await log.close()
  const { log: again, recovered } = await openLog(files, { applied: 12 })
  expect(recovered.previous).toEqual({ index: 12, term: 2 })
  expect(plain(recovered.entries)).toEqual(plain(entries(13, 16, 2, 400)))
  await again.close()
  const retain = { entries: 100, bytes: 100_000 }
  const whole = await openLog(files, { applied: 12, retain })
  const { previous } = whole.recovered
  expect(previous.index).toBeLessThan(12)
  expect(plain(whole.recovered.entries)).toEqual(
    plain(entries(previous.index + 1, 16, previous.index < 7 ? 1 : 2, 400)),
  )
})

test.each<[string, Partial<LogWrite>]>([
  ['leaves no gap', { entries: entries(6, 6, 3) }],
  ['are contiguous', { entries: [entry(5, 3), entry(7, 3)] }],
  ['replaces no committed entry', { entries: entries(2, 2, 3) }],
  ['terms of written entries never decrease', { entries: entries(5, 5, 1) }],
  ['entries are synced', { entries: entries(5, 5, 3), mustSync: false }],
  ['term never decreases', { hardState: { ...hardState, term: 2 } }],
  ['vote stands for its term', { hardState: { ...hardState, vote: 8n } }],
  ['new term or vote is synced', { hardState: { ...hardState, term: 4 }, mustSync: false }],
  ['commit index never decreases', { hardState: { ...hardState, commit: 1 } }],
  ['commit index is within the log', { hardState: { ...hardState, commit: 5 } }],
])('an invalid write fails an assertion before it is stored: %s', async (rule, invalid) => {
  const files = new MemoryFiles()
  const first = await openLog(files)
  await first.log.append(write({ entries: entries(1, 4, 2), hardState }))
  await first.log.close()
  const { log } = await openLog(files)
  expect(() => log.append(write(invalid))).toThrow(rule)
  await log.close()
  const { recovered } = await openLog(files)
  expect([recovered.entries.length, recovered.hardState]).toEqual([4, hardState])
})

test('a log with a gap in its indexes is rejected', async () => {
  const files = new MemoryFiles()
  const { log } = await openLog(files)
  await log.append(write({ entries: entries(1, 2) }))
  const unchecked = vi.spyOn(WriteOrder.prototype, 'append').mockImplementation(() => {})
  await log.append(write({ entries: entries(4, 4) })).finally(() => unchecked.mockRestore())
  await log.close()
  await expect(openLog(files)).rejects.toThrow(
    /000001\.log at offset \d+: found entry 4, expected entry 3/,
  )
})

test('a log with a missing segment is rejected', async () => {
  const files = new MemoryFiles()
  const { log } = await openLog(files)
  for (let index = 1; index <= 30; index++) {
    await log.append(write({ entries: entries(index, index, 1, 400) }))
  }
  await log.close()
  await files.remove(segmentName(2))
  await expect(openLog(files)).rejects.toThrow(
    /000003\.log at offset 0: preceding segment 2 is missing/,
  )
})

test('a log that ends before the applied index is rejected', async () => {
  const files = new MemoryFiles()
  const { log } = await openLog(files)
  await log.append(write({ entries: entries(1, 2) }))
  await log.close()
  await expect(openLog(files, { applied: 3 })).rejects.toMatchObject({ code: 'log-corrupt' })
  await expect(openLog(new MemoryFiles(), { applied: 3 })).rejects.toMatchObject({
    code: 'log-corrupt',
  })
})

test("another member's or group's log is rejected and left unchanged", async () => {
  const files = new MemoryFiles()
  await (await openLog(files)).log.close()
  files.trace.length = 0
  const refused = { code: 'data-directory-unusable' }
  await expect(openLog(files, { memberId: 8n })).rejects.toMatchObject(refused)
  await expect(openLog(files, { groupId: 2n })).rejects.toMatchObject(refused)
  expect(files.trace.filter((step) => step.startsWith('write'))).toEqual([])
})

function stepsOn(files: MemoryFiles, path: string): string[] {
  return files.trace.filter((step) => step.split(' ')[1] === path)
}

function platformError(code: string): Error {
  return Object.assign(new Error(code), { code })
}

test('after a failed sync, all later appends are rejected without a retry', async () => {
  const files = new MemoryFiles()
  const { log } = await openLog(files)
  await log.append(write({ entries: entries(1, 1) }))
  files.failure = (step) => (step.startsWith('sync') ? platformError('EIO') : undefined)
  const failing = log.append(write({ entries: entries(2, 2) }))
  const joined = log.append(write({ entries: entries(3, 3) }))
  await expect(failing).rejects.toMatchObject({ code: 'disk-failed' })
  await expect(joined).rejects.toMatchObject({ code: 'disk-failed' })
  files.failure = () => undefined
  files.trace.length = 0
  await expect(log.append(write({ entries: entries(2, 2) }))).rejects.toThrow(/EIO/)
  await log.close()
  expect(stepsOn(files, segmentName(1))).toEqual([])
})

test.each([
  ['EIO', 'disk-failed'],
  ['ENOSPC', 'no-space'],
])('%s during a frame write that cannot wait rejects with %s', async (systemCode, code) => {
  const files = new MemoryFiles()
  const { log } = await openLog(files)
  files.failure = (step) => (step.startsWith('write') ? platformError(systemCode) : undefined)
  await expect(log.append(write({ entries: entries(1, 1) }))).rejects.toMatchObject({ code })
  await log.close()
})

test('if a new segment does not fit on disk, the write fails and nothing before it is lost', async () => {
  const files = new MemoryFiles()
  const { log } = await openLog(files)
  files.failure = (step) =>
    step.startsWith(`write ${directory}/next.tmp`) ? platformError('ENOSPC') : undefined
  await log.append(write({ entries: entries(1, 8, 1, 400) }))
  const refused = { code: 'no-space' }
  await expect(log.append(write({ entries: entries(9, 12, 1, 400) }))).rejects.toMatchObject(
    refused,
  )
  await expect(log.append(write({ entries: entries(9, 9) }))).rejects.toMatchObject(refused)
  await log.close()
  files.failure = () => undefined
  const reopened = await openLog(files)
  expect(plain(reopened.recovered.entries)).toEqual(plain(entries(1, 8, 1, 400)))
  await reopened.log.append(write({ entries: entries(9, 12, 1, 400) }))
  await reopened.log.close()
  expect(files.paths).toEqual([segmentName(1), segmentName(2)])
})

test('if the first segment does not fit on disk, no file is left behind', async () => {
  const files = new MemoryFiles()
  files.failure = (step) => (step.startsWith('write') ? platformError('ENOSPC') : undefined)
  await expect(openLog(files)).rejects.toMatchObject({ code: 'no-space' })
  expect(await files.list(directory)).toEqual([])
})

test('a closed log rejects appends, and close is idempotent', async () => {
  const { log } = await openLog(new MemoryFiles())
  const last = log.append(write({ entries: entries(1, 1) }))
  await Promise.all([log.close(), log.close()])
  await last
  await expect(log.append(write({ entries: entries(2, 2) }))).rejects.toMatchObject({
    code: 'server-stopped',
  })
})

/** A log of 2 MiB segments that grows in steps of 128 KiB, with time for zero-filling in between. */
async function slowLog(offset = 0) {
  const files = new MemoryFiles()
  const { log } = await openLog(files, { segmentBytes: 2 * 1024 * 1024, offset: () => offset })
  const next = `${directory}/next.tmp`
  let index = 0
  /** Returns the KiB of the next segment that are filled after each step. */
  const grow = async (steps: number) => {
    const filled: number[] = []
    for (let step = 0; step < steps; step++) {
      index++
      await log.append(write({ entries: entries(index, index, 1, 128 * 1024) }))
      await new Promise((resolve) => setImmediate(resolve))
      filled.push(files.paths.includes(next) ? files.bytes(next).length / 1024 : 0)
    }
    return filled
  }
  return { files, log, grow }
}

test('zero-filling follows the progress of the log, and finishes before the segment is needed', async () => {
  const { log, grow } = await slowLog()
  expect(await grow(15)).toEqual([
    0, 0, 0, 256, 256, 512, 768, 1024, 1280, 1280, 1536, 1792, 2048, 2048, 2048,
  ])
  await log.close()
})

test("the member's offset shifts the steps of zero-filling", async () => {
  const { log, grow } = await slowLog(2 / 3)
  expect(await grow(15)).toEqual([
    0, 0, 0, 256, 256, 256, 512, 768, 1024, 1280, 1280, 1536, 1792, 2048, 2048,
  ])
  await log.close()
})

test('closing the log removes a partly zero-filled segment', async () => {
  const { files, log, grow } = await slowLog()
  await grow(6)
  await log.close()
  expect(files.paths).toEqual([segmentName(1)])
})

test('zero-filling stops early if the disk fills up, and the smaller segment is used', async () => {
  const { files, log, grow } = await slowLog()
  await grow(6)
  files.space = async () => ({ totalBytes: 1024 ** 3, freeBytes: 1024 ** 2 })
  await grow(11)
  await log.close()
  expect(files.bytes(segmentName(2))).toHaveLength(512 * 1024)
  expect((await openLog(files)).recovered.entries).toHaveLength(17)
})
