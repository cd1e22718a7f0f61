import { describe, expect, test } from 'vitest'
import type { MethodDescriptor } from '../../../../src/net/rpc/method.js'
import {
  AdminService,
  AuthService,
  ClusterService,
  KvService,
  LeaseService,
  MaintenanceService,
} from '../../../../src/wire/generated/services.js'
import {
  AlarmRequest,
  AlarmType,
  CompactionRequest,
  DeleteRangeRequest,
  DowngradeRequest,
  HashKVRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  LeaseTimeToLiveRequest,
  Member,
  MemberAddRequest,
  MemberListRequest,
  MoveLeaderRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from '../../../../src/wire/index.js'
import { runningCalls } from '../../../support/hosts.js'

import { waitFor } from '../../../support/wait-for.js'
import { header } from '../fake-store.js'
import { serveMember } from '../member.js'

const key = Buffer.from('key')

interface Example {
  readonly method: MethodDescriptor<never, unknown>
  readonly request: unknown
  readonly response: unknown
}

function example<Request, Response>(
  method: MethodDescriptor<Request, Response>,
  request: Request,
  response: Partial<Response>,
): Example {
  return { method: method as MethodDescriptor<never, unknown>, request, response }
}

const put = PutRequest.create({ key, value: Buffer.from('value'), lease: 5n, prevKv: true })

const examples: Record<string, Example> = {
  range: example(KvService.range, RangeRequest.create({ key, limit: 3 }), { header, count: 7 }),
  put: example(KvService.put, put, { header }),
  deleteRange: example(KvService.deleteRange, DeleteRangeRequest.create({ key }), {
    header,
    deleted: 2,
  }),
  txn: example(
    KvService.txn,
    TxnRequest.create({ success: [RequestOp.create({ requestPut: put })] }),
    { header, succeeded: true },
  ),
  compact: example(KvService.compact, CompactionRequest.create({ revision: 9 }), { header }),
  defragment: example(MaintenanceService.defragment, {}, { header: undefined }),
  moveLeader: example(MaintenanceService.moveLeader, MoveLeaderRequest.create({ targetId: 5n }), {
    header: undefined,
  }),
  alarm: example(MaintenanceService.alarm, AlarmRequest.create({ action: 1, alarm: 1 }), {
    header,
    alarms: [{ memberId: 12n, alarm: 1 }],
  }),
  downgrade: example(MaintenanceService.downgrade, DowngradeRequest.create({ version: '3.6' }), {
    header,
    version: '3.7',
  }),
  leaseGrant: example(LeaseService.leaseGrant, LeaseGrantRequest.create({ ttl: 60 }), {
    header,
    id: 5n,
    ttl: 60,
  }),
  leaseRevoke: example(LeaseService.leaseRevoke, LeaseRevokeRequest.create({ id: 5n }), { header }),
  leaseTimeToLive: example(
    LeaseService.leaseTimeToLive,
    LeaseTimeToLiveRequest.create({ id: 5n, keys: true }),
    { header, id: 5n, ttl: 59, grantedTtl: 60 },
  ),
  hashKv: example(MaintenanceService.hashKv, HashKVRequest.create({ revision: 9 }), {
    header,
    hash: 1,
    compactRevision: 2,
    hashRevision: 9,
  }),
  hash: example(MaintenanceService.hash, {}, { header, hash: 3 }),
  members: example(ClusterService.memberList, MemberListRequest.create({ linearizable: true }), {
    header: { ...header, revision: 0 },
    members: [Member.create({ id: 12n, name: 'one', peerUrls: ['http://a:2380'], clientUrls: [] })],
  }),
  addMember: example(
    ClusterService.memberAdd,
    MemberAddRequest.create({ peerUrls: ['http://b:2380'], isLearner: true }),
    { header },
  ),
  removeMember: example(ClusterService.memberRemove, { id: 13n }, { header }),
  updateMember: example(
    ClusterService.memberUpdate,
    { id: 13n, peerUrls: ['http://c:2380'] },
    { header },
  ),
  promoteMember: example(ClusterService.memberPromote, { id: 13n }, { header }),
  leaseLeases: example(LeaseService.leaseLeases, {}, { header, leases: [{ id: 5n }] }),
}

describe('a unary method', () => {
  test.each(Object.entries(examples))(
    '%s calls the store and returns its response',
    async (name, each) => {
      await using member = await serveMember()
      const response = await member.client.call(each.method, each.request as never)
      expect(response).toMatchObject(each.response as object)
      expect(member.store.calls).toMatchObject([{ method: name, request: each.request }])
    },
  )

  test.each(Object.entries(examples))(
    '%s propagates cancellation to the store',
    async (_name, { method, request }) => {
      await using member = await serveMember()
      member.store.hangs = true
      const stream = member.client.open(method)
      stream.send(request as never)
      await waitFor('the call comes', () => member.store.calls.length === 1)
      stream.cancel()
      await waitFor('the call ends', () => runningCalls(member.host) === 0)
      expect(member.store.calls[0]?.signal?.reason).toMatchObject({ code: 'context-canceled' })
    },
  )

  test.each(Object.entries(examples))(
    '%s does not pass its deadline to the store',
    async (_name, { method, request }) => {
      await using member = await serveMember()
      await member.client.unary(method, request as never, 60_000)
      const [call] = member.store.calls
      expect(call?.options.signal?.aborted).toBe(false)
      expect('timeoutMs' in (call?.options ?? {})).toBe(false)
    },
  )
})

describe('Maintenance.Status', () => {
  test('reports Raft and storage status', async () => {
    await using member = await serveMember()
    expect(await member.client.call(MaintenanceService.status, {})).toEqual({
      header,
      version: '3.7.1',
      dbSize: 800,
      leader: 12n,
      raftIndex: 21,
      raftTerm: 14,
      raftAppliedIndex: 20,
      errors: [],
      dbSizeInUse: 800,
      isLearner: false,
      storageVersion: '3.7.0',
      dbSizeQuota: 2000,
      downgradeInfo: { enabled: false, targetVersion: '' },
    })
  })

  test("reports the engine's sizes if there is no quota", async () => {
    await using member = await serveMember()
    member.store.storage = { ...member.store.storage, quotaBytes: 0 }
    const status = await member.client.call(MaintenanceService.status, {})
    expect(status).toMatchObject({ dbSize: 1000, dbSizeInUse: 900 })
  })

  test('reports alarms in etcd format and the downgrade target', async () => {
    await using member = await serveMember()
    const alarms = [
      { memberId: 12n, alarm: AlarmType.NOSPACE },
      { memberId: 0n, alarm: AlarmType.CORRUPT },
    ]
    member.store.storage = { ...member.store.storage, alarms, downgradeTarget: '3.6.0' }
    member.store.raft = { ...member.store.raft, leaderId: 0n, state: 'follower' }
    expect(await member.client.call(MaintenanceService.status, {})).toMatchObject({
      errors: ['etcdserver: no leader', 'memberID:12 alarm:NOSPACE', 'alarm:CORRUPT'],
      downgradeInfo: { enabled: true, targetVersion: '3.6.0' },
    })
  })

  test('reports a missing leader and learner status', async () => {
    await using member = await serveMember()
    member.store.raft = { ...member.store.raft, leaderId: 0n, state: 'learner' }
    expect(await member.client.call(MaintenanceService.status, {})).toMatchObject({
      leader: 0n,
      errors: ['etcdserver: no leader'],
      isLearner: true,
    })
  })
})

describe('Admin.GetRaftStatus', () => {
  test('returns the full Raft status', async () => {
    await using member = await serveMember()
    expect(await member.client.call(AdminService.getRaftStatus, {})).toEqual(member.store.raft)
  })
})

test('AuthStatus catches up first, but needs no quorum', async () => {
  await using member = await serveMember()
  const { auth } = member.store
  auth.untilCurrent = async ({ withoutQuorum }) => {
    await Promise.resolve()
    auth.status = () => ({ header, enabled: withoutQuorum, authRevision: 2 })
  }
  expect(await member.client.call(AuthService.authStatus, {})).toMatchObject({ enabled: true })
})
