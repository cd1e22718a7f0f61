import { expect, onTestFinished, test, vi } from 'vitest'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import type { PeerMessage } from '../../../src/consensus/driver/index.js'
import { envelopeOf } from '../../../src/consensus/driver/index.js'
import { PendingRequests } from '../../../src/consensus/driver/pending-requests.js'
import { reachableFrom } from '../../support/reachable-from.js'
import { seededRandom } from '../../support/seeded-random.js'
import { codeOf, never, startLeader, startNode } from '../../support/test-node.js'
import { RaftGroup, startWithRepeatedMessages } from './raft-group.js'
import { SnapshotGroup } from './snapshot-group.js'
import { recording } from './transports.js'

const electionTimeoutMs = 1000
const payload = Buffer.from('a payload')

/** Returns a function that counts the requests which any node still holds. */
function trackPendingRequests(): () => number {
  const add = vi.spyOn(PendingRequests.prototype, 'add')
  onTestFinished(() => add.mockRestore())
  return () => {
    const holders = new Set(add.mock.contexts as { readonly count: number }[])
    return [...holders].reduce((sum, { count }) => sum + count, 0)
  }
}

test('a read on any member sees all previously acknowledged writes', async () => {
  const group = await RaftGroup.start()
  await group.leader()
  for (let count = 1; count <= 30; count++) {
    const writer = group.member(BigInt((count % 3) + 1))
    const reader = group.member(BigInt(((count >> 1) % 3) + 1))
    await group.clock.complete(writer.node.propose(envelopeOf(Buffer.from(`${count}`)), undefined))
    await group.clock.complete(reader.node.readIndex(), 50)
    expect(reader.machine.texts.at(-1)).toBe(`${count}`)
  }
  await group.close()
})

test('concurrent reads on a follower share one request to the leader', async () => {
  const group = await RaftGroup.start()
  const { id } = await group.leader()
  const [follower] = group.followers()
  const sent: PeerMessage[] = []
  await group.kill(follower?.id ?? 0n)
  const transport = recording(group.network.transport(follower?.id ?? 0n), sent)
  const { node } = await group.open(follower?.id ?? 0n, { transport })
  await group.leader()
  const reads = Array.from({ length: 100 }, () => node.readIndex())
  await group.clock.complete(Promise.all(reads), 50)
  const asked = sent.filter(({ type }) => type === 'read-index-request')
  expect(asked.map(({ to }) => to)).toEqual([id])
  await group.close()
})

test('a pending read is confirmed by the next leader', async () => {
  const group = await RaftGroup.start()
  const first = await group.leader()
  const [reader] = group.followers()
  await group.clock.complete(first.node.propose(envelopeOf(Buffer.from('x')), undefined))
  group.network.isolate(first.id)
  const reads = [reader?.node.readIndex(), first.node.readIndex({ timeoutMs: 3000 })]
  await group.clock.complete(reads[0] ?? Promise.resolve(), 4 * electionTimeoutMs)
  expect(reader?.machine.texts).toEqual(['x'])
  expect(await codeOf(group.clock, reads[1] ?? Promise.resolve())).toBe('request-timed-out')
  await group.close()
})

test('a lost request is retried within an election timeout', async () => {
  const group = await RaftGroup.start()
  const { id } = await group.leader()
  const [reader] = group.followers()
  group.network.cut(reader?.id ?? 0n, id)
  const read = reader?.node.readIndex() ?? Promise.resolve()
  await group.clock.advance(50)
  group.network.heal()
  await group.clock.complete(read, electionTimeoutMs + 200)
  await group.close()
})

test('a late response to an earlier request does not confirm a later read', async () => {
  const pendingCount = trackPendingRequests()
  const group = await RaftGroup.start()
  const { id } = await group.leader()
  const [reader] = group.followers()
  const at = reader?.id ?? 0n
  const sent: PeerMessage[] = []
  await group.kill(id)
  const leader = await group.leader()
  await group.open(id, { transport: recording(group.network.transport(id), sent) })
  await group.clock.complete(leader.node.transferLeadership(id))
  await group.leader()
  await group.clock.complete(group.member(at).node.readIndex())
  const old = sent.filter(({ type, to }) => type === 'read-index-response' && to === at)
  expect(old.length).toBe(1)
  group.network.isolate(at)
  await group.clock.complete(
    group.member(id).node.propose(envelopeOf(Buffer.from('new')), undefined),
  )
  const stray = group.network.transport(99n)
  const read = codeOf(group.clock, group.member(at).node.readIndex({ timeoutMs: 500 }))
  await group.clock.advance(50)
  stray.send(old)
  expect(await read).toBe('request-timed-out')
  expect(pendingCount()).toBe(0)
  await group.close()
})

test('without a quorum, reads fail on every member within their timeout', async () => {
  const pendingCount = trackPendingRequests()
  const group = await RaftGroup.start()
  const { id, node } = await group.leader()
  const [survivor, other] = group.followers()
  await group.kill(other?.id ?? 0n)
  group.network.isolate(id)
  const began = group.clock.nowMs()
  const reads = [node, survivor?.node].map((each) => {
    return codeOf(group.clock, each?.readIndex({ timeoutMs: 4000 }) ?? Promise.resolve())
  })
  expect(await Promise.all(reads)).toEqual(['request-timed-out', 'request-timed-out'])
  expect(group.clock.nowMs() - began).toBeLessThanOrEqual(4100)
  expect(pendingCount()).toBe(0)
  await group.close()
})

test('under random faults, a read never misses an acknowledged write', async () => {
  let reads = 0
  for (let seed = 1; seed <= 8; seed++) {
    const random = seededRandom(seed)
    const group = await startWithRepeatedMessages(seed, random)
    const acknowledged: string[] = []
    const pending: Promise<unknown>[] = []
    for (let step = 0; step < 120; step++) {
      const { node } = group.member(BigInt(random.below(3) + 1))
      const reader = group.member(BigInt(random.below(3) + 1))
      const writing = node.propose(envelopeOf(Buffer.from(`${step}`)), undefined, {
        timeoutMs: 2000,
      })
      const mustSee = [...acknowledged]
      const check = () => {
        reads++
        const seen = new Set(reader.machine.texts)
        expect(
          mustSee.filter((text) => !seen.has(text)),
          `seed ${seed}`,
        ).toEqual([])
      }
      const reading = reader.node.readIndex({ timeoutMs: 2000 }).then(check, (error) => {
        if (error.code !== 'request-timed-out') throw error
      })
      pending.push(
        writing.then(
          () => acknowledged.push(`${step}`),
          () => {},
        ),
        reading,
      )
      const event = random.below(40)
      if (event < 3) group.network.isolate(BigInt(random.below(3) + 1))
      if (event > 30) group.network.heal()
      if (event === 3) node.transferLeadership(reader.id).catch(() => {})
      await group.clock.advance(random.below(80))
    }
    group.network.heal()
    await group.clock.complete(Promise.all(pending))
    expect(group.fatal).toEqual([])
    await group.close()
  }
  expect(reads).toBeGreaterThan(300)
})

test('concurrent reads share a round and see acknowledged writes', async () => {
  const pendingCount = trackPendingRequests()
  const { node, clock, machine } = await startLeader({}, true)
  const proposal = node.propose(envelopeOf(payload), undefined)
  const reads = Array.from({ length: 100 }, () => node.readIndex())
  await clock.complete(proposal)
  await clock.complete(Promise.all(reads))
  expect(machine.texts).toEqual(['a payload'])
  expect(pendingCount()).toBe(0)
})

test('a read waits until committed entries are applied', async () => {
  const { node, clock, machine } = await startLeader()
  let release = () => {}
  machine.held = new Promise((resolve) => {
    release = resolve
  })
  const proposal = node.propose(envelopeOf(payload), undefined)
  await clock.until(() => node.status().commit === 2)
  let read = false
  const reading = node.readIndex().then(() => {
    read = true
  })
  await clock.advance(300)
  expect(read).toBe(false)
  release()
  await clock.complete(Promise.all([proposal, reading]))
})

test('a read fails on timeout, abort or missing leader', async () => {
  const pendingCount = trackPendingRequests()
  const { node, clock } = await startNode({ initialVoters: [7n, 8n] })
  const controller = new AbortController()
  const aborted = codeOf(clock, node.readIndex({ signal: controller.signal }))
  controller.abort()
  expect(await aborted).toBe('context-canceled')
  expect(await codeOf(clock, node.readIndex({ timeoutMs: 300 }))).toBe('request-timed-out')
  expect(pendingCount()).toBe(0)
})

test('aborted reads are released while apply is stalled', async () => {
  const { node, clock, machine } = await startLeader()
  machine.held = never
  const { commit } = node.status()
  const stuck = codeOf(clock, node.propose(envelopeOf(payload), undefined))
  await clock.until(() => node.status().commit > commit)
  const signals = Array.from({ length: 20 }, () => new CancelSource())
  const reads = signals.map((signal) => codeOf(clock, node.readIndex({ signal })))
  await clock.advance(50)
  expect(reachableFrom(node, new Set(signals))).toBe(true)
  for (const signal of signals) signal.abort(new MetastoreError('context-canceled'))
  expect(new Set(await Promise.all(reads))).toEqual(new Set(['context-canceled']))
  await clock.advance(150)
  expect(reachableFrom(node, new Set(signals))).toBe(false)
  expect(await stuck).toBe('request-timed-out')
})

test.each(['entries', 'a snapshot'])(
  'a follower without space for %s rejects requests at once, until it has space',
  async (needed) => {
    const group = new SnapshotGroup('in-memory')
    await group.start()
    const id = await group.follower()
    const [{ node }, disk, { clock }] = [group.member(id), group.disk(id), group]
    await group.settled()
    disk.capacityBytes = disk.usedBytes
    await clock.complete(node.readIndex(), 50)
    if (needed === 'a snapshot') group.network.isolate(id)
    await group.write(100, 1000)
    group.network.heal()
    await clock.advance(2000)
    await expect(clock.complete(node.readIndex(), 50)).rejects.toMatchObject({ code: 'no-leader' })
    const write = node.propose(envelopeOf(payload), undefined)
    await expect(clock.complete(write, 50)).rejects.toMatchObject({ code: 'no-space' })
    disk.capacityBytes = Number.POSITIVE_INFINITY
    await group.settled()
    await group.write(1)
    await clock.complete(node.readIndex(), 50)
    await group.close()
  },
)

test('a read that is already waiting fails when the disk turns out to be full', async () => {
  const group = new SnapshotGroup('on-disk')
  const leader = await group.start()
  const id = await group.follower()
  const disk = group.disk(id)
  await group.settled()
  disk.capacityBytes = disk.usedBytes
  await group.clock.complete(leader.node.propose(envelopeOf(Buffer.alloc(100_000, 1)), undefined))
  const read = group.clock.complete(group.member(id).node.readIndex(), 700)
  await expect(read).rejects.toMatchObject({ code: 'no-leader' })
  await group.close()
})
