import { describe, expect, test, vi } from 'vitest'
import { hasCode } from '../../../src/base/errors/errors.js'
import type { Random } from '../../../src/base/random.js'
import { BoltReader } from '../../../src/store/backup/bolt-reader.js'
import { type BoltRow, encodeBoltFile } from '../../../src/store/backup/bolt-writer.js'
import { places } from '../../support/effort.js'
import { seededRandom } from '../../support/seeded-random.js'
import { collect, memoryFile } from './memory-file.js'

type Buckets = Readonly<Record<string, readonly BoltRow[]>>

/** `spare` scales each bucket's declared limits. */
async function encode(buckets: Buckets, spare = 1): Promise<Buffer> {
  const { sizeBytes, pieces } = encodeBoltFile(
    Object.entries(buckets).map(([name, rows]) => {
      const most = {
        rows: rows.length * spare,
        bytes: rows.reduce((sum, { key, value }) => sum + key.length + value.length, 0) * spare,
        keyBytes: Math.max(0, ...rows.map(({ key }) => key.length)),
      }
      return { name, rows: chunks(rows), most }
    }),
  )
  const file = Buffer.concat(await collect(pieces))
  expect(file.length).toBe(sizeBytes)
  return file
}

function* chunks(rows: readonly BoltRow[]): Generator<readonly BoltRow[]> {
  for (let at = 0; at < rows.length; at += 100) yield rows.slice(at, at + 100)
}

async function decode(file: Buffer): Promise<Record<string, BoltRow[]>> {
  const reader = await BoltReader.open(memoryFile(file), file.length)
  const buckets: Record<string, BoltRow[]> = {}
  for (const name of reader.bucketNames) {
    const rows = (await collect(reader.rows(name))).flat()
    buckets[name] = rows.map(({ key, value }) => ({ key, value }))
  }
  return buckets
}

function rowsOf(count: number, random: Random, largest: number): BoltRow[] {
  return Array.from({ length: count }, (_, index) => ({
    key: Buffer.from(String(index).padStart(7, '0') + 'k'.repeat(random.below(40))),
    value: Buffer.alloc(random.below(random.below(50) === 0 ? largest : 60), index),
  }))
}

describe('a bbolt file', () => {
  test('round-trips all rows in order', async () => {
    const random = seededRandom(1)
    const buckets = {
      empty: [],
      large: rowsOf(300, random, 100_000),
      many: rowsOf(30_000, random, 3000),
      one: rowsOf(1, random, 10),
    }
    for (const spare of [1, 50]) expect(await decode(await encode(buckets, spare))).toEqual(buckets)
  })

  test('is read in windows of up to 1 MiB', async () => {
    const rows = rowsOf(6000, seededRandom(5), 100_000)
    const file = await encode({ rows })
    const handle = memoryFile(file)
    const read = vi.spyOn(handle, 'read')
    await collect((await BoltReader.open(handle, file.length)).rows('rows'))
    expect(Math.max(...read.mock.calls.map(([length]) => length))).toBe(1024 * 1024)
  })

  test('reports the offset at which it is truncated', async () => {
    const file = await encode({ rows: rowsOf(1000, seededRandom(2), 5000) })
    for (const length of [100, 8192, 20_000, file.length - 1]) {
      const error = await decode(file.subarray(0, length)).catch((reason: unknown) => reason)
      expect(hasCode(error, 'data-corrupt')).toBe(true)
    }
    await expect(decode(file.subarray(0, 20_000))).rejects.toThrow('damaged at byte 20000')
  })

  test('either decodes or fails with data-corrupt when any byte is changed', async () => {
    const file = await encode({ rows: rowsOf(40, seededRandom(3), 5000) })
    for (const at of places(file.length)) {
      const damaged = Buffer.from(file)
      damaged[at] = (damaged[at] as number) ^ 0x81
      const problem = await decode(damaged).then(
        () => undefined,
        (error: unknown) => error,
      )
      if (problem === undefined) continue
      expect(hasCode(problem, 'data-corrupt'), `byte ${at}: ${problem}`).toBe(true)
    }
  })

  test('falls back to the older meta page if the newer one is corrupt', async () => {
    const buckets = { rows: rowsOf(10, seededRandom(4), 10) }
    const file = await encode(buckets)
    file.fill(0xff, 4096, 8192)
    expect(await decode(file)).toEqual(buckets)
    file.fill(0xff, 0, 4096)
    await expect(decode(file)).rejects.toThrow('not a bbolt database')
  })
})
