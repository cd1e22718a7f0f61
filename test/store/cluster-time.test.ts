import { describe, expect, test } from 'vitest'
import { agreedTime, ClusterTime } from '../../src/store/cluster-time.js'
import { FakeClock, settled } from '../support/fake-clock.js'
import { listeningLogger } from '../support/listening-logger.js'

const epochMs = Date.UTC(2026, 0)
const yearMs = 365 * 86_400_000

/** Member 1's view. `errorsMs[i]` is how far the clock of member i + 1 is ahead. */
function start(errorsMs: (number | 'down' | 'silent')[]) {
  const clock = new FakeClock()
  const trueMs = () => epochMs + clock.nowMs()
  const voters = errorsMs.map((_, at) => BigInt(at + 1))
  const seen = { requests: 0, skews: [] as unknown[] }
  const wallClocks = {
    ownMs: () => trueMs() + Number(errorsMs[0]),
    async peerMs(id: bigint) {
      seen.requests++
      const error = errorsMs[Number(id) - 1]
      if (error === 'silent') return new Promise<never>(() => {})
      if (typeof error !== 'number') throw new Error('unreachable')
      return trueMs() + error
    },
  }
  const logger = listeningLogger({
    "this member's clock differs from its peers'; recording their time": ({ aheadMs }) =>
      seen.skews.push(aheadMs),
  })
  const time = new ClusterTime({ clock, wallClocks, logger, memberId: 1n, voters: () => voters })
  const stampErrorMs = async () => {
    await time.ready()
    return time.nowMs() - trueMs()
  }
  return { clock, time, seen, stampErrorMs }
}

test.each([
  ['alone', 5000, [], 5000],
  ['close to the others', 5900, [5000, 5001], 5900],
  ['ahead of two', yearMs, [5000, 5001], 5001],
  ['behind two', 0, [5000, 5001], 5000],
  ['ahead of one', yearMs, [5000], 5000],
  ['behind one', 5000, [yearMs], 5000],
  ['between two wrong ones', 5000, [0, yearMs], 5000],
])('the agreed time of a member that is %s', (_, ownMs, peersMs, expected) => {
  expect(agreedTime(ownMs, peersMs)).toBe(expected)
})

describe('ClusterTime', () => {
  test.each([
    [[yearMs, 0, 0]],
    [[-yearMs, 0, 0]],
    [[0, yearMs, 0]],
    [[0, -yearMs, 0]],
    [[yearMs, 0, 'down']],
    [[0, yearMs, 'down']],
    [[0, 'silent', 0]],
    [[yearMs, yearMs, 0, 0, 0]],
  ] as Parameters<typeof start>[])('is right with clock errors of %j', async (errorsMs) => {
    const { clock, stampErrorMs } = start(errorsMs)
    expect(await stampErrorMs()).toBe(0)
    await clock.advance(yearMs)
    expect(await stampErrorMs()).toBe(0)
  })

  test('overrules a clock that is set ahead between two writes, and warns once', async () => {
    const errorsMs = [0, 0, 0]
    const { clock, seen, stampErrorMs } = start(errorsMs)
    await stampErrorMs()
    errorsMs[0] = yearMs
    expect(await stampErrorMs()).toBe(0)
    await clock.advance(60_000)
    expect(await stampErrorMs()).toBe(0)
    expect(seen.skews).toEqual([yearMs])
  })

  test('follows when all clocks are corrected', async () => {
    const errorsMs = [-yearMs, -yearMs, -yearMs]
    const { stampErrorMs } = start(errorsMs)
    expect(await stampErrorMs()).toBe(-yearMs)
    errorsMs.fill(0)
    expect(await stampErrorMs()).toBe(0)
  })

  test('waits for a silent peer only until the timeout', async () => {
    const { clock, time } = start([yearMs, 0, 'silent'])
    const ready = time.ready()
    await settled()
    await clock.advance(500)
    await ready
    expect(time.nowMs()).toBe(epochMs + 500)
  })

  test('never trusts an unconfirmed clock, and keeps the readings of lost peers', async () => {
    const errorsMs: Parameters<typeof start>[0] = [yearMs, 'down', 'down']
    const { clock, time, stampErrorMs } = start(errorsMs)
    await time.ready()
    expect(time.nowMs()).toBe(0)
    errorsMs[1] = 0
    expect(await stampErrorMs()).toBe(0)
    errorsMs[1] = 'down'
    await clock.advance(60_000)
    expect(await stampErrorMs()).toBe(0)
  })

  test('asks a missing peer again soon when the only other clock is behind', async () => {
    const errorsMs: Parameters<typeof start>[0] = [0, -yearMs, 'down']
    const { clock, stampErrorMs } = start(errorsMs)
    expect(await stampErrorMs()).toBe(-yearMs)
    errorsMs[2] = 0
    await clock.advance(3001)
    expect(await stampErrorMs()).toBe(0)
  })

  test('does not delay steady writes, and reads each peer every five seconds', async () => {
    const { clock, time, seen } = start([0, 0, 0])
    await time.ready()
    for (let second = 0; second < 12; second++) {
      await clock.advance(1000)
      expect(time.ready()).toBeUndefined()
    }
    expect(seen.requests).toBe(6)
  })

  test('a single member uses its own clock at once', () => {
    const { time } = start([7])
    expect([time.ready(), time.nowMs()]).toEqual([undefined, epochMs + 7])
  })
})
