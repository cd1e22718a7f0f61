import { expect, test } from 'vitest'
import { HeldCalls } from '../../../src/net/rpc/held-calls.js'
import type { UnaryRoute } from '../../../src/net/rpc/method.js'

test.each([
  ['calls', 1024, 0],
  ['bytes', 16, 2 ** 20],
])('limits the held %s, and a cancelled call frees its place', async (_, count, bytes) => {
  const { unary } = new HeldCalls().route({ path: '/a/B', kind: 'unary' }, () => {}) as UnaryRoute
  const request = Buffer.alloc(bytes)
  const hold = () => {
    const call = new AbortController()
    const outcome = Promise.resolve(unary(request, { signal: call.signal } as never)).catch(
      (error) => error.code ?? error,
    )
    return { outcome, cancel: () => call.abort('cancelled') }
  }
  const [first] = Array.from({ length: count }, hold)
  expect(await hold().outcome).toBe('too-many-requests')
  first.cancel()
  const last = hold()
  last.cancel()
  expect(await last.outcome).toBe('cancelled')
})
