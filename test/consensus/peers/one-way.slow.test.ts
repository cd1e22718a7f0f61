import { describe, expect, test } from 'vitest'
import { configurationOf } from '../../../src/consensus/raft/index.js'
import { waitFor } from '../../support/wait-for.js'
import { append, FaultyProxy, groupId, heartbeat, never, TestPeer } from './test-peer.js'

/** Two connected members. The connections from `a` to `b` pass through a proxy. */
async function pair({ a: ofA = {}, b: ofB = {} } = {}) {
  const a = await TestPeer.start({ id: 1n, network: ofA })
  const b = await TestPeer.start({ id: 2n, network: ofB })
  const proxy = await FaultyProxy.to(b.port)
  const connect = async () => {
    a.network.setPeers(new Map([[2n, [proxy.url]]]))
    b.network.setPeers(new Map([[1n, [a.url]]]))
    await waitFor(
      'both are connected',
      () => a.network.isConnected(2n) && b.network.isConnected(1n),
    )
  }
  const block = async (how) => {
    const failures = a.warnings('cannot reach').length
    const notices = a.receiver.connectedTo.length
    proxy.newConnections = how
    proxy.cut()
    await waitFor('the direct link has failed', () => a.warnings('cannot reach').length > failures)
    await waitFor('the group is told of the switch', () => a.receiver.connectedTo.length > notices)
  }
  const close = async () => void (await Promise.all([a.close(), b.close(), proxy.close()]))
  return { a, b, proxy, connect, block, [Symbol.asyncDispose]: close }
}

function isDirect({ lines }) {
  return lines.some(({ level, fields }) => level === 'info' && fields?.address)
}

async function sendSnapshot(from, to, bytes) {
  const received = []
  to.receiver.onSnapshot = async (_request, pieces) => {
    for await (const piece of pieces) received.push(piece)
  }
  const snapshot = { index: 1, term: 1, configuration: configurationOf([1n, 2n]) }
  const request = { type: 'snapshot-request', from: from.id, to: to.id, term: 1, snapshot }
  const data = Buffer.alloc(bytes, 'snapshot')
  async function* pieces() {
    yield data
  }
  await from.transport.sendSnapshot(request, pieces(), never)
  expect(Buffer.concat(received).equals(data)).toBe(true)
}

async function expectAllTraffic(from, to, bytes) {
  const data = Buffer.alloc(bytes, 'data')
  to.receiver.messages.length = 0
  from.transport.send([heartbeat(from.id, to.id, 1), append(from.id, to.id, 0, data)])
  const [response] = await Promise.all([
    from.transport.sendRequest(to.id, data, never),
    sendSnapshot(from, to, bytes),
  ])
  expect(response.equals(data)).toBe(true)
  await waitFor('the messages arrive', () => to.receiver.messages.length === 2)
}

describe.each(['refused', 'dropped'])('a member whose connections are %s', (how) => {
  test("sends on the peer's connection, and does not report an exit", async () => {
    await using peers = await pair()
    const { a, b } = peers
    await peers.connect()
    await waitFor('the direct link is up', () => isDirect(a))
    await peers.block(how)
    await Promise.all([expectAllTraffic(a, b, 3_000_000), expectAllTraffic(b, a, 3_000_000)])
    expect(a.receiver.refusedBy).toEqual([])
  })

  test('connects although it never could dial', async () => {
    await using peers = await pair()
    peers.proxy.newConnections = how
    await peers.connect()
    expect(peers.a.receiver.connectedTo).toContain(2n)
    await expectAllTraffic(peers.a, peers.b, 10)
  })
})

test('an exit is seen long after the first refusals', async () => {
  await using peers = await pair()
  const { a, b, proxy } = peers
  proxy.newConnections = 'refused'
  await peers.connect()
  await waitFor('it was refused many times', () => proxy.connections > 6)
  expect(a.receiver.refusedBy).toEqual([])
  await b.close()
  await waitFor('the exit is reported', () => a.receiver.refusedBy.length > 0)
  expect(a.network.isConnected(2n)).toBe(false)
})

test('a request survives the switch back to the direct link', async () => {
  await using peers = await pair()
  const { a, b, proxy } = peers
  proxy.newConnections = 'refused'
  await peers.connect()
  const notices = a.receiver.connectedTo.length
  b.receiver.onRequest = async (_from, request) => {
    proxy.newConnections = 'forwarded'
    await waitFor('it has switched back', () => a.receiver.connectedTo.length > notices)
    return request
  }
  expect(String(await a.transport.sendRequest(2n, Buffer.from('slow'), never))).toBe('slow')
})

test('a snapshot shares the open connection if new ones are refused', async () => {
  await using peers = await pair()
  await peers.connect()
  await waitFor('the direct link is up', () => isDirect(peers.a))
  peers.proxy.newConnections = 'refused'
  await sendSnapshot(peers.a, peers.b, 1_000_000)
})

describe.each(['forwarded', 'refused'] as const)('with connections %s', (how) => {
  const noLeader = { code: 'no-leader' }

  test('only traffic from an accepted data directory is delivered', async () => {
    let directoryId = 7n
    const asked = []
    const accepts = (...sender) => asked.push(sender) > 0 && sender[1] === 8n
    await using peers = await pair({ a: { directoryId: () => directoryId }, b: { accepts } })
    const { a, b } = peers
    peers.proxy.newConnections = how
    await peers.connect()
    a.transport.send([heartbeat(1n, 2n, 1)])
    await expect(a.transport.sendRequest(2n, Buffer.alloc(1), never)).rejects.toMatchObject(
      noLeader,
    )
    await expect(sendSnapshot(a, b, 10)).rejects.toMatchObject(noLeader)
    await waitFor('all three are checked', () => asked.length === 3)
    expect(asked).toEqual(Array(3).fill([1n, 7n, groupId]))
    expect(b.receiver.messages).toEqual([])
    directoryId = 8n
    await expectAllTraffic(a, b, 10)
  })

  test.each(['isUntrusted', 'isRemoved'])('requests are rejected if %s', async (check) => {
    let applies = false
    await using peers = await pair({ b: { [check]: () => applies } })
    peers.proxy.newConnections = how
    await peers.connect()
    applies = true
    const response = peers.a.transport.sendRequest(2n, Buffer.alloc(1), never)
    await expect(response).rejects.toMatchObject(noLeader)
  })
})

test.each([
  [false, ['proposals', 'append-request']],
  [true, ['append-request']],
])('a peer for which isUntrusted is %s can send %j', async (isUntrusted, types) => {
  await using peers = await pair({ b: { isUntrusted: () => isUntrusted } })
  await peers.connect()
  const data = Buffer.from('data')
  const proposals = { type: 'proposals', from: 1n, to: 2n, term: 1, payloads: [data] }
  peers.a.transport.send([proposals, append(1n, 2n, 0, data)])
  const received = () => peers.b.receiver.messages.map(({ type }) => type)
  await waitFor('the last message arrives', () => received().includes('append-request'))
  expect(received()).toEqual(types)
})

test('a peer that introduced itself is dropped once its connection is rejected', async () => {
  let rejection: string | undefined
  const network = { tls: () => ({}), rejectionOf: () => rejection }
  const ownUrls: string[] = []
  await using member = await TestPeer.start({ id: 1n, network })
  await using caller = await TestPeer.start({ id: 2n, ownUrls })
  ownUrls.push(caller.url)
  caller.network.setPeers(new Map([[1n, [member.url]]]))
  await waitFor('the member has dialed the caller', () => member.directConnections > 0)
  rejection = 'not a member'
  await waitFor('the member has hung up', () => !member.network.isConnected(2n))
})
