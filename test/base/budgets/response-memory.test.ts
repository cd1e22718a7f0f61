import { expect, test } from 'vitest'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { Reservation, ResponseMemory } from '../../../src/base/budgets/response-memory.js'
import { UnsentResponses } from '../../../src/base/budgets/unsent-responses.js'
import { FakeClock } from '../../support/fake-clock.js'

const mebibyte = 1024 * 1024
/** Leaves room for the overhead of a call. */
const responseBytes = mebibyte - 4096

/** `responses` responses of 1 MiB fit at once. */
function setUp(responses: number) {
  const clock = new FakeClock()
  const capacity = responses * mebibyte * 3
  const memory = new ResponseMemory(clock, { capacity, maxResponseBytes: 100 * mebibyte })
  let clients = 0
  /** A request whose response stays unread until the test says otherwise. */
  const open = (client = `client ${clients++}`, bytes = responseBytes) => {
    const signal = new CancelSource()
    const reservation = new Reservation(memory, { client, signal })
    const unsent = new UnsentResponses(memory, {
      client,
      pool: memory.poolFor(bytes),
      reset: () => signal.abort(undefined),
    })
    const call = { signal, unsent, responses: 0, read }
    async function read() {
      try {
        await reservation.reserve(bytes)
      } catch {
        return
      }
      call.responses++
      unsent.set(bytes)
      reservation.release()
    }
    void read()
    return call
  }
  const openMany = async (count: number, client?: string) => {
    const calls = Array.from({ length: count }, () => open(client))
    await clock.advance(1)
    return calls
  }
  return { clock, memory, open, openMany }
}

test('reads wait until responses are sent, and leave the queue when canceled', async () => {
  const { clock, memory, openMany } = setUp(2)
  const calls = await openMany(5)
  expect(calls.map(({ responses }) => responses)).toEqual([1, 1, 0, 0, 0])
  calls[3].signal.abort(undefined)
  for (const { unsent } of calls) {
    unsent.set(0)
    await clock.advance(1)
  }
  expect(calls.map(({ responses }) => responses)).toEqual([1, 1, 1, 0, 1])
  expect([memory.used, memory.waitingCount]).toEqual([0, 0])
})

test('one stalled client holds up nobody else, and itself only for a while', async () => {
  const { clock, open, openMany } = setUp(4)
  const stalled = await openMany(3, 'careless')
  const other = open()
  await clock.advance(10_000)
  expect([stalled[2].responses, other.responses]).toEqual([0, 1])
  expect(stalled[0].signal.aborted).toBe(false)
  await clock.advance(6_000)
  expect(stalled[2].responses).toBe(1)
})

test('a small read does not wait behind large ones, even of its own client', async () => {
  const { clock, open, openMany } = setUp(2)
  await openMany(10, 'careless')
  await openMany(10)
  const small = open('careless', 50_000)
  await clock.advance(1)
  expect(small.responses).toBe(1)
})

test('a response larger than the budget is served', async () => {
  const { clock, open } = setUp(2)
  const huge = open(undefined, 50 * mebibyte)
  await clock.advance(60_000)
  expect([huge.responses, huge.signal.aborted]).toEqual([1, false])
})

test('stalled readers are reset only for others that wait, and slow ones never', async () => {
  const { clock, open, openMany } = setUp(3)
  const calls = await openMany(3)
  await clock.advance(60_000)
  calls[0].unsent.set(responseBytes - 16 * 1024)
  await clock.advance(20_000)
  expect(calls.some(({ signal }) => signal.aborted)).toBe(false)
  const late = open()
  await clock.advance(500)
  expect(calls.map(({ signal }) => signal.aborted)).toEqual([false, true, false])
  expect(late.responses).toBe(1)
})

test('a reader that arrives after many stalled ones soon reads at full speed', async () => {
  const { clock, memory, open, openMany } = setUp(16)
  const stalled = await openMany(200)
  const healthy = open()
  await clock.advance(5_300)
  for (let count = 1; count <= 20; count++) {
    expect(healthy.responses).toBe(count)
    healthy.unsent.set(0)
    void healthy.read()
    await clock.advance(1)
    expect(memory.used).toBeLessThanOrEqual(17 * mebibyte)
  }
  await clock.advance(100_000)
  expect(stalled.every(({ responses }) => responses === 1)).toBe(true)
})

test('responses that could not wait are bounded by resetting the slowest readers', async () => {
  const { clock, memory } = setUp(4)
  const reset: number[] = []
  for (let at = 0; at < 50; at++) {
    new UnsentResponses(memory, {
      client: `client ${at}`,
      pool: memory.medium,
      reset: () => reset.push(at),
    }).set(mebibyte)
    expect(memory.used).toBeLessThan(20 * mebibyte)
    await clock.advance(1)
  }
  expect(reset).toEqual(reset.map((_, at) => at))
})

test('a stalled reader is not reset if that would make no room', async () => {
  const { clock, memory, open } = setUp(2)
  const stalled = open(undefined, 100_000)
  new Reservation(memory, { client: 'busy' }).resize(1.5 * mebibyte)
  const waiting = open()
  await clock.advance(60_000)
  expect([stalled.responses, stalled.signal.aborted, waiting.responses]).toEqual([1, false, 0])
})

test('a shared buffer counts once, until its last holder has sent it', () => {
  const { memory } = setUp(2)
  const shared = [Buffer.alloc(mebibyte)]
  const options = { client: 'a', pool: memory.medium, maxOwnBytes: 0, reset: expect.unreachable }
  const [last, ...others] = Array.from({ length: 200 }, () => new UnsentResponses(memory, options))
  for (const unsent of [last, ...others]) unsent.set(mebibyte, shared)
  expect(memory.used).toBe(mebibyte)
  for (const unsent of others) unsent.set(0)
  last.set(1)
  expect(memory.used).toBe(mebibyte)
  last.set(0)
  expect(memory.used).toBe(0)
})

test('no count of response memory can become negative', () => {
  const memory = new ResponseMemory(new FakeClock(), { capacity: mebibyte, maxResponseBytes: 1 })
  const backlog = new UnsentResponses(memory, { client: 'a', pool: memory.small, reset() {} })
  expect(() => memory.small.charge('a', -1)).toThrow('invariant violated')
  expect(() => memory.countUnsent(backlog, -1)).toThrow('invariant violated')
  expect(() => memory.countShared([Buffer.of(1)], -1)).toThrow('invariant violated')
})
