import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { ExpiringClients } from '../../../../src/domain/problems/client-certificates.js'
import { ProblemSources } from '../../../../src/domain/problems/problem-sources.js'
import { heldProblems } from '../../../../src/member/report/local-problems.js'
import { unbound } from '../../../support/bound-store.js'
import { grant, turnOnAuth } from '../../../support/users.js'
import { type HttpMember, serveHttp } from '../../http/http-member.js'

const topic = 'orders/0-2: waiting for b'
const user = 'the certificate of client "billing" has expired'
const own = 'the certificate of client "ann" has expired'
const noTopic = '3 partitions: waiting for b'
const noUser = 'the certificate of a client has expired'

let served: HttpMember

beforeEach(async () => {
  served = await serveHttp('--bcrypt-cost=4')
  const clients = new ExpiringClients()
  for (const name of ['billing', 'ann']) {
    clients.record({ name, fromMs: 0, untilMs: 1, event: 'rejected' }, 2)
  }
  vi.spyOn(ProblemSources.prototype, 'current').mockReturnValue([
    ...heldProblems({ partitions: ['orders/0', 'orders/1', 'orders/2'], awaited: ['b'] }),
    ...clients.problems(2),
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
  const details = problems.findings.map(({ detail }) => detail)
  for (const name of ['orders', 'billing']) {
    expect(text.includes(name), `other fields name ${name}`).toBe(details.join().includes(name))
  }
  return details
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
