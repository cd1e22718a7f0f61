import { once } from 'node:events'
import { constants, createServer, type ServerHttp2Stream } from 'node:http2'
import type { Socket } from 'node:net'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { errorCatalogue } from '../../../src/base/errors/error-catalogue.js'
import { connect } from '../../../src/client/connect.js'
import { remoteStoreOptions } from '../../../src/client/connect-store.js'
import { Channel, callOn } from '../../../src/client/transport/channel.js'
import { Dialer } from '../../../src/client/transport/dialer.js'
import { responseOf } from '../../../src/client/transport/open-call.js'
import { RemoteStore, type RemoteStoreOptions } from '../../../src/client/transport/remote-store.js'
import { PutRequest, RangeRequest, RequestOp } from '../../../src/wire/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { waitFor } from '../../support/wait-for.js'
import { listen, proxyTo, respondEmpty, scriptedServer } from './scripted-servers.js'

const pingInterval = 'grpc.keepalive_time_ms'

/** Returns the ping interval of each new grpc-js channel. The first one uses `firstMs` instead. */
function recordPingIntervals(firstMs?: number): number[] {
  const intervals: number[] = []
  const { dial } = Dialer.prototype
  const spy = vi.spyOn(Dialer.prototype, 'dial').mockImplementation(function (grpc, waitMs) {
    class Recording extends grpc.Channel {
      constructor(target, credentials, options) {
        const isReplaced = intervals.push(options[pingInterval]) === 1 && firstMs !== undefined
        super(target, credentials, isReplaced ? { ...options, [pingInterval]: firstMs } : options)
      }
    }
    return dial.call(this, { ...grpc, Channel: Recording }, waitMs)
  })
  onTestFinished(() => spy.mockRestore())
  return intervals
}

const key = { key: Buffer.from('key') }
const succeeded = { header: { revision: 7 } }

function storeAt(endpoints: string[], options: Partial<RemoteStoreOptions>): RemoteStore {
  const store = new RemoteStore({ ...remoteStoreOptions(endpoints, {}), ...options })
  onTestFinished(() => store.close())
  return store
}

describe('a network client', () => {
  test('waits for a name lookup for as long as its timeout allows', async () => {
    const { endpoint, seen } = await scriptedServer(respondEmpty)
    const clock = new FakeClock()
    const lookup = vi.fn(async () => {
      await new Promise<void>((resolve) => clock.schedule(20_000, resolve))
      return [{ address: '127.0.0.1', family: 4 }]
    })
    const endpoints = [endpoint.replace('127.0.0.1', 'store.test')]
    const put = storeAt(endpoints, {
      clock,
      lookup,
      timeoutMs: 60_000,
      firstContactTimeoutMs: 60_000,
    }).put(key)
    await waitFor('the lookup', () => lookup.mock.calls.length > 0)
    await clock.advance(20_000)
    await waitFor('the put', async () => {
      await clock.advance(20)
      return seen.requests > 0
    })
    expect(await put).toMatchObject(succeeded)
  })

  test.for(['no-leader', 'learner-refuses'] as const)(
    'tries another address of a name after %s',
    async (code) => {
      const { endpoint } = await scriptedServer(respondEmpty)
      const port = Number(endpoint.split(':')[1])
      const authorities: unknown[] = []
      const useless = createServer().on('stream', (stream: ServerHttp2Stream, headers) => {
        authorities.push(headers[':authority'])
        const status = { 'grpc-status': '14', 'grpc-message': errorCatalogue[code].message }
        stream.on('error', () => {}).respond(status, { endStream: true })
      })
      onTestFinished(() => void useless.close())
      await once(useless.listen(port, '127.0.0.2'), 'listening')
      const lookup = async () =>
        ['127.0.0.2', '127.0.0.1'].map((address) => ({ address, family: 4 }))
      expect(await storeAt([`store.test:${port}`], { lookup }).put(key)).toMatchObject(succeeded)
      expect(authorities).toEqual([`store.test:${port}`])
    },
  )

  test('moves reads away from a frozen member, and lets writes wait there', async () => {
    const [first, second] = [await scriptedServer(respondEmpty), await scriptedServer(respondEmpty)]
    let toFirst: Socket | undefined
    const proxy = proxyTo(first.endpoint, (client, server) => {
      toFirst = server
      client.pipe(server)
    })
    const store = storeAt([await listen(proxy), second.endpoint], {})
    await store.range(key)
    toFirst?.cork()
    const failure = [RequestOp.create({ requestPut: PutRequest.create(key) })]
    const success = [RequestOp.create({ requestRange: RangeRequest.create(key) })]
    const writes = [store.put(key), store.txn({ success, failure }, { repeatable: true })]
    const reads = [store.range(key), store.txn({ success })]
    expect(await Promise.all(reads)).toMatchObject([succeeded, succeeded])
    toFirst?.uncork()
    expect(await Promise.all(writes)).toMatchObject([succeeded, succeeded])
    expect(second.seen.requests).toBe(2)
  })

  test('moves a login away from a frozen member, with the write that waits for it', async () => {
    const [frozen, other] = [await scriptedServer(() => {}), await scriptedServer(respondEmpty)]
    const clock = new FakeClock()
    const login = { user: 'root', password: 'secret' }
    const put = storeAt([frozen.endpoint, other.endpoint], { clock, login }).put(key)
    await waitFor('the login', () => frozen.seen.requests > 0)
    await clock.advance(2000)
    await waitFor('the put', async () => {
      await clock.advance(100)
      return other.seen.requests === 2
    })
    expect(await put).toMatchObject(succeeded)
  })

  test('stays with a member that is slow but responds to a probe', async () => {
    let held: ServerHttp2Stream | undefined
    const slow = await scriptedServer((stream, count) => {
      if (count === 1) held = stream
      else respondEmpty(stream)
    })
    const other = await scriptedServer(respondEmpty)
    const clock = new FakeClock()
    const store = storeAt([slow.endpoint, other.endpoint], { clock })
    const read = store.range(key)
    await waitFor('the read', () => held !== undefined)
    await clock.advance(1000)
    await store.range(key)
    await clock.advance(5000)
    respondEmpty(held as ServerHttp2Stream)
    expect(await read).toMatchObject(succeeded)
    expect(other.seen.requests).toBe(0)
  })

  test('finishes a slow write on a connection that it has left', async () => {
    recordPingIntervals(10)
    const { endpoint } = await scriptedServer((stream) => {
      stream.session?.once('ping', () => respondEmpty(stream))
    })
    const channel = new Channel(remoteStoreOptions(endpoint, {}))
    onTestFinished(() => channel.close())
    const link = await channel.connect(new AbortController().signal)
    const put = responseOf(callOn(link, '/etcdserverpb.KV/Put', Buffer.alloc(0)), undefined)
    channel.retire(link.connection)
    expect(await put).toHaveLength(4)
  })

  test('doubles its ping interval after too_many_pings', async () => {
    const { endpoint } = await scriptedServer((stream, count) => {
      if (count > 2) respondEmpty(stream)
      else
        stream.session?.goaway(
          constants.NGHTTP2_ENHANCE_YOUR_CALM,
          0,
          Buffer.from('too_many_pings'),
        )
    })
    const intervals = recordPingIntervals()
    await using client = connect(endpoint)
    await client.get('key')
    expect(intervals).toEqual([6000, 12_000, 24_000])
  })
})
