import { readdir } from 'node:fs/promises'
import { afterEach, expect, test } from 'vitest'
import { ReplaceableLevelEngine } from '../../../../src/store/engine/index.js'
import { SimulatedClock } from '../../../sim/simulated-clock.js'
import { databaseWith, readAll, rows, TemporaryFolders } from '../../../support/level-engine.js'
import { waitFor } from '../../../support/wait-for.js'

const folders = new TemporaryFolders()
afterEach(() => folders.removeAll())

function databaseOnFillableDisk() {
  const disk = { isFull: false }
  const createDatabase = databaseWith(async (proceed) => {
    if (disk.isFull) throw new Error('IO error: 000005.log: No space left on device')
    await proceed()
  })
  return { disk, createDatabase }
}

test('after a full disk, the engine resumes with all its rows, and open views stay valid', async () => {
  const { disk, createDatabase } = databaseOnFillableDisk()
  const folder = await folders.make()
  const first = await ReplaceableLevelEngine.open({ folder })
  first.commit(rows({ table: 'kept', deleted: 'x' }), 1)
  await first.close()
  const clock = new SimulatedClock()
  const engine = await ReplaceableLevelEngine.open({ folder, createDatabase, clock })
  engine.commit(rows({ log: 'kept' }), 2)
  await engine.flush()
  const view = engine.view()

  disk.isFull = true
  engine.commit(rows({ failed: 'old', deleted: undefined }), 3)
  await expect(engine.flush()).rejects.toMatchObject({ code: 'no-space' })
  engine.commit(rows({ failed: 'new', later: 'kept' }), 4)
  disk.isFull = false
  await clock.advance(500)
  await waitFor('the engine to resume', () => engine.failure === undefined)
  await engine.flush()
  expect(engine.durablePosition).toBe(4)
  expect(view.get('deleted')?.toString()).toBe('x')
  view.close()
  await engine.close()

  const again = await ReplaceableLevelEngine.open({ folder })
  const expected = { failed: 'new', later: 'kept', log: 'kept', table: 'kept' }
  expect(Object.fromEntries(await readAll(again))).toEqual(expected)
  await again.close()
  expect((await readdir(folder)).sort()).toEqual(['ACTIVE', 'state-1'])
})

test('a reclaim that a full disk interrupts fails even if the engine has resumed', async () => {
  const { disk, createDatabase } = databaseOnFillableDisk()
  const folder = await folders.make()
  const engine = await ReplaceableLevelEngine.open({ folder, createDatabase })
  const view = engine.view()
  const reclaiming = engine.reclaim()
  await engine.flush()

  disk.isFull = true
  engine.commit(rows({ key: 'value' }), 1)
  await expect(engine.flush()).rejects.toMatchObject({ code: 'no-space' })
  disk.isFull = false
  await waitFor('the engine to resume', () => engine.failure === undefined)
  view.close()
  await expect(reclaiming).rejects.toMatchObject({ code: 'no-space' })
  await expect(engine.reclaim()).resolves.toBeUndefined()
  await engine.close()
})
