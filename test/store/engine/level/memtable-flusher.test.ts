import { mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { LevelEngine } from '../../../../src/store/engine/level/level-engine.js'
import { SimulatedClock } from '../../../sim/simulated-clock.js'

test.each([
  ['slow writes are flushed early', 4000, 0, 1, 1],
  ['fast writes stay in the write buffer', 500, 0, 3000, 0],
  ['no flush starts before the offset', 4000, 0.5, 1499, 0],
  ['a flush starts after the offset', 4000, 0.5, 1501, 1],
])('%s', async (_name, gapMs, offset, waitMs, tables) => {
  const folder = await mkdtemp(join(tmpdir(), 'metastore-flush-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  const clock = new SimulatedClock()
  const engine = await LevelEngine.open({ folder, clock, offset: () => offset })
  const value = Buffer.alloc(2 * 1024 * 1024, 7)
  for (const position of [1, 2]) {
    await clock.advance(gapMs)
    engine.commit(new Map([[`row${position}`, value]]), position)
    await engine.flush()
  }
  await clock.advance(waitMs)
  await engine.close()
  expect((await readdir(folder)).filter((name) => name.endsWith('.ldb'))).toHaveLength(tables)
  const reopened = await LevelEngine.open({ folder })
  expect([reopened.durablePosition, reopened.get('row1')?.equals(value)]).toEqual([2, true])
  await reopened.close()
})
