import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { LevelEngine } from '../../../src/store/engine/index.js'
import { SpaceReclaimer } from '../../../src/store/engine/level/space-reclaimer.js'
import { SpaceReclaims } from '../../../src/store/maintenance/space-reclaims.js'
import { FakeClock } from '../../support/fake-clock.js'
import { TemporaryFolders } from '../../support/level-engine.js'
import { backgroundErrorLogger } from '../../support/listening-logger.js'

const folders = new TemporaryFolders()
const rewrite = vi.fn<() => Promise<void>>()
const onBackgroundError = vi.fn()
let clock: FakeClock
let engine: LevelEngine
let space: SpaceReclaims

beforeEach(async () => {
  onBackgroundError.mockReset()
  rewrite.mockReset().mockResolvedValue()
  vi.spyOn(SpaceReclaimer.prototype, 'reclaim').mockImplementation(rewrite)
  clock = new FakeClock()
  engine = await LevelEngine.open({ folder: await folders.make(), clock })
  space = new SpaceReclaims({ engine, clock, logger: backgroundErrorLogger(onBackgroundError) })
})

afterEach(async () => {
  await space.close()
  await engine.close()
  await folders.removeAll()
  vi.restoreAllMocks()
})

async function reclaimDuringRead() {
  const view = engine.view()
  const onReturned = vi.fn()
  void space.reclaim().then(onReturned)
  await clock.advance(0)
  await clock.advance(1100)
  expect(onReturned).toHaveBeenCalled()
  return view
}

test('waits for a short read', async () => {
  const view = engine.view()
  const rewrites = space.reclaim().then(() => rewrite.mock.calls.length)
  await clock.advance(500)
  view.close()
  await clock.advance(100)
  expect(await rewrites).toBe(1)
})

test('returns during long reads and reclaims after each, even if they overlap', async () => {
  const first = await reclaimDuringRead()
  const second = await reclaimDuringRead()
  await clock.advance(60_000)
  expect(rewrite).not.toHaveBeenCalled()
  first.close()
  await clock.advance(100)
  expect(rewrite).toHaveBeenCalledTimes(1)
  second.close()
  await clock.advance(5000)
  expect(rewrite).toHaveBeenCalledTimes(2)
})

test('retries postponed work on a full disk, and reports other failures', async () => {
  const failure = new MetastoreError('disk-failed')
  rewrite.mockRejectedValueOnce(new MetastoreError('no-space')).mockRejectedValueOnce(failure)
  const view = await reclaimDuringRead()
  view.close()
  await clock.advance(6000)
  expect(onBackgroundError.mock.calls).toEqual([['reclaiming disk space', failure]])
})

test('closes without waiting for the read', async () => {
  await reclaimDuringRead()
  await space.close()
  expect(rewrite).not.toHaveBeenCalled()
  expect(onBackgroundError).not.toHaveBeenCalled()
})
