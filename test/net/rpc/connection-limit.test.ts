import { Socket } from 'node:net'
import { expect, test } from 'vitest'
import type { CallContext, CallEndListener } from '../../../src/net/rpc/call-context.js'
import { ConnectionLimit } from '../../../src/net/rpc/connection-limit.js'
import { textMethod } from '../../support/test-service.js'

function socketFrom(port: number): Socket {
  return Object.defineProperties(new Socket(), {
    remoteAddress: { value: '127.0.0.1' },
    remotePort: { value: port },
  })
}

test('limits that share a pool reject connections when the pool is full', () => {
  const rejected: string[] = []
  const pool = { max: 1, open: 0 }
  const onRejected = (address: string) => void rejected.push(address)
  const newLimit = () => new ConnectionLimit({ max: 5, pool, closes: 'newest', onRejected })
  const [one, other, first] = [newLimit(), newLimit(), socketFrom(1)]
  expect([one.admit(first), other.admit(socketFrom(2))]).toEqual([true, false])
  first.emit('close')
  expect(other.admit(socketFrom(3))).toBe(true)
  expect(rejected).toEqual(['127.0.0.1:2'])
})

test('eviction spares a connection while it has a streaming call open', () => {
  const limit = new ConnectionLimit({ max: 2, closes: 'oldest', onRejected() {} })
  const [peer, idle] = [socketFrom(1), socketFrom(2)]
  limit.admit(peer)
  const ends: CallEndListener[] = []
  const context = { peer: { address: '127.0.0.1:1' }, onEnd: ends.push.bind(ends) }
  const interceptor = limit.protectStreams(textMethod('Talk', 'bidi-stream'))
  interceptor?.onCall?.(context as unknown as CallContext)
  limit.admit(idle)
  expect(limit.admit(socketFrom(3))).toBe(true)
  expect([peer.destroyed, idle.destroyed]).toEqual([false, true])
  for (const end of ends) end({ code: 0, message: '' })
  limit.admit(socketFrom(4))
  expect([peer.destroyed, limit.open, limit.rejected]).toEqual([true, 2, 2])
})
