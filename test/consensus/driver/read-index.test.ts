import { expect, test } from 'vitest'
import { LinearizableReads } from '../../../src/consensus/driver/read-index.js'
import { FakeClock } from '../../support/fake-clock.js'

test('a response to a request from before a restart does not confirm a read', async () => {
  const clock = new FakeClock()
  const sent = []
  const transport = { send: (messages) => sent.push(...messages) }
  const follower = { readIndex: () => false, status: () => ({ role: 'follower', leaderId: 2n }) }
  const served = []
  // Request IDs start over with each run.
  const options = { memberId: 1n, clock, timeoutMs: 1000, transport, nextId: () => 1 }
  const [, restarted] = [1, 2].map((run) => {
    const reads = new LinearizableReads({ ...options, run })
    void reads.add({}).then(() => served.push(run))
    reads.startRound(follower)
    return reads
  })
  const [stale, current] = sent.map((each) => ({ ...each, type: 'read-index-response', index: 5 }))

  restarted.handleResponse(stale, 5)
  await clock.advance(1)
  expect(served).toEqual([])
  restarted.handleResponse(current, 5)
  await clock.advance(1)
  expect(served).toEqual([2])
})
