import { expect, test } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { ClusterDescriber } from '../../../src/consensus/peers/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { TestPeer } from './test-peer.js'

test.each([
  ['no-leader', undefined, 'starting'],
  ['no-leader', 'is waiting for the recovered cluster', 'unavailable'],
  ['member-runs', 'in other words', 'member-runs'],
  ['permission-denied', 'in other words', 'permission-denied'],
  ['member-not-found', 'nobody can be replaced', 'unavailable'],
])('a peer that rejects with %s and %j is %s', async (code, text, kind) => {
  const describeCluster = () => Promise.reject(new MetastoreError(code, text))
  const peer = await TestPeer.start({ id: 1n, network: { describeCluster } })
  const describer = new ClusterDescriber(`http://127.0.0.1:${peer.port}`, {
    clock: new FakeClock(),
    tls: () => ({}),
  })
  const error = await describer.describe({}).catch((thrown) => thrown)
  describer.close()
  await peer.close()
  expect(error).toMatchObject({ code: 'no-leader', failure: { kind } })
})
