import { expect, test, vi } from 'vitest'
import { WriteStall } from '../../../src/consensus/wal/write-stall.js'
import { FakeClock, settled } from '../../support/fake-clock.js'
import { MemoryFiles } from '../driver/memory-files.js'
import { directory, entries, openLog, segmentName, write } from './wal-fixture.js'

const mebibyte = 1024 * 1024
const segmentBytes = 64 * mebibyte
const hurriedPath = segmentName(2)
const framesStart = 4096
const noSpace = Object.assign(new Error('ENOSPC'), { code: 'ENOSPC' })

function entryOf(index: number, bytes: number) {
  return write({ entries: entries(index, index, 1, bytes) })
}

/** A log whose second entry had to wait for the second segment. */
async function hurriedLog() {
  const files = new MemoryFiles()
  const clock = new FakeClock()
  const stall = new WriteStall(clock)
  const listener = { stalled: vi.fn(), resumed: vi.fn() }
  stall.listen(listener)
  const { log } = await openLog(files, { segmentBytes, stall })
  await log.append(entryOf(1, 100))
  files.trace.length = 0
  await log.append(entryOf(2, 4 * mebibyte))
  return { files, clock, stall, listener, log }
}

async function recoveredIndexes(files: MemoryFiles): Promise<number[]> {
  const { log, recovered } = await openLog(files, { segmentBytes })
  await log.close()
  return recovered.entries.map(({ index }) => index)
}

/** The files after a crash that left only the first `keptBytes` of a third entry's frame. */
async function tornLog(keptBytes: number) {
  const { files, log } = await hurriedLog()
  await log.append(entryOf(3, 8000))
  const last = files.trace.findLast((step) => step.startsWith(`write ${hurriedPath}`))
  const offset = Number(last?.split(' ')[2])
  const image = files.copy()
  await log.close()
  image.bytes(hurriedPath).fill(0, offset + keptBytes)
  return { image, offset }
}

test('a segment that a write waits for has 8 MiB, and is zero-filled in large writes', async () => {
  const { files, log } = await hurriedLog()
  const next = `${directory}/next.tmp`
  expect(files.trace.slice(0, 10)).toEqual([
    `open ${next} create`,
    ...[0, 2, 4, 6].map((at) => `write ${next} ${at * mebibyte} ${2 * mebibyte}`),
    `sync ${next}`,
    `write ${next} 0 ${framesStart}`,
    `sync ${next}`,
    `rename ${next} ${hurriedPath}`,
    `sync-directory ${directory}`,
  ])
  await log.close()
  expect(await recoveredIndexes(files)).toEqual([1, 2])
})

test('a torn write is discarded without zeroing more than it wrote', async () => {
  const { image, offset } = await tornLog(1000)
  const { log, recovered } = await openLog(image, { segmentBytes })
  expect(recovered.tornTail).toEqual({ file: hurriedPath, offset })
  expect(image.trace).toContain(`write ${hurriedPath} ${offset} 1000`)
  await log.append(entryOf(3, 10))
  await log.close()
  const reopened = await openLog(image, { segmentBytes })
  expect(reopened.recovered.tornTail).toBeUndefined()
  expect(reopened.recovered.entries).toHaveLength(3)
})

test('a flipped bit in the last frame is corruption', async () => {
  const { image, offset } = await tornLog(mebibyte)
  image.bytes(hurriedPath)[offset + 1000] = 'y'.charCodeAt(0)
  await expect(recoveredIndexes(image)).rejects.toThrow(
    `${hurriedPath} at offset ${offset}: frame checksum mismatch`,
  )
})

test('a hole before the last frame is corruption', async () => {
  const { image } = await tornLog(mebibyte)
  image.bytes(hurriedPath).fill(0, mebibyte, mebibyte + 4096)
  await expect(recoveredIndexes(image)).rejects.toThrow('followed by a valid frame')
})

test.each(['write', 'sync'])('a frame whose %s finds the disk full is repeated', async (kind) => {
  const { files, clock, listener, log } = await hurriedLog()
  files.failure = (step) => (step.startsWith(kind) ? noSpace : undefined)
  const acknowledged = vi.fn()
  const appended = log.append(entryOf(3, 8000)).then(acknowledged)
  await settled()
  await clock.advance(1000)
  expect(listener.stalled).toHaveBeenCalledOnce()
  expect(acknowledged).not.toHaveBeenCalled()
  files.failure = () => undefined
  files.trace.length = 0
  await clock.advance(1000)
  await appended
  expect(files.trace.filter((step) => step.includes(hurriedPath))).toEqual([
    expect.stringMatching(/^write \S+ \d+ 8056$/),
    `sync ${hurriedPath}`,
  ])
  expect(listener.resumed).toHaveBeenCalledOnce()
  await log.close()
  expect(await recoveredIndexes(files)).toEqual([1, 2, 3])
})

test('a frame that fails for another reason is not repeated', async () => {
  const { files, listener, log } = await hurriedLog()
  files.failure = (step) => (step.startsWith('sync') ? new Error('I/O error') : undefined)
  await expect(log.append(entryOf(3, 8000))).rejects.toMatchObject({ code: 'disk-failed' })
  expect(listener.stalled).not.toHaveBeenCalled()
  await log.close()
})

test('a log that waits for space can be closed', async () => {
  const { files, stall, log } = await hurriedLog()
  files.failure = (step) => (step.startsWith('write') ? noSpace : undefined)
  const appended = log.append(entryOf(3, 8000))
  await settled()
  stall.close()
  await expect(appended).rejects.toMatchObject({ code: 'no-space' })
  await log.close()
  files.failure = () => undefined
  expect(await recoveredIndexes(files)).toEqual([1, 2])
})
