import { afterAll, beforeAll, expect, test } from 'vitest'
import { anonymous, asProgram, program } from '../../../src/base/caller.js'
import { callsAs } from '../../../src/client/concurrency/index.js'
import { enableAuth, type ReplicatedStore } from '../../../src/store/index.js'
import { unbound } from '../../support/bound-store.js'
import { openMemberStore } from '../../support/member-store.js'
import { bytes } from '../../support/requests.js'

const key = bytes('secret')
let store: ReplicatedStore

beforeAll(async () => {
  store = unbound(await openMemberStore())
  await enableAuth(store, { users: {} })
  await store.leaseGrant({ id: 1n, ttl: 600 }, asProgram)
})
afterAll(() => store.close())

test.each([
  ['put', { key }],
  ['range', { key }],
  ['changes', { key }],
  ['watch', { send: () => true }],
  ['deleteRange', { key }],
  ['leaseKeepAlive', { id: 1n }],
  ['leaseTimeToLive', { id: 1n }],
  ['leaseRevoke', { id: 1n }],
])('%s fails without a caller', async (name, request) => {
  const call = async (options) => store[name](request, options)
  const { revision } = store.header()
  for (const options of [undefined, {}]) await expect(call(options)).rejects.toThrow(TypeError)
  expect(store.header().revision).toBe(revision)
  await call(asProgram)
})

test('client code has the identity of its adapter, unless a request names another', async () => {
  const denial = 'user name is empty'
  await expect(callsAs(anonymous, store).range({ key })).rejects.toThrow(denial)
  const calls = callsAs(program, store)
  await expect(calls.range({ key }, { caller: anonymous })).rejects.toThrow(denial)
  await calls.range({ key })
})
