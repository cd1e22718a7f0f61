import { expect, test } from 'vitest'
import { pause } from '../../../src/base/time/clock.js'
import { IndexSaver } from '../../../src/store/maintenance/index-saver.js'
import { FakeClock } from '../../support/fake-clock.js'

/** A save takes `saveSeconds` steps of one second. */
function start(keyCount: number, saveSeconds: number) {
  const clock = new FakeClock()
  const second = () => pause(clock, 1000)
  const keyValues = {
    keyCount,
    unsavedChanges: 0,
    saves: 0,
    async saveIndex(step: () => Promise<void>, shouldContinue: () => boolean) {
      const saved = this.unsavedChanges
      for (let done = 0; done < saveSeconds; done++) {
        await step()
        if (!shouldContinue()) return
      }
      this.unsavedChanges -= saved
      this.saves++
    },
  }
  const parts = { state: { keyValues }, clock, backgroundTurn: second, saving: {} }
  const saver = new IndexSaver(parts as never)
  const write = async (perSecond: number, seconds: number) => {
    for (let done = 0; done < seconds; done++) {
      keyValues.unsavedChanges += perSecond
      await clock.advance(1000)
    }
    return keyValues.saves
  }
  /** Returns the duration of the shutdown. */
  const stop = async () => {
    const startedMs = clock.nowMs()
    await saver.close()
    let stoppedMs: number | undefined
    void saver.saveFinally(second).then(() => {
      stoppedMs = clock.nowMs() - startedMs
    })
    await clock.advance(0)
    await write(0, 10)
    return stoppedMs
  }
  return { keyValues, saver, write, stop }
}

test('pauses for ten times the duration of a save while a bulk load continues', async () => {
  const { write } = start(10_000_000, 10)
  expect(await write(90_000, 20)).toBe(1)
  expect(await write(90_000, 105)).toBe(1)
  expect(await write(90_000, 10)).toBe(2)
})

test('cuts the pause short after a bulk load, but not after a small burst', async () => {
  const { write } = start(10_000_000, 10)
  await write(90_000, 10)
  await write(0, 10)
  await write(90_000, 5)
  expect(await write(200, 35)).toBe(1)
  await write(90_000, 10)
  expect(await write(200, 25)).toBe(2)
})

test.each([
  { keys: 20_000, changes: 100_000, saveSeconds: 1, limitMs: 0, stopMs: 0, saves: 0 },
  { keys: 10_000_000, changes: 900_000, saveSeconds: 4, limitMs: 0, stopMs: 0, saves: 0 },
  { keys: 10_000_000, changes: 6_000_000, saveSeconds: 4, limitMs: 7000, stopMs: 4000, saves: 1 },
  { keys: 10_000_000, changes: 6_000_000, saveSeconds: 60, limitMs: 7000, stopMs: 7000, saves: 0 },
])('stops in $stopMs ms with $changes unsaved changes of $keys keys', async (row) => {
  const { keyValues, saver, stop } = start(row.keys, row.saveSeconds)
  keyValues.unsavedChanges = row.changes
  expect(saver.finalSaveMs).toBe(row.limitMs)
  expect(await stop()).toBe(row.stopMs)
  expect(keyValues.saves).toBe(row.saves)
})
