import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { problem } from '../../../../src/domain/problems/kinds.js'
import { ProblemSources } from '../../../../src/domain/problems/problem-sources.js'
import { unbound } from '../../../support/bound-store.js'
import { grant, turnOnAuth } from '../../../support/users.js'
import { type HttpMember, serveHttp } from '../../http/http-member.js'

// As a 0.9.0 peer words them.
const topic = 'orders/0-2: waiting for b'
const user = 'the certificate of client "billing" has expired'
const own = 'the certificate of client "ann" has expired'
const noTopic = '3 partitions: waiting for b'
const noUser = 'the certificate of a client has expired'

let served: HttpMember

beforeEach(async () => {
  served = await serveHttp('--bcrypt-cost=4')
  vi.spyOn(ProblemSources.prototype, 'current').mockReturnValue([
    problem('partitions-waiting', topic),
    ...[user, own].map((detail) => problem('client-certificate-expiring', detail)),
  ])
})

afterEach(async () => {
  vi.restoreAllMocks()
  await served[Symbol.asyncDispose]()
})

async function logIn(name, password) {
  return { authorization: (await served.member.store.auth.authenticate({ name, password })).token }
}

async function detailsFor(headers = {}) {
  const { text } = await served.post('/v3/metastore/cluster/status', {}, headers)
  const { members, problems } = JSON.parse(text)
  expect(members[0].problems).toEqual(problems)
  return problems.findings.map(({ detail }) => detail)
}

test('the status has all names without authentication, and for root', async () => {
  expect(await detailsFor()).toEqual([topic, user, own])
  await turnOnAuth(served.member.store)
  expect(await detailsFor(await logIn('root', 'secret'))).toEqual([topic, user, own])
})

test.each([
  ['app/', 'app0', false],
  ['__metastore/topics/', '__metastore/topics/m', false],
  ['__metastore/topics/', '__metastore/topics0', true],
  ['\0', '\0', true],
])('the status names only what a user with %j to %j may list', async (key, end, mayList) => {
  await turnOnAuth(served.member.store)
  await grant(served.member.store, 'a', key, end)
  const ann = await logIn('ann', 'hers')
  expect((await served.post('/v3/metastore/topics/list', {}, ann)).status).toBe(mayList ? 200 : 403)
  expect(await detailsFor(ann)).toEqual([mayList ? topic : noTopic, noUser, own])
})

test('a member that knows no users yet shows no names', async () => {
  vi.spyOn(unbound(served.member.store).gate, 'isOpen', 'get').mockReturnValue(false)
  expect(await detailsFor()).toEqual([noTopic, noUser])
})

test('the routes without a login show no names', async () => {
  for (const path of [
    '/metrics',
    '/health',
    '/readyz?verbose',
    '/readyz/partitions',
    '/debug/vars',
  ]) {
    expect((await served.get(path)).text, path).not.toMatch(/orders|billing/)
  }
})
