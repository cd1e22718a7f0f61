import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import type { FailedCall } from '../../net/rpc/call-context.js'

/**
 * Mutating methods, by service. Lock and Campaign are excluded: they leave the queue before
 * failing, and a retry reuses the same key for its lease.
 */
const writeMethods: Readonly<Record<string, readonly string[]>> = {
  'etcdserverpb.KV': ['Put', 'DeleteRange', 'Txn', 'Compact'],
  'etcdserverpb.Lease': ['LeaseGrant', 'LeaseRevoke'],
  'etcdserverpb.Cluster': ['MemberAdd', 'MemberRemove', 'MemberUpdate', 'MemberPromote'],
  'etcdserverpb.Maintenance': ['Alarm', 'Defragment', 'MoveLeader', 'Downgrade'],
  'etcdserverpb.Auth': [
    'AuthEnable',
    'AuthDisable',
    'UserAdd',
    'UserDelete',
    'UserChangePassword',
    'UserGrantRole',
    'UserRevokeRole',
    'RoleAdd',
    'RoleDelete',
    'RoleGrantPermission',
    'RoleRevokePermission',
  ],
  'v3lockpb.Lock': ['Unlock'],
  'v3electionpb.Election': ['Proclaim', 'Resign'],
  'metastore.v1.History': ['Rollback'],
  'metastore.v1.Topics': [
    'RegisterBroker',
    'UnregisterBroker',
    'CreateTopic',
    'DeleteTopic',
    'AlterTopicConfig',
    'CreatePartitions',
    'ReassignPartitions',
    'ElectPreferredLeaders',
    'AcceptDataLoss',
    'Append',
  ],
}

const writePaths: ReadonlySet<string> = new Set(
  Object.entries(writeMethods).flatMap(([service, names]) =>
    names.map((name) => `/${service}/${name}`),
  ),
)

/** Whether the gRPC method at `path` changes state. */
export function isWrite(path: string): boolean {
  return writePaths.has(path)
}

/**
 * The error to send for a failed request. etcd's Go client resends any request that gets CANCELED or
 * DEADLINE_EXCEEDED while its own context is alive, so a write that may still commit must get neither, whichever layer
 * or member produced the error.
 */
export function withoutUnsafeRetry(error: MetastoreError, call: FailedCall): MetastoreError {
  if (error.status !== 'Canceled' && error.status !== 'DeadlineExceeded') return error
  // The client is gone. Only metrics and logs see this status.
  if (hasCode(call.reason, 'context-canceled')) return error
  if (hasCode(call.reason, 'server-stopped')) return call.reason
  return isWrite(call.path) ? new MetastoreError('request-timed-out') : error
}
