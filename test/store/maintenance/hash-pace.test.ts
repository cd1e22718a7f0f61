import { expect, test } from 'vitest'
import { asProgram } from '../../../src/base/caller.js'
import { unguarded } from '../../../src/base/disk/disk-guard.js'
import { bytes } from '../../support/requests.js'
import { startWithTimedTurns } from './timed-turns.js'

test.each([
  ['pauses 8 ms after each 64 KiB', false, 8],
  ['is not spread on a nearly full disk', true, 1],
])("during writes, a compaction's hash %s", async (_name, isNearlyFull, stepMs) => {
  await using cluster = await startWithTimedTurns({ space: { ...unguarded, isNearlyFull } })
  const store = await cluster.leader()
  const put = (value: Buffer) => cluster.wait(store.put({ key: bytes('a'), value }, asProgram))
  for (let time = 0; time < 32; time++) await put(Buffer.alloc(64 * 1024))
  const hashedAtMs: number[] = []
  store.hashes.onCompactionHash(() => hashedAtMs.push(cluster.clock.nowMs()))
  const startMs = cluster.clock.nowMs()
  void store.compact({ revision: 33 }, asProgram)
  while (hashedAtMs.length === 0) {
    await put(bytes('b'))
    await cluster.clock.advance(10)
  }
  // The steps before the first write are not spread.
  const steps = ((hashedAtMs[0] as number) - startMs) / stepMs
  expect(steps).toBeGreaterThan(20)
  expect(steps).toBeLessThan(40)
})
