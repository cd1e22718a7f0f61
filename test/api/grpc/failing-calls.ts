import type { Metadata } from '@grpc/grpc-js'
import type { MethodDescriptor } from '../../../src/net/rpc/method.js'
import {
  ClusterService,
  KvService,
  LeaseService,
  MaintenanceService,
} from '../../../src/wire/generated/services.js'
import {
  CompactionRequest,
  DeleteRangeRequest,
  DowngradeRequest,
  HashKVRequest,
  LeaseGrantRequest,
  MemberAddRequest,
  MemberPromoteRequest,
  MemberRemoveRequest,
  MemberUpdateRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
} from '../../../src/wire/index.js'
import type { Failure } from '../../support/raw-client.js'
import { bytes } from '../../support/requests.js'
import type { ServedStore } from './served-store.js'

export const key = bytes('k')
export const put = PutRequest.create({ key })

export type Call = (member: ServedStore) => Promise<Failure>

/** A single client request to a unary or streaming method. */
export function call<Request, Response>(
  method: MethodDescriptor<Request, Response>,
  request: Request,
  metadata?: Metadata,
): Call {
  return async ({ client }) => {
    const stream = client.open(method, metadata)
    stream.send(request)
    await stream.until(() => stream.ended !== undefined)
    return stream.ended ?? { code: 'OPEN', message: 'the call has not ended' }
  }
}

export const range = (init: Partial<RangeRequest>) =>
  call(KvService.range, RangeRequest.create({ key, ...init }))
export const stream = (init: Partial<RangeRequest>) =>
  call(KvService.rangeStream, RangeRequest.create({ key, ...init }))
export const putting = (init: Partial<PutRequest>) => call(KvService.put, { ...put, ...init })
export const txn = (init: Partial<TxnRequest>) => call(KvService.txn, TxnRequest.create(init))
export const deleting = (init: Partial<DeleteRangeRequest>) =>
  call(KvService.deleteRange, DeleteRangeRequest.create(init))
export const compacting = (revision: number) =>
  call(KvService.compact, CompactionRequest.create({ revision }))
export const granting = (init: Partial<LeaseGrantRequest>) =>
  call(LeaseService.leaseGrant, LeaseGrantRequest.create(init))
export const hashing = (revision: number) =>
  call(MaintenanceService.hashKv, HashKVRequest.create({ revision }))
export const downgrading = (init: Partial<DowngradeRequest>) =>
  call(MaintenanceService.downgrade, DowngradeRequest.create(init))

export const adding = (init: Partial<MemberAddRequest>) =>
  call(ClusterService.memberAdd, MemberAddRequest.create(init))
export const removing = (id: bigint) =>
  call(ClusterService.memberRemove, MemberRemoveRequest.create({ id }))
export const promoting = (id: bigint) =>
  call(ClusterService.memberPromote, MemberPromoteRequest.create({ id }))
export const updating = (id: bigint, peerUrls: string[]) =>
  call(ClusterService.memberUpdate, MemberUpdateRequest.create({ id, peerUrls }))

export function all(member: ServedStore, calls: readonly Call[]): Promise<Failure[]> {
  return Promise.all(calls.map((each) => each(member)))
}
