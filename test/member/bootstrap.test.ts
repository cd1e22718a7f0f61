import { expect, test } from 'vitest'
import { CancelSource } from '../../src/base/cancel-signal.js'
import { MetastoreError } from '../../src/base/errors/errors.js'
import { systemClock } from '../../src/base/time/clock.js'
import type { Transport } from '../../src/consensus/driver/index.js'
import { BootstrapCheck, type MemberHistory } from '../../src/member/bootstrap/bootstrap-check.js'
import { InMemoryNetwork } from '../support/in-memory-network.js'

const [self, one, other] = [1n, 2n, 3n]
const peers = [one, other].map((id) => ({ id, peerUrls: [`http://peer${id}`] }))

interface Given {
  readonly hasData?: boolean
  readonly isConnected?: boolean
  readonly timeoutMs?: number
  readonly transport?: Transport
}

const identityGate = { connected() {}, remembers: () => false }

function checkOf(network: InMemoryNetwork, id: bigint, given: Given = {}): BootstrapCheck {
  const { hasData = false, isConnected = true, timeoutMs = 5000 } = given
  return new BootstrapCheck({
    identityGate,
    dateMs: Date.now,
    transport: given.transport ?? network.transport(id),
    isConnected: () => isConnected,
    hasData,
    timeoutMs,
    clock: systemClock,
  })
}

class KnownMembers implements MemberHistory {
  constructor(private readonly known: readonly bigint[]) {}

  hasParticipated(id: bigint): boolean {
    return this.known.includes(id)
  }

  comparableHash(): Promise<never> {
    return Promise.reject(new MetastoreError('unimplemented'))
  }
}

test('a member can start when its peers are new or unreachable', async () => {
  const network = new InMemoryNetwork()
  checkOf(network, one)
  expect(await checkOf(network, self).findConflict(peers, undefined)).toBeUndefined()
})

test('a member cannot start without data if a peer has a record of it', async () => {
  const network = new InMemoryNetwork()
  checkOf(network, one).serveFrom(new KnownMembers([other]))
  checkOf(network, other).serveFrom(new KnownMembers([self, one]))
  const check = checkOf(network, self)
  expect(await check.findConflict(peers, undefined)).toEqual({
    peerId: other,
    response: 'remembers',
  })
})

test('an initial member can start later than the others', async () => {
  const network = new InMemoryNetwork()
  checkOf(network, one, { hasData: true }).serveFrom(new KnownMembers([one, other]))
  expect(await checkOf(network, self).findConflict(peers, undefined)).toBeUndefined()
})

test('a peer with data responds once its store is open', async () => {
  const network = new InMemoryNetwork()
  const peer = checkOf(network, one, { hasData: true })
  const found = checkOf(network, self).findConflict(peers, undefined)
  // Once a later request arrives, the first one has arrived too.
  const stranger = network.transport(other)
  stranger.start(peer)
  await stranger.sendRequest(one, Buffer.alloc(0), new CancelSource()).catch(() => {})
  peer.serveFrom(new KnownMembers([self]))
  expect(await found).toEqual({
    peerId: one,
    response: 'remembers',
  })
})

test('a member must not start when a connected peer times out', async () => {
  const network = new InMemoryNetwork()
  checkOf(network, one, { hasData: true })
  const given = { timeoutMs: 50 }
  const check = checkOf(network, self, given)
  expect(await check.findConflict(peers, undefined)).toEqual({
    peerId: one,
    response: 'timed-out',
  })
  const unconnected = checkOf(network, self, { ...given, isConnected: false })
  expect(await unconnected.findConflict(peers, undefined)).toBeUndefined()
})

test('every URL of a peer is tried', async () => {
  const network = new InMemoryNetwork()
  checkOf(network, one).serveFrom(new KnownMembers([self]))
  const transport = network.transport(self)
  const { sendRequest } = transport
  let tries = 0
  transport.sendRequest = (to, request, signal) =>
    ++tries === 1
      ? Promise.reject(new MetastoreError('no-leader'))
      : sendRequest.call(transport, to, request, signal)
  const twice = [{ id: one, peerUrls: ['http://peer2', 'http://another'] }]
  const check = checkOf(network, self, { transport })
  expect(await check.findConflict(twice, undefined)).toEqual({
    peerId: one,
    response: 'remembers',
  })
})

test('a peer that is too busy to accept a connection is asked again', async () => {
  const network = new InMemoryNetwork()
  checkOf(network, one).serveFrom(new KnownMembers([self]))
  const transport = network.transport(self)
  const { sendRequest } = transport
  let tries = 0
  transport.sendRequest = (to, request, signal) =>
    ++tries < 3
      ? Promise.reject(new MetastoreError('no-leader'))
      : sendRequest.call(transport, to, request, signal)
  const options = { transport, identityGate, clock: systemClock, hasData: false }
  const check = new BootstrapCheck({ ...options, isConnected: () => false, isLate: () => true })
  const only = [{ id: one, peerUrls: ['http://peer2'] }]
  expect(await check.findConflict(only, undefined)).toEqual({ peerId: one, response: 'remembers' })
})

test('aborting startup rejects with the abort reason', async () => {
  const network = new InMemoryNetwork()
  checkOf(network, one, { hasData: true })
  const controller = new AbortController()
  const found = checkOf(network, self).findConflict(peers, controller.signal)
  controller.abort(new Error('enough'))
  await expect(found).rejects.toThrow('enough')
})
