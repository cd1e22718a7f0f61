import { expect, test } from 'vitest'
import { AppliedLog } from '../../../src/store/index.js'

/** Entry N has N bytes of value N, and every second entry makes a revision. */
const entryAt = (index: number) => ({ index, term: 1, data: Buffer.alloc(index, index) })
const positionAt = (index: number) => ({ index, term: 1, revision: index >> 1, timeMs: index })

/** A log that has applied entries 11 to 100 since its start, with room for about ten. */
function filledLog(walStart: number) {
  const readWal = (afterIndex: number) => {
    let index = afterIndex
    const read = async () => ({
      previous: { index, term: 1 },
      entries: [{ ...entryAt(++index), kind: 'normal' as const }],
    })
    return afterIndex < walStart ? undefined : { read }
  }
  const log = new AppliedLog({ maxBytes: 1600, readWal })
  log.restart(positionAt(10))
  for (let index = 11; index <= 100; index++) log.append(1, entryAt(index).data, index >> 1, index)
  return log
}

test.each([0, 9, 10, 50, 95, 99])('reads everything after %i in bounded steps', async (start) => {
  const log = filledLog(0)
  for (let index = start; index < 100;) {
    const { entries = [], last } = (await log.read(index, 300)) ?? {}
    expect(entries.length).toBeGreaterThan(0)
    expect(entries.reduce((sum, { data }) => sum + data.length, 0)).toBeLessThan(700)
    for (const entry of entries) expect(entry).toMatchObject(entryAt(++index))
    expect(last).toEqual(positionAt(index))
  }
})

test('reads at least one entry, however small the limit', async () => {
  for (const index of [5, 50, 99]) {
    expect((await filledLog(0).read(index, 0))?.entries[0]).toMatchObject(entryAt(index + 1))
  }
})

test('forgets entries beyond its memory, and those that are released', async () => {
  const log = filledLog(Number.POSITIVE_INFINITY)
  expect(await log.read(50, 300)).toBeUndefined()
  expect(log.positionAt(92)).toEqual(positionAt(92))
  log.release(99)
  expect(log.positionAt(92)).toBeUndefined()
  expect((await log.read(98, 0))?.entries).toEqual([entryAt(99)])
})

const standInAt = (index: number) => ({ data: Buffer.of(0), asLast: Buffer.of(0, index) })

test('entries that change nothing push no change out of memory', async () => {
  const log = new AppliedLog({ maxBytes: 1600, readWal: () => undefined })
  log.append(1, Buffer.of(1), 2, 5)
  for (let index = 2; index <= 70_000; index++) log.append(1, Buffer.of(2), 2, 5, standInAt(index))
  expect(log.positionAt(69_000)).toEqual({ index: 69_000, term: 1, revision: 2, timeMs: 5 })
  expect((await log.read(0, 100))?.entries.map(({ data }) => data[0])).toEqual([1, 0, 0])
  log.append(1, Buffer.of(3), 3, 6)
  const { entries = [], last } = (await log.read(69_998, 300)) ?? {}
  expect(entries.map(({ data }) => [...data])).toEqual([[0], [0, 70_000 % 256], [3]])
  expect(last).toEqual(log.last)
})

test('a read from the WAL returns the same stand-ins as one from memory', async () => {
  const log = filledLog(0)
  for (let index = 101; index <= 110; index++) {
    log.append(1, entryAt(index).data, 50, 100, standInAt(index))
  }
  const read = async () =>
    (await log.read(100, 1000))?.entries.slice(0, 10).map(({ data }) => [...data])
  const fromMemory = await read()
  for (let index = 111; index <= 150; index++) log.append(1, entryAt(index).data, index, index)
  expect(log.bytesAfter(100)).toBe(Number.POSITIVE_INFINITY)
  expect(fromMemory).toEqual([...Array(9).fill([0]), [0, 110]])
  expect(await read()).toEqual(fromMemory)
})
