import { PassThrough } from 'node:stream'
import { expect, test } from 'vitest'
import { JsonBody } from '../../../../src/api/http/gateway/json-body.js'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import type { BodyBudget } from '../../../../src/net/rpc/requests/body-budget.js'
import { bodyOpener, tinyBodyBudget } from '../../../support/tiny-body-budget.js'
import { waitFor } from '../../../support/wait-for.js'

const start = `{"key":"${'a'.repeat(60_000)}`

function openBody(budget: BodyBudget, rejection?: MetastoreError) {
  const socket = new PassThrough()
  const body = new JsonBody(socket, {
    maxBytes: 1_000_000,
    timeoutMs: 600_000,
    sender: { metadata: () => undefined, peer: { address: '', certificate: undefined } },
    limits: {
      openBody: bodyOpener(budget, rejection === undefined ? 'a' : undefined),
      anonymousBytes: 4096,
      maxElements: 10,
      tooManyElements: () => new MetastoreError('request-too-large'),
      rejection: () => rejection,
      finalRejection: async () => rejection,
      clientOf: () => (rejection === undefined ? 'a' : undefined),
    },
  })
  socket.write(start)
  return { socket, body, text: body.next() }
}

test('a body is not read while it waits, and passes a stalled one', async () => {
  const { budget, clock } = tinyBodyBudget(100_000)
  const stalled = openBody(budget)
  await waitFor('the body is held', () => budget.usedBytes > 0)
  const fresh = openBody(budget)
  await waitFor('the second body waits', () => budget.waitingCount === 1)
  fresh.socket.end('"}')
  await clock.advance(100)
  expect(fresh.socket.readableLength).toBe(2)
  await clock.advance(500)
  expect(await fresh.text).toBe(`${start}"}`)
  fresh.body.close()
  stalled.socket.end('"}')
  expect(await stalled.text).toBe(`${start}"}`)
  expect(budget.usedBytes).toBe(start.length + 2)
  stalled.body.close()
  expect(budget.usedBytes).toBe(0)
})

test('a lost connection returns its bytes to the budget', async () => {
  const { budget } = tinyBodyBudget(100_000)
  const { socket, text } = openBody(budget)
  await waitFor('the body is held', () => budget.usedBytes > 0)
  socket.destroy()
  await expect(text).rejects.toThrow(/client disconnected/)
  expect(budget.usedBytes).toBe(0)
})

test('the body of a rejected sender is discarded as it arrives', async () => {
  const { budget } = tinyBodyBudget(100_000)
  const { socket, text } = openBody(budget, new MetastoreError('invalid-auth-token'))
  await waitFor('the body is read', () => socket.readableLength === 0)
  expect(budget.usedBytes).toBe(0)
  socket.end('"}')
  await expect(text).rejects.toThrow(/invalid auth token/)
})
