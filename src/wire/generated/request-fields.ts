// Generated from proto/ by `npm run generate`. Do not edit.
import type { MessageFields } from '../message-fields.js'
import {
  CompactionRequest,
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  SortOrder,
  SortTarget,
  TxnRequest,
} from './etcdserverpb-kv.js'
import {
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  LeaseRevokeRequest,
  LeaseTimeToLiveRequest,
} from './etcdserverpb-lease.js'
import {
  AlarmAction,
  AlarmRequest,
  AlarmType,
  DowngradeAction,
  DowngradeRequest,
  HashKVRequest,
} from './etcdserverpb-maintenance.js'
import { FilterType, WatchCreateRequest } from './etcdserverpb-watch.js'
import {
  DiffRequest,
  KeyInfoRequest,
  ListHistoryRequest,
  ResolveTimeRequest,
  RollbackRequest,
} from './metastore-v1-history.js'
import { ChangesRequest } from './metastore-v1-keys.js'

export const rangeRequestFields: MessageFields<RangeRequest> = {
  codec: RangeRequest,
  fields: {
    key: { type: 'bytes' },
    rangeEnd: { type: 'bytes' },
    limit: { type: 'int64' },
    revision: { type: 'int64' },
    sortOrder: { type: 'enum', values: SortOrder },
    sortTarget: { type: 'enum', values: SortTarget },
    serializable: { type: 'bool' },
    keysOnly: { type: 'bool' },
    countOnly: { type: 'bool' },
    minModRevision: { type: 'int64' },
    maxModRevision: { type: 'int64' },
    minCreateRevision: { type: 'int64' },
    maxCreateRevision: { type: 'int64' },
  },
}

export const putRequestFields: MessageFields<PutRequest> = {
  codec: PutRequest,
  fields: {
    key: { type: 'bytes' },
    value: { type: 'bytes' },
    lease: { type: 'signedId' },
    prevKv: { type: 'bool' },
    ignoreValue: { type: 'bool' },
    ignoreLease: { type: 'bool' },
  },
}

export const deleteRangeRequestFields: MessageFields<DeleteRangeRequest> = {
  codec: DeleteRangeRequest,
  fields: {
    key: { type: 'bytes' },
    rangeEnd: { type: 'bytes' },
    prevKv: { type: 'bool' },
  },
}

export const txnRequestFields: MessageFields<TxnRequest> = {
  codec: TxnRequest,
  fields: {
    compare: { type: 'message', of: () => compareFields, isList: true },
    success: { type: 'message', of: () => requestOpFields, isList: true },
    failure: { type: 'message', of: () => requestOpFields, isList: true },
  },
}

export const compactionRequestFields: MessageFields<CompactionRequest> = {
  codec: CompactionRequest,
  fields: {
    revision: { type: 'int64' },
    physical: { type: 'bool' },
  },
}

export const leaseGrantRequestFields: MessageFields<LeaseGrantRequest> = {
  codec: LeaseGrantRequest,
  fields: {
    ttl: { type: 'int64' },
    id: { type: 'signedId' },
  },
}

export const leaseRevokeRequestFields: MessageFields<LeaseRevokeRequest> = {
  codec: LeaseRevokeRequest,
  fields: {
    id: { type: 'signedId' },
  },
}

export const leaseKeepAliveRequestFields: MessageFields<LeaseKeepAliveRequest> = {
  codec: LeaseKeepAliveRequest,
  fields: {
    id: { type: 'signedId' },
  },
}

export const leaseTimeToLiveRequestFields: MessageFields<LeaseTimeToLiveRequest> = {
  codec: LeaseTimeToLiveRequest,
  fields: {
    id: { type: 'signedId' },
    keys: { type: 'bool' },
  },
}

export const hashKVRequestFields: MessageFields<HashKVRequest> = {
  codec: HashKVRequest,
  fields: {
    revision: { type: 'int64' },
  },
}

export const alarmRequestFields: MessageFields<AlarmRequest> = {
  codec: AlarmRequest,
  fields: {
    action: { type: 'enum', values: AlarmAction },
    memberId: { type: 'unsignedId' },
    alarm: { type: 'enum', values: AlarmType },
  },
}

export const downgradeRequestFields: MessageFields<DowngradeRequest> = {
  codec: DowngradeRequest,
  fields: {
    action: { type: 'enum', values: DowngradeAction },
    version: { type: 'string' },
  },
}

export const watchCreateRequestFields: MessageFields<WatchCreateRequest> = {
  codec: WatchCreateRequest,
  fields: {
    key: { type: 'bytes' },
    rangeEnd: { type: 'bytes' },
    startRevision: { type: 'int64' },
    progressNotify: { type: 'bool' },
    filters: { type: 'enum', values: FilterType, isList: true },
    prevKv: { type: 'bool' },
    watchId: { type: 'signedId' },
    fragment: { type: 'bool' },
  },
}

export const listHistoryRequestFields: MessageFields<ListHistoryRequest> = {
  codec: ListHistoryRequest,
  fields: {
    key: { type: 'bytes' },
    rangeEnd: { type: 'bytes' },
    before: { type: 'int64' },
    limit: { type: 'int64' },
    sinceRevision: { type: 'int64' },
    sinceTimeMs: { type: 'int64' },
    untilRevision: { type: 'int64' },
    untilTimeMs: { type: 'int64' },
    author: { type: 'string' },
    keysOnly: { type: 'bool' },
    deletionsOnly: { type: 'bool' },
    resumeAt: { type: 'int64' },
    skipLeased: { type: 'bool', oneof: 'skipLeased' },
  },
}

export const keyInfoRequestFields: MessageFields<KeyInfoRequest> = {
  codec: KeyInfoRequest,
  fields: {
    keys: { type: 'bytes', isList: true },
    withDeletions: { type: 'bool', oneof: 'withDeletions' },
  },
}

export const resolveTimeRequestFields: MessageFields<ResolveTimeRequest> = {
  codec: ResolveTimeRequest,
  fields: {
    timeMs: { type: 'int64' },
  },
}

export const diffRequestFields: MessageFields<DiffRequest> = {
  codec: DiffRequest,
  fields: {
    key: { type: 'bytes' },
    rangeEnd: { type: 'bytes' },
    fromRevision: { type: 'int64' },
    toRevision: { type: 'int64' },
    after: { type: 'bytes' },
    limit: { type: 'int64' },
    keysOnly: { type: 'bool' },
  },
}

export const rollbackRequestFields: MessageFields<RollbackRequest> = {
  codec: RollbackRequest,
  fields: {
    key: { type: 'bytes' },
    rangeEnd: { type: 'bytes' },
    targetRevision: { type: 'int64' },
    ifUnchangedSince: { type: 'int64' },
  },
}

export const changesRequestFields: MessageFields<ChangesRequest> = {
  codec: ChangesRequest,
  fields: {
    key: { type: 'bytes' },
    rangeEnd: { type: 'bytes' },
    before: { type: 'int64' },
    limit: { type: 'int64' },
    keysOnly: { type: 'bool' },
    deletionsOnly: { type: 'bool' },
  },
}

export const compareFields: MessageFields<Compare> = {
  codec: Compare,
  fields: {
    result: { type: 'enum', values: CompareResult },
    target: { type: 'enum', values: CompareTarget },
    key: { type: 'bytes' },
    version: { type: 'int64', oneof: 'targetUnion' },
    createRevision: { type: 'int64', oneof: 'targetUnion' },
    modRevision: { type: 'int64', oneof: 'targetUnion' },
    value: { type: 'bytes', oneof: 'targetUnion' },
    lease: { type: 'signedId', oneof: 'targetUnion' },
    rangeEnd: { type: 'bytes' },
  },
}

export const requestOpFields: MessageFields<RequestOp> = {
  codec: RequestOp,
  fields: {
    requestRange: { type: 'message', of: () => rangeRequestFields, oneof: 'request' },
    requestPut: { type: 'message', of: () => putRequestFields, oneof: 'request' },
    requestDeleteRange: { type: 'message', of: () => deleteRangeRequestFields, oneof: 'request' },
    requestTxn: { type: 'message', of: () => txnRequestFields, oneof: 'request' },
  },
}

export type StoreMethod =
  | 'members'
  | 'range'
  | 'rangeStream'
  | 'put'
  | 'deleteRange'
  | 'txn'
  | 'compact'
  | 'leaseGrant'
  | 'leaseRevoke'
  | 'leaseKeepAlive'
  | 'leaseTimeToLive'
  | 'leaseLeases'
  | 'alarm'
  | 'defragment'
  | 'hash'
  | 'hashKv'
  | 'snapshot'
  | 'moveLeader'
  | 'downgrade'
  | 'watch'
  | 'changes'

export const storeMethods = {
  members: { name: 'members', path: '/etcdserverpb.Cluster/MemberList', takes: 'linearizable' },
  range: { name: 'range', path: '/etcdserverpb.KV/Range', takes: rangeRequestFields },
  rangeStream: {
    name: 'rangeStream',
    path: '/etcdserverpb.KV/RangeStream',
    takes: rangeRequestFields,
    isStream: true,
  },
  put: { name: 'put', path: '/etcdserverpb.KV/Put', takes: putRequestFields },
  deleteRange: {
    name: 'deleteRange',
    path: '/etcdserverpb.KV/DeleteRange',
    takes: deleteRangeRequestFields,
  },
  txn: { name: 'txn', path: '/etcdserverpb.KV/Txn', takes: txnRequestFields },
  compact: { name: 'compact', path: '/etcdserverpb.KV/Compact', takes: compactionRequestFields },
  leaseGrant: {
    name: 'leaseGrant',
    path: '/etcdserverpb.Lease/LeaseGrant',
    takes: leaseGrantRequestFields,
  },
  leaseRevoke: {
    name: 'leaseRevoke',
    path: '/etcdserverpb.Lease/LeaseRevoke',
    takes: leaseRevokeRequestFields,
  },
  leaseKeepAlive: {
    name: 'leaseKeepAlive',
    path: '/etcdserverpb.Lease/LeaseKeepAlive',
    takes: leaseKeepAliveRequestFields,
  },
  leaseTimeToLive: {
    name: 'leaseTimeToLive',
    path: '/etcdserverpb.Lease/LeaseTimeToLive',
    takes: leaseTimeToLiveRequestFields,
  },
  leaseLeases: { name: 'leaseLeases', path: '/etcdserverpb.Lease/LeaseLeases', takes: 'nothing' },
  alarm: { name: 'alarm', path: '/etcdserverpb.Maintenance/Alarm', takes: alarmRequestFields },
  defragment: {
    name: 'defragment',
    path: '/etcdserverpb.Maintenance/Defragment',
    takes: 'nothing',
  },
  hash: { name: 'hash', path: '/etcdserverpb.Maintenance/Hash', takes: 'nothing' },
  hashKv: { name: 'hashKv', path: '/etcdserverpb.Maintenance/HashKV', takes: hashKVRequestFields },
  snapshot: {
    name: 'snapshot',
    path: '/etcdserverpb.Maintenance/Snapshot',
    takes: 'allowStale',
    isStream: true,
  },
  moveLeader: {
    name: 'moveLeader',
    path: '/etcdserverpb.Maintenance/MoveLeader',
    takes: 'targetId',
  },
  downgrade: {
    name: 'downgrade',
    path: '/etcdserverpb.Maintenance/Downgrade',
    takes: downgradeRequestFields,
  },
  watch: { name: 'watch', path: '/etcdserverpb.Watch/Watch', takes: 'sink' },
  changes: { name: 'changes', path: '/metastore.v1.Keys/Changes', takes: changesRequestFields },
} as const

export type HistoryMethod = 'list' | 'info' | 'resolve' | 'diff' | 'rollback'

export const historyMethods = {
  list: {
    name: 'history.list',
    path: '/metastore.v1.History/List',
    takes: listHistoryRequestFields,
  },
  info: { name: 'history.info', path: '/metastore.v1.History/Info', takes: keyInfoRequestFields },
  resolve: {
    name: 'history.resolve',
    path: '/metastore.v1.History/Resolve',
    takes: resolveTimeRequestFields,
  },
  diff: { name: 'history.diff', path: '/metastore.v1.History/Diff', takes: diffRequestFields },
  rollback: {
    name: 'history.rollback',
    path: '/metastore.v1.History/Rollback',
    takes: rollbackRequestFields,
  },
} as const
