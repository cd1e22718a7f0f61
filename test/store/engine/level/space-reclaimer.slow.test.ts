import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { CancelSource } from '../../../../src/base/async/cancel-signal.js'
import { type Clock, systemClock } from '../../../../src/base/time/clock.js'
import { LevelEngine } from '../../../../src/store/engine/index.js'
import { createLevelDatabase } from '../../../../src/store/engine/level/level-database.js'
import { between } from '../../../../src/store/engine/level/space-reclaimer.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { readAll, TemporaryFolders } from '../../../support/level-engine.js'
import { waitFor } from '../../../support/wait-for.js'

const folders = new TemporaryFolders()
afterEach(() => folders.removeAll())

const rowCount = 20_000
const value = Buffer.alloc(500, 'v')
const name = (index: number) => `key/with/a/common/start/${String(index).padStart(6, '0')}`

/** Opens an engine whose reclaim steps are counted and can be blocked. */
async function openCounting(clock: Clock = systemClock) {
  const folder = await folders.make()
  const steps = { begun: 0, underWay: 0, most: 0, hold: undefined as Promise<void> | undefined }
  let compactAll = async () => {}
  const engine = await LevelEngine.open({
    folder,
    clock,
    writeBufferSizeBytes: 1024 * 1024,
    reclaimStepBytes: 512 * 1024,
    createDatabase: (location, tuning) => {
      const database = createLevelDatabase(location, tuning)
      const compactRange = database.compactRange.bind(database)
      compactAll = () => compactRange('', '\uffff')
      const counted = async (from: string, to: string) => {
        steps.begun++
        steps.most = Math.max(steps.most, ++steps.underWay)
        await steps.hold
        await compactRange(from, to)
        steps.underWay--
      }
      return Object.assign(database, { compactRange: counted })
    },
  })
  return { engine, folder, steps, compactAll }
}

/** Writes many rows, and by default deletes all but every hundredth of them. */
async function fillAndDelete(engine: LevelEngine, rounds: readonly number[] = [1, 100]) {
  for (const kept of rounds) {
    for (let start = 0; start < rowCount; start += 1000) {
      const indexes = Array.from({ length: 1000 }, (_, offset) => start + offset)
      const changes = indexes.map(
        (index) => [name(index), index % kept === 0 ? value : undefined] as const,
      )
      engine.commit(new Map(changes), 1)
      await engine.flush()
    }
  }
}

/** Starts a multi-step reclaim whose first step blocks until `release` is called. */
async function holdFirstStep(signal?: CancelSource) {
  const { engine, steps } = await openCounting()
  await fillAndDelete(engine, [1])
  let release = () => {}
  steps.hold = new Promise((resolve) => {
    release = resolve
  })
  const reclaiming = engine.reclaim(signal)
  await waitFor('a step is under way', () => steps.underWay === 1)
  return { engine, steps, reclaiming, release }
}

async function sizeOf(folder: string): Promise<number> {
  const names = await readdir(folder)
  const sizes = await Promise.all(names.map((each) => stat(join(folder, each)).catch(() => null)))
  return sizes.reduce((sum, status) => sum + (status?.size ?? 0), 0)
}

describe('reclaiming disk space', () => {
  test('shrinks the directory and keeps all live rows', async () => {
    const { engine, folder, steps } = await openCounting()
    await fillAndDelete(engine)
    const before = await sizeOf(folder)
    await Promise.all([engine.reclaim(), engine.reclaim()])
    expect(await sizeOf(folder)).toBeLessThan(before / 5)
    expect((await readAll(engine)).size).toBe(rowCount / 100)
    expect(steps.most).toBe(1)
    await engine.close()
  })

  test("waits for a view that sees deleted rows, even if they are in LevelDB's last level", async () => {
    const { engine, folder, compactAll } = await openCounting()
    await fillAndDelete(engine, [1])
    const view = engine.view()
    await fillAndDelete(engine, [100])
    await compactAll()
    const before = await sizeOf(folder)
    const reclaiming = engine.reclaim()
    await compactAll()
    expect(view.get(name(1))).toEqual(value)
    view.close()
    await reclaiming
    expect(await sizeOf(folder)).toBeLessThan(before / 5)
    expect((await readAll(engine)).size).toBe(rowCount / 100)
    await engine.close()
  })

  test('gives up, and rewrites nothing, if an older view stays open', async () => {
    const clock = new FakeClock()
    const { engine, steps } = await openCounting(clock)
    engine.view()
    const onRefused = vi.fn()
    engine.reclaim(undefined, 30_000).catch(onRefused)
    await waitFor('the engine gives up', async () => {
      await clock.advance(30_000)
      return onRefused.mock.calls.length > 0
    })
    expect(onRefused.mock.lastCall).toMatchObject([{ code: 'request-timed-out' }])
    expect(steps.begun).toBe(0)
    await engine.close()
  })

  test('runs in several steps', async () => {
    const { engine, steps } = await openCounting()
    await fillAndDelete(engine, [1])
    await engine.reclaim()
    expect(steps.begun).toBeGreaterThan(10)
    await engine.close()
  })

  test('does not block commits', async () => {
    const { engine, reclaiming, release } = await holdFirstStep()
    engine.commit(new Map([['new', value]]), 2)
    await engine.flush()
    expect(engine.durablePosition).toBe(2)
    release()
    await reclaiming
    await engine.close()
  })

  test('stops after the current step when canceled', async () => {
    const signal = new CancelSource()
    const { engine, steps, reclaiming, release } = await holdFirstStep(signal)
    signal.abort(undefined)
    release()
    await expect(reclaiming).rejects.toMatchObject({ code: 'request-canceled' })
    expect(steps.begun).toBe(1)
    await engine.close()
  })

  test('stops after the current step when the engine is closed', async () => {
    const { engine, steps, reclaiming, release } = await holdFirstStep()
    const closing = engine.close()
    release()
    await expect(reclaiming).rejects.toMatchObject({ code: 'server-stopped' })
    await closing
    expect(steps.begun).toBe(1)
  })
})

test('finds a byte string between two others unless they are adjacent', async () => {
  const bytes = fc
    .uint8Array({ maxLength: 12 })
    .map((array) => Buffer.from(array).toString('latin1'))
  await fc.assert(
    fc.property(bytes, bytes, (left, right) => {
      fc.pre(left !== right)
      const [low, high] = left < right ? [left, right] : [right, left]
      const middle = between(low, high)
      if (middle === undefined) return
      expect(middle > low && middle < high).toBe(true)
    }),
  )
  expect(between('a', 'c')?.startsWith('b')).toBe(true)
  expect(between('key/1', 'key/2')?.startsWith('key/1')).toBe(true)
  expect(between('a', 'a\0')).toBeUndefined()
})
