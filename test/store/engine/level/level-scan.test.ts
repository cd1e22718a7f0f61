import { afterEach, describe, expect, test } from 'vitest'
import { LevelEngine, type RowRange } from '../../../../src/store/engine/index.js'
import {
  createLevelDatabase,
  type LevelTuning,
} from '../../../../src/store/engine/level/level-database.js'
import { rows, TemporaryFolders } from '../../../support/level-engine.js'

const folders = new TemporaryFolders()
afterEach(() => folders.removeAll())

/** Records the reads from LevelDB. */
class RecordedReads {
  readonly chunkSizes: number[] = []
  snapshots = 0
  /** The names of the scans that got a chunk, in order. */
  readonly readers: string[] = []
  steps = 0
  mostSteps = 0
  /** The number of rows in the last chunk of each closed iterator. */
  readonly heldAtClose: number[] = []

  readonly create = (folder: string, tuning: LevelTuning) => {
    const database = createLevelDatabase(folder, tuning)
    const makeSnapshot = database.snapshot.bind(database)
    const makeIterator = database.iterator.bind(database) as (options: object) => object
    const snapshot = () => {
      this.snapshots++
      return makeSnapshot()
    }
    const iterator = (options: object) => {
      const made = makeIterator(options) as {
        nextv(size: number): Promise<unknown[]>
        close(): Promise<void>
      }
      const nextv = made.nextv.bind(made)
      const close = made.close.bind(made)
      let held = 0
      return Object.assign(made, {
        nextv: async (size: number) => {
          const chunk = await this.#step(size, () => nextv(size))
          held = chunk.length
          return chunk
        },
        close: () => {
          this.heldAtClose.push(held)
          return close()
        },
      })
    }
    return Object.assign(database, { snapshot, iterator })
  }

  async #step<Chunk>(size: number, read: () => Promise<Chunk>): Promise<Chunk> {
    this.chunkSizes.push(size)
    this.steps++
    this.mostSteps = Math.max(this.mostSteps, this.steps)
    try {
      return await read()
    } finally {
      this.steps--
    }
  }
}

async function openFilled(reads: RecordedReads, count: number): Promise<LevelEngine> {
  const folder = await folders.make()
  const engine = await LevelEngine.open({ folder, createDatabase: reads.create })
  const keys = Array.from({ length: count }, (_, index) => `row${String(index).padStart(5, '0')}`)
  engine.commit(rows(Object.fromEntries(keys.map((key) => [key, key]))), 1)
  await engine.flush()
  return engine
}

describe('a scan of LevelDB', () => {
  test('leaves no large rows in a closed iterator', async () => {
    const reads = new RecordedReads()
    const folder = await folders.make()
    const engine = await LevelEngine.open({ folder, createDatabase: reads.create })
    const small = Object.fromEntries(['s1', 's2', 's3'].map((key) => [key, key]))
    const large = Object.fromEntries(['t1', 't2', 't3'].map((key) => [key, 'x'.repeat(10_000)]))
    engine.commit(rows({ ...small, ...large }), 1)
    await engine.flush()
    const opening = reads.heldAtClose.length
    const view = engine.view()
    for (const prefix of ['s', 't']) {
      const scan = view.scan({ gte: prefix, lt: `${prefix}9` })
      expect(await scan.next(3)).toHaveLength(3)
      scan.close()
    }
    await expect.poll(() => reads.heldAtClose.slice(opening)).toEqual([3, 0])
    view.close()
    await engine.close()
  })

  test('reads at most 256 rows at a time, interleaved with other scans', async () => {
    const reads = new RecordedReads()
    const engine = await openFilled(reads, 1000)
    const view = engine.view()
    const finished: number[] = []
    const counts = await Promise.all(
      [0, 1, 2, 3].map(async (number) => {
        const scan = view.scan({ gte: number === 3 ? 'row00950' : '', lt: undefined })
        let count = 0
        for (;;) {
          const chunk = await scan.next(500)
          if (chunk.length === 0) break
          count += chunk.length
        }
        finished.push(number)
        return count
      }),
    )
    expect(counts).toEqual([1000, 1000, 1000, 50])
    expect(Math.max(...reads.chunkSizes)).toBe(256)
    expect(reads.mostSteps).toBe(1)
    expect(finished[0]).toBe(3)
    view.close()
    await engine.close()
  })

  test('returns buffered rows synchronously', async () => {
    const reads = new RecordedReads()
    const engine = await openFilled(reads, 60)
    const view = engine.view()
    const scan = view.scan({ gte: '', lt: undefined })
    const pending = scan.next(64)
    expect(pending).toBeInstanceOf(Promise)
    scan.close()
    await expect(pending).rejects.toThrow('the scan is closed')

    const second = view.scan({ gte: 'row00010', lt: undefined })
    expect(await second.next(20)).toHaveLength(20)
    expect(await second.next(64)).toHaveLength(30)
    expect(second.next(64)).toEqual([])
    view.close()
    await engine.close()
  })

  test('continues after a short chunk', async () => {
    const engine = await openFilled(new RecordedReads(), 0)
    const value = 'x'.repeat(30_000)
    engine.commit(rows(Object.fromEntries([...'abcdefgh'].map((key) => [key, value]))), 2)
    await engine.flush()
    const view = engine.view()
    const scan = view.scan({ gte: '', lt: undefined })
    const keys: string[] = []
    for (;;) {
      const chunk = await scan.next(64)
      if (chunk.length === 0) break
      keys.push(...chunk.map((row) => row.key))
    }
    expect(keys.join('')).toBe('abcdefgh')
    view.close()
    await engine.close()
  })

  test('needs a snapshot only if its view is still open when the next batch starts', async () => {
    const reads = new RecordedReads()
    const engine = await openFilled(reads, 10)
    engine.view().close()
    engine.commit(rows({ a: '1' }), 2)
    await engine.flush()
    expect(reads.snapshots).toBe(0)
    const [one, other] = [engine.view(), engine.view()]
    for (let position = 3; position < 6; position++) {
      engine.commit(rows({ a: `${position}` }), position)
      await engine.flush()
    }
    expect(reads.snapshots).toBe(1)
    expect([one, other].map((view) => view.get('a')?.toString())).toEqual(['1', '1'])
    one.close()
    expect(other.get('a')?.toString()).toBe('1')
    other.close()
    await engine.close()
  })

  test('waits for no more than one chunk of a background scan', async () => {
    const reads = new RecordedReads()
    const engine = await openFilled(reads, 5000)
    const view = engine.view()
    const finished: string[] = []
    const readAllOf = async (name: string, range: RowRange): Promise<void> => {
      const scan = view.scan(range)
      while ((await scan.next(64)).length > 0) reads.readers.push(name)
      finished.push(name)
    }
    const long = readAllOf('long', { gte: '', lt: undefined, priority: 'background' })
    const other = readAllOf('other', { gte: '', lt: undefined, priority: 'background' })
    await readAllOf('short', { gte: 'row03000', lt: 'row03010' })
    expect(reads.readers.length).toBeLessThanOrEqual(3)
    await Promise.all([long, other])
    expect(finished[0]).toBe('short')
    view.close()
    await engine.close()
  })
})
