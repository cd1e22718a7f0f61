import { expect, test } from 'vitest'
import { CancelSource } from '../../src/base/async/cancel-signal.js'
import { MetastoreError } from '../../src/base/errors/errors.js'
import type { PeerMessage, PeerReceiver } from '../../src/consensus/driver/index.js'
import { configurationOf } from '../../src/consensus/raft/index.js'
import { SimulatedClock } from '../sim/simulated-clock.js'
import { InMemoryNetwork } from './in-memory-network.js'
import { codeOf } from './test-node.js'

const snapshot = { index: 5, term: 1, configuration: configurationOf([1n, 2n]) }
const snapshotRequest = { type: 'snapshot-request', from: 1n, to: 2n, term: 1, snapshot } as const
const payload = Buffer.from('a request')
const open = new CancelSource()

function voteRequest(lastIndex: number): PeerMessage {
  return { type: 'pre-vote-request', from: 1n, to: 2n, term: 1, lastIndex, lastTerm: 1 }
}

/** Starts members 1 and 2. `received` collects the delivered messages. */
function startTwo(receiver: Partial<PeerReceiver> = {}) {
  const clock = new SimulatedClock()
  const network = new InMemoryNetwork(clock.defer)
  const received: PeerMessage[] = []
  const connections: string[] = []
  const transports = [1n, 2n].map((id) => {
    const transport = network.transport(id)
    transport.start({
      receive: (message) => void received.push(message),
      connected: (peer) => void connections.push(`${id} to ${peer}`),
      receiveSnapshot: async () => {},
      handleRequest: async (from, request) => Buffer.from(`${request} of ${from}`),
      ...(id === 2n ? receiver : {}),
    })
    return transport
  })
  const [one, two] = transports
  if (one === undefined || two === undefined) throw new Error('expected two transports')
  return { clock, network, one, two, received, connections }
}

test('messages arrive in order, uncopied, in a later event-loop turn', async () => {
  const { clock, one, received } = startTwo()
  const messages = [voteRequest(1), voteRequest(2)]
  one.send(messages)
  expect(received).toEqual([])
  await clock.advance(1)
  expect(received.map((message, at) => message === messages[at])).toEqual([true, true])
})

test('messages above the limit are dropped', async () => {
  const { clock, one, received } = startTwo()
  for (let count = 0; count < 5000; count++) one.send([voteRequest(count)])
  await clock.advance(1)
  expect(received.length).toBe(4096)
  one.send([voteRequest(1)])
  await clock.advance(1)
  expect(received.length).toBe(4097)
})

test('members are notified of reachable peers at startup and after a partition', async () => {
  const { clock, network, connections } = startTwo()
  await clock.advance(1)
  expect(connections.splice(0).sort()).toEqual(['1 to 2', '2 to 1'])
  network.isolate(1n)
  network.mend(1n, 2n)
  await clock.advance(1)
  expect(connections).toEqual([])
  network.heal()
  await clock.advance(1)
  expect(connections.sort()).toEqual(['1 to 2', '2 to 1'])
})

test('a cut drops messages in one direction only', async () => {
  const { clock, network, one, two, received } = startTwo()
  one.send([voteRequest(1)])
  network.cut(1n, 2n)
  two.send([{ ...voteRequest(2), from: 2n, to: 1n }])
  await clock.advance(1)
  expect(received.map(({ from }) => from)).toEqual([2n])
})

test('a request returns the response or error of the peer', async () => {
  const { clock, one, two } = startTwo()
  expect(`${await clock.complete(one.sendRequest(2n, payload, open))}`).toBe('a request of 1')
  expect(await codeOf(clock, one.sendRequest(9n, payload, open))).toBe('no-leader')
  await two.close()
  expect(await codeOf(clock, one.sendRequest(2n, payload, open))).toBe('no-leader')
  expect(await codeOf(clock, two.sendRequest(1n, payload, open))).toBe('server-stopped')
  const refusing = startTwo({
    handleRequest: () => Promise.reject(new MetastoreError('not-leader')),
  })
  expect(await codeOf(refusing.clock, refusing.one.sendRequest(2n, payload, open))).toBe(
    'not-leader',
  )
})

test('a request fails when it is canceled, the connection is cut or the network closes', async () => {
  const aborted: unknown[] = []
  const { clock, network, one } = startTwo({
    handleRequest: (_from, _request, signal) => {
      signal.addEventListener('abort', () => aborted.push(signal.reason))
      return new Promise(() => {})
    },
  })
  const signal = new CancelSource()
  const canceled = codeOf(clock, one.sendRequest(2n, payload, signal))
  signal.abort(new MetastoreError('context-canceled'))
  expect(await canceled).toBe('context-canceled')
  const cut = codeOf(clock, one.sendRequest(2n, payload, open))
  network.cut(2n, 1n)
  expect(await cut).toBe('no-leader')
  network.heal()
  const closed = codeOf(clock, one.sendRequest(2n, payload, open))
  await network.close()
  await network.close()
  expect(await closed).toBe('no-leader')
  expect(aborted.length).toBe(3)
})

test('a snapshot arrives chunk by chunk, and fails when the connection is cut', async () => {
  const chunks: string[] = []
  const { clock, network, one } = startTwo({
    receiveSnapshot: async (_request, arriving) => {
      for await (const chunk of arriving) chunks.push(chunk.toString())
    },
  })
  async function* both(between: () => void): AsyncGenerator<Buffer> {
    yield Buffer.from('first')
    between()
    yield Buffer.from('second')
  }
  const nothing = () => {}
  await clock.complete(one.sendSnapshot(snapshotRequest, both(nothing), open))
  expect(chunks.splice(0)).toEqual(['first', 'second'])
  const cut = () => network.cut(1n, 2n)
  expect(await codeOf(clock, one.sendSnapshot(snapshotRequest, both(cut), open))).toBe('no-leader')
  expect(chunks).toEqual(['first'])
})
