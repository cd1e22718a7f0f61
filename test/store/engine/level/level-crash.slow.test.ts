import { copyFile, mkdir, open, readdir, readFile, stat, truncate } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, describe, expect, test } from 'vitest'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import type { Random } from '../../../../src/base/random.js'
import type { Clock } from '../../../../src/base/time/clock.js'
import { LevelEngine } from '../../../../src/store/engine/index.js'
import { cases } from '../../../support/effort.js'
import {
  BatchGate,
  databaseWith,
  newestLog,
  readAll,
  rows,
  TemporaryFolders,
} from '../../../support/level-engine.js'
import { seededRandom } from '../../../support/seeded-random.js'
import { waitFor } from '../../../support/wait-for.js'

const folders = new TemporaryFolders()
afterEach(() => folders.removeAll())

type State = ReadonlyMap<string, string>

/** Makes random commits and keeps the rows after each of them, as `states[position]`. */
class History {
  readonly states: State[] = [new Map()]
  readonly #random: Random

  constructor(seed: number) {
    this.#random = seededRandom(seed)
  }

  get position(): number {
    return this.states.length - 1
  }

  commitTo(engine: LevelEngine): void {
    const position = this.position + 1
    const changes: Record<string, string | undefined> = { last: `${position}` }
    for (let change = 0; change < 4; change++) {
      const text = `${position} ${'v'.repeat(this.#random.below(200))}`
      changes[`row${this.#random.below(300)}`] = this.#random.below(5) === 0 ? undefined : text
    }
    engine.commit(rows(changes), position)
    const state = new Map(this.states.at(-1))
    for (const [key, text] of Object.entries(changes)) {
      if (text === undefined) state.delete(key)
      else state.set(key, text)
    }
    this.states.push(state)
  }
}

/**
 * Opens a directory after a crash and returns its position. It must either fail with a clear error
 * or hold exactly that position's rows, by lookup and by scan.
 */
async function openAfterCrash(folder: string, states: readonly State[]): Promise<number | string> {
  let engine: LevelEngine | undefined
  try {
    engine = await LevelEngine.open({ folder })
    const expected = states[engine.durablePosition]
    const keys = Array.from({ length: 300 }, (_, row) => `row${row}`)
    expect(keys.map((key) => engine?.get(key)?.toString())).toEqual(
      keys.map((key) => expected?.get(key)),
    )
    expect(await readAll(engine)).toEqual(expected)
    return engine.durablePosition
  } catch (thrown) {
    if (!(thrown instanceof MetastoreError)) throw thrown
    expect(['data-corrupt', 'data-directory-unusable']).toContain(thrown.code)
    return thrown.message
  } finally {
    await engine?.close()
  }
}

/** Copies a live LevelDB directory, retrying if files are added or deleted during the copy. */
async function imageOf(live: string): Promise<string> {
  for (;;) {
    const before = await manifestOf(live)
    const copy = join(await folders.make(), 'image')
    await mkdir(copy)
    const copied = (await readdir(live))
      .filter((name) => name !== 'LOCK')
      .map((name) => copyFile(join(live, name), join(copy, name)).catch(() => 'gone'))
    const results = await Promise.all(copied)
    if (!results.includes('gone') && (await manifestOf(live)) === before) return copy
  }
}

async function manifestOf(folder: string): Promise<string> {
  const names = (await readdir(folder)).sort()
  const manifest = names.find((name) => name.startsWith('MANIFEST')) ?? ''
  const status = await stat(join(folder, manifest))
  return `${names.join()} ${status.size}`
}

describe('a copy of the folder, as after a crash', () => {
  test('has all durable rows, at any moment during writes', async () => {
    const random = seededRandom(1)
    const live = await folders.make()
    const engine = await LevelEngine.open({ folder: live, writeBufferSizeBytes: 64 * 1024 })
    const history = new History(2)
    const images: { folder: string; atLeast: number }[] = []
    for (let round = 0; round < 300; round++) {
      for (let count = random.below(6); count >= 0; count--) history.commitTo(engine)
      if (random.below(2) === 0) await new Promise((resolve) => setImmediate(resolve))
      if (round % 25 !== 0) continue
      const atLeast = engine.durablePosition
      const copying = imageOf(live)
      while (history.position < atLeast + 30) {
        history.commitTo(engine)
        await new Promise((resolve) => setImmediate(resolve))
      }
      images.push({ folder: await copying, atLeast })
    }
    await engine.close()
    for (const { folder, atLeast } of images) {
      const position = await openAfterCrash(folder, history.states)
      expect(position).toBeTypeOf('number')
      expect(position).toBeGreaterThanOrEqual(atLeast)
    }
  })

  test('has exactly the rows of the last durable batch if the log ends there', async () => {
    const gate = new BatchGate()
    const live = await folders.make()
    const engine = await LevelEngine.open({
      folder: live,
      createDatabase: databaseWith(gate.write),
    })
    const history = new History(3)
    for (let commits = 0; commits < 40; commits++) history.commitTo(engine)
    await engine.flush()
    const confirmed = await newestLog(live)
    gate.open = false
    for (let commits = 0; commits < 40; commits++) history.commitTo(engine)
    await gate.untilBatchWaits()
    gate.letAllThrough()
    await engine.close()
    const whole = await newestLog(live)
    expect(whole.sizeBytes).toBeGreaterThan(confirmed.sizeBytes)

    const random = seededRandom(4)
    for (let cut = 0; cut < 12; cut++) {
      const image = await imageOf(live)
      const torn = random.below(whole.sizeBytes - confirmed.sizeBytes)
      await truncate((await newestLog(image)).path, confirmed.sizeBytes + torn)
      expect(await openAfterCrash(image, history.states)).toBe(40)
    }
  })

  test('recovers an earlier state or is rejected if the log is truncated anywhere', async () => {
    const { live, states } = await manyBatches(150)
    const random = seededRandom(5)
    const { sizeBytes } = await newestLog(live)
    const positions: (number | string)[] = []
    for (let cut = 0; cut < 15; cut++) {
      const image = await imageOf(live)
      await truncate((await newestLog(image)).path, random.below(sizeBytes))
      positions.push(await openAfterCrash(image, states))
    }
    expect(positions.some((position) => typeof position === 'number' && position > 10)).toBe(true)
  })

  test('is rejected if LevelDB skipped a corrupt batch of any age', async () => {
    const { live, states } = await manyBatches(400)
    const { sizeBytes } = await newestLog(live)
    expect(sizeBytes).toBeGreaterThan(4 * 32 * 1024)
    for (const part of [0.02, 0.1, 0.3, 0.5, 0.7]) {
      const image = await imageOf(live)
      await flip((await newestLog(image)).path, Math.floor(sizeBytes * part), 1)
      const rejection = await openAfterCrash(image, states)
      expect(rejection).toMatch(/is damaged: .*(missing|does not match)/)
      expect(rejection).toContain(image)
    }
  })

  test('has correct rows or is rejected as corrupt if any byte changed', async () => {
    const { live, states } = await manyBatches(300, { writeBufferSizeBytes: 64 * 1024 })
    const names = (await readdir(live)).filter((name) =>
      /^MANIFEST|^CURRENT|\.(ldb|log)$/.test(name),
    )
    expect(names.filter((name) => name.endsWith('.ldb')).length).toBeGreaterThan(0)
    const random = seededRandom(6)
    let refused = 0
    const trials = Math.max(20, cases(60))
    for (let trial = 0; trial < trials; trial++) {
      const image = await imageOf(live)
      const name = names[trial % names.length] ?? ''
      const { size } = await stat(join(image, name))
      if (size === 0) continue
      await flip(join(image, name), random.below(size), 1 + random.below(255))
      if (typeof (await openAfterCrash(image, states)) === 'string') refused++
    }
    expect(refused).toBeGreaterThan(trials / 6)
  })

  test('verifies a large table incrementally', async () => {
    const folder = await folders.make()
    const engine = await LevelEngine.open({ folder })
    const values = Array.from(
      { length: 4000 },
      (_, at) => [`${at}`, Buffer.alloc(1000, at)] as const,
    )
    engine.commit(new Map(values), 1)
    await engine.reclaim()
    await engine.close()
    const tables = (await readdir(folder)).filter((name) => name.endsWith('.ldb'))
    expect(tables).toHaveLength(1)
    await flip(join(folder, tables[0] ?? ''), 3_900_000, 1)

    await (await LevelEngine.open({ folder, verifiedAtOpenBytes: 1_000_000 })).close()
    await expect(LevelEngine.open({ folder })).rejects.toThrow('checksum mismatch')
  })

  test('fails the engine if background verification finds a corrupt table', async () => {
    const { live: folder, states } = await manyBatches(300, { writeBufferSizeBytes: 64 * 1024 })
    const tables = (await readdir(folder)).filter((name) => name.endsWith('.ldb')).sort()
    await flip(join(folder, tables[0] ?? ''), 10_000, 1)

    const due: (() => void)[] = []
    const clock: Clock = {
      nowMs: () => 0,
      schedule: (_delayMs, callback) => {
        due.push(callback)
        return { cancel: () => {} }
      },
    }
    const engine = await LevelEngine.open({ folder, clock, verifiedAtOpenBytes: 0 })
    let failure: Error | undefined
    engine.onFailure((error) => {
      failure = error
    })
    await waitFor('the engine fails', () => {
      due.shift()?.()
      return failure !== undefined
    })
    expect(failure).toMatchObject({ code: 'data-corrupt' })
    expect(() => engine.get('last')).toThrow('checksum mismatch')
    expect(() => engine.view()).toThrow('checksum mismatch')
    expect(() => engine.commit(rows({ a: '1' }), states.length)).toThrow('checksum mismatch')
    await engine.close()
  })
})

/** Returns the folder of a closed engine after many batches of one commit each. */
async function manyBatches(count: number, options: { writeBufferSizeBytes?: number } = {}) {
  const live = await folders.make()
  const engine = await LevelEngine.open({ folder: live, ...options })
  const history = new History(count)
  for (let batch = 0; batch < count; batch++) {
    history.commitTo(engine)
    await engine.flush()
  }
  await engine.close()
  return { live, states: history.states }
}

async function flip(path: string, offset: number, mask: number): Promise<void> {
  const byte = (await readFile(path))[offset] ?? 0
  const file = await open(path, 'r+')
  await file.write(Buffer.from([byte ^ mask]), 0, 1, offset)
  await file.close()
}
