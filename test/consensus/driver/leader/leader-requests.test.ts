import { expect, test } from 'vitest'
import { CancelSource } from '../../../../src/base/async/cancel-signal.js'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import { SimulatedClock } from '../../../sim/simulated-clock.js'
import { codeOf } from '../../../support/test-node.js'
import { RaftGroup } from '../raft-group.js'

const request = Buffer.from('who are you?')

/** Every member responds with its own id. */
function handleOnAll(group: RaftGroup): void {
  for (const { id, node } of group.members.values()) {
    node.onForwardedRequest(async (received) => Buffer.from(`${received} ${id}`))
  }
}

test('a request reaches the leader from every member, and waits until one is elected', async () => {
  const group = await RaftGroup.start()
  handleOnAll(group)
  const early = group.member(1n).node.forwardToLeader(request)
  const { id } = await group.leader()
  expect(`${await group.clock.complete(early)}`).toBe(`who are you? ${id}`)
  for (const { node } of group.members.values()) {
    expect(`${await group.clock.complete(node.forwardToLeader(request))}`).toBe(
      `who are you? ${id}`,
    )
  }
  await group.close()
})

test('a request is resent to the next leader if the first one fails', async () => {
  const group = await RaftGroup.start()
  const first = await group.leader()
  handleOnAll(group)
  const [follower] = group.followers()
  group.network.isolate(first.id)
  const response = follower?.node.forwardToLeader(request) ?? Promise.resolve(Buffer.alloc(0))
  expect(`${await group.clock.complete(response)}`).not.toBe(`who are you? ${first.id}`)
  await group.close()
})

test('a request is resent to the next leader if the first one is shutting down', async () => {
  const group = await RaftGroup.start()
  const first = await group.leader()
  handleOnAll(group)
  first.node.onForwardedRequest(async () => {
    void first.node.close()
    await first.node.readIndex()
    return Buffer.from('too late')
  })
  const response = await group.clock.complete(group.followers()[0].node.forwardToLeader(request))
  expect(`${response}`).toMatch(/^who are you/)
  await group.close()
})

test('a request fails on a handler error, timeout, cancellation or missing leader', async () => {
  const group = await RaftGroup.start()
  const { id, node } = await group.leader()
  const [follower] = group.followers()
  const forward = (options = {}) =>
    codeOf(group.clock, follower?.node.forwardToLeader(request, options) ?? Promise.resolve())
  node.onForwardedRequest(() => Promise.reject(new MetastoreError('lease-not-found')))
  expect(await forward()).toBe('lease-not-found')
  node.onForwardedRequest(() => new Promise(() => {}))
  expect(await forward({ timeoutMs: 300 })).toBe('request-timed-out')
  const signal = new CancelSource()
  const canceled = forward({ signal })
  await group.clock.advance(10)
  signal.abort(new MetastoreError('deadline-exceeded'))
  expect(await canceled).toBe('deadline-exceeded')
  await group.kill(id)
  await group.kill(group.followers().find((each) => each !== follower)?.id ?? 0n)
  const began = group.clock.nowMs()
  expect(await forward({ timeoutMs: 3000 })).toBe('no-leader')
  expect(group.clock.nowMs() - began).toBeLessThanOrEqual(3100)
  const closing = forward()
  await group.close()
  expect(await closing).toBe('server-stopped')
})

test('a single member handles its own requests', async () => {
  const group = await RaftGroup.start({}, 1, 1)
  const { node } = group.member(1n)
  node.onForwardedRequest(async () => Buffer.from('me'))
  expect(`${await group.clock.complete(node.forwardToLeader(request))}`).toBe('me')
  await group.close()
  expect(await codeOf(new SimulatedClock(), node.forwardToLeader(request))).toBe('server-stopped')
})

test('a write that a lost leader may have received does not fail with no-leader', async () => {
  const group = await RaftGroup.start()
  const { id, node } = await group.leader()
  const [follower, other] = group.followers()
  if (follower === undefined || other === undefined) throw new Error('two followers expected')
  const forward = () => follower.node.forwardToLeader(request, { isWrite: true, timeoutMs: 5000 })
  let received = 0
  node.onForwardedRequest(async () => {
    received++
    // The error that the peer transport reports when the connection breaks before the response.
    throw new MetastoreError('no-leader')
  })
  const sent = forward().catch((error: MetastoreError) => error.code)
  await group.clock.advance(10)
  expect(received).toBe(1)
  await group.kill(id)
  await group.kill(other.id)
  expect(await group.clock.complete(sent)).toBe('leader-failed')
  expect(await codeOf(group.clock, forward())).toBe('no-leader')
  await group.close()
})
