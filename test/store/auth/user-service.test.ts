import { hash } from 'node:crypto'
import { expect, test, vi } from 'vitest'
import { asProgram } from '../../../src/base/caller.js'
import { ReplicatedState } from '../../../src/store/replicated-state.js'
import { ChangeUserRequest } from '../../../src/wire/index.js'
import { bytes, rejection } from '../../support/requests.js'
import { startWithRules } from '../rules/rules-cluster.js'

const as = (user: string) => ({ caller: { user } })
const login = { create: true, noPassword: true }
/** bcrypt's worker does not run in simulated time. */
const digestOf = (password: string) => hash('sha256', password)
const passwords = {
  hash: async (password: string) => digestOf(password),
  matches: async (password: string, stored: string) => digestOf(password) === stored,
  close: async () => {},
}

/** ann owns a/, and bob owns b/. */
async function startWithOwners(count = 1) {
  const started = await startWithRules(count, { passwords })
  const { auth } = started.cluster.all().at(-1)
  const change = (user: string, request: Partial<ChangeUserRequest>) =>
    started.wait(auth.changeUser(request, as(user)))
  await change('', { name: 'root', ...login })
  await started.wait(auth.change({ userGrantRole: { user: 'root', role: 'root' } }))
  await started.wait(auth.change({ enable: {} }))
  await change('root', { name: 'ann', ...login, own: ['a/'] })
  await change('root', { name: 'bob', ...login, own: ['b/'] })
  return { ...started, auth, change }
}

test('a password works on every member, and reaches the log only as a hash', async () => {
  await using started = await startWithOwners(3)
  const { cluster, auth, change, wait, required } = started
  using apply = vi.spyOn(ReplicatedState.prototype, 'apply')
  await change('ann', { name: 'a/ci', create: true, password: 'first secret' })
  const changeUser = ChangeUserRequest.create({ name: 'a/ci', password: 'second secret' })
  await wait(auth.change({ changeUser }))
  for (const store of cluster.all()) {
    await wait(store.auth.authenticate({ name: 'a/ci', password: 'second secret' }))
  }
  const log = apply.mock.calls.flatMap(([entries]) => entries.map(({ payload }) => payload))
  expect(Buffer.concat(log).toString()).toContain('a/ci')
  expect(Buffer.concat(log).toString()).not.toContain('secret')
  expect(required).toContain('0.12.0')
})

test('a dry run, a denial and a change without effect write no log entry', async () => {
  await using started = await startWithOwners()
  const { leader, change } = started
  const { applied } = leader.getRaftStatus()
  await change('ann', { name: 'a/ci', ...login, dryRun: true })
  await change('root', { name: 'ann', own: ['a/'] })
  expect(await rejection(change('ann', { name: 'b/ci', ...login }))).toBe('permission-denied')
  expect(await rejection(change('', { name: 'a/ci', ...login }))).toBe('user-name-empty')
  expect(leader.getRaftStatus().applied).toBe(applied)
})

test("etcd's RPCs stay root's, and show an owner as a user who may read and write", async () => {
  await using started = await startWithOwners()
  const { auth, wait } = started
  const added = auth.change({ roleAdd: { name: 'a/role' } }, as('ann'))
  expect(await rejection(wait(added))).toBe('permission-denied')
  const { header: _, ...role } = await wait(auth.role('user:ann'))
  expect(role).toEqual({ perm: [{ permType: 2, key: bytes('a/'), rangeEnd: bytes('a0') }] })
  expect((await wait(auth.listUsers(as('ann')))).users.map(({ name }) => name)).toEqual(['ann'])
})

test("a team's changes wait after a burst, and apply checks them again", async () => {
  await using started = await startWithOwners()
  const { cluster, auth, change, wait } = started
  await change('bob', { name: 'ann', own: ['b/x/'] })
  const startMs = cluster.clock.nowMs()
  for (let at = 0; at < 30; at++) await change('ann', { name: `a/${at}`, ...login })
  const late = rejection(auth.changeUser({ name: 'a/late', ...login }, as('ann')))
  await change('ann', { name: 'b/x/ci', ...login })
  await change('root', { name: 'ann', disown: ['a/'] })
  expect(cluster.clock.nowMs() - startMs).toBeLessThan(1000)
  expect(await wait(late)).toBe('permission-denied')
  expect(cluster.clock.nowMs() - startMs).toBeGreaterThanOrEqual(1000)
})

test('removed names are remembered', async () => {
  await using started = await startWithOwners()
  const { auth, change } = started
  await change('ann', { name: 'a/ci', ...login })
  await change('ann', { name: 'a/ci', remove: true })
  await change('root', { name: 'bob', remove: true })
  const names = ['a/ci', 'bob', 'ann']
  expect(names.map((name) => auth.checkUserName(name).wasRemoved)).toEqual([true, true, false])
})

test.for([true, false])('every member must run 0.12.0 (dry run: %s)', async (dryRun) => {
  await using started = await startWithRules(3, {}, '0.11.0')
  const changed = started.cluster
    .store(1n)
    .auth.changeUser({ name: 'ann', ...login, dryRun }, asProgram)
  expect(await rejection(started.wait(changed))).toBe('not-capable')
})
