import { getEventListeners } from 'node:events'
import { expect, test } from 'vitest'
import { CancelSource } from '../../../../src/base/async/cancel-signal.js'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import { envelopeOf } from '../../../../src/consensus/driver/index.js'
import { reachableFrom } from '../../../support/reachable-from.js'
import { codeOf, never, startLeader, startNode, TestTransport } from '../../../support/test-node.js'
import { RaftGroup } from '../raft-group.js'

const payload = Buffer.from('a payload')

test("a proposal resolves with the state machine's response", async () => {
  const { node, clock, machine } = await startLeader()
  const attachment = { known: true }
  const seen: unknown[] = []
  machine.onEntry = (entry) => {
    seen.push(entry.attachment, entry.index, entry.term)
    entry.respond('done')
  }
  expect(await clock.complete(node.propose(envelopeOf(payload), attachment))).toBe('done')
  expect(seen).toEqual([attachment, 2, 1])
  expect(node.proposalCounts.pending).toBe(0)
})

test('an applied proposal retained in the log releases its abort signal', async () => {
  const { node, clock, machine } = await startLeader()
  const signal = new CancelSource()
  machine.onEntry = (entry) => entry.respond(entry)
  const entry = await clock.complete(node.propose(envelopeOf(payload), undefined, { signal }))
  expect(reachableFrom({ entry }, new Set([signal]))).toBe(false)
})

test("a proposal rejects with the state machine's error", async () => {
  const { node, clock, machine } = await startLeader()
  machine.onEntry = (entry) => entry.reject(new Error('not so'))
  await expect(clock.complete(node.propose(envelopeOf(payload), undefined))).rejects.toThrow(
    'not so',
  )
  expect(node.proposalCounts.pending).toBe(0)
})

test('a proposal resolves only after its entry is on disk', async () => {
  const { node, clock, disk } = await startLeader({}, true)
  await clock.advance(50)
  disk.trace.length = 0
  await clock.complete(node.propose(envelopeOf(payload), undefined))
  expect(disk.trace.map((step) => step.split(' ')[0])).toEqual(['write', 'sync'])
})

test('proposals from one event loop turn share one write and one apply call', async () => {
  const { node, clock, disk, machine } = await startLeader({}, true)
  await clock.advance(50)
  disk.trace.length = 0
  machine.calls = []
  const texts = Array.from({ length: 50 }, (_, at) => `payload ${at}`)
  const answers = texts.map((text) => node.propose(envelopeOf(Buffer.from(text)), undefined))
  expect(await clock.complete(Promise.all(answers))).toEqual(texts)
  expect(disk.trace.length).toBe(2)
  expect(machine.calls).toEqual([50])
  expect(machine.texts).toEqual(texts)
})

test('without a leader, a proposal fails within its timeout and leaves nothing behind', async () => {
  const { node, clock } = await startNode({ initialVoters: [7n, 8n] })
  const begin = clock.nowMs()
  expect(await codeOf(clock, node.propose(envelopeOf(payload), undefined))).toBe('no-leader')
  expect(clock.nowMs() - begin).toBeLessThanOrEqual(5200)
  expect(node.proposalCounts.pending).toBe(0)
})

test('a proposal waits for a leader that is elected in time', async () => {
  const { node, clock } = await startNode({}, true)
  expect(node.status().state).not.toBe('leader')
  expect(await clock.complete(node.propose(envelopeOf(payload), undefined))).toBe('a payload')
})

test('a proposal restricted to one term is rejected immediately in any other term', async () => {
  const { node, clock } = await startLeader()
  const { term } = node.status()
  expect(
    await clock.complete(node.propose(envelopeOf(payload), undefined, { onlyInTerm: term })),
  ).toBe('a payload')
  for (const other of [term - 1, term + 1]) {
    const answer = codeOf(
      clock,
      node.propose(envelopeOf(payload), undefined, { onlyInTerm: other }),
    )
    expect(await answer).toBe('not-leader')
  }
  const isolated = await startNode({ initialVoters: [7n, 8n] })
  const begin = isolated.clock.nowMs()
  const inVain = isolated.node.propose(envelopeOf(payload), undefined, {
    onlyInTerm: isolated.node.status().term,
  })
  expect(await codeOf(isolated.clock, inVain)).toBe('not-leader')
  expect(isolated.clock.nowMs()).toBe(begin)
})

test('a proposal that is not applied fails within its timeout', async () => {
  const { node, clock, machine } = await startLeader()
  machine.held = never
  const begin = clock.nowMs()
  const byDefault = codeOf(clock, node.propose(envelopeOf(payload), undefined))
  const sooner = node.propose(envelopeOf(payload), undefined, { timeoutMs: 500 })
  expect(await codeOf(clock, sooner)).toBe('request-timed-out')
  expect(clock.nowMs() - begin).toBeLessThanOrEqual(700)
  expect(await byDefault).toBe('request-timed-out')
  expect(clock.nowMs() - begin).toBeLessThanOrEqual(7200)
  expect(node.proposalCounts.pending).toBe(0)
})

test('waiting for other writes counts against the timeout only while none is applied', async () => {
  const proposalLimits = { count: 1, bytes: 1024 * 1024 }
  const { node, clock, machine } = await startLeader({ proposalLimits })
  const outcomes: unknown[] = []
  for (const timeoutMs of [undefined, undefined, undefined, 9000, undefined, undefined]) {
    node.propose(envelopeOf(payload), undefined, { timeoutMs }).then(
      () => outcomes.push('applied'),
      ({ code }) => outcomes.push(code),
    )
  }
  let release = () => {}
  for (let count = 0; count < 3; count++) {
    const releasePrevious = release
    machine.held = new Promise((resolve) => {
      release = resolve
    })
    releasePrevious()
    await clock.advance(4000)
  }
  expect(outcomes).toEqual(['applied', 'applied', 'request-timed-out'])
  machine.held = never
  release()
  await clock.advance(6800)
  expect(outcomes.slice(3)).toEqual(['applied'])
  await clock.advance(500)
  expect(outcomes.slice(4)).toEqual(['request-timed-out', 'request-timed-out'])
})

test('aborting rejects a proposal immediately, and leaves no listener on the signal', async () => {
  const { node, clock, machine } = await startLeader()
  const controller = new AbortController()
  const { signal } = controller
  await clock.complete(node.propose(envelopeOf(payload), undefined, { signal }))
  expect(getEventListeners(signal, 'abort')).toEqual([])
  machine.held = never
  const pending = node.propose(envelopeOf(payload), undefined, { signal })
  await clock.advance(10)
  controller.abort()
  expect(await codeOf(clock, pending)).toBe('request-canceled')
  expect(node.proposalCounts.pending).toBe(0)
  expect(getEventListeners(signal, 'abort')).toEqual([])
  expect(await codeOf(clock, node.propose(envelopeOf(payload), undefined, { signal }))).toBe(
    'request-canceled',
  )
})

test('a proposal aborted before submission never takes effect', async () => {
  const { node, clock, machine } = await startLeader()
  const controller = new AbortController()
  const pending = node.propose(envelopeOf(payload), undefined, { signal: controller.signal })
  controller.abort()
  expect(await codeOf(clock, pending)).toBe('request-canceled')
  await clock.advance(200)
  expect(machine.texts).toEqual([])
})

test('proposals over the limit wait, and clients take turns', async () => {
  const { node, clock, machine } = await startLeader({ proposalLimits: { count: 1, bytes: 4000 } })
  const proposals = ['a1', 'a2', 'a3', 'a4', 'b1'].map((text) =>
    node.propose(envelopeOf(Buffer.from(text)), undefined, { client: text[0] }),
  )
  await clock.complete(Promise.all(proposals))
  expect(machine.texts).toEqual(['a1', 'a2', 'b1', 'a3', 'a4'])
})

test('closing rejects all pending proposals and reads', async () => {
  const { node, clock, machine } = await startLeader()
  machine.held = never
  const answers = Promise.allSettled([
    node.propose(envelopeOf(payload), undefined),
    node.readIndex(),
  ])
  const closing = node.close()
  const stopped = { status: 'rejected', reason: { code: 'server-stopped' } }
  expect(await clock.complete(answers)).toMatchObject([stopped, stopped])
  await clock.complete(closing)
  expect(await codeOf(clock, node.propose(envelopeOf(payload), undefined))).toBe('server-stopped')
  expect(node.proposalCounts.pending).toBe(0)
})

test('a proposal on a deposed leader fails within its timeout', async () => {
  const transport = new TestTransport()
  const { node, clock, machine } = await startLeader({ transport })
  machine.held = never
  const pending = node.propose(envelopeOf(payload), undefined)
  await clock.advance(10)
  transport.deliver({
    type: 'heartbeat-request',
    from: 8n,
    to: 7n,
    term: 9,
    commit: 0,
    readRound: 0,
  })
  await clock.until(() => node.status().state === 'follower')
  expect(node.status()).toMatchObject({ term: 9, leaderId: 8n })
  expect(await codeOf(clock, pending)).toBe('leader-failed')
  expect(clock.nowMs()).toBeLessThanOrEqual(7200)
  expect(node.proposalCounts.pending).toBe(0)
})

test('new proposals wait while the apply backlog exceeds 5,000 entries', async () => {
  const { node, clock, machine } = await startLeader()
  let release = () => {}
  machine.held = new Promise((resolve) => {
    release = resolve
  })
  const { commit } = node.status()
  const propose = () => node.propose(envelopeOf(payload), undefined)
  const waiting = Array.from({ length: 5000 }, propose)
  await clock.until(() => node.status().commit === commit + 5000)
  waiting.push(propose())
  await clock.until(() => node.status().commit === commit + 5001)
  waiting.push(propose())
  await clock.advance(200)
  expect(node.status().commit).toBe(commit + 5001)
  machine.held = undefined
  release()
  await clock.complete(Promise.all(waiting))
  expect(await clock.complete(propose())).toBe('a payload')
})

test('a follower with a stalled apply bounds its in-memory log and catches up later', async () => {
  const proposalLimits = { count: 1000, bytes: 256 * 1024 }
  const group = await RaftGroup.start({ proposalLimits })
  const { node } = await group.leader()
  const slow = group.followers()[0]
  if (slow === undefined) throw new Error('there is no follower')
  let release = () => {}
  slow.machine.held = new Promise((resolve) => {
    release = resolve
  })
  for (let count = 0; count < 400; count++) {
    await group.clock.complete(
      node.propose(envelopeOf(Buffer.alloc(10_000, `${count}.`)), undefined),
    )
  }
  await group.clock.advance(1000)
  const { commit, applied, leaderId } = slow.node.status()
  expect(commit - applied).toBeGreaterThan(10)
  expect(commit - applied).toBeLessThan(150)
  expect(leaderId).toBe(node.status().nodeId)
  slow.machine.held = undefined
  release()
  expect(await group.settled()).toHaveLength(400)
  await group.close()
})

test('new proposals wait while a few large entries fill the apply backlog', async () => {
  const proposalLimits = { count: 1000, bytes: 256 * 1024 }
  const { node, clock, machine } = await startLeader({ proposalLimits })
  let release = () => {}
  machine.held = new Promise((resolve) => {
    release = resolve
  })
  const leave = () =>
    codeOf(clock, node.propose(envelopeOf(Buffer.alloc(100_000, 1)), undefined, { timeoutMs: 300 }))
  for (let count = 0; count < 3; count++) expect(await leave()).toBe('request-timed-out')
  const { lastIndex } = node
  expect(await leave()).toBe('request-timed-out')
  expect(node.lastIndex).toBe(lastIndex)
  release()
})

test('abandoned proposals count against the limit while the disk hangs', async () => {
  const proposalLimits = { count: 10, bytes: 1024 * 1024 }
  const { node, clock, disk } = await startLeader({ proposalLimits }, true)
  let release = () => {}
  disk.hung = new Promise((resolve) => {
    release = resolve
  })
  const leave = async () => {
    const pending = node.propose(envelopeOf(payload), undefined, { timeoutMs: 300 })
    return codeOf(clock, pending)
  }
  for (let round = 0; round < 10; round++) expect(await leave()).toBe('request-timed-out')
  expect(node.proposalCounts.pending).toBe(0)
  const { lastIndex } = node
  expect(await leave()).toBe('request-timed-out')
  expect(node.lastIndex).toBe(lastIndex)
  disk.hung = undefined
  const { commit } = node.status()
  release()
  await clock.until(() => node.status().commit === commit + 10)
  expect(await clock.complete(node.propose(envelopeOf(payload), undefined))).toBe('a payload')
})

test('an aborted proposal has an unknown outcome, and an aborted read reports the reason', async () => {
  const { node, clock, machine } = await startLeader()
  machine.held = never
  const { commit } = node.status()
  const stuck = codeOf(clock, node.propose(envelopeOf(payload), undefined))
  await clock.until(() => node.status().commit > commit)
  const outcomes = async (reason: unknown) => {
    const signal = new CancelSource()
    const calls = () =>
      [node.propose(envelopeOf(payload), undefined, { signal }), node.readIndex({ signal })].map(
        (call) => codeOf(clock, call),
      )
    const codes = calls()
    await clock.advance(10)
    signal.abort(reason)
    return Promise.all([...codes, ...calls()])
  }
  expect(await outcomes(new MetastoreError('deadline-exceeded'))).toEqual([
    'request-timed-out',
    'deadline-exceeded',
    'request-timed-out',
    'deadline-exceeded',
  ])
  expect(await outcomes(new MetastoreError('context-canceled'))).toEqual([
    'request-canceled',
    'context-canceled',
    'request-canceled',
    'context-canceled',
  ])
  expect(await outcomes(new Error('anything'))).toEqual([
    'request-canceled',
    'context-canceled',
    'request-canceled',
    'context-canceled',
  ])
  expect(await stuck).toBe('request-timed-out')
})
