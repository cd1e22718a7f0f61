import { dirname } from 'node:path'
import { expect, test } from 'vitest'
import { MemoryFiles } from '../driver/memory-files.js'
import { directory, entries, openLog, segmentName, write } from './wal-fixture.js'

async function append(files: MemoryFiles, from: number, marksNewestSegment: boolean) {
  const { log } = await openLog(files, { marksNewestSegment })
  for (let index = from; index < from + 30; index++) {
    await log.append(write({ entries: entries(index, index, 1, 400) }))
  }
  await log.close()
  return (await files.list(directory)).length
}

const reopen = (files: MemoryFiles) => openLog(files, { marksNewestSegment: true })

test('a log without its newest segment, or without any, is rejected', async () => {
  const files = new MemoryFiles()
  const newest = await append(files, 1, true)
  for (let sequence = newest; sequence > 0; sequence--) {
    await files.remove(segmentName(sequence))
    await expect(reopen(files)).rejects.toThrow(`${segmentName(newest)} is missing`)
  }
})

test('the marker catches up after a release that ignores it', async () => {
  const files = new MemoryFiles()
  await append(files, 1, true)
  const newest = await append(files, 31, false)
  await (await reopen(files)).log.close()
  const markers = (await files.list(dirname(directory))).filter((name) => name.startsWith('newest'))
  expect(markers).toHaveLength(1)
  await files.remove(segmentName(newest))
  await expect(reopen(files)).rejects.toMatchObject({ code: 'log-corrupt' })
})

test('a gap before the log names both files that could fill it', async () => {
  const files = new MemoryFiles()
  await append(files, 1, true)
  await files.remove(segmentName(1))
  await expect(openLog(files, { stateFiles: 'a snapshot' })).rejects.toThrow(
    `either ${segmentName(1)} is missing, or a snapshot is missing or incomplete`,
  )
})

test('a segment under the name of another is rejected', async () => {
  const files = new MemoryFiles()
  const newest = await append(files, 1, true)
  await files.rename(segmentName(newest), segmentName(newest - 1))
  await expect(reopen(files)).rejects.toThrow(`header belongs to segment ${newest}`)
})
