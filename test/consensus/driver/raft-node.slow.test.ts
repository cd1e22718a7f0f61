import { expect, test } from 'vitest'
import { envelopeOf, RaftNode } from '../../../src/consensus/driver/index.js'
import { configurationOf } from '../../../src/consensus/raft/index.js'
import { failed } from '../../sim/simulated-disk.js'
import {
  codeOf,
  EchoMachine,
  startLeader,
  startNode,
  TestTransport,
} from '../../support/test-node.js'
import { RaftGroup } from './raft-group.js'

const payload = Buffer.from('a payload')
const unknown = { nodeId: 7n, term: 0, leaderId: 0n, state: 'unknown', applied: 0, commit: 0 }

test('a single voter becomes leader immediately and always reports an accurate status', async () => {
  const { node, clock } = await startNode({}, true)
  expect(node.status()).toMatchObject({ leaderId: 0n, state: 'candidate' })
  await clock.until(() => node.status().state === 'leader', 50)
  await clock.until(() => node.status().applied === 1, 50)
  expect(node.status()).toEqual({
    nodeId: 7n,
    term: 1,
    leaderId: 7n,
    state: 'leader',
    applied: 1,
    commit: 1,
  })
  await clock.complete(node.close())
  expect(node.status()).toEqual(unknown)
})

test('a role listener receives the current role and every change until it is removed', async () => {
  const transport = new TestTransport()
  const { node, clock } = await startLeader({ transport })
  const heard: string[] = []
  const off = node.onRoleChange((role, term) => heard.push(`${role} ${term}`))
  transport.deliver({
    type: 'heartbeat-request',
    from: 8n,
    to: 7n,
    term: 9,
    commit: 0,
    readRound: 0,
  })
  await clock.advance(1)
  off()
  await clock.until(() => node.status().state === 'leader')
  expect(heard).toEqual(['leader 1', 'follower 9'])
})

test('a failed sync stops the node, is reported once, and is not retried', async () => {
  const { node, clock, disk, fatal } = await startLeader({}, true)
  disk.failure = (operation, path) => (operation === 'sync' ? failed('EIO', path) : undefined)
  expect(await codeOf(clock, node.propose(envelopeOf(payload), undefined))).toBe('server-stopped')
  expect(fatal).toMatchObject([{ code: 'disk-failed' }])
  expect(node.status()).toEqual(unknown)
  await clock.complete(node.close())
  expect(fatal.length).toBe(1)
})

test('a full disk rejects proposals and serves reads, and writes resume once there is space', async () => {
  const { node, clock, disk, machine, fatal, options } = await startLeader({}, true)
  const propose = (data: Buffer) => codeOf(clock, node.propose(envelopeOf(data), undefined))
  for (let round = 0; round < 2; round++) {
    disk.capacityBytes = disk.usedBytes
    const answers: unknown[] = []
    while (answers.length < 100 && !answers.includes('no-space')) {
      answers.push(await propose(Buffer.alloc(1000, 1)))
    }
    // The write that found the disk full is still queued, so it must not be reported as failed.
    expect(answers.slice(-2)).toEqual(['leader-failed', 'no-space'])
    await clock.complete(node.readIndex())
    disk.capacityBytes = Number.POSITIVE_INFINITY
    await clock.advance(1000)
    expect(await propose(payload)).toBe('a payload')
  }
  expect(fatal).toEqual([])
  disk.capacityBytes = disk.usedBytes
  while ((await propose(Buffer.alloc(1000, 2))) !== 'no-space');
  await clock.complete(node.close())
  disk.capacityBytes = Number.POSITIVE_INFINITY
  const stateMachine = new EchoMachine()
  const again = await clock.complete(RaftNode.open({ ...options, stateMachine }))
  await clock.complete(again.readIndex())
  expect(stateMachine.texts).toEqual(machine.texts)
})

test('when the state machine throws, the node stops and reports the entries', async () => {
  const { node, clock, machine, fatal } = await startLeader()
  machine.onEntry = () => {
    throw new Error('two and two are five')
  }
  const first = codeOf(clock, node.propose(envelopeOf(payload), undefined))
  expect(await first).toBe('server-stopped')
  expect(fatal.map(({ message }) => message)).toEqual([
    'applying entries 2 to 2 failed: two and two are five',
  ])
  expect(await codeOf(clock, node.propose(envelopeOf(payload), undefined))).toBe('server-stopped')
  expect(machine.texts.length).toBe(1)
})

test('a proposal is rejected if the state machine does not respond to it', async () => {
  const { node, clock, machine } = await startLeader()
  machine.onEntry = () => {}
  expect(await codeOf(clock, node.propose(envelopeOf(payload), undefined))).toBe(
    'invariant-violated',
  )
})

test('closing twice is safe, even during a write', async () => {
  const transport = new TestTransport()
  const { node, clock } = await startLeader({ transport }, true)
  node.propose(envelopeOf(payload), undefined).catch(() => {})
  await clock.advance(0.01)
  const closing = Promise.all([node.close(), node.close()])
  await clock.complete(closing)
  await node.close()
  expect(transport.closed).toBe(true)
})

const electionTimeoutMs = 1000

test('three members elect exactly one leader, and agree on it within an election timeout', async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const group = await RaftGroup.start({}, seed)
    const states = () => [...group.members.values()].map(({ node }) => node.status().state)
    await group.clock.until(() => states().includes('leader'))
    const elected = group.clock.nowMs()
    const { id, node } = await group.leader()
    expect(group.clock.nowMs() - elected).toBeLessThanOrEqual(electionTimeoutMs)
    expect(states().sort()).toEqual(['follower', 'follower', 'leader'])
    const { term } = node.status()
    await group.clock.advance(5 * electionTimeoutMs)
    for (const { node } of group.members.values()) {
      expect(node.status()).toMatchObject({ term, leaderId: id })
    }
    await group.close()
  }
})

test('each member reports its own status before, during and after leadership', async () => {
  const group = await RaftGroup.start({ initialElectionTickAdvance: false })
  for (const { id, node } of group.members.values()) {
    expect(node.status()).toMatchObject({ nodeId: id, leaderId: 0n, state: 'follower', applied: 0 })
  }
  const leader = await group.leader()
  await group.clock.complete(leader.node.propose(envelopeOf(Buffer.from('x')), undefined))
  await group.settled()
  for (const { id, node } of group.members.values()) {
    const state = id === leader.id ? 'leader' : 'follower'
    expect(node.status()).toEqual({
      nodeId: id,
      leaderId: leader.id,
      state,
      term: leader.node.status().term,
      applied: 2,
      commit: 2,
    })
  }
  const [isolated] = group.followers()
  group.network.isolate(isolated?.id ?? 0n)
  await group.clock.until(() => isolated?.node.status().leaderId === 0n)
  expect(isolated?.node.status()).toMatchObject({ state: 'pre-candidate', applied: 2 })
  await group.close()
  expect(leader.node.status()).toMatchObject({ term: 0, leaderId: 0n, state: 'unknown' })
})

test('all members apply the proposals in the same order', async () => {
  const group = await RaftGroup.start()
  const { node } = await group.leader()
  const texts = Array.from({ length: 200 }, (_, at) => `text ${at}`)
  const answers = await group.clock.complete(
    Promise.all(texts.map((text) => node.propose(envelopeOf(Buffer.from(text)), undefined))),
  )
  expect(answers).toEqual(texts)
  expect(await group.settled()).toEqual(texts)
  await group.close()
})

test('a crashed leader is replaced, then rejoins as a follower and catches up', async () => {
  const group = await RaftGroup.start()
  const first = await group.leader()
  await group.clock.complete(first.node.propose(envelopeOf(Buffer.from('before')), undefined))
  const { term } = first.node.status()
  await group.kill(first.id)
  const second = await group.leader()
  expect(second.id).not.toBe(first.id)
  expect(second.node.status().term).toBeGreaterThan(term)
  await group.clock.complete(second.node.propose(envelopeOf(Buffer.from('after')), undefined))
  const back = await group.open(first.id)
  expect((await group.leader()).id).toBe(second.id)
  expect(await group.settled()).toEqual(['before', 'after'])
  expect(back.node.status()).toMatchObject({ state: 'follower', leaderId: second.id })
  expect(group.fatal).toEqual([])
  await group.close()
})

test('an isolated leader steps down, and later follows the new one', async () => {
  const group = await RaftGroup.start()
  const first = await group.leader()
  group.network.isolate(first.id)
  const others = group.followers().map(({ id }) => id)
  await group.clock.until(() => first.node.status().state !== 'leader', 2 * electionTimeoutMs)
  expect(first.node.status().leaderId).toBe(0n)
  const second = await group.leader(others)
  const { term } = second.node.status()
  await group.clock.complete(second.node.propose(envelopeOf(Buffer.from('x')), undefined))
  await group.clock.advance(10 * electionTimeoutMs)
  group.network.heal()
  expect((await group.leader()).id).toBe(second.id)
  expect(second.node.status().term).toBe(term)
  expect(await group.settled()).toEqual(['x'])
  await group.close()
})

test('a leader with a full disk transfers its leadership, and still serves reads', async () => {
  const group = await RaftGroup.start()
  const first = await group.leader()
  const disk = group.disks.get(first.id)
  if (disk !== undefined) disk.capacityBytes = disk.usedBytes
  const fill = () => first.node.propose(envelopeOf(Buffer.alloc(5000, 1)), undefined)
  const written = Buffer.alloc(5000, 1).toString()
  let answer: unknown = written
  for (let count = 0; count < 30 && answer === written; count++) {
    answer = await codeOf(group.clock, fill())
  }
  // The followers have the entry and will commit it, so the error must not claim that it failed.
  expect(answer).toBe('leader-failed')
  expect(await codeOf(group.clock, fill())).toBe('no-space')
  const others = [...group.members.keys()].filter((id) => id !== first.id)
  await group.clock.until(() => group.member(others[0] ?? 0n).node.status().leaderId !== first.id)
  const second = await group.leader(others)
  await group.clock.complete(second.node.propose(envelopeOf(Buffer.from('x')), undefined))
  await group.clock.complete(second.node.readIndex())
  expect(group.fatal).toEqual([])
  await group.close()
})

test('a follower with a full or broken disk does not acknowledge entries', async () => {
  for (const fault of ['full', 'failing']) {
    const group = await RaftGroup.start()
    const { node } = await group.leader()
    const [broken, away] = group.followers()
    group.network.isolate(away?.id ?? 0n)
    const disk = group.disks.get(broken?.id ?? 0n)
    if (disk === undefined) throw new Error('there is no follower')
    if (fault === 'full') disk.capacityBytes = disk.usedBytes
    else disk.failure = (operation) => (operation === 'sync' ? new Error('EIO') : undefined)
    const payload = Buffer.alloc(100_000, 1)
    const answers = [payload, payload].map((data) =>
      codeOf(group.clock, node.propose(envelopeOf(data), undefined)),
    )
    for (const answer of await Promise.all(answers))
      expect(answer).toMatch(/failed|timed-out|changed/)
    expect(node.status().applied).toBeLessThan(3)
    expect(group.fatal.map((error) => 'code' in error && error.code)).toEqual(
      fault === 'full' ? [] : ['disk-failed'],
    )
    await group.close()
  }
})

test('invalid messages are dropped and reported without stopping the member', async () => {
  const group = await RaftGroup.start()
  const { id, node } = await group.leader()
  const [other, third] = group.followers()
  const { term } = node.status()
  const stray = group.network.transport(99n)
  const from = third?.id ?? 0n
  const to = other?.id ?? 0n
  stray.send([
    { type: 'heartbeat-request', from: id, to, term, commit: 1_000_000, readRound: 0 },
    { type: 'heartbeat-request', from, to, term, commit: 0, readRound: 0 },
    { type: 'heartbeat-response', from, to: id, term, readRound: 1_000_000 },
    { type: 'vote-response', from: 99n, to: id, term, reject: false },
    {
      type: 'snapshot-request',
      from: id,
      to,
      term,
      snapshot: { index: 9, term, configuration: configurationOf([1n]) },
    },
  ])
  await group.clock.advance(5 * electionTimeoutMs)
  expect(group.dropped.sort()).toEqual([
    'another member is the leader of this term',
    'commit index is beyond the end of the local log',
    'response to a request that was never sent',
    'snapshot request without snapshot data',
  ])
  expect(node.status()).toMatchObject({ term, state: 'leader' })
  expect(group.fatal).toEqual([])
  await group.close()
})

test('a leader tracks which members have stored entries', async () => {
  const group = await RaftGroup.start()
  const leader = await group.leader()
  await group.clock.complete(leader.node.propose(envelopeOf(Buffer.from('entry')), undefined))
  await group.settled()
  const known = (id: bigint) => leader.node.hasParticipated(id)
  expect(group.followers().map(({ id }) => known(id))).toEqual([true, true])
  expect(known(9n)).toBe(false)
  await group.close()
})

test('a restarted member determines from its log which members have made proposals', async () => {
  const group = await RaftGroup.start()
  const leader = await group.leader()
  await group.clock.complete(leader.node.propose(envelopeOf(Buffer.from('first')), undefined))
  await group.settled()
  const [proposer, other] = group.followers()
  if (proposer === undefined || other === undefined) throw new Error('no followers')
  // This prevents a quorum. Forwarded proposals reach the leader, which cannot commit them.
  group.network.isolate(other.id)
  group.network.cut(leader.id, proposer.id)
  const proposed = proposer.node
    .propose(envelopeOf(Buffer.from('entry')), undefined)
    .catch(() => {})
  await group.clock.until(() => leader.node.status().state !== 'leader')
  for (const { id } of [leader, proposer, other]) await group.kill(id)
  await proposed

  const { node } = await group.open(leader.id)
  expect([proposer.id, other.id].map((id) => node.hasParticipated(id))).toEqual([true, false])
  await group.close()
})
