import { expect, test } from 'vitest'
import {
  BudgetedWatchSink,
  WaitingEvents,
} from '../../../../src/api/grpc/services/budgeted-watch-sink.js'
import { CancelSource } from '../../../../src/base/async/cancel-signal.js'
import { Reservation, ResponseMemory } from '../../../../src/base/budgets/response-memory.js'
import { anonymous } from '../../../../src/base/caller.js'
import type { CallContext } from '../../../../src/net/rpc/call-context.js'
import type { Event, WatchResponse } from '../../../../src/wire/index.js'
import { FakeClock } from '../../../support/fake-clock.js'

const responseOf = (bytes: number) =>
  ({ events: [{ encoded: Buffer.alloc(bytes) } as Event] }) as WatchResponse

/** All memory for streams is taken until `other` is released. */
function setUp() {
  const clock = new FakeClock()
  const memory = new ResponseMemory(clock, { capacity: 1_000_000, maxResponseBytes: 2_000_000 })
  const other = new Reservation(memory, { client: 'other' })
  other.resize(memory.medium.capacity)
  const events = new WaitingEvents()
  const open = () => {
    const signal = new CancelSource()
    const discard = () => signal.abort(undefined)
    const context = { signal, discard, caller: anonymous, peer: { address: '127.0.0.1:1' } }
    const log: (number | string)[] = []
    const send = (response: WatchResponse) => log.push(response.events[0].encoded.length) > 0
    const inner = { send, onDrain() {} }
    const sink = new BudgetedWatchSink(inner, context as unknown as CallContext, memory, events)
    sink.onDrain(() => log.push('drained'))
    return { sink, log, signal }
  }
  return { clock, memory, other, events, open }
}

test('a large event waits for memory, and only its own stream waits behind it', async () => {
  const { clock, memory, other, events, open } = setUp()
  const streams = Array.from({ length: 20 }, open)
  const large = responseOf(400_000)
  for (const { sink } of streams) expect(sink.send(large)).toBe(false)
  streams[0].sink.send(responseOf(10))
  expect(open().sink.send(responseOf(10))).toBe(true)
  await clock.advance(1)
  expect(streams[0].log).toEqual([])
  other.release()
  await clock.advance(1)
  expect(streams[0].log).toEqual([400_000, 10, 'drained'])
  expect(streams[19].log).toEqual([400_000, 'drained'])
  expect([memory.used, events.bytes]).toEqual([0, 0])
})

test('a stream is reset when too many distinct events wait', async () => {
  const { clock, events, open } = setUp()
  const streams = Array.from({ length: 3 }, open)
  for (const { sink } of streams) sink.send(responseOf(400_000))
  await clock.advance(1)
  expect(streams.map(({ signal }) => signal.aborted)).toEqual([false, false, true])
  expect(events.bytes).toBe(800_000)
})
