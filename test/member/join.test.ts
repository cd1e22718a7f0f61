import { expect, test } from 'vitest'
import { readInvocation } from '../../src/cli/parsing/command-line.js'
import { freePorts } from '../../src/embed/testing/free-ports.js'
import { findCluster } from '../../src/member/bootstrap/join.js'
import { system } from '../../src/member/system/index.js'
import { FakeClock } from '../support/fake-clock.js'
import { serveMember } from '../support/served-member.js'

test("a member cannot join with another member's name, but can spell its URL differently", async () => {
  const urls = (await freePorts(3)).map((port) => `http://127.0.0.1:${port}`)
  const [firstUrl = '', ownUrl = '', downUrl = ''] = urls
  await using first = await serveMember(
    '--name',
    'a',
    '--listen-client-urls',
    'http://127.0.0.1:0',
    '--listen-peer-urls',
    firstUrl,
    '--initial-advertise-peer-urls',
    firstUrl,
  )
  const added = await first.member.store.cluster.addMember({ peerUrls: [ownUrl], isLearner: true })
  let formerId: bigint | undefined
  const joinAs = (name: string, ...flags: readonly string[]) => {
    const words = [
      '--name',
      name,
      '--initial-cluster-state',
      'existing',
      '--listen-peer-urls',
      ownUrl,
      '--initial-advertise-peer-urls',
      ownUrl,
      '--initial-cluster',
      `first=${firstUrl},${name}=${ownUrl},last=${downUrl}`,
      ...flags,
    ]
    const invocation = readInvocation({ words, environment: {}, readFile: () => '' })
    if (invocation.kind !== 'serve') throw new Error('nothing to serve')
    const options = { ...system, tls: () => ({}), signal: undefined, formerId, timeoutMs: 0 }
    return findCluster(invocation.configuration, options)
  }
  await expect(joinAs('a')).rejects.toThrow('is already named "a"')
  await expect(joinAs('a', '--replace', 'last')).rejects.toThrow('is already named "a"')
  expect((await joinAs('b')).identity.memberId).toBe(added.member?.id)
  const byName = `first=${firstUrl},b=${ownUrl.replace('127.0.0.1', 'localhost')}`
  expect((await joinAs('b', '--initial-cluster', byName)).identity.memberId).toBe(added.member?.id)
  expect((await joinAs('b', '--replace', 'b')).identity.memberId).toBe(added.member?.id)
  // A member that discards its data may have voted, so it must not get the same ID again.
  formerId = added.member?.id
  await expect(joinAs('b', '--replace', 'b')).rejects.toThrow('no member is named "b"')
})

test('a join outlasts its deadline while the timeout is still backing off', async () => {
  const words = ['--election-timeout=2000', '--initial-cluster']
  words.push('default=http://localhost:2380,far=http://far.test:2380')
  const invocation = readInvocation({ words, environment: {}, readFile: () => '' })
  if (invocation.kind !== 'serve') throw new Error('nothing to serve')
  const clock = new FakeClock()
  const timeouts = []
  const describeCluster = (_url, _request, _tls, { timeoutMs }) =>
    new Promise<never>((_resolve, reject) => {
      timeouts.push(timeoutMs)
      clock.schedule(timeoutMs, () => reject(new Error('request timed out')))
    })
  const options = {
    clock,
    network: { ...system.network, describeCluster },
    tls: () => ({}),
    signal: undefined,
  }
  const failed = expect(findCluster(invocation.configuration, options)).rejects.toThrow('timed out')
  await clock.advance(100_000)
  await failed
  expect(timeouts).toEqual([7000, 14_000, 28_000])
})
