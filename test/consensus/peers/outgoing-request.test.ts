import { describe, expect, test } from 'vitest'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { hostKinds } from '../../support/hosts.js'
import { waitFor } from '../../support/wait-for.js'
import { connectPeers, FaultyProxy, never, TestPeer, waitUntilConnected } from './test-peer.js'

const request = Buffer.from('who leads?')

describe.each(hostKinds)('a request to a %s host', (kind) => {
  test('receives a response', async () => {
    await using a = await TestPeer.start({ kind, id: 1n })
    await using b = await TestPeer.start({ kind, id: 2n })
    connectPeers(a, b)
    b.receiver.onRequest = async (from, asked) => Buffer.from(`${from} asked: ${asked}`)
    const answer = await a.transport.sendRequest(2n, request, never)
    expect(answer.toString()).toBe('1 asked: who leads?')
    expect(await a.transport.sendRequest(2n, Buffer.alloc(1_000_000, 5), never)).toHaveLength(
      1_000_009,
    )
    b.receiver.onRequest = async () => Buffer.alloc(0)
    expect(await a.transport.sendRequest(2n, request, never)).toHaveLength(0)
  })

  test("is rejected with the peer's error code and message", async () => {
    await using a = await TestPeer.start({ kind, id: 1n })
    await using b = await TestPeer.start({ kind, id: 2n })
    connectPeers(a, b)
    b.receiver.onRequest = async () => {
      throw new MetastoreError('not-leader')
    }
    await expect(a.transport.sendRequest(2n, request, never)).rejects.toMatchObject({
      name: 'MetastoreError',
      code: 'not-leader',
      message: 'etcdserver: not leader',
    })
    b.receiver.onRequest = async () => {
      throw new MetastoreError('data-corrupt', 'row 7 is damaged — schade', {
        fields: { expectedSequence: 3 },
      })
    }
    await expect(a.transport.sendRequest(2n, request, never)).rejects.toMatchObject({
      code: 'data-corrupt',
      message: 'row 7 is damaged — schade',
      fields: { expectedSequence: 3 },
    })
    b.receiver.onRequest = async () => {
      throw new TypeError('a mistake')
    }
    await expect(a.transport.sendRequest(2n, request, never)).rejects.toMatchObject({
      code: 'request-timed-out',
      message: 'a mistake',
    })
    expect(b.warnings('failed to handle')).toHaveLength(1)
  })

  test('is canceled on the peer as well', async () => {
    await using a = await TestPeer.start({ kind, id: 1n })
    await using b = await TestPeer.start({ kind, id: 2n })
    connectPeers(a, b)
    let aborted: unknown
    let heard = false
    b.receiver.onRequest = (_from, _asked, signal) => {
      heard = true
      return new Promise((_resolve, reject) => {
        signal.addEventListener('abort', () => {
          aborted = signal.reason
          reject(signal.reason)
        })
      })
    }
    const source = new CancelSource()
    const answer = a.transport.sendRequest(2n, request, source)
    await waitFor('the peer has received it', () => heard)
    source.abort(new MetastoreError('deadline-exceeded'))
    await expect(answer).rejects.toMatchObject({ code: 'deadline-exceeded' })
    await waitFor('the peer has canceled it', () => aborted !== undefined)
    expect(aborted).toMatchObject({ code: 'context-canceled' })
    await expect(a.transport.sendRequest(2n, request, source)).rejects.toMatchObject({
      code: 'deadline-exceeded',
    })
  })
})

describe('a request', () => {
  test('is rejected with no-leader when the member is unknown, down or does not respond to pings', async () => {
    await using a = await TestPeer.start({
      id: 1n,
      limits: { connectTimeoutMs: 100, pingIntervalMs: 50 },
    })
    const down = await TestPeer.start({ id: 2n })
    await using silent = await TestPeer.start({ id: 3n })
    await using way = await FaultyProxy.to(silent.port)
    silent.network.setPeers(new Map([[1n, [a.url]]]))
    silent.receiver.onRequest = () => new Promise(() => {})
    await down.close()
    a.network.setPeers(
      new Map([
        [2n, [down.url]],
        [3n, [way.url]],
      ]),
    )
    for (const id of [2n, 4n]) {
      await expect(a.transport.sendRequest(id, request, never)).rejects.toMatchObject({
        code: 'no-leader',
      })
    }
    await waitUntilConnected(a, silent)
    const answer = a.transport.sendRequest(3n, request, never)
    way.freeze()
    await expect(answer).rejects.toMatchObject({ code: 'no-leader' })
  })

  test('is rejected with no-leader when the peer does not have the group', async () => {
    await using a = await TestPeer.start({ id: 1n })
    await using b = await TestPeer.start({ id: 2n })
    connectPeers(a, b)
    await b.transport.close()
    await expect(a.transport.sendRequest(2n, request, never)).rejects.toMatchObject({
      code: 'no-leader',
    })
  })

  test('waits while too many are pending, and is rejected when it is too large', async () => {
    await using a = await TestPeer.start({
      id: 1n,
      limits: { maxPendingRequests: 2, maxMessageBytes: 1000 },
    })
    await using b = await TestPeer.start({ id: 2n })
    connectPeers(a, b)
    const releases: (() => void)[] = []
    b.receiver.onRequest = (_from, asked) =>
      new Promise((resolve) => releases.push(() => resolve(asked)))
    await expect(a.transport.sendRequest(2n, Buffer.alloc(1000), never)).rejects.toMatchObject({
      code: 'request-too-large',
    })
    const answers = [
      a.transport.sendRequest(2n, request, never),
      a.transport.sendRequest(2n, request, never),
    ]
    const third = a.transport.sendRequest(2n, request, never)
    await waitFor('the peer has received two', () => releases.length === 2)
    b.receiver.onRequest = async () => Buffer.from('later')
    for (const release of releases) release()
    expect(await Promise.all(answers)).toEqual([request, request])
    expect(await third).toEqual(Buffer.from('later'))
  })

  test("does not wait behind another client's backlog", async () => {
    await using a = await TestPeer.start({ id: 1n, limits: { maxPendingRequests: 1 } })
    await using b = await TestPeer.start({ id: 2n })
    connectPeers(a, b)
    const order: string[] = []
    b.receiver.onRequest = async (_from, asked) => Buffer.of(order.push(String(asked)))
    const clients = [...Array(10).fill('ann'), 'bob']
    await Promise.all(
      clients.map((client) => a.transport.sendRequest(2n, Buffer.from(client), never, client)),
    )
    expect(order.indexOf('bob')).toBeLessThan(4)
  })

  test('is canceled when either side closes its transport', async () => {
    await using a = await TestPeer.start({ id: 1n })
    await using b = await TestPeer.start({ id: 2n })
    connectPeers(a, b)
    let heard = 0
    b.receiver.onRequest = (_from, _asked, signal) => {
      heard++
      return new Promise((_resolve, reject) => {
        signal.addEventListener('abort', () => reject(signal.reason))
      })
    }
    const first = a.transport.sendRequest(2n, request, never)
    await waitFor('the peer has received it', () => heard === 1)
    await b.transport.close()
    await expect(first).rejects.toMatchObject({ code: 'server-stopped' })
    b.network.transport(0xf00dn).start(b.receiver)
    const second = a.transport.sendRequest(2n, request, never)
    await waitFor('the peer has received it', () => heard === 2)
    await a.transport.close()
    await expect(second).rejects.toMatchObject({ code: 'server-stopped' })
    await expect(a.transport.sendRequest(2n, request, never)).rejects.toMatchObject({
      code: 'server-stopped',
    })
  })
})
