import { expect, test, vi } from 'vitest'
import { Gateway } from '../../../../src/api/http/gateway/gateway.js'
import { Http2Exchange } from '../../../../src/api/http/transport/exchange.js'
import { KvService } from '../../../../src/wire/generated/services.js'
import { bodyOpener, tinyBodyBudget } from '../../../support/tiny-body-budget.js'

test('a request whose client has gone before its call starts does not run, and holds no memory', async () => {
  const { budget } = tinyBodyBudget(1_000_000)
  const headers = { method: 'POST', get: () => undefined }
  const exchange = new Http2Exchange({ consumed() {} }, headers, { address: '' })
  const limits = {
    openBody: bodyOpener(budget, 'a'),
    anonymousBytes: 4096,
    maxElements: 10,
    identify: async () => exchange.onReset(),
    rejection: () => undefined,
    clientOf: () => 'a',
  }
  const calls = { add: vi.fn(), methods: () => [{ method: { ...KvService.range, limits } }] }
  const body = Buffer.from(JSON.stringify({ key: 'a'.repeat(8000) }))
  exchange.onData(body, 0, body.length)
  const gateway = new Gateway({ calls, maxReceiveBytes: 100_000 })
  await gateway.serve(exchange, 'kv/range', new URLSearchParams())
  expect(calls.add).not.toHaveBeenCalled()
  expect(budget.usedBytes).toBe(0)
})
