import { expect, test } from 'vitest'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { connectionOf } from '../../../src/base/budgets/fair-queue.js'
import { ScanTurns } from '../../../src/store/kv/scan-turns.js'
import { FakeClock, settled } from '../../support/fake-clock.js'

class WorkClock extends FakeClock {
  workedMs = 0
  override nowMs = () => super.nowMs() + this.workedMs
}

function setUp() {
  const clock = new WorkClock()
  const turns = new ScanTurns(clock, settled)
  const finished: string[] = []
  async function scan(client: string, slices: number, sliceMs = 1, signal?: CancelSource) {
    const claimant = signal ? { client, signal } : { client }
    const turn = turns.start(claimant)
    if (turn !== undefined) await turn
    for (let slice = 0; slice < slices; slice++) {
      if (slice > 0) await turns.of(claimant).pause()
      clock.workedMs += sliceMs
    }
    finished.push(client)
  }
  /** The most work that one event loop turn did until `work` ended. */
  async function longestTurnMs(work: () => Promise<unknown>) {
    let isDone = false
    let longestMs = 0
    let beforeMs = clock.workedMs
    void work().then(() => (isDone = true))
    while (!isDone) {
      await settled()
      longestMs = Math.max(longestMs, clock.workedMs - beforeMs)
      beforeMs = clock.workedMs
    }
    return longestMs
  }
  return { clock, turns, finished, scan, longestTurnMs }
}

const times = <T>(length: number, make: (at: number) => T) =>
  Array.from({ length }, (_, at) => make(at))

test.each([1, 10])('a turn stays short beside 200 scans of %i slices', async (slices) => {
  const { scan, longestTurnMs } = setUp()
  const flood = () => Promise.all(times(200, () => scan('noisy', slices)))
  expect(await longestTurnMs(flood)).toBeLessThanOrEqual(4)
})

test('a scan gets as much time as all scans of a user with many connections', async () => {
  const { clock, scan } = setUp()
  const flood = times(50, (at) => scan(connectionOf('noisy', `${at}`), 100, 2))
  await scan(connectionOf('quiet', '1'), 400, 0.5)
  expect(clock.workedMs).toBeLessThan(2.6 * 200)
  await Promise.all(flood)
})

test('scans that fit in a turn start without waiting', async () => {
  const { finished, scan } = setUp()
  times(100, () => scan('one', 1, 0.01))
  expect(finished).toHaveLength(100)
})

test('short scans that had to wait are admitted many per turn', async () => {
  const { finished, scan } = setUp()
  const scans = [scan('long', 1, 5), ...times(100, () => scan('short', 1, 0.01))]
  expect(finished).toEqual(['long'])
  await settled()
  await settled()
  expect(finished).toHaveLength(101)
  await Promise.all(scans)
})

test('a canceled scan stops at its next slice', async () => {
  const { clock, scan } = setUp()
  const cancel = new CancelSource()
  const scanning = scan('one', 100, 1, cancel)
  cancel.abort(undefined)
  await expect(scanning).rejects.toMatchObject({ code: 'context-canceled' })
  expect(clock.workedMs).toBe(1)
})

test('clients take turns at the disk', async () => {
  const { turns } = setUp()
  const begun: string[] = []
  const load = (client: string) =>
    turns.of({ client }).load(() => {
      begun.push(client)
      return settled()
    })
  await Promise.all([...times(50, () => load('noisy')), load('quiet')])
  expect(begun.indexOf('quiet')).toBeLessThanOrEqual(3)
  expect(turns.of({}).load(() => 'rows')).toBe('rows')
})
