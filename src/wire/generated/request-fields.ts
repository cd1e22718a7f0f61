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

export const storeRequests = {
  range: rangeRequestFields,
  put: putRequestFields,
  deleteRange: deleteRangeRequestFields,
  txn: txnRequestFields,
  compact: compactionRequestFields,
  leaseGrant: leaseGrantRequestFields,
  leaseRevoke: leaseRevokeRequestFields,
  leaseKeepAlive: leaseKeepAliveRequestFields,
  leaseTimeToLive: leaseTimeToLiveRequestFields,
  alarm: alarmRequestFields,
  hashKv: hashKVRequestFields,
  downgrade: downgradeRequestFields,
  changes: changesRequestFields,
}

export const historyRequests = {
  list: listHistoryRequestFields,
  info: keyInfoRequestFields,
  resolve: resolveTimeRequestFields,
  diff: diffRequestFields,
  rollback: rollbackRequestFields,
}
