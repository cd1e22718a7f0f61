import { beforeEach, describe, expect, test } from 'vitest'
import type { Exchange } from '../../../src/api/http/exchange.js'
import { HealthEndpoints } from '../../../src/api/http/health.js'
import { WorkCounts } from '../../../src/api/http/index.js'
import { MetastoreError } from '../../../src/base/errors.js'
import { FakeStore } from '../grpc/fake-store.js'

let store: FakeStore
let pages: HealthEndpoints

beforeEach(() => {
  store = new FakeStore()
  pages = new HealthEndpoints(store, new WorkCounts())
})

/** Returns the `/health` response. */
async function health(query = ''): Promise<unknown> {
  let text = ''
  const respond = (...[, , body]: Parameters<Exchange['respond']>) => {
    text = body
  }
  const exchange = {
    respond,
    respondText: (status: number, body: string) => respond(status, {}, body),
  } as Exchange
  await pages.health(exchange, new URLSearchParams(query))
  return JSON.parse(text)
}

describe('/health', () => {
  test('is healthy when a write commits', async () => {
    expect(await health()).toEqual({ health: 'true', reason: '' })
    expect(store.calls.map(({ method }) => method)).toEqual(['range', 'alarm'])
  })

  test('is unhealthy when reads work but writes do not commit', async () => {
    store.alarm = () => Promise.reject(new MetastoreError('request-timed-out'))
    expect(await health()).toEqual({
      health: 'false',
      reason: 'WRITE ERROR:etcdserver: request timed out',
    })
    expect(await health('serializable=true')).toEqual({ health: 'true', reason: '' })
  })

  test('is healthy when writes are rejected by backpressure', async () => {
    store.alarm = () => Promise.reject(new MetastoreError('too-many-requests'))
    expect(await health()).toMatchObject({ health: 'true' })
  })

  test('requires a leader unless the check is serializable', async () => {
    store.raft = { ...store.raft, leaderId: 0n, state: 'follower' }
    expect(await health()).toEqual({ health: 'false', reason: 'RAFT NO LEADER' })
    expect(await health('serializable=true')).toMatchObject({ health: 'true' })
  })

  test('shares one probe write between concurrent checks', async () => {
    await Promise.all([health(), health(), health()])
    expect(store.calls.filter(({ method }) => method === 'alarm')).toHaveLength(1)
  })
})
