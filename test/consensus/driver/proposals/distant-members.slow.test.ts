import { expect, test } from 'vitest'
import { envelopeOf } from '../../../../src/consensus/driver/index.js'
import { RaftGroup } from '../raft-group.js'
import { withOverrides } from '../transports.js'

/** Returns the simulated time of three bursts of large writes, with a 100 ms round trip. */
async function largeWritesMs(role: string, hasNeighbor: boolean): Promise<number> {
  const group = await RaftGroup.start({}, 1, 3, [])
  const { clock, network } = group
  for (const id of [1n, 2n, 3n]) {
    const inner = network.transport(id)
    const transport = withOverrides(inner, {
      send: (messages) => void clock.schedule(50, () => inner.send(messages)),
    })
    await group.open(id, { transport })
  }
  const { id } = await group.leader()
  const { node } = group.member(role === 'leader' ? id : (id % 3n) + 1n)
  const put = (client: string, bytes: number) =>
    node.propose(envelopeOf(Buffer.alloc(bytes)), undefined, { client })
  await clock.complete(put(hasNeighbor ? 'tiny' : 'member', 10))
  const startMs = clock.nowMs()
  for (let burst = 0; burst < 3; burst++) {
    await clock.complete(Promise.all(Array.from({ length: 8 }, () => put('large', 500_000))))
  }
  const elapsedMs = clock.nowMs() - startMs
  await group.close()
  return elapsedMs
}

test.each(['leader', 'follower'])('a tiny write does not slow a distant %s', async (role) => {
  const aloneMs = await largeWritesMs(role, false)
  expect(await largeWritesMs(role, true)).toBeLessThan(aloneMs * 1.05)
})
