import { expect, test } from 'vitest'
import { CancelSource } from '../../src/base/async/cancel-signal.js'
import type { PeerReceiver, SnapshotRequest } from '../../src/consensus/driver/index.js'
import { configurationOf } from '../../src/consensus/raft/index.js'
import { seededRandom } from '../support/seeded-random.js'
import { SimulatedClock } from './simulated-clock.js'
import { SimulatedNetwork } from './world/network.js'
import { SimulatedPeers } from './world/peers.js'
import { SimulatedProcess } from './world/process.js'

const request: SnapshotRequest = {
  type: 'snapshot-request',
  from: 1n,
  to: 2n,
  term: 1,
  snapshot: { index: 1, term: 1, configuration: configurationOf([1n, 2n]) },
}

const receiver: PeerReceiver = {
  receive: () => {},
  connected: () => {},
  receiveSnapshot: async () => {},
  handleRequest: async () => Buffer.from('answer'),
}

async function* noPieces(): AsyncGenerator<Buffer> {}

test('a member that is not listening yet rejects requests and snapshots, as on a real network', async () => {
  const clock = new SimulatedClock()
  const network = new SimulatedNetwork(clock, seededRandom(1))
  const [one, other] = [1n, 2n].map((id) => {
    const process = new SimulatedProcess(clock, Number(id))
    const peers = new Map([1n, 2n].map((peer) => [peer, [`http://m${peer}:2380`]]))
    const host = new SimulatedPeers(network, `m${id}`, process, {
      memberId: id,
      clusterId: 1n,
      peers,
    })
    void host.listen({ host: `m${id}`, port: 2380, isSecure: false })
    return host.transport(1n)
  })
  if (one === undefined || other === undefined) throw new Error('expected two members')
  one.start(receiver)
  const never = new CancelSource()
  const ask = () => clock.complete(one.sendRequest(2n, Buffer.from('request'), never))
  const send = () => clock.complete(one.sendSnapshot(request, noPieces(), never))
  await expect(ask()).rejects.toMatchObject({ code: 'no-leader' })
  await expect(send()).rejects.toMatchObject({ code: 'no-leader' })
  other.start(receiver)
  expect(String(await ask())).toBe('answer')
  await send()
})
