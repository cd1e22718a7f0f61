import { afterEach, describe, expect, test } from 'vitest'
import { LevelEngine } from '../../../../src/store/engine/index.js'
import {
  createLevelDatabase,
  type LevelTuning,
} from '../../../../src/store/engine/level/level-database.js'
import { SimulatedClock } from '../../../sim/simulated-clock.js'
import {
  databaseWith,
  openGated,
  readAll,
  rows,
  TemporaryFolders,
} from '../../../support/level-engine.js'
import { waitFor } from '../../../support/wait-for.js'

const folders = new TemporaryFolders()
afterEach(() => folders.removeAll())

describe('a batch writer', () => {
  test('syncs every batch', async () => {
    const syncs = new Set<boolean>()
    const createDatabase = databaseWith((proceed, options) => {
      syncs.add(options.sync)
      return proceed()
    })
    const engine = await LevelEngine.open({ folder: await folders.make(), createDatabase })
    engine.commit(rows({ a: '1' }), 1)
    await engine.flush()
    await engine.close()
    expect(syncs).toEqual(new Set([true]))
  })

  test('writes one batch at a time and groups later commits into the next', async () => {
    let running = 0
    let most = 0
    let batches = 0
    const createDatabase = databaseWith(async (proceed) => {
      running++
      batches++
      most = Math.max(most, running)
      await proceed()
      await new Promise((resolve) => setImmediate(resolve))
      running--
    })
    const engine = await LevelEngine.open({ folder: await folders.make(), createDatabase })
    batches = 0
    for (let position = 1; position <= 400; position++) {
      engine.commit(rows({ counter: `${position}`, [`row${position}`]: 'x' }), position)
      if (position % 5 === 0) await new Promise((resolve) => setImmediate(resolve))
      if (position % 50 === 0) void engine.flush()
    }
    await engine.flush()
    expect(most).toBe(1)
    expect(batches).toBeGreaterThan(1)
    expect(batches).toBeLessThan(200)
    expect(engine.get('counter')?.toString()).toBe('400')
    await engine.close()
  })

  test.each([
    ['after 200 ms without commits', 1, 'x', 200],
    ['once the commits have stopped', 20, 'x', 1200],
    ['after 5 s of steady commits', 1000, 'x', 5000],
    ['at 1 MiB', 1000, 'x'.repeat(100_000), 550],
  ])('starts a batch %s', async (_name, commits, text, expectedMs) => {
    const clock = new SimulatedClock()
    const durations: number[] = []
    const onBatchWritten = (durationMs: number) => durations.push(durationMs)
    const engine = await LevelEngine.open({ folder: await folders.make(), clock, onBatchWritten })
    let position = 0
    for (let step = 0; step < expectedMs / 50; step++) {
      if (step < commits) engine.commit(rows({ [`row${step}`]: text }), ++position)
      await clock.advance(50)
    }
    await waitFor('all commits are durable', () => engine.durablePosition === position)
    expect(durations).toHaveLength(1)
    await engine.close()
  })

  test('yields while filling a batch of a few large rows', async () => {
    const { engine, gate } = await openGated(folders)
    const large = Array.from(
      { length: 16 },
      (_, row) => [`row${row}`, Buffer.alloc(65_536)] as const,
    )
    engine.commit(new Map(large), 1)
    let turns = 0
    for (; gate.waiting.length === 0; turns++) await new Promise((resolve) => setImmediate(resolve))
    expect(turns).toBeGreaterThanOrEqual(7)
    gate.letAllThrough()
    await engine.close()
  })

  test('yields to reads and commits while filling a large batch', async () => {
    const { engine, gate } = await openGated(folders)
    const many = new Map<string, Buffer | undefined>()
    for (let row = 0; row < 10_000; row++) many.set(`row${row}`, Buffer.from(`${row}`))
    engine.commit(many, 1)
    const firstBatch = engine.flush()
    let turns = 0
    for (; gate.waiting.length === 0; turns++) {
      if (turns === 5) {
        const early = engine.view()
        engine.commit(rows({ row0: undefined, row9999: 'later' }), 2)
        expect(early.get('row0')?.toString()).toBe('0')
        early.close()
      }
      expect(engine.get('row5000')?.toString()).toBe('5000')
      await new Promise((resolve) => setImmediate(resolve))
    }
    expect(turns).toBeGreaterThan(10)
    gate.letOneThrough()
    await firstBatch
    expect(engine.get('row9998')?.toString()).toBe('9998')
    expect([engine.get('row0'), engine.get('row9999')?.toString()]).toEqual([undefined, 'later'])
    gate.letAllThrough()
    await engine.flush()
    expect([engine.get('row0'), engine.get('row9999')?.toString()]).toEqual([undefined, 'later'])
    await engine.close()
  })

  test('writes a row that was changed several times only once', async () => {
    const lengths: number[] = []
    const createDatabase = databaseWith(async (proceed, _options, length) => {
      lengths.push(length)
      await proceed()
    })
    const folder = await folders.make()
    const engine = await LevelEngine.open({ folder, createDatabase })
    const [ofSequence = 0] = await lengthsOf(() => engine.commit(rows({}), 1))
    const [length] = await lengthsOf(() => {
      for (let position = 2; position <= 20; position++) {
        engine.commit(rows({ counter: `${position}`, gone: `${position}` }), position)
      }
      engine.commit(rows({ gone: undefined }), 21)
    })
    expect(length).toBe(ofSequence + 2)
    await engine.close()
    const again = await LevelEngine.open({ folder })
    expect(await readAll(again)).toEqual(new Map([['counter', '20']]))
    await again.close()

    async function lengthsOf(commit: () => void): Promise<number[]> {
      lengths.length = 0
      commit()
      await engine.flush()
      return lengths
    }
  })

  test('keeps in-flight rows readable, with newer commits taking precedence', async () => {
    const { engine, gate } = await openGated(folders)
    engine.commit(rows({ a: 'first', b: 'first' }), 1)
    await gate.untilBatchWaits()
    const early = engine.view()
    engine.commit(rows({ a: 'second', c: 'second', b: undefined }), 2)
    expect(await readAll(engine)).toEqual(
      new Map([
        ['a', 'second'],
        ['c', 'second'],
      ]),
    )
    gate.letAllThrough()
    await engine.flush()
    expect(early.get('a')?.toString()).toBe('first')
    expect(early.get('b')?.toString()).toBe('first')
    expect(early.get('c')).toBeUndefined()
    early.close()
    await engine.close()
  })

  test('reports congestion while the write backlog is too large', async () => {
    const { engine, gate } = await openGated(folders, { maxOverlayBytes: 1000 })
    engine.commit(rows({ a: 'x'.repeat(500) }), 1)
    await gate.untilBatchWaits()
    expect(engine.congested).toBe(false)
    engine.commit(rows({ b: 'x'.repeat(500) }), 2)
    expect(engine.congested).toBe(true)
    gate.letAllThrough()
    await engine.flush()
    expect(engine.congested).toBe(false)
    await engine.close()
  })
})

/** Counts the LevelDB batches created and closed. */
class CountedBatches {
  made = 0
  closed = 0

  readonly create = (folder: string, tuning: LevelTuning) => {
    const database = createLevelDatabase(folder, tuning)
    const makeBatch = database.batch.bind(database) as unknown as () => {
      close(): Promise<void>
    }
    const batch = () => {
      const made = makeBatch()
      const close = made.close.bind(made)
      this.made++
      return Object.assign(made, {
        close: () => {
          this.closed++
          return close()
        },
      })
    }
    return Object.assign(database, { batch })
  }
}

async function flushed(engine: LevelEngine, position: number, text: string): Promise<void> {
  engine.commit(rows({ [`row${position}`]: text, gone: undefined }), position)
  await engine.flush()
}

describe('the LevelDB batch object', () => {
  test('is reused for every batch and cleared in between', async () => {
    const counted = new CountedBatches()
    const folder = await folders.make()
    const engine = await LevelEngine.open({ folder, createDatabase: counted.create })
    const opening = counted.made
    for (let position = 1; position <= 20; position++) await flushed(engine, position, 'text')
    for (let position = 21; position <= 40; position++) {
      engine.commit(rows({ [`row${position}`]: 'text' }), position)
      if (position % 3 === 0) await engine.flush()
    }
    await engine.flush()
    expect(counted.made - opening).toBe(1)
    await engine.close()

    const again = await LevelEngine.open({ folder })
    for (let position = 1; position <= 40; position++) {
      expect(again.get(`row${position}`)?.toString()).toBe('text')
    }
    expect(again.durablePosition).toBe(40)
    await again.close()
  })

  test('is closed after a large batch', async () => {
    const counted = new CountedBatches()
    const engine = await LevelEngine.open({
      folder: await folders.make(),
      createDatabase: counted.create,
    })
    await flushed(engine, 1, 'text')
    const closedBefore = counted.closed
    await flushed(engine, 2, 'x'.repeat(9 * 1024 * 1024))
    expect(counted.closed).toBe(closedBefore + 1)
    await flushed(engine, 3, 'text')
    expect(engine.get('row3')?.toString()).toBe('text')
    await engine.close()
  })
})
