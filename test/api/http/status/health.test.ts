import { beforeEach, describe, expect, test } from 'vitest'
import { WorkCounts } from '../../../../src/api/http/index.js'
import { HealthEndpoints } from '../../../../src/api/http/status/health.js'
import type { Exchange } from '../../../../src/api/http/transport/exchange.js'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import { FakeStore } from '../../grpc/fake-store.js'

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

test('unhealthy partitions fail only their own check', async () => {
  const work = new WorkCounts()
  pages = new HealthEndpoints(store, work)
  const check = async (page: 'livez' | 'readyz', name?: string) => {
    let response = ''
    const respondText = (status: number, body: string) => {
      response = `${status} ${body.trim()}`
    }
    await pages.checks({ respondText } as Exchange, page, name, new URLSearchParams())
    return response
  }
  expect(await check('readyz', 'partitions')).toBe('200 ok')
  work.topics.unhealthy = () => ({ lost: 0, offline: 1, underReplicated: 3, rebuilding: 2 })
  expect(await check('readyz', 'partitions')).toBe(
    '503 [-]partitions failed: 1 offline, 3 under-replicated, 2 rebuilding',
  )
  expect([await check('livez'), await check('readyz')]).toEqual(['200 ok', '200 ok'])
  expect(await health()).toEqual({ health: 'true', reason: '' })
})

describe('/health', () => {
  test('is healthy when a write commits', async () => {
    expect(await health()).toEqual({ health: 'true', reason: '' })
    expect(store.calls.map(({ method }) => method)).toEqual([
      'health.read',
      'range',
      'health.write',
    ])
  })

  test('is unhealthy when reads work but writes do not commit', async () => {
    store.health.write = () => Promise.reject(new MetastoreError('request-timed-out'))
    expect(await health()).toEqual({
      health: 'false',
      reason: 'WRITE ERROR:etcdserver: request timed out',
    })
    expect(await health('serializable=true')).toEqual({ health: 'true', reason: '' })
  })

  test('is healthy when writes are rejected by backpressure', async () => {
    store.health.write = () => Promise.reject(new MetastoreError('too-many-requests'))
    expect(await health()).toMatchObject({ health: 'true' })
  })

  test('requires a leader unless the check is serializable', async () => {
    store.raft = { ...store.raft, leaderId: 0n, state: 'follower' }
    expect(await health()).toEqual({ health: 'false', reason: 'RAFT NO LEADER' })
    expect(await health('serializable=true')).toMatchObject({ health: 'true' })
  })

  test('shares one probe write between concurrent checks', async () => {
    await Promise.all([health(), health(), health()])
    expect(store.calls.filter(({ method }) => method === 'health.write')).toHaveLength(1)
  })
})
