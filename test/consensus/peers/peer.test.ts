import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { expect, test } from 'vitest'
import type { Clock } from '../../../src/base/time/clock.js'
import { systemClock } from '../../../src/base/time/clock.js'
import { peerTimeouts } from '../../../src/consensus/peers/index.js'
import { dialOptions, settingsOf } from '../../../src/consensus/peers/options.js'
import { Peer } from '../../../src/consensus/peers/peer.js'
import { NameServer } from '../../net/dns/name-server.js'
import { FakeClock } from '../../support/fake-clock.js'
import { type Line, recordingLogger } from '../../support/recording-logger.js'
import { seededRandom } from '../../support/seeded-random.js'
import { waitFor } from '../../support/wait-for.js'
import { clusterId, FaultyProxy, TestPeer } from './test-peer.js'

function dial(clock: Clock, names: NameServer, port: number, electionTimeoutMs = 1000) {
  const lines: Line[] = []
  const counts = { failures: 0, refusals: 0 }
  const settings = settingsOf({
    memberId: 1n,
    clusterId,
    peers: new Map(),
    clock,
    random: seededRandom(1),
    logger: recordingLogger(lines),
    nameSources: names.sources,
    onSendFailed: () => counts.failures++,
    limits: { ...peerTimeouts(electionTimeoutMs), minReconnectDelayMs: 0 },
  })
  const peer = new Peer(settings, 2n, [{ host: 'b.test', port, isSecure: false }], {
    connected: () => {},
    refused: () => counts.refusals++,
    tunnelRoutes: () => [],
  })
  const close = () => {
    peer.close()
    settings.resolver.close()
  }
  return { peer, settings, lines, counts, [Symbol.dispose]: close }
}

test('the connect timeout follows the election timeout and doubles twice', async () => {
  using names = await NameServer.start()
  names.records.set('A b.test', 'silent')
  const clock = new FakeClock()
  using dialed = dial(clock, names, 1, 5000)
  for (const [failures, timeoutMs] of [6000, 12_000, 24_000, 24_000].entries()) {
    await clock.advance(timeoutMs - 1)
    expect(dialed.counts.failures).toBe(failures)
    await clock.advance(1)
    expect(dialed.counts.failures).toBe(failures + 1)
  }
  const { resolver, connectTimeoutMs } = dialed.settings
  expect(dialOptions(resolver, connectTimeoutMs).autoSelectFamilyAttemptTimeout).toBe(3000)
})

test('a stalled attempt is restarted, once, when the peer is known to be up', async () => {
  using names = await NameServer.start()
  names.records.set('A b.test', 'silent')
  const clock = new FakeClock()
  using dialed = dial(clock, names, 1)
  await clock.advance(1500)
  dialed.peer.reconnectNow()
  await clock.advance(1999)
  dialed.peer.reconnectNow()
  expect(dialed.counts.failures).toBe(0)
  await clock.advance(1)
  expect(dialed.counts.failures).toBe(1)
})

test('a peer is found once its name resolves', async () => {
  using names = await NameServer.start()
  await using other = await TestPeer.start({ id: 2n, peers: new Map([[1n, []]]) })
  names.records.set('A b.test', [])
  using dialed = dial(systemClock, names, other.port)
  await waitFor('the lookup has failed', () => dialed.counts.failures > 0)
  expect(JSON.stringify(dialed.lines)).toContain('cannot resolve b.test: no such name')
  names.records.set('A b.test', ['127.0.0.1'])
  await waitFor('it is connected', () => dialed.peer.isConnected)
})

test('the warning gives the reason for each address', async () => {
  using names = await NameServer.start()
  names.files.hosts = '127.0.0.1 b.test\n::1 b.test'
  const closed = createServer().listen(0, '127.0.0.1')
  await once(closed, 'listening')
  const { port } = closed.address() as AddressInfo
  await once(closed.close(), 'close')
  using dialed = dial(new FakeClock(), names, port)
  await waitFor('the attempt has failed', () => dialed.counts.failures > 0)
  expect(JSON.stringify(dialed.lines)).toContain(`ECONNREFUSED 127.0.0.1:${port}; connect E`)
})

test.each(['directly', 'through a proxy'])('a peer reached %s is seen to exit', async (how) => {
  using names = await NameServer.start()
  names.files.hosts = '127.0.0.1 b.test\n::1 b.test'
  await using other = await TestPeer.start({ id: 2n, peers: new Map([[1n, []]]) })
  await using proxy = await FaultyProxy.to(other.port)
  const port = how === 'directly' ? other.port : Number(new URL(proxy.url).port)
  using dialed = dial(systemClock, names, port)
  await waitFor('it is connected', () => dialed.peer.isConnected)
  await other.close()
  await waitFor('it is refused', () => dialed.counts.refusals > 0)
})

test('a broken connection, a failed lookup and a timeout are not an exit', async () => {
  using names = await NameServer.start()
  names.records.set('A b.test', ['127.0.0.1'])
  await using other = await TestPeer.start({ id: 2n, peers: new Map([[1n, []]]) })
  await using proxy = await FaultyProxy.to(other.port)
  const clock = new FakeClock()
  using dialed = dial(clock, names, Number(new URL(proxy.url).port))
  const { peer, counts } = dialed
  const fail = async (cause: () => unknown) => {
    const { failures } = counts
    await cause()
    await waitFor('it has failed', () => counts.failures > failures)
  }
  await waitFor('it is connected', () => peer.isConnected)
  await fail(() => proxy.cut())
  await clock.advance(1)
  await waitFor('it is connected again', () => peer.isConnected)
  // Expires the result of the last lookup.
  await clock.advance(10)
  await fail(() => proxy.cut())
  names.records.set('A b.test', [])
  await fail(() => clock.advance(1))
  names.records.set('A b.test', 'silent')
  await fail(() => clock.advance(2001))
  expect(counts.refusals).toBe(0)
})
