import { expect, test } from 'vitest'
import { envelopeOf, type PeerMessage } from '../../../../src/consensus/driver/index.js'
import { proposalIdOf } from '../../../../src/consensus/driver/proposals/envelope.js'
import { seededRandom } from '../../../support/seeded-random.js'
import { codeOf } from '../../../support/test-node.js'
import { RaftGroup, startWithRepeatedMessages } from '../raft-group.js'
import { SnapshotGroup } from '../snapshot-group.js'
import { recording } from '../transports.js'

function propose(group: RaftGroup, id: bigint, text: string, options = {}): Promise<unknown> {
  return group.member(id).node.propose(envelopeOf(Buffer.from(text)), undefined, options)
}

test('a proposal on any member resolves once it is applied locally', async () => {
  const group = await RaftGroup.start()
  await group.leader()
  for (const { id, machine } of group.members.values()) {
    machine.onEntry = (entry) => entry.respond(`${entry.payload} by ${id}`)
  }
  const texts = Array.from({ length: 300 }, (_, at) => `text ${at}`)
  const answers = texts.map((text, at) => propose(group, BigInt((at % 3) + 1), text))
  const expected = texts.map((text, at) => `${text} by ${(at % 3) + 1}`)
  expect(await group.clock.complete(Promise.all(answers), 100)).toEqual(expected)
  expect((await group.settled()).sort()).toEqual(texts.sort())
  for (const { node } of group.members.values()) expect(node.proposalCounts.pending).toBe(0)
  await group.close()
})

test("a proposal's attachment is visible only to the proposing member", async () => {
  const group = await RaftGroup.start()
  await group.leader()
  const [follower] = group.followers()
  const seen: unknown[] = []
  for (const { id, machine } of group.members.values()) {
    machine.onEntry = (entry) => {
      if (entry.attachment !== undefined) seen.push(id, entry.attachment)
      entry.respond(undefined)
    }
  }
  const attachment = { known: true }
  const answer =
    follower?.node.propose(envelopeOf(Buffer.from('x')), attachment) ?? Promise.resolve()
  await group.clock.complete(answer)
  await group.settled()
  expect(seen).toEqual([follower?.id, attachment])
  await group.close()
})

test('oversized batches are split across messages, and state machine errors reach the proposer', async () => {
  const group = await RaftGroup.start()
  await group.leader()
  const [follower] = group.followers()
  const texts = Array.from({ length: 5 }, (_, at) => `${at}`.repeat(700_000))
  const answers = texts.map((text) => propose(group, follower?.id ?? 0n, text))
  expect(await group.clock.complete(Promise.all(answers))).toEqual(texts)
  if (follower !== undefined) {
    follower.machine.onEntry = (entry) => entry.reject(new Error('not so'))
    await expect(group.clock.complete(propose(group, follower.id, 'no'))).rejects.toThrow('not so')
  }
  await group.close()
})

test('during a leadership transfer, proposals on every member wait for the next leader and take effect once', async () => {
  for (let seed = 1; seed <= 10; seed++) {
    const group = await RaftGroup.start({}, seed)
    const { node } = await group.leader()
    const [target] = group.followers()
    const texts: string[] = []
    const answers: Promise<unknown>[] = []
    const burst = () => {
      for (const id of group.members.keys()) {
        texts.push(`text ${texts.length}`)
        answers.push(propose(group, id, texts.at(-1) ?? ''))
      }
    }
    burst()
    const moving = node.transferLeadership(target?.id ?? 0n)
    for (let step = 0; step < 40; step++) {
      burst()
      await group.clock.advance(1)
    }
    await group.clock.complete(moving)
    expect(await group.clock.complete(Promise.all(answers), 500)).toEqual(texts)
    expect((await group.settled()).sort()).toEqual(texts.sort())
    await group.close()
  }
})

test('a proposal restricted to one term is not forwarded', async () => {
  const group = await RaftGroup.start()
  const { node } = await group.leader()
  const { term } = node.status()
  const [follower] = group.followers()
  expect(
    await codeOf(group.clock, propose(group, follower?.id ?? 0n, 'x', { onlyInTerm: term })),
  ).toBe('not-leader')
  expect(await group.settled()).toEqual([])
  await group.close()
})

test('a proposal that the leader has no room for is forwarded again', async () => {
  const group = await RaftGroup.start({ proposalLimits: { count: 1000, bytes: 1_000_000 } })
  const { id } = await group.leader()
  const [follower] = group.followers()
  let release = () => {}
  const hung = new Promise<void>((resolve) => {
    release = resolve
  })
  for (const [each, disk] of group.disks) disk.hung = each === id ? undefined : hung
  const large = propose(group, id, 'x'.repeat(900_000))
  await group.clock.advance(50)
  const refused = propose(group, follower?.id ?? 0n, 'x'.repeat(200_000))
  await group.clock.advance(300)
  release()
  expect(await group.clock.complete(refused)).toBe('x'.repeat(200_000))
  expect(await group.clock.complete(large)).toBe('x'.repeat(900_000))
  expect(await group.settled()).toHaveLength(2)
  await group.close()
})

test('without a quorum, proposals fail on every member within their timeout', async () => {
  const group = await RaftGroup.start()
  const { id } = await group.leader()
  const [survivor, other] = group.followers()
  const began = group.clock.nowMs()
  await group.kill(other?.id ?? 0n)
  group.network.isolate(id)
  const codes = [id, survivor?.id ?? 0n].map((each) =>
    codeOf(group.clock, propose(group, each, 'x')),
  )
  await group.clock.advance(3000)
  codes.push(codeOf(group.clock, propose(group, survivor?.id ?? 0n, 'later')))
  expect(await Promise.all(codes)).toEqual(['leader-failed', 'leader-failed', 'no-leader'])
  expect(group.clock.nowMs() - began).toBeLessThanOrEqual(3000 + 7200)
  for (const { node } of group.members.values()) expect(node.proposalCounts.pending).toBe(0)
  await group.close()
})

test('a proposal overwritten by the next leader is reported as lost', async () => {
  const group = await RaftGroup.start()
  const first = await group.leader()
  group.network.isolate(first.id)
  const lost = codeOf(group.clock, propose(group, first.id, 'lost'))
  const others = group.followers().map(({ id }) => id)
  const second = await group.leader(others.filter((id) => id !== first.id))
  await group.clock.complete(propose(group, second.id, 'kept'))
  group.network.heal()
  const began = group.clock.nowMs()
  expect(await lost).toBe('leader-changed')
  expect(group.clock.nowMs() - began).toBeLessThan(2000)
  expect(await group.settled()).toEqual(['kept'])
  await group.close()
})

test('a proposal committed by the next leader resolves on the original member', async () => {
  const group = await RaftGroup.start()
  const first = await group.leader()
  await group.clock.complete(propose(group, first.id, 'before'))
  const [one, other] = group.followers()
  for (const follower of [one, other]) group.network.cut(follower?.id ?? 0n, first.id)
  const answer = propose(group, first.id, 'survives')
  await group.clock.advance(20)
  group.network.isolate(first.id)
  await group.leader([one?.id ?? 0n, other?.id ?? 0n])
  group.network.heal()
  expect(await group.clock.complete(answer)).toBe('survives')
  expect(await group.settled()).toEqual(['before', 'survives'])
  await group.close()
})

test('a proposal lost with the leader is resent to the next leader', async () => {
  const group = await RaftGroup.start()
  await group.kill((await group.leader()).id)
  const answers = group.followers().map(({ id }) => propose(group, id, `of ${id}`))
  const texts = await group.clock.complete(Promise.all(answers))
  expect((await group.settled()).toSorted()).toEqual(texts)
  await group.close()
})

test('resending a proposal does not change the ID in the message to the old leader', async () => {
  const group = await RaftGroup.start({}, 1, 3, [1n, 2n])
  await group.leader()
  const sent: PeerMessage[] = []
  await group.open(3n, { transport: recording(group.network.transport(3n), sent) })
  await group.kill((await group.leader()).id)
  await group.clock.complete(propose(group, 3n, 'x'))
  const [first] = sent.flatMap((message) => (message.type === 'proposals' ? message.payloads : []))
  expect(first && proposalIdOf(first)).toMatchObject({ memberId: 3n, counter: 1 })
  await group.close()
})

test('a proposal that may be included in a snapshot is not resent', async () => {
  const group = new SnapshotGroup('on-disk')
  const first = await group.start()
  await group.write(1)
  const follower = group.member(await group.follower())
  const next = [...group.members.keys()].find((id) => id !== first.id && id !== follower.id) ?? 0n
  for (const id of [first.id, next]) group.network.cut(id, follower.id)
  const outcome = follower.node
    .propose(envelopeOf(Buffer.from('once')), undefined)
    .catch(({ code }) => code)
  await group.write(60)
  await group.clock.complete(first.node.transferLeadership(next))
  group.network.heal()
  await group.clock.until(() => follower.machine.rows.length > 60)
  await group.write(1)
  expect(await group.clock.complete(outcome)).toBe('leader-failed')
  expect(follower.machine.rows.filter(({ text }) => text === 'once')).toHaveLength(1)
  await group.close()
})

test('under random faults, no proposal is applied twice or after a definite rejection', async () => {
  const certain = ['no-leader', 'too-many-requests', 'not-leader']
  const counts = new Map<unknown, number>()
  for (let seed = 1; seed <= 25; seed++) {
    const random = seededRandom(seed)
    const group = await startWithRepeatedMessages(seed, random)
    const outcomes: { text: string; outcome: unknown }[] = []
    const pending: Promise<void>[] = []
    for (let step = 0; step < 150; step++) {
      const id = BigInt(random.below(3) + 1)
      const text = `text ${step}`
      const note = (outcome: unknown) => void outcomes.push({ text, outcome })
      pending.push(
        propose(group, id, text, { timeoutMs: 200 + random.below(4000) }).then(note, (error) =>
          note(error.code),
        ),
      )
      const { node } = group.member(BigInt(random.below(3) + 1))
      const event = random.below(40)
      if (event < 3) group.network.isolate(BigInt(random.below(3) + 1))
      if (event === 3) group.network.heal()
      if (event > 35) node.transferLeadership(id).catch(() => {})
      await group.clock.advance(random.below(120))
    }
    group.network.heal()
    await group.clock.complete(Promise.all(pending))
    const texts = await group.settled()
    expect(new Set(texts).size, `seed ${seed}`).toBe(texts.length)
    for (const { text, outcome } of outcomes) {
      const kind = outcome === text ? 'done' : outcome
      counts.set(kind, (counts.get(kind) ?? 0) + 1)
      if (outcome === text) expect(texts, `seed ${seed}`).toContain(text)
      if (certain.includes(String(outcome))) expect(texts, `seed ${seed}`).not.toContain(text)
    }
    expect(group.fatal).toEqual([])
    await group.close()
  }
  expect(counts.get('done')).toBeGreaterThan(1000)
  for (const kind of ['leader-failed', 'no-leader', 'leader-changed']) {
    expect(counts.get(kind), kind).toBeGreaterThan(0)
  }
})
