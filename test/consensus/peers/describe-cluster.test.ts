import { expect, test } from 'vitest'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { ClusterDescriber, maxReuseMs } from '../../../src/consensus/peers/describe-cluster.js'
import { PeerCluster } from '../../../src/wire/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { waitFor } from '../../support/wait-for.js'
import { FaultyProxy, TestPeer } from './test-peer.js'

/** A describer that reaches a member through a proxy. Without `clusterId`, that is still starting. */
async function setUp(clusterId?: bigint) {
  const describeCluster = async () => clusterId && PeerCluster.create({ clusterId })
  const peer = await TestPeer.start({ id: 1n, network: { describeCluster } })
  const proxy = await FaultyProxy.to(peer.port)
  const clock = new FakeClock()
  const describer = new ClusterDescriber(proxy.url, { clock, tls: () => ({}) })
  const close = async () => {
    describer.close()
    await waitFor('no connection is open', () => proxy.openSockets === 0)
    expect(clock.timerCount).toBe(0)
    await proxy.close()
    await peer.close()
  }
  return { proxy, clock, describer, [Symbol.asyncDispose]: close }
}

test('requests share a connection until it is old, and then the next one dials', async () => {
  await using given = await setUp(7n)
  const { proxy, clock, describer } = given
  await describer.describe({})
  await clock.advance(maxReuseMs - 1)
  expect(await describer.describe({})).toMatchObject({ clusterId: 7n })
  expect(proxy.connections).toBe(1)
  await clock.advance(1)
  await describer.describe({})
  expect(proxy.connections).toBe(2)
})

test('the connection to a member that is still starting is kept', async () => {
  await using given = await setUp()
  await expect(given.describer.describe({})).rejects.toThrow('no leader')
  await expect(given.describer.describe({})).rejects.toThrow('no leader')
  expect(given.proxy.connections).toBe(1)
})

test('a lost connection fails a request only if a new one fails too', async () => {
  await using given = await setUp(7n)
  const { proxy, describer } = given
  await describer.describe({})
  proxy.cut()
  expect(await describer.describe({})).toMatchObject({ clusterId: 7n })
  proxy.cut()
  proxy.newConnections = 'refused'
  await expect(describer.describe({})).rejects.toMatchObject({ code: 'no-leader' })
  expect(proxy.connections).toBe(3)
})

test('a member that goes silent times out once, and its connection is not used again', async () => {
  await using given = await setUp(7n)
  const { proxy, clock, describer } = given
  await describer.describe({})
  proxy.freeze()
  const failed = expect(describer.describe({}, { timeoutMs: 100 })).rejects.toThrow('timed out')
  await clock.advance(100)
  await failed
  await describer.describe({})
  expect(proxy.connections).toBe(2)
  proxy.cut()
})

test('a canceled request is not repeated', async () => {
  await using given = await setUp(7n)
  await given.describer.describe({})
  const signal = new CancelSource()
  const described = given.describer.describe({}, { signal })
  signal.abort(undefined)
  await expect(described).rejects.toThrow('request canceled')
  expect(given.proxy.connections).toBe(1)
})
