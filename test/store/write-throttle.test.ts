import { beforeEach, describe, expect, test } from 'vitest'
import { MetastoreError } from '../../src/base/errors.js'
import { WriteThrottle } from '../../src/store/proposer.js'
import { SimulatedClock } from '../sim/simulated-clock.js'
import { rejection } from '../support/requests.js'

const engine: { congested: boolean; failure: MetastoreError | undefined } = {
  congested: true,
  failure: undefined,
}
let clock: SimulatedClock
let throttle: WriteThrottle

beforeEach(() => {
  Object.assign(engine, { congested: true, failure: undefined })
  clock = new SimulatedClock()
  throttle = new WriteThrottle(engine, clock)
})

/** Returns the indexes of the admitted writes, in order. */
function letIn(writes: readonly Promise<void>[]): number[] {
  const numbers: number[] = []
  for (const [number, write] of writes.entries()) {
    write.then(
      () => numbers.push(number),
      () => {},
    )
  }
  return numbers
}

describe('writes wait while the engine is behind', () => {
  test('and are admitted in order, in batches, once it catches up', async () => {
    const writes = [1, 2, 3].map(() => throttle.wait(200_000))
    const numbers = letIn(writes)
    await clock.advance(100)
    expect(numbers).toEqual([])
    engine.congested = false
    expect(throttle.isOpen).toBe(false)
    await clock.advance(5)
    expect(numbers).toEqual([0])
    engine.congested = true
    await clock.advance(100)
    expect(numbers).toEqual([0])
    engine.congested = false
    await Promise.all([clock.advance(10), ...writes])
    expect(numbers).toEqual([0, 1, 2])
    expect(throttle.isOpen).toBe(true)
  })

  test('up to 5,000 writes and 16 MiB', async () => {
    const mebibyte = 1024 * 1024
    const large = Array.from({ length: 16 }, () => throttle.wait(mebibyte))
    expect(await rejection(throttle.wait(1))).toBe('too-many-requests')
    engine.congested = false
    await Promise.all([clock.advance(1_000), ...large])
    engine.congested = true
    const small = Array.from({ length: 5_000 }, () => throttle.wait(1))
    expect(await rejection(throttle.wait(1))).toBe('too-many-requests')
    engine.congested = false
    await Promise.all([clock.advance(1_000), ...small])
  })

  test('for up to five seconds', async () => {
    const first = rejection(throttle.wait(1))
    await clock.advance(3_000)
    const second = throttle.wait(1)
    await clock.advance(2_500)
    expect(await first).toBe('too-many-requests')
    engine.congested = false
    await Promise.all([clock.advance(100), second])
  })

  test('until it fails or they are canceled', async () => {
    const failing = rejection(throttle.wait(1))
    engine.failure = new MetastoreError('no-space')
    await clock.advance(100)
    expect(await failing).toBe('no-space')
    engine.failure = undefined
    const stopped = rejection(throttle.wait(1))
    throttle.close()
    expect(await stopped).toBe('server-stopped')
  })
})
