import { afterEach, describe, expect, test } from 'vitest'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import type { Clock } from '../../../../src/base/time/clock.js'
import { LevelEngine } from '../../../../src/store/engine/index.js'
import { writeFailure } from '../../../../src/store/engine/level/batch-writer.js'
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

describe('durability', () => {
  test('a reopened engine has all flushed rows and their position', async () => {
    const folder = await folders.make()
    const first = await LevelEngine.open({ folder })
    expect(first.durablePosition).toBe(0)
    first.commit(rows({ a: '1', b: '2' }), 3)
    first.commit(rows({ b: undefined, c: '3' }), 7)
    await first.close()

    const second = await LevelEngine.open({ folder })
    expect(second.durablePosition).toBe(7)
    expect(await readAll(second)).toEqual(
      new Map([
        ['a', '1'],
        ['c', '3'],
      ]),
    )
    await second.close()
  })

  test('large rows in one batch do not overwrite each other', async () => {
    const folder = await folders.make()
    const sizes = { a: 900_000, b: 70_000, c: 2_200_000, d: 1_000_000, e: 3000 }
    const values = Object.entries(sizes).map(([key, bytes]) => [key, key.repeat(bytes)] as const)
    const first = await LevelEngine.open({ folder })
    first.commit(rows(Object.fromEntries(values)), 1)
    await first.close()

    const second = await LevelEngine.open({ folder })
    const found = await readAll(second)
    expect(values.filter(([key, value]) => found.get(key) !== value)).toHaveLength(0)
    await second.close()
  })

  test('the durable position advances on write, not on commit', async () => {
    const { engine, gate } = await openGated(folders)
    const heard: number[] = []
    engine.onDurable((position) => heard.push(position))
    engine.commit(rows({ a: '1' }), 1)
    await gate.untilBatchWaits()
    engine.commit(rows({ b: '2' }), 2)
    engine.commit(rows({}), 4)
    expect([engine.durablePosition, heard]).toEqual([0, []])

    gate.letOneThrough()
    await waitFor('the first batch is durable', () => engine.durablePosition === 1)
    await gate.untilBatchWaits()
    gate.letOneThrough()
    await engine.flush()
    expect([engine.durablePosition, heard]).toEqual([4, [1, 4]])
    await engine.close()
  })

  test('a flush waits for earlier commits only', async () => {
    const { engine, gate } = await openGated(folders)
    engine.commit(rows({ a: '1' }), 1)
    const flushed = engine.flush()
    await gate.untilBatchWaits()
    engine.commit(rows({ b: '2' }), 2)
    gate.letOneThrough()
    await flushed
    expect(engine.durablePosition).toBe(1)
    gate.letAllThrough()
    await engine.close()
  })

  test('closing the engine makes all rows durable', async () => {
    const { engine, gate, folder } = await openGated(folders)
    engine.commit(rows({ a: '1' }), 1)
    const closed = engine.close()
    await gate.untilBatchWaits()
    gate.letAllThrough()
    await closed
    const again = await LevelEngine.open({ folder })
    expect(again.get('a')?.toString()).toBe('1')
    await again.close()
  })

  test('a commit with a lower position is rejected', async () => {
    const { engine, gate } = await openGated(folders)
    engine.commit(rows({ a: '1' }), 5)
    expect(() => engine.commit(rows({ a: '2' }), 4)).toThrow('the position must not decrease')
    gate.letAllThrough()
    await engine.close()
  })
})

describe('a single-row lookup', () => {
  test('finds long keys whose characters take two bytes in LevelDB', async () => {
    const engine = await LevelEngine.open({ folder: await folders.make() })
    const keys = Array.from(
      { length: 12 },
      (_, at) => `${'k'.repeat(at % 2)}${'é'.repeat(2 ** at)}`,
    )
    engine.commit(rows(Object.fromEntries(keys.map((key) => [key, key]))), 1)
    await engine.flush()
    const view = engine.view()
    engine.commit(rows({ other: '1' }), 2)
    await engine.flush()
    for (const key of keys) {
      expect(engine.get(key)?.toString()).toBe(key)
      expect(view.get(key)?.toString()).toBe(key)
    }
    await engine.close()
  })
})

describe('closing the engine', () => {
  test('aborts queued reads without reporting a disk failure', async () => {
    const engine = await LevelEngine.open({ folder: await folders.make() })
    const keys = Array.from({ length: 2000 }, (_, at) => `key${at}`)
    engine.commit(rows(Object.fromEntries(keys.map((key) => [key, key]))), 1)
    await engine.flush()
    const reads = Array.from({ length: 20 }, async () => engine.view().getMany(keys))
    const outcomes = Promise.allSettled(reads)
    await engine.close()
    for (const outcome of await outcomes) {
      expect(outcome).toMatchObject({ status: 'rejected', reason: { code: 'server-stopped' } })
    }
  })
})

describe('a failed write', () => {
  async function openFailing(problem = 'input/output error') {
    let broken = false
    const createDatabase = databaseWith(async (proceed) => {
      if (broken) throw new Error(problem)
      await proceed()
    })
    const folder = await folders.make()
    const engine = await LevelEngine.open({ folder, createDatabase })
    engine.commit(rows({ kept: 'durable' }), 1)
    await engine.flush()
    broken = true
    return { engine, folder }
  }

  test('is reported once and blocks later commits but not reads', async () => {
    const { engine } = await openFailing()
    const failures: Error[] = []
    engine.onFailure((error) => failures.push(error))
    engine.commit(rows({ lost: 'in memory', kept: undefined }), 2)
    await expect(engine.flush()).rejects.toMatchObject({ code: 'disk-failed' })

    expect(failures.map((error) => error.message)).toEqual([
      'writing to LevelDB failed: input/output error',
    ])
    expect(() => engine.commit(rows({ more: 'x' }), 3)).toThrow('input/output error')
    await expect(engine.flush()).rejects.toMatchObject({ code: 'disk-failed' })
    expect(engine.durablePosition).toBe(1)
    expect(await readAll(engine)).toEqual(new Map([['lost', 'in memory']]))
    await engine.close()
    expect(failures).toHaveLength(1)
  })

  test('on a full disk still allows in-memory commits, so the log can be applied', async () => {
    const { engine } = await openFailing('IO error: 000005.log: No space left on device')
    engine.commit(rows({ first: 'in memory' }), 2)
    await expect(engine.flush()).rejects.toMatchObject({ code: 'no-space' })
    expect(engine.failure?.code).toBe('no-space')
    engine.commit(rows({ second: 'in memory' }), 3)
    expect(engine.get('second')?.toString()).toBe('in memory')
    expect(engine.durablePosition).toBe(1)
    await engine.close()
  })

  test('on a full disk does not hide corruption', async () => {
    const { engine } = await openFailing('IO error: 000005.log: No space left on device')
    engine.commit(rows({ first: 'in memory' }), 2)
    await expect(engine.flush()).rejects.toMatchObject({ code: 'no-space' })
    engine.reportCorruption(new MetastoreError('data-corrupt'))
    expect(engine.failure?.code).toBe('data-corrupt')
    await engine.close()
  })

  test("is corruption if LevelDB's compaction has found some", () => {
    const cause = Object.assign(new Error('Corruption: bad block type'), {
      code: 'LEVEL_CORRUPTION',
    })
    expect(writeFailure(cause).code).toBe('data-corrupt')
  })

  test('does not prevent the engine from releasing its folder', async () => {
    const { engine, folder } = await openFailing()
    engine.commit(rows({ lost: 'x' }), 2)
    await engine.close()
    const again = await LevelEngine.open({ folder })
    expect(again.durablePosition).toBe(1)
    expect(await readAll(again)).toEqual(new Map([['kept', 'durable']]))
    await again.close()
  })
})

describe('sizes', () => {
  test('count a few rows that are all in a table', async () => {
    const folder = await folders.make()
    const first = await LevelEngine.open({ folder })
    first.commit(rows({ small: 'x' }), 1)
    await first.close()
    const engine = await LevelEngine.open({ folder })
    expect(engine.sizes().inUseBytes).toBeGreaterThan(0)
    await engine.close()
  })

  test('are measured at most once a second, in the background', async () => {
    let nowMs = 0
    const clock: Clock = { nowMs: () => nowMs, schedule: () => ({ cancel: () => {} }) }
    const engine = await LevelEngine.open({ folder: await folders.make(), clock })
    const before = engine.sizes().totalBytes
    expect(before).toBeGreaterThan(0)
    engine.commit(rows({ large: 'x'.repeat(100_000) }), 1)
    await engine.flush()
    nowMs = 900
    expect(engine.sizes().totalBytes).toBe(before)
    nowMs = 2000
    await waitFor('the size has grown', () => engine.sizes().totalBytes > before + 100_000)
    const { totalBytes, inUseBytes } = engine.sizes()
    expect(inUseBytes).toBeGreaterThan(100_000)
    expect(inUseBytes).toBeLessThanOrEqual(totalBytes)
    await engine.close()
  })
})
