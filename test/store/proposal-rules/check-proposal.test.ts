import { expect, test } from 'vitest'
import { Command, CommandHeader, PutRequest } from '../../../src/wire/index.js'
import { StoreCluster } from '../store-cluster.js'

/** Wraps a payload in a log entry envelope for the first run of a member. */
function enveloped(origin: bigint, counter: number, payload: Buffer): Buffer {
  const lead = Buffer.alloc(16)
  lead.writeBigUInt64LE(origin, 0)
  lead.writeUInt32LE(1, 8)
  lead.writeUInt32LE(counter, 12)
  return Buffer.concat([lead, payload])
}

const ofLaterVersion = Command.create({
  header: CommandHeader.create({ requiredVersion: '1000.0.0' }),
  put: PutRequest.create({ key: Buffer.from('a') }),
})
const neverApplied: [string, Buffer][] = [
  ['is not a command', Buffer.alloc(40, 0xff)],
  ['has an unknown command type', Buffer.from('827d0161', 'hex')],
  ['requires a newer version', Command.encode(ofLaterVersion)],
]

test.each(neverApplied)('the leader does not append a proposal that %s', async (_what, payload) => {
  await using cluster = await StoreCluster.start()
  const leader = await cluster.leader()
  const { nodeId: to, term } = leader.getRaftStatus()
  const from = [1n, 2n, 3n].find((id) => id !== to) ?? 0n
  const payloads = [enveloped(from, 1, payload)]
  cluster.network.transport(99n).send([{ type: 'proposals', from, to, term, payloads }])
  await cluster.clock.advance(1000)
  expect(cluster.fatal).toEqual([])
  await cluster.wait(leader.put({ key: Buffer.from('a'), value: Buffer.from('b') }))
  expect(leader.getRaftStatus()).toMatchObject({ nodeId: to, state: 'leader' })
})
