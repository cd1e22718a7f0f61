import { expect, test, vi } from 'vitest'
import { anonymous } from '../../../src/base/caller.js'
import { MemberVersions } from '../../../src/store/membership/members.js'
import { PrefixQuota } from '../../../src/wire/index.js'
import { bytes, rejection } from '../../support/requests.js'
import {
  enableAuthFor,
  put,
  schemaOf,
  setQuota,
  setSchema,
  startWithRules,
} from './rules-cluster.js'

const quota = { setQuota: PrefixQuota.create({ bytes: 1_000_000 }) }
const schemaOfSize = (kibibytes: number) => schemaOf({ description: 'x'.repeat(kibibytes * 1024) })

/** ann owns `shop/`, and may read and write `open/`. */
async function startWithOwner() {
  const started = await startWithRules(1)
  const { leader: store, wait } = started
  const asAnn = await wait(enableAuthFor(store, 'open/', 'open/w/'))
  await wait(store.auth.changeUser({ name: 'ann', own: ['shop/'] }))
  const send = (prefix: string, change: object, options = asAnn) =>
    store.rules.change({ prefix: bytes(prefix), ...change }, options)
  const outcome = (...args: Parameters<typeof send>) =>
    wait(send(...args)).then(
      () => 'ok',
      (error) => error.code,
    )
  return { ...started, store, send, outcome }
}

test('an owner changes rules only strictly inside the prefix', async () => {
  await using started = await startWithOwner()
  const { store, wait, outcome, checkerOf } = started
  await wait(setQuota(store, 'shop/', { bytes: 5000 }))
  for (const prefix of ['shop/', 'shop', 'sho', '', 'shop0', 'open/a/', 'other/']) {
    for (const change of [quota, { removeQuota: true }, { setSchema: schemaOf({}) }]) {
      expect(await outcome(prefix, change), prefix).toBe('permission-denied')
    }
  }
  expect(checkerOf(store).checks).toBe(0)
  expect(await outcome('shop/a/', quota)).toBe('ok')
  expect(await rejection(wait(put(store, 'shop/a/k', 'x'.repeat(6000))))).toBe(
    'prefix-quota-exceeded',
  )
  expect(await outcome('shop/a/', { setSchema: schemaOf({ maxProperties: 0 }) })).toBe('ok')
  expect(await rejection(wait(put(store, 'shop/a/k', '1')))).toBe('schema-violation')
  expect(await outcome('shop/a/', { removeSchema: true })).toBe('ok')
  expect(await outcome('shop/a/', { removeQuota: true })).toBe('ok')
})

test("an owner's rule requires this release, and root's does not", async () => {
  await using started = await startWithOwner()
  const { outcome } = started
  using gate = vi.spyOn(MemberVersions.prototype, 'rejectionOf')
  await outcome('shop/a/', quota)
  await outcome('shop/a/', quota, { caller: { ...anonymous, user: 'root' } })
  const changes = gate.mock.calls.filter(([command]) => command.changeRule !== undefined)
  expect(changes.map(([{ header }]) => header?.requiredVersion)).toEqual(['0.12.0', '0.11.0'])
})

test('apply rejects the rule of an owner who has just lost the prefix', async () => {
  await using started = await startWithOwner()
  const { store, wait, outcome, checkerOf } = started
  checkerOf(store).before = () => store.auth.changeUser({ name: 'ann', disown: ['shop/'] })
  expect(await outcome('shop/a/', { setSchema: schemaOf({}) })).toBe('permission-denied')
  expect((await wait(store.rules.list({}))).rules).toEqual([])
})

test('a waiting schema is not checked against settings that its sender has lost', async () => {
  await using started = await startWithOwner()
  const { store, wait, send, checkerOf } = started
  await wait(put(store, 'shop/a/k', '1'))
  checkerOf(store).before = () => store.auth.changeUser({ name: 'ann', disown: ['shop/'] })
  const first = setSchema(store, 'shop/a/', {})
  const probe = rejection(send('shop/a/', { setSchema: schemaOf({ maxProperties: 0 }) }))
  expect((await wait(Promise.all([first, probe])))[1]).toBe('permission-denied')
})

test("a team's rules are paced and limited, also for the owner of a part, but not for root", async () => {
  await using started = await startWithOwner()
  const { cluster, store, wait, outcome } = started
  await wait(setQuota(store, 'shop/', { bytes: 1e9 }))
  const startMs = cluster.clock.nowMs()
  for (let at = 0; at < 50; at++) expect(await outcome(`shop/${at}/`, quota)).toBe('ok')
  expect(cluster.clock.nowMs() - startMs).toBeGreaterThanOrEqual(15_000)
  await wait(
    store.auth.changeUser({ name: 'bob', create: true, noPassword: true, own: ['shop/b/'] }),
  )
  const as = (user: string) => ({ caller: { ...anonymous, user } })
  expect(await outcome('shop/b/more/', quota, as('bob'))).toBe('owner-limit')
  expect(await outcome('shop/more/', quota, as('root'))).toBe('ok')
  expect(await outcome('shop/0/', { setSchema: schemaOf({}) })).toBe('ok')
  for (const prefix of ['shop/1/', 'shop/2/']) {
    expect(await outcome(prefix, { removeQuota: true })).toBe('ok')
  }
  expect(await outcome('shop/b/more/', quota, as('bob'))).toBe('ok')
})

test("an owner may shrink the team's schemas beyond their limit, but not grow them", async () => {
  await using started = await startWithOwner()
  const { store, wait, outcome } = started
  const setSchema = schemaOfSize(250)
  for (const prefix of ['shop/a/', 'shop/b/'])
    expect(await outcome(prefix, { setSchema })).toBe('ok')
  expect(await outcome('shop/c/', { setSchema })).toBe('owner-limit')
  await wait(store.rules.change({ prefix: bytes('shop/c/'), setSchema }))
  expect(await outcome('shop/c/', { setSchema: schemaOfSize(200) })).toBe('ok')
  expect(await outcome('shop/c/', { setSchema })).toBe('owner-limit')
})
