import { expect, test, vi } from 'vitest'
import { CancelSource } from '../../../../src/base/async/cancel-signal.js'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import { envelopeOf } from '../../../../src/consensus/driver/index.js'
import { Elections, LeaderConditions } from '../../../../src/consensus/driver/leader/leadership.js'
import { ProposalEncoder } from '../../../../src/consensus/driver/proposals/envelope.js'
import { Ticker } from '../../../../src/consensus/driver/raft-node.js'
import { configurationOf, Raft } from '../../../../src/consensus/raft/index.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { raftOptions } from '../../../support/single-raft-member.js'
import { codeOf } from '../../../support/test-node.js'
import { RaftGroup } from '../raft-group.js'

const electionTimeoutMs = 1000

test('a new group elects the voter with the lowest ID as soon as the members connect', async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const group = await RaftGroup.start({}, seed)
    const { id } = await group.leader()
    expect(id).toBe(1n)
    expect(group.clock.nowMs()).toBeLessThan(electionTimeoutMs / 5)
    await group.close()
  }
})

test('a new group without its lowest-ID voter elects a leader within an election timeout', async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const group = await RaftGroup.start({}, seed, 3, [2n, 3n])
    await group.leader()
    expect(group.clock.nowMs()).toBeLessThan(electionTimeoutMs + 200)
    await group.open(1n)
    const { node } = await group.leader([2n, 3n])
    const { term } = node.status()
    await group.clock.advance(3 * electionTimeoutMs)
    expect(group.member(1n).node.status()).toMatchObject({ term, leaderId: node.status().nodeId })
    await group.close()
  }
  const slow = await RaftGroup.start({ initialElectionTickAdvance: false })
  await slow.leader()
  expect(slow.clock.nowMs()).toBeGreaterThan(electionTimeoutMs)
  await slow.close()
})

test('a full restart elects a leader quickly, and a single restart does not disrupt the leader', async () => {
  const group = await RaftGroup.start()
  await group.leader()
  for (const id of [1n, 2n, 3n]) await group.kill(id)
  for (const id of [1n, 2n, 3n]) await group.open(id)
  const began = group.clock.nowMs()
  const { id, node } = await group.leader()
  expect(group.clock.nowMs() - began).toBeLessThan(electionTimeoutMs + 300)
  const { term } = node.status()
  const [other] = group.followers()
  await group.kill(other?.id ?? 0n)
  await group.open(other?.id ?? 0n)
  await group.clock.advance(3 * electionTimeoutMs)
  expect(node.status()).toMatchObject({ term, leaderId: id })
  await group.close()
})

test('untilElected outlasts the moment without a leader in a transfer', async () => {
  const waits = []
  const onLeaderChange = (leaderId) => {
    if (leaderId === 0n) waits.push(group.member(1n).node.untilElected())
  }
  const group = await RaftGroup.start({ onLeaderChange })
  const { node } = await group.leader()
  await group.clock.advance(3 * electionTimeoutMs)
  await group.clock.complete(node.transferLeadership(2n))
  expect(waits.length).toBeGreaterThan(1)
  await group.clock.complete(Promise.all(waits))
  await group.clock.complete(node.close())
  expect(await codeOf(group.clock, node.untilElected())).toBe('server-stopped')
  await group.close()
})

test('untilElected waits only in the first election timeout without a leader', async () => {
  const group = await RaftGroup.start()
  const { id, node } = await group.leader()
  group.network.isolate(id)
  while (node.status().leaderId !== 0n) await group.clock.advance(10)
  const lostMs = group.clock.nowMs()
  expect(await codeOf(group.clock, node.untilElected())).toBe('no-leader')
  expect((group.clock.nowMs() - lostMs) / electionTimeoutMs).toBeCloseTo(1, 0)
  await expect(node.untilElected()).rejects.toMatchObject({ code: 'no-leader' })
  await group.close()
})

test('a suspended process gets one tick instead of a burst', () => {
  let now = 0
  let due = () => {}
  let ticks = 0
  const clock = {
    nowMs: () => now,
    schedule: (_delayMs: number, callback: () => void) => {
      due = callback
      return { cancel: () => {} }
    },
  }
  new Ticker(clock, 100, () => ticks++).start()
  now = 100
  due()
  now = 60_000
  due()
  expect(ticks).toBe(2)
})

test('leadership is transferred to the given member, which then accepts proposals', async () => {
  const group = await RaftGroup.start()
  const { node } = await group.leader()
  const [target] = group.followers()
  const to = target?.id ?? 0n
  await group.clock.complete(node.propose(envelopeOf(Buffer.from('before')), undefined))
  await group.clock.complete(node.transferLeadership(to), 500)
  expect(node.status().leaderId).toBe(to)
  const leader = await group.leader()
  expect(leader.id).toBe(to)
  await group.clock.complete(leader.node.propose(envelopeOf(Buffer.from('after')), undefined))
  expect(await group.settled()).toEqual(['before', 'after'])
  await group.clock.complete(leader.node.transferLeadership(to))
  await group.close()
})

test('a transfer to an ineligible member is rejected, and a stalled one times out', async () => {
  const group = await RaftGroup.start()
  const { id, node } = await group.leader()
  const [target, other] = group.followers()
  const to = target?.id ?? 0n
  const refused = target?.node.transferLeadership(id) ?? Promise.resolve()
  expect(await codeOf(group.clock, refused)).toBe('not-leader')
  expect(await codeOf(group.clock, node.transferLeadership(99n))).toBe('bad-leader-transferee')
  const signal = new CancelSource()
  group.network.isolate(to)
  const canceled = codeOf(group.clock, node.transferLeadership(to, { signal }))
  signal.abort(new MetastoreError('context-canceled'))
  expect(await canceled).toBe('context-canceled')
  const began = group.clock.nowMs()
  expect(await codeOf(group.clock, node.transferLeadership(to))).toBe('request-timed-out')
  expect(group.clock.nowMs() - began).toBeLessThanOrEqual(electionTimeoutMs)
  await group.clock.complete(node.propose(envelopeOf(Buffer.from('still here')), undefined))
  await group.clock.complete(node.transferLeadership(other?.id ?? 0n))
  await group.close()
})

test('a closing leader transfers leadership first to avoid an election timeout', async () => {
  const group = await RaftGroup.start()
  const { id, node } = await group.leader()
  await group.settled()
  // A leader that is replaced before its own sync completes cannot report the outcome of its writes.
  const slowSync = new Promise<void>((resolve) => group.clock.schedule(20, resolve))
  for (const follower of group.followers()) group.disks.get(follower.id).hung = slowSync
  const pending = Array.from({ length: 20 }, (_, at) =>
    node.propose(envelopeOf(Buffer.from(`${at}`)), undefined),
  )
  await group.clock.advance(1)
  const began = group.clock.nowMs()
  const closing = Promise.all([node.close(), node.close()])
  const late = codeOf(group.clock, node.propose(envelopeOf(Buffer.from('late')), undefined))
  await group.clock.complete(closing)
  expect(await late).toBe('server-stopped')
  await group.clock.complete(Promise.all(pending))
  group.members.delete(id)
  await group.leader()
  expect(group.clock.nowMs() - began).toBeLessThan(electionTimeoutMs / 5)
  expect((await group.settled()).length).toBe(20)
  await group.close()
})

test('a closing leader skips a caught-up follower that is down', async () => {
  for (const down of [2n, 3n, 4n, 5n]) {
    const group = await RaftGroup.start({}, 1, 5)
    const { id, node } = await group.leader()
    await group.settled()
    await group.kill(down)
    await group.clock.advance(3 * electionTimeoutMs)
    const began = group.clock.nowMs()
    await group.clock.complete(node.close())
    group.members.delete(id)
    await group.leader()
    expect(group.clock.nowMs() - began).toBeLessThan(electionTimeoutMs / 5)
    await group.close()
  }
})

test('a leader without connections closes within an election timeout', async () => {
  const group = await RaftGroup.start()
  const { id, node } = await group.leader()
  group.network.isolate(id)
  const began = group.clock.nowMs()
  await group.clock.complete(node.close())
  expect(group.clock.nowMs() - began).toBeLessThanOrEqual(electionTimeoutMs + 100)
  group.members.delete(id)
  await group.close()
})

test('a proposal that waits for a leadership transfer is encoded once', async () => {
  const group = await RaftGroup.start()
  const { node } = await group.leader()
  const [target] = group.followers()
  group.network.isolate(target?.id ?? 0n)
  const transferred = codeOf(group.clock, node.transferLeadership(target?.id ?? 0n))
  const encode = vi.spyOn(ProposalEncoder.prototype, 'encode')
  const answers = Array.from({ length: 10 }, () =>
    node.propose(envelopeOf(Buffer.from('x')), undefined),
  )
  await group.clock.complete(Promise.all(answers))
  expect(encode).toHaveBeenCalledTimes(10)
  encode.mockRestore()
  await transferred
  await group.close()
})

const voters = [1n, 2n, 3n]

function startOf(memberId: bigint, isLoader = false) {
  const raft = new Raft(
    raftOptions({ id: memberId, configuration: configurationOf(voters), preVote: true }),
  )
  const clock = new FakeClock()
  const elections = new Elections({
    memberId,
    raft,
    clock,
    conditions: new LeaderConditions(raft, clock),
    tickMs: 100,
    electionTicks: 10,
    heartbeatTicks: 1,
    initialElectionTickAdvance: true,
    isLoader,
    timeoutMs: 1000,
    onWork: () => {},
  })
  /** The members that get a pre-vote request. */
  const asked = () => {
    if (!raft.hasReady()) return []
    const { messages, messagesAfterPersist } = raft.ready()
    const all = [...messages, ...messagesAfterPersist]
    return all.filter(({ type }) => type === 'pre-vote-request').map(({ to }) => to)
  }
  const tick = () => {
    raft.tick()
    elections.tick()
  }
  return { raft, elections, asked, tick }
}

test('a seed campaigns as soon as it reaches a majority, whatever its ID', () => {
  const { elections, asked, tick } = startOf(3n, true)
  elections.connected(2n)
  expect(asked()).toEqual([1n, 2n])
  tick()
  expect(asked()).toEqual([1n, 2n])
})

test('the first voter of a new group resends its vote requests on every tick', () => {
  const { raft, elections, asked, tick } = startOf(1n)
  elections.connected(2n)
  expect(asked()).toEqual([2n, 3n])
  for (let time = 0; time < 5; time++) {
    tick()
    expect(asked()).toEqual([2n, 3n])
  }
  expect(raft.status()).toMatchObject({ term: 0, role: 'pre-candidate' })
  raft.step({ type: 'pre-vote-response', from: 2n, to: 1n, term: 0, reject: false })
  expect(raft.status()).toMatchObject({ term: 1, role: 'candidate' })
  for (let time = 0; time < 5; time++) tick()
  expect(asked()).toEqual([])
  expect(raft.status().term).toBe(1)
})

test('the other voters campaign after their random timeouts', () => {
  const { raft, elections, asked, tick } = startOf(2n)
  elections.connected(1n)
  for (let time = 0; time < 20 && raft.status().role === 'follower'; time++) tick()
  expect(asked()).toEqual([1n, 3n])
  tick()
  expect(asked()).toEqual([])
})
