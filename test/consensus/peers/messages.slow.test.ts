import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { connect } from 'node:net'
import { afterEach, describe, expect, onTestFinished, test } from 'vitest'
import type { PeerMessage } from '../../../src/consensus/driver/index.js'
import { PeerService } from '../../../src/consensus/peers/generated/services.js'
import { fromWire } from '../../../src/consensus/peers/message-codec.js'
import type { Host } from '../../../src/net/rpc/host.js'
import { stream } from '../../../src/net/rpc/method.js'
import { hostKinds } from '../../support/hosts.js'
import { makeHost } from '../../support/test-service.js'
import { waitFor } from '../../support/wait-for.js'
import {
  append,
  connectPeers,
  FaultyProxy,
  groupId,
  heartbeat,
  RecordingReceiver,
  TestPeer,
  waitUntilConnected,
} from './test-peer.js'

function indexesIn(messages: readonly PeerMessage[]): number[] {
  return messages.map((message) => ('previousIndex' in message ? message.previousIndex : -1))
}

function commitsIn(messages: readonly PeerMessage[]): number[] {
  return messages.flatMap((message) =>
    message.type === 'heartbeat-request' ? [message.commit] : [],
  )
}

const opened: Host[] = []

afterEach(async () => {
  for (const host of opened.splice(0)) await host.close({ graceMs: 0 })
})

/** Starts a peer that accepts messages and never acknowledges them. Returns its port. */
async function startSilentPeer(received: PeerMessage[]): Promise<number> {
  const host = makeHost('own', [
    stream(PeerService.exchange, async (batches, sink) => {
      sink.send({ receivedBytes: 0, protocolVersion: 2 })
      for await (const { groups } of batches) {
        for (const wire of groups.flatMap(({ messages }) => messages)) {
          const message = fromWire(wire, 1n, 2n)
          if (message !== undefined) received.push(message)
        }
      }
    }),
  ])
  opened.push(host)
  return host.bind('127.0.0.1', 0)
}

const none = Buffer.alloc(0)
const numbers = (count: number): number[] => Array.from({ length: count }, (_, index) => index)

describe.each(hostKinds)('messages to a %s host', (kind) => {
  test('arrive in order, in both directions', async () => {
    await using a = await TestPeer.start({ kind, id: 1n })
    await using b = await TestPeer.start({ kind, id: 2n })
    connectPeers(a, b)
    await waitUntilConnected(a, b)
    const wanted = numbers(2000)
    for (const index of wanted) a.transport.send([append(1n, 2n, index)])
    for (const index of wanted) b.transport.send([append(2n, 1n, index)])
    await waitFor('all are there', () => {
      return a.receiver.messages.length + b.receiver.messages.length === 4000
    })
    expect(indexesIn(b.receiver.messages)).toEqual(wanted)
    expect(indexesIn(a.receiver.messages)).toEqual(wanted)
    expect(b.receiver.messages[7]).toEqual(append(1n, 2n, 7))
  })

  test('do not wait behind 50 MB of appends', async () => {
    await using a = await TestPeer.start({ kind, id: 1n })
    await using b = await TestPeer.start({ kind, id: 2n })
    connectPeers(a, b)
    await waitUntilConnected(a, b)
    const data = Buffer.alloc(1_000_000, 7)
    a.transport.send(numbers(50).map((index) => append(1n, 2n, index, data)))
    a.transport.send([heartbeat(1n, 2n, 99)])
    await waitFor('all are there', () => b.receiver.messages.length === 51)
    const before = b.receiver.messages.findIndex(({ type }) => type === 'heartbeat-request')
    // The window is 1 MiB, and the batch that reaches it is sent.
    expect(before).toBeLessThanOrEqual(2)
    const appends = b.receiver.messages.filter((message) => message.type === 'append-request')
    expect(indexesIn(appends)).toEqual(numbers(50))
    expect(appends.every(({ entries }) => data.equals(entries[0]?.data ?? none))).toBe(true)
  })

  test('are dropped while the peer is down, and resume when it is back', async () => {
    await using a = await TestPeer.start({ kind, id: 1n })
    const first = await TestPeer.start({ kind, id: 2n })
    connectPeers(a, first)
    await waitUntilConnected(a, first)
    const { port } = first
    await first.close()
    await waitFor('the connection is lost', () => !a.network.isConnected(2n))
    for (const index of numbers(1000)) a.transport.send([heartbeat(1n, 2n, index)])
    await using again = await TestPeer.start({ kind, id: 2n, port })
    connectPeers(a, again)
    await waitUntilConnected(a, again)
    a.transport.send([heartbeat(1n, 2n, 5000)])
    await waitFor('the last one is there', () => commitsIn(again.receiver.messages).includes(5000))
    expect(a.receiver.connectedTo).toEqual([2n, 2n])
    expect(a.lines.filter(({ level }) => level === 'warn')).toHaveLength(1)
  })

  test('close their stream and log a warning if malformed, and later ones still arrive', async () => {
    await using a = await TestPeer.start({ kind, id: 1n })
    await using b = await TestPeer.start({ kind, id: 2n })
    await using proxy = await FaultyProxy.to(b.port)
    a.network.setPeers(new Map([[2n, [proxy.url]]]))
    b.network.setPeers(new Map([[1n, [a.url]]]))
    await waitUntilConnected(a, b)
    proxy.alter = (bytes) => {
      const at = bytes.indexOf('findme')
      if (at >= 0) bytes.fill(0xff, at - 12, at)
    }
    a.transport.send([append(1n, 2n, 0, Buffer.from('findme'))])
    await waitFor('it was refused', () => b.warnings('malformed message').length > 0)
    proxy.alter = () => {}
    await waitFor('they are connected again', () => a.directConnections === 2)
    a.transport.send([append(1n, 2n, 1)])
    await waitFor('the next one is there', () => b.receiver.messages.length === 1)
  })

  test('arrive even when other clients send garbage to the port', async () => {
    await using a = await TestPeer.start({ kind, id: 1n })
    await using b = await TestPeer.start({ kind, id: 2n })
    connectPeers(a, b)
    await waitUntilConnected(a, b)
    for (const bytes of [Buffer.alloc(100_000, 0xff), Buffer.from('GET / HTTP/1.1\r\n\r\n')]) {
      const socket = connect(b.port, '127.0.0.1')
      const closed = new Promise((resolve) => socket.on('close', resolve))
      socket.on('error', () => {})
      socket.resume().write(bytes)
      await closed
    }
    a.transport.send([heartbeat(1n, 2n, 1)])
    await waitFor('it is there', () => b.receiver.messages.length === 1)
  })
})

describe('messages', () => {
  test('are dropped when the queue is full, and the others arrive in order', async () => {
    await using a = await TestPeer.start({ id: 1n, limits: { maxQueuedDataBytes: 3_000_000 } })
    await using b = await TestPeer.start({ id: 2n })
    connectPeers(a, b)
    await waitUntilConnected(a, b)
    const data = Buffer.alloc(500_000, 7)
    a.transport.send(numbers(20).map((index) => append(1n, 2n, index, data)))
    a.transport.send([heartbeat(1n, 2n, 1)])
    await waitFor('the heartbeat is there', () => commitsIn(b.receiver.messages).includes(1))
    await waitFor('there is room', () => b.receiver.messages.length === 6)
    a.transport.send([append(1n, 2n, 77)])
    await waitFor('the last one is there', () => b.receiver.messages.length === 7)
    expect(indexesIn(b.receiver.messages).filter((index) => index >= 0)).toEqual([
      0, 1, 2, 3, 4, 77,
    ])
    expect(a.warnings('slow peer')).toHaveLength(1)
  })

  test('above the size limit are not sent', async () => {
    await using a = await TestPeer.start({ id: 1n, limits: { maxMessageBytes: 100_000 } })
    await using b = await TestPeer.start({ id: 2n })
    connectPeers(a, b)
    await waitUntilConnected(a, b)
    a.transport.send([append(1n, 2n, 0, Buffer.alloc(100_001)), append(1n, 2n, 1)])
    await waitFor('the other is there', () => b.receiver.messages.length === 1)
    expect(indexesIn(b.receiver.messages)).toEqual([1])
    expect(a.warnings('too large')).toHaveLength(1)
  })

  test('with too many proposals for one message are split', async () => {
    await using a = await TestPeer.start({ id: 1n, limits: { maxMessageBytes: 100_000 } })
    await using b = await TestPeer.start({ id: 2n, limits: { maxMessageBytes: 100_000 } })
    connectPeers(a, b)
    await waitUntilConnected(a, b)
    const payloads = numbers(10).map((index) => Buffer.alloc(30_000, index))
    a.transport.send([{ type: 'proposals', from: 1n, to: 2n, term: 4, payloads }])
    await waitFor('all are there', () => b.receiver.messages.length === 4)
    const parts = b.receiver.messages.filter((message) => message.type === 'proposals')
    expect(parts.map(({ term }) => term)).toEqual([4, 4, 4, 4])
    expect(parts.flatMap((part) => part.payloads)).toEqual(payloads)
  })

  test("above the receiver's size limit are rejected", async () => {
    await using a = await TestPeer.start({ id: 1n })
    await using b = await TestPeer.start({ id: 2n, limits: { maxMessageBytes: 100_000 } })
    connectPeers(a, b)
    await waitUntilConnected(a, b)
    a.transport.send([append(1n, 2n, 0, Buffer.alloc(200_000))])
    await waitFor('they are connected again', () => a.directConnections === 2)
    expect(a.warnings('cannot reach')[0]?.fields?.reason).toContain('larger than max')
    expect(b.receiver.messages).toEqual([])
  })

  test('from several groups share one connection and reach the right group', async () => {
    await using a = await TestPeer.start({ id: 1n })
    await using b = await TestPeer.start({ id: 2n })
    await using proxy = await FaultyProxy.to(b.port)
    a.network.setPeers(new Map([[2n, [proxy.url]]]))
    b.network.setPeers(new Map([[1n, [a.url]]]))
    const other = new RecordingReceiver()
    const near = a.network.transport(77n)
    b.network.transport(77n).start(other)
    await waitUntilConnected(a, b)
    for (const index of numbers(10)) {
      a.transport.send([append(1n, 2n, index)])
      near.send([append(1n, 2n, 100 + index)])
    }
    await waitFor('all are there', () => b.receiver.messages.length + other.messages.length === 20)
    expect(indexesIn(b.receiver.messages)).toEqual(numbers(10))
    expect(indexesIn(other.messages)).toEqual(numbers(10).map((index) => 100 + index))
    expect(proxy.connections).toBe(1)
    await b.network.close()
  })

  test('for a group that does not run here are dropped', async () => {
    await using a = await TestPeer.start({ id: 1n })
    await using b = await TestPeer.start({ id: 2n })
    connectPeers(a, b)
    await waitUntilConnected(a, b)
    await b.transport.close()
    const later = new RecordingReceiver()
    b.network.transport(77n).start(later)
    for (const index of numbers(100)) a.transport.send([heartbeat(1n, 2n, index)])
    a.network.transport(77n).send([heartbeat(1n, 2n, 0)])
    await waitFor('what was sent after them is there', () => later.messages.length === 1)
    const again = new RecordingReceiver()
    const transport = b.network.transport(groupId)
    transport.start(again)
    a.transport.send([heartbeat(1n, 2n, 500)])
    await waitFor('the new receiver gets it', () => commitsIn(again.messages).includes(500))
    expect([b.receiver.messages, commitsIn(again.messages)]).toEqual([[], [500]])
  })

  test('wait when the window is full, and are dropped with the connection', async () => {
    const received: PeerMessage[] = []
    const limits = { dataWindowBytes: 2000, maxBatchBytes: 500 }
    await using a = await TestPeer.start({ id: 1n, limits })
    await using proxy = await FaultyProxy.to(await startSilentPeer(received))
    a.network.setPeers(new Map([[2n, [proxy.url]]]))
    await waitFor('it is connected', () => a.network.isConnected(2n))
    for (let index = 0; index < 100; index++) {
      a.transport.send([append(1n, 2n, index, Buffer.alloc(400))])
    }
    await waitFor('the window is full', () => received.length === 5)
    for (let commit = 1; commit <= 3; commit++) {
      a.transport.send([heartbeat(1n, 2n, commit)])
      await waitFor('a heartbeat passes', () => received.length === 5 + commit)
    }
    expect(received.slice(0, 5)).toEqual(
      [0, 1, 2, 3, 4].map((index) => append(1n, 2n, index, Buffer.alloc(400))),
    )
    proxy.cut()
    await waitFor('they are connected again', () => a.directConnections === 2)
    a.transport.send([append(1n, 2n, 500)])
    await waitFor('the new one is there', () => received.length === 9)
    expect(received[8]).toEqual(append(1n, 2n, 500))
  })
})

describe('the connection to a peer', () => {
  test('is opened immediately when the peer connects first', async () => {
    await using a = await TestPeer.start({
      id: 1n,
      limits: { minReconnectDelayMs: 60_000, maxReconnectDelayMs: 60_000 },
    })
    const down = await TestPeer.start({ id: 2n })
    await down.close()
    a.network.setPeers(new Map([[2n, [down.url]]]))
    await waitFor('an attempt has failed', () => a.warnings('cannot reach').length === 1)
    await using again = await TestPeer.start({ id: 2n, port: down.port })
    again.network.setPeers(new Map([[1n, [a.url]]]))
    await waitUntilConnected(a, again)
  })

  test('falls back to the next address if the first does not respond', async () => {
    await using a = await TestPeer.start({ id: 1n })
    await using b = await TestPeer.start({ id: 2n })
    const closed = await TestPeer.start({ id: 3n })
    await closed.close()
    a.network.setPeers(new Map([[2n, [closed.url, b.url]]]))
    b.network.setPeers(new Map([[1n, [a.url]]]))
    await waitUntilConnected(a, b)
  })

  test('is replaced when the peer stops responding to pings', async () => {
    await using a = await TestPeer.start({ id: 1n, limits: { pingIntervalMs: 50 } })
    await using b = await TestPeer.start({ id: 2n })
    await using proxy = await FaultyProxy.to(b.port)
    a.network.setPeers(new Map([[2n, [proxy.url]]]))
    b.network.setPeers(new Map([[1n, [a.url]]]))
    await waitUntilConnected(a, b)
    proxy.freeze()
    await waitFor('there is another', () => proxy.connections === 2)
    expect(a.warnings('cannot reach')[0]?.fields?.reason).toBe(
      'the peer is not responding to pings',
    )
    await waitUntilConnected(a, b)
  })

  test('leaks no sockets or timers on close, even if closed twice', async () => {
    // Test files share a process, so only the sockets that reach these peers are tracked.
    const sockets = []
    const track = ({ socket }) => sockets.push(socket)
    for (const name of ['net.client.socket', 'net.server.socket']) {
      subscribe(name, track)
      onTestFinished(() => void unsubscribe(name, track))
    }
    const a = await TestPeer.start({ id: 1n })
    const b = await TestPeer.start({ id: 2n })
    const nobody = await TestPeer.start({ id: 3n })
    await nobody.close()
    connectPeers(a, b, nobody)
    await waitUntilConnected(a, b)
    const ports = [a.port, b.port]
    const open = () =>
      sockets.filter(
        ({ destroyed, localPort, remotePort }) =>
          !destroyed && (ports.includes(localPort) || ports.includes(remotePort)),
      )
    expect(open().length).toBeGreaterThanOrEqual(4)
    await Promise.all([a.close(), b.close()])
    await Promise.all([a.close(), b.close()])
    a.transport.send([heartbeat(1n, 2n, 1)])
    await waitFor('all sockets are closed', () => open().length === 0)
    expect([a.clock.running.size, b.clock.running.size, nobody.clock.running.size]).toEqual([
      0, 0, 0,
    ])
    expect(a.network.isConnected(2n)).toBe(false)
  })
})
