import { describe, expect, test } from 'vitest'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { Retries } from '../../../src/client/concurrency/index.js'
import { topicRetryPolicy } from '../../../src/client/topics/topic-calls.js'
import { FakeClock, settled } from '../../support/fake-clock.js'

const outage = new MetastoreError('no-leader')
const fail = () => Promise.reject(outage)

describe('Retries', () => {
  test('repeats an attempt for as long as the predicate allows', async () => {
    const clock = new FakeClock()
    const seen = []
    const options = { clock, mayRetry: () => seen.length < 3 }
    const retries = new Retries(options, undefined, { backoff: (count) => 10 * (count + 1) })
    const startMs = clock.nowMs()
    const outcome = retries
      .run((count) => {
        seen.push([count, clock.nowMs() - startMs])
        return fail()
      })
      .catch((error) => error)
    for (let step = 0; step < 5; step++) {
      await settled()
      await clock.advance(10)
    }
    expect(await outcome).toBe(outage)
    expect(seen).toEqual([
      [0, 0],
      [1, 10],
      [2, 30],
    ])
  })

  test.each([
    ['a final error', new MetastoreError('permission-denied'), true],
    ['a stopped embedded server', new MetastoreError('server-stopped'), true],
    ['a server that was never reached', outage, false],
  ])('does not retry %s', async (_, error, wasReached) => {
    const retries = new Retries({ clock: new FakeClock(), wasReached: () => wasReached })
    await expect(retries.after(error)).rejects.toBe(error)
  })

  test.each([
    ['starts over by default', undefined, 1],
    ['continues for topics', topicRetryPolicy, 2],
  ])('after a long attempt, the backoff %s', async (_, policy, count) => {
    const clock = new FakeClock()
    const retries = new Retries({ clock }, undefined, policy)
    for (let attempt = 0; attempt < 2; attempt++) {
      await clock.advance(1001)
      await Promise.all([retries.wait(), clock.advance(100)])
    }
    expect(retries.count).toBe(count)
  })

  test.each([
    ['the cancellation by default', undefined, 'context-canceled'],
    ['the last error for topics', topicRetryPolicy, 'no-leader'],
  ])('an aborted wait throws %s', async (_, policy, code) => {
    const signal = new CancelSource()
    const running = new Retries({ clock: new FakeClock() }, signal, policy).run(fail)
    await settled()
    signal.abort(undefined)
    await expect(running).rejects.toMatchObject({ code })
  })
})
