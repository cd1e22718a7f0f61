import { expect, test } from 'vitest'
import {
  AdminService,
  HealthService,
  KvService,
  LockService,
  MaintenanceService,
} from '../../../src/wire/generated/services.js'
import {
  HealthCheckRequest,
  LockRequest,
  RangeRequest,
  StatusRequest,
} from '../../../src/wire/index.js'
import { serveMember } from './member.js'

test('a learner serves Status and serializable ranges, and rejects other requests', async () => {
  await using member = await serveMember()
  const own = RangeRequest.create({ serializable: true })
  const linearizable = RangeRequest.create()
  await member.client.call(KvService.range, linearizable)
  member.store.raft = { ...member.store.raft, state: 'learner' }
  expect((await member.client.call(KvService.range, own)).count).toBe(7)
  const status = await member.client.call(MaintenanceService.status, StatusRequest.create())
  expect(status.isLearner).toBe(true)
  await expect(member.client.call(KvService.range, linearizable)).rejects.toThrow(
    'etcdserver: rpc not supported for learner',
  )
})

test.each([
  [LockService.lock, LockRequest.create()],
  [HealthService.check, HealthCheckRequest.create()],
])('a learner rejects $path', async (method, request) => {
  await using member = await serveMember()
  member.store.raft = { ...member.store.raft, state: 'learner' }
  expect(await member.client.unary(method as never, request)).toMatchObject({
    failure: { message: 'etcdserver: rpc not supported for learner' },
  })
})

test('a learner serves the non-etcd services', async () => {
  await using member = await serveMember()
  member.store.raft = { ...member.store.raft, state: 'learner' }
  expect(await member.client.call(AdminService.getRaftStatus, {})).toMatchObject({
    state: 'learner',
  })
})
