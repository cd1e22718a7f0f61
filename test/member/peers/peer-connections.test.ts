import { once } from 'node:events'
import { createServer } from 'node:tls'
import { expect, onTestFinished, test, vi } from 'vitest'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { openPeers, quorumNeedsOldLinks } from '../../../src/member/peers/peer-connections.js'
import { connectTls } from '../../../src/net/tls/index.js'
import { Authority } from '../../support/certificates.js'
import { FakeClock } from '../../support/fake-clock.js'

test.each([
  ['trusted old', true],
  ['trusted old down', true],
  ['trusted old learner', true],
  ['trusted trusted old', false],
  ['trusted down down', false],
])('with members %s, the quorum needs old links: %s', (list, isNeeded) => {
  const members = list
    .split(' ')
    .map((state, at) => ({ id: BigInt(at), state, isLearner: state === 'learner' }))
  const failures = new Map(
    members.filter(({ state }) => state === 'old').map(({ id }) => [id, 'unknown CA']),
  )
  const isReachable = (id: bigint) => members[Number(id)].state !== 'down'
  expect(quorumNeedsOldLinks(members, isReachable, failures)).toBe(isNeeded)
})

test('an untrusted outgoing connection closes once the quorum can spare it', async () => {
  const trusting = ({ identity: { cert: ca } }: Authority) => ({
    context: { ca },
    clientContext: { ca },
    revokedSerialNumbers: new Set(),
  })
  const previous = await Authority.create()
  const server = createServer(await previous.issue(), (socket) => socket.on('error', () => {}))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  const credentials = { current: trusting(previous) }
  const clock = new FakeClock()
  const network = { openPeers: vi.fn() }
  const startup = {
    configuration: { electionTimeoutMs: 1000, maxRequestBytes: 1024 },
    environment: { clock, network, logger: silentLogger },
    tls: { peers: { credentials, clients: {}, warnings: silentLogger } },
  }
  let isNeeded = true
  openPeers(startup, {}, { keepsUntrusted: () => isNeeded })
  const [{ tls }] = network.openPeers.mock.lastCall
  const socket = connectTls({ host: '127.0.0.1', port: server.address().port }, tls())
  await once(socket, 'secureConnect')

  credentials.current = trusting(await Authority.create())
  await clock.advance(10_000)
  expect(socket.destroyed).toBe(false)
  isNeeded = false
  await clock.advance(1000)
  expect(socket.destroyed).toBe(true)
})
