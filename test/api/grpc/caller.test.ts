import { expect, test } from 'vitest'
import type { Caller } from '../../../src/base/caller.js'
import type { MethodDescriptor } from '../../../src/net/rpc/method.js'
import * as services from '../../../src/wire/generated/services.js'
import { LeaderKey, RangeResponse } from '../../../src/wire/index.js'
import { waitFor } from '../../support/wait-for.js'
import { serveMember } from './member.js'

const key = Buffer.from('key')
const { KvService, WatchService, LeaseService, MaintenanceService, ClusterService } = services
const methods = [KvService, WatchService, LeaseService, MaintenanceService, ClusterService].flatMap(
  (service): MethodDescriptor<never, unknown>[] => Object.values(service),
)

/** Leaves out the address and other revision info. */
function identityOf(caller: Caller | undefined) {
  return caller && { user: caller.user, bypassesAuth: caller.bypassesAuth }
}

test.each(methods)('$path passes the caller to the store', async (method) => {
  await using member = await serveMember()
  const { store, client } = member
  store.pieces = [RangeResponse.create()]
  const stream = client.open(method)
  stream.send(method.request.decode(Buffer.alloc(0)))
  const callers = () => [...store.calls.map(({ options }) => options), ...store.watches]
  await waitFor('the store is asked, or need not be', () => {
    return callers().length > 0 || stream.ended !== undefined
  })
  const asksNothing =
    stream.ended?.code === 'UNIMPLEMENTED' || method.path === MaintenanceService.status.path
  expect(callers().map(({ caller }) => identityOf(caller))).toEqual(
    asksNothing ? [] : [{ user: undefined }],
  )
})

const { LockService, ElectionService } = services
const recipes = [LockService, ElectionService].flatMap(
  (service): MethodDescriptor<never, unknown>[] => Object.values(service),
)

test.each(recipes)('$path accesses the store as the caller', async (method) => {
  await using member = await serveMember()
  const { store, client } = member
  const stream = client.open(method)
  stream.send({ name: key, key, value: key, lease: 1n, leader: LeaderKey.create({ key }) } as never)
  await waitFor('the store is asked', () => store.calls.length > 0)
  expect(identityOf(store.calls[0]?.options.caller)).toEqual({ user: undefined })
})
