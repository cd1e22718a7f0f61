import { once } from 'node:events'
import { type ClientHttp2Session, connect, constants, createServer } from 'node:http2'
import { expect, onTestFinished, test } from 'vitest'
import { PeerService } from '../../../src/consensus/peers/generated/services.js'
import { MetastoreCluster } from '../../../src/embed/testing/metastore-cluster.js'
import { reloadIntervalMs } from '../../../src/net/tls/index.js'
import { boundStore } from '../../support/bound-store.js'
import { FakeClock } from '../../support/fake-clock.js'
import { exhaustStreamIds, recordSessions } from '../../support/http2-sessions.js'
import { waitFor } from '../../support/wait-for.js'
import { FaultyProxy, heartbeat, never, TestPeer, waitUntilConnected } from './test-peer.js'

const maxReconnectDelayMs = 2000

/** Two members whose clock moves only by hand. Member `a` dials `b` through a proxy. */
async function pair(newConnections: FaultyProxy['newConnections'] = 'forwarded') {
  const sessionsOf = recordSessions()
  const clock = new FakeClock()
  const limits = { maxReconnectDelayMs, pingIntervalMs: 1e6, connectTimeoutMs: 1e6 }
  const a = await TestPeer.start({ id: 1n, limits, network: { clock } })
  const b = await TestPeer.start({ id: 2n, limits, network: { clock } })
  const proxy = await FaultyProxy.to(b.port)
  onTestFinished(async () => {
    await Promise.all([a.close(), b.close(), proxy.close()])
  })
  proxy.newConnections = newConnections
  a.network.setPeers(new Map([[b.id, [proxy.url]]]))
  b.network.setPeers(new Map([[a.id, [a.url]]]))
  await waitUntilConnected(a, b)
  const links = newConnections === 'forwarded' ? 2 : 1
  await waitFor('the direct links', () => a.directConnections + b.directConnections === links)
  const ask = (text = 'ok') =>
    a.transport.sendRequest(b.id, Buffer.from(text), never).then(String, ({ code }) => code)
  expect(await ask()).toBe('ok')
  const [session] = sessionsOf(PeerService.ask)
  const dialed = () => sessionsOf(PeerService.exchange).filter((each) => each.socket?.connecting)
  return { a, b, proxy, clock, ask, session, dialed }
}

/** Sends the session's new streams to a server that resets them. */
async function resetNewStreams(session: ClientHttp2Session, code: number): Promise<void> {
  const server = createServer().on('stream', (stream) => stream.on('error', () => {}).close(code))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const other = connect(`http://127.0.0.1:${server.address().port}`).on('error', () => {})
  session.request = (headers) => other.request(headers)
  onTestFinished(() => {
    other.destroy()
    server.close()
  })
}

function throwOnNewStreams(session: ClientHttp2Session): void {
  session.request = () => {
    throw new Error('no stream')
  }
}

test.each([
  ['is low on stream IDs', 'ok', (session) => session.setNextStreamID(2 ** 30 + 1)],
  ['has no stream IDs', 'no-leader', exhaustStreamIds],
  ['throws on new streams', 'no-leader', throwOnNewStreams],
  ...['REFUSED_STREAM', 'ENHANCE_YOUR_CALM', 'CANCEL'].map((name) => [
    `gets ${name}`,
    'no-leader',
    (session) => resetNewStreams(session, constants[`NGHTTP2_${name}`]),
  ]),
])('a link that %s is replaced at once, and loses nothing in flight', async (_, outcome, wear) => {
  const { a, b, clock, ask, session } = await pair()
  let respond: ((response: Buffer) => void) | undefined
  b.receiver.onRequest = async (_from, request) =>
    String(request) === 'slow' ? new Promise((resolve) => (respond = resolve)) : request
  const slow = ask('slow')
  await waitFor('the slow request', () => respond !== undefined)
  await clock.advance(reloadIntervalMs)
  await wear(session)
  expect(await ask()).toBe(outcome)
  let sent = 0
  await waitFor('the successor', () => {
    a.transport.send([heartbeat(a.id, b.id, ++sent)])
    return a.directConnections === 2
  })
  respond?.(Buffer.from('late'))
  expect([await ask(), await slow]).toEqual(['ok', 'late'])
  await waitFor('every heartbeat', () => b.receiver.messages.length === sent)
  await clock.advance(30_000)
  await waitFor('the old connection closes', () => session.destroyed)
  expect([await ask(), a.directConnections]).toEqual(['ok', 2])
  expect([...a.receiver.refusedBy, ...b.receiver.refusedBy]).toEqual([])
})

test('a link that gets GOAWAY is redialed, and the peer does not count as exited', async () => {
  const { a, b, clock, ask, session } = await pair()
  session.emit('goaway', constants.NGHTTP2_NO_ERROR)
  await clock.advance(1)
  await waitFor('the successor', () => a.directConnections === 2)
  expect(await ask()).toBe('ok')
  expect([...a.receiver.refusedBy, ...b.receiver.refusedBy]).toEqual([])
})

test('links that wear out immediately are not replaced in a tight loop', async () => {
  const { a, clock, ask, session, dialed } = await pair()
  throwOnNewStreams(session)
  await ask()
  expect(dialed()).toHaveLength(0)
  await clock.advance(reloadIntervalMs)
  await waitFor('the successor', () => a.directConnections === 2)
})

test('requests use the tunnel while a successor cannot connect', async () => {
  const { a, proxy, clock, ask, session } = await pair()
  proxy.newConnections = 'refused'
  await clock.advance(reloadIntervalMs)
  exhaustStreamIds(session)
  await expect.poll(() => ask()).toBe('ok')
  await waitFor('a failed attempt', () => proxy.connections > 1)
  expect([a.directConnections, session.destroyed]).toEqual([1, false])
  proxy.newConnections = 'forwarded'
  await waitFor('the successor', async () => {
    await clock.advance(100)
    return a.directConnections === 2
  })
})

test('a worn tunnel is kept until the peer will offer another without delay', async () => {
  const { a, b, clock, ask, session } = await pair('dropped')
  exhaustStreamIds(session)
  expect(await ask()).toBe('no-leader')
  await clock.advance(maxReconnectDelayMs - 1)
  expect(a.network.isConnected(b.id)).toBe(true)
  await clock.advance(1)
  await expect.poll(() => clock.advance(0).then(() => ask())).toBe('ok')
  expect([...a.receiver.refusedBy, ...b.receiver.refusedBy]).toEqual([])
})

test('a tunnel is kept when the peer refuses a stream', async () => {
  const { a, ask, session } = await pair('dropped')
  await resetNewStreams(session, constants.NGHTTP2_REFUSED_STREAM)
  expect(await ask()).toBe('no-leader')
  expect(a.warnings('replacing')).toEqual([])
})

test('a cluster whose links all run out of stream IDs keeps its leader and renews leases', async () => {
  const sessionsOf = recordSessions()
  await using cluster = await MetastoreCluster.create(3, {
    heartbeatIntervalMs: 100,
    electionTimeoutMs: 2000,
  })
  const { id } = await boundStore((await cluster.leader()).replicatedStore).leaseGrant({ ttl: 60 })
  const renewEverywhere = () =>
    Promise.all(
      cluster.members.map(async ({ replicatedStore }) => {
        const { ttl, header } = await boundStore(replicatedStore).leaseKeepAlive({ id })
        return { ttl, term: header.raftTerm }
      }),
    )
  const before = await renewEverywhere()
  expect(before[0].ttl).toBe(60)
  const sessions = sessionsOf(PeerService.exchange).filter(
    (each) => !each.destroyed && !each.connecting,
  )
  for (const session of sessions) exhaustStreamIds(session)
  expect(await renewEverywhere()).toEqual(before)
  expect(sessionsOf(PeerService.ask).some((each) => !sessions.includes(each))).toBe(true)
})
