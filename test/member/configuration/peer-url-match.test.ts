import { expect, test } from 'vitest'
import { readConfiguration } from '../../../src/member/configuration/index.js'
import {
  checkInitialCluster,
  comparePeerUrls,
} from '../../../src/member/configuration/peer-url-match.js'
import { FakeClock } from '../../support/fake-clock.js'

const hosts: Record<string, string[]> = { a: ['10.0.0.1'], b: ['::1', '10.0.0.1'], c: ['10.0.0.2'] }

async function lookUp(host: string) {
  return hosts[host] ?? Promise.reject(new Error('not found'))
}

test.each([
  ['http://x:1,http://y:1', 'http://y:1,http://x:1', 'same'],
  ['http://x:1,http://a:1', 'http://10.0.0.1:1,http://x:1', 'same'],
  ['http://a:1', 'http://b:1', 'same'],
  ['http://[0:0::0001]:1', 'http://[::1]:01', 'same'],
  ['http://[::ffff:a00:1]:1', 'http://a:1', 'same'],
  ['http://a:1', 'http://c:1', 'different'],
  ['http://a:1', 'http://b:2', 'different'],
  ['http://a:1', 'https://a:1', 'different'],
  ['http://a:1', 'http://a:1,http://b:1', 'different'],
  ['http://a:1,http://b:1', 'http://10.0.0.1:1,http://c:1', 'different'],
  ['unix://a:1', 'unix://b:1', 'different'],
  ['http://a:1', 'http://x:1', { unresolvedHost: 'x' }],
])('%s and %s: %j', async (left, right, result) => {
  expect(await comparePeerUrls(left.split(','), right.split(','), lookUp)).toEqual(result)
})

function check(listed: string, clock = new FakeClock(), find = lookUp) {
  const flags = new Map([
    ['initial-advertise-peer-urls', 'http://a:1'],
    ['initial-cluster', listed],
  ])
  const { configuration } = readConfiguration({ flags, environment: {}, readFile: () => '' })
  return checkInitialCluster(configuration, { clock, lookUp: find })
}

test('a member without data needs its own entry in --initial-cluster', async () => {
  await check('default=http://b:1')
  await expect(check('default=http://c:1')).rejects.toThrow('but missing from')
  await expect(check('other=http://a:1')).rejects.toThrow("couldn't find local name")
})

test.each([
  [5000, 'accepted'],
  [60_000, expect.stringContaining('failed to resolve x')],
])('a name that resolves after %d ms', async (afterMs, expected) => {
  const clock = new FakeClock()
  const endMs = clock.nowMs() + afterMs
  const find = (host: string) => lookUp(clock.nowMs() >= endMs ? 'a' : host)
  const result = check('default=http://x:1', clock, find).then(
    () => 'accepted',
    (error: Error) => error.message,
  )
  for (let second = 0; second <= 31; second++) {
    await clock.advance(1000)
  }
  expect(await result).toEqual(expected)
})
