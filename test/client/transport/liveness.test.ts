import { Metadata } from '@grpc/grpc-js'
import { describe, expect, test, vi } from 'vitest'
import { endOf } from '../../../src/client/transport/grpc-call.js'
import { Liveness } from '../../../src/client/transport/liveness.js'
import { NameLookup } from '../../../src/client/transport/name-lookup.js'
import { errorOf } from '../../../src/client/transport/open-call.js'
import { FakeClock } from '../../support/fake-clock.js'

function afterRequest(requestBytes = 10, isLoggingIn = false) {
  const clock = new FakeClock()
  const state = { bytesRead: 0, unanswered: requestBytes as number | undefined }
  const events = { probe: vi.fn(), onStalled: vi.fn(), onDead: vi.fn() }
  new Liveness({
    clock,
    pingIntervalMs: 6000,
    probeTimeoutMs: () => 1000,
    bytesRead: () => state.bytesRead,
    unansweredBytes: () => state.unanswered,
    isLoggingIn: () => isLoggingIn,
    ...events,
  }).expectReply()
  const counts = () => Object.values(events).map(({ mock }) => mock.calls.length)
  return { clock, state, events, counts }
}

describe('a connection', () => {
  test('is probed, then stalled, then dead while it is silent', async () => {
    const { clock, events, counts } = afterRequest()
    await clock.advance(2000)
    expect(counts()).toEqual([1, 0, 0])
    await clock.advance(500)
    expect(counts()).toEqual([1, 1, 0])
    await clock.advance(13_000)
    expect([events.onDead.mock.calls.length, clock.timerCount]).toEqual([1, 0])
  })

  test('is alive while data trickles in', async () => {
    const { clock, state, counts } = afterRequest()
    for (let step = 0; step < 20; step++) {
      state.bytesRead++
      await clock.advance(5000)
    }
    expect(counts()).toEqual([0, 0, 0])
  })

  test('is stalled if it falls silent during a login', async () => {
    const { clock, state, counts } = afterRequest(10, true)
    state.bytesRead++
    await clock.advance(3000)
    expect(counts()).toEqual([1, 1, 0])
  })

  test('is not dead while an upload may be in transit', async () => {
    const { clock, state, events } = afterRequest(1_000_000)
    await clock.advance(120_000)
    expect(events.onDead).not.toHaveBeenCalled()
    state.unanswered = undefined
    await clock.advance(500)
    expect(clock.timerCount).toBe(0)
  })
})

test('a name keeps its addresses while the name server is slow or failing, until it is deleted', async () => {
  const clock = new FakeClock()
  const lookup = vi.fn().mockResolvedValueOnce([{ address: '127.0.0.1', family: 4 }])
  const name = new NameLookup('store.test', lookup, clock)
  await name.addresses()
  lookup.mockRejectedValueOnce({ code: 'EAI_AGAIN' })
  expect(await name.addresses()).toEqual(['127.0.0.1'])
  let fail = (_error: unknown): void => {}
  lookup.mockReturnValueOnce(new Promise((_resolve, reject) => (fail = reject)))
  const stale = name.addresses()
  await clock.advance(250)
  expect(await stale).toEqual(['127.0.0.1'])
  const deleted = name.addresses()
  fail({ code: 'ENOTFOUND' })
  await expect(deleted).rejects.toEqual({ code: 'ENOTFOUND' })
  expect(lookup).toHaveBeenCalledTimes(3)
})

test.for([1, 2, 8, 13, 14])('an unrecognized grpc-js error %i has an unknown outcome', (code) => {
  const status = { code, details: 'a new text', metadata: new Metadata() }
  expect(errorOf(endOf(status, false)).code).toBe('connection-lost')
})
