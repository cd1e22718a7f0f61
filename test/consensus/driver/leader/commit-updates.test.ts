import { expect, test } from 'vitest'
import type { PeerMessage } from '../../../../src/consensus/driver/index.js'
import { envelopeOf } from '../../../../src/consensus/driver/index.js'
import { CommitUpdateTimer } from '../../../../src/consensus/driver/leader/commit-updates.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { RaftGroup } from '../raft-group.js'
import { recording } from '../transports.js'

/** Whether the message carries only a new commit index. */
function isCommitUpdate(message: PeerMessage): boolean {
  return message.type === 'append-request' && message.entries.length === 0
}

/** Starts three members. `updates` returns how many commit updates they have sent. */
async function startCounting() {
  const group = await RaftGroup.start({}, 1, 3, [])
  const sent: PeerMessage[] = []
  for (const id of [1n, 2n, 3n]) {
    await group.open(id, { transport: recording(group.network.transport(id), sent) })
  }
  await group.leader()
  await group.settled()
  return { group, sent, updates: () => sent.filter(isCommitUpdate).length }
}

test("followers learn of a single write's commit immediately", async () => {
  const { group } = await startCounting()
  const { node } = await group.leader()
  for (let write = 0; write < 3; write++) {
    await group.clock.advance(1000)
    await group.clock.complete(node.propose(envelopeOf(Buffer.from(`${write}`)), undefined))
    const answeredMs = group.clock.nowMs()
    await group.settled()
    // A deferred update would take three milliseconds more.
    expect(group.clock.nowMs() - answeredMs).toBeLessThan(2)
  }
  await group.close()
})

test('back-to-back writes piggyback the commit index on the next append', async () => {
  const { group, updates } = await startCounting()
  const { node } = await group.leader()
  await group.clock.complete(node.propose(envelopeOf(Buffer.from('first')), undefined))
  await group.settled()
  const before = updates()
  for (let write = 0; write < 50; write++) {
    await group.clock.complete(node.propose(envelopeOf(Buffer.from(`${write}`)), undefined))
  }
  // Heartbeats trigger resends of unacknowledged appends.
  expect(updates() - before).toBeLessThan(10)
  const answeredMs = group.clock.nowMs()
  await group.settled()
  expect(group.clock.nowMs() - answeredMs).toBeLessThan(10)
  await group.close()
})

test('a forwarded write is applied on the follower immediately', async () => {
  const { group } = await startCounting()
  const { node } = await group.leader()
  const [follower] = group.followers()
  for (let write = 0; write < 20; write++) {
    await group.clock.complete(node.propose(envelopeOf(Buffer.from(`${write}`)), undefined))
    const fromMs = group.clock.nowMs()
    await group.clock.complete(
      follower?.node.propose(envelopeOf(Buffer.from('x')), undefined) ?? Promise.reject(),
    )
    expect(group.clock.nowMs() - fromMs).toBeLessThan(5)
  }
  await group.close()
})

test('at 200 writes per second, no commit update is deferred', async () => {
  const { group, updates } = await startCounting()
  const { node } = await group.leader()
  for (let write = 0; write < 20; write++) {
    await group.clock.advance(3)
    const before = updates()
    await group.clock.complete(node.propose(envelopeOf(Buffer.from(`${write}`)), undefined))
    await group.clock.advance(0)
    expect(updates() - before).toBeGreaterThanOrEqual(2)
  }
  await group.close()
})

test('a read on a follower takes one round trip, also while the commit update is deferred', async () => {
  const { group, sent } = await startCounting()
  const { node } = await group.leader()
  const [reader] = group.followers()
  for (const text of ['a', 'b', 'c']) {
    await group.clock.complete(node.propose(envelopeOf(Buffer.from(text)), undefined))
  }
  sent.length = 0
  await group.clock.complete(reader.node.readIndex())
  expect(reader.machine.texts).toEqual(['a', 'b', 'c'])
  expect(sent.filter(({ from }) => from !== reader.id)).toMatchObject([
    { type: 'append-request', to: reader.id, entries: [] },
    { type: 'read-index-response', to: reader.id },
  ])
  await group.close()
})

test('a stopped timer schedules nothing', () => {
  const clock = new FakeClock()
  const raft = { commitUpdateDeferred: true, sendCommitUpdate: () => {}, logStatus: { commit: 0 } }
  const announcer = new CommitUpdateTimer(raft, clock, () => {})
  announcer.logChanged(1)
  announcer.logChanged(1)
  expect(clock.timerCount).toBe(1)
  announcer.stop()
  announcer.logChanged(1)
  expect(clock.timerCount).toBe(0)
})

test.each([
  [2, 0],
  [50, 3],
])('after a pause, the update for %i entries waits %i ms for more', async (count, waitMs) => {
  const clock = new FakeClock()
  const startMs = clock.nowMs()
  const waits = []
  const sendCommitUpdate = () => waits.push(clock.nowMs() - startMs)
  const raft = { commitUpdateDeferred: true, sendCommitUpdate, logStatus: { commit: 0 } }
  new CommitUpdateTimer(raft, clock, () => {}).logChanged(count)
  await clock.advance(10)
  expect(waits).toEqual([waitMs])
})
