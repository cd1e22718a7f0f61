import { MetastoreError } from '../../../base/errors/errors.js'
import type {
  Command,
  Compare,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from '../../../wire/index.js'
import { type KeyRange, keysOf } from '../key-set.js'

/** A required permission: any authenticated user, the root role, or access to a key range. */
export type RequiredPermission =
  | 'user'
  | 'root'
  | { readonly access: 'read' | 'write'; readonly keys: KeyRange }

/** Access to every key attached to the lease. */
export interface LeasePermission {
  readonly lease: bigint
  readonly leaseAccess: 'read' | 'write'
}

/**
 * The permissions that a command requires. Unlisted kinds throw, so a new command cannot bypass
 * authorization.
 */
export function permissionsForCommand(
  command: Partial<Command>,
): (RequiredPermission | LeasePermission)[] {
  const { put, deleteRange, txn, leaseRevoke } = command
  if (put !== undefined) return permissionsForPut(put)
  if (deleteRange !== undefined) return permissionsForDeleteRange(deleteRange)
  if (txn !== undefined) return permissionsForTxn(txn)
  if (leaseRevoke !== undefined) return ['user', { lease: leaseRevoke.id, leaseAccess: 'write' }]
  if (command.rollback !== undefined) {
    return [{ access: 'write', keys: keysOf(command.rollback.key, command.rollback.rangeEnd) }]
  }
  if (command.leaseGrant !== undefined) return ['user']
  const { compaction, alarm, setDowngrade, changeAuth } = command
  const administration = compaction ?? alarm ?? setDowngrade ?? changeAuth
  if (administration !== undefined) return ['root']
  throw new MetastoreError(
    'invariant-violated',
    'no required permissions are defined for this command',
  )
}

export function permissionsForRange({
  key,
  rangeEnd,
}: Pick<RangeRequest, 'key' | 'rangeEnd'>): RequiredPermission[] {
  return [{ access: 'read', keys: keysOf(key, rangeEnd) }]
}

/** The permissions for a read-only transaction. */
export function permissionsForReads(txn: TxnRequest): RequiredPermission[] {
  return permissionsForTxn(txn).filter(
    (permission) => typeof permission === 'string' || 'access' in permission,
  )
}

/** Covers both branches and all nested transactions. */
function permissionsForTxn({
  compare,
  success,
  failure,
}: TxnRequest): (RequiredPermission | LeasePermission)[] {
  return [
    ...compare.flatMap((each: Compare) => permissionsForRange(each)),
    ...success.flatMap(permissionsForOperation),
    ...failure.flatMap(permissionsForOperation),
  ]
}

function permissionsForOperation(operation: RequestOp): (RequiredPermission | LeasePermission)[] {
  const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation
  if (requestRange !== undefined) return permissionsForRange(requestRange)
  if (requestPut !== undefined) return permissionsForPut(requestPut)
  if (requestDeleteRange !== undefined) return permissionsForDeleteRange(requestDeleteRange)
  if (requestTxn !== undefined) return permissionsForTxn(requestTxn)
  throw new MetastoreError('invariant-violated', 'empty transaction operation')
}

/** Attaching a key to a lease requires write access to all keys already attached to it. */
function permissionsForPut({
  key,
  lease,
  prevKv,
}: PutRequest): (RequiredPermission | LeasePermission)[] {
  const keys = keysOf(key, noRangeEnd)
  const permissions: (RequiredPermission | LeasePermission)[] = [{ access: 'write', keys }]
  if (lease !== 0n) permissions.push({ lease, leaseAccess: 'write' })
  if (prevKv) permissions.push({ access: 'read', keys })
  return permissions
}

function permissionsForDeleteRange({
  key,
  rangeEnd,
  prevKv,
}: DeleteRangeRequest): (RequiredPermission | LeasePermission)[] {
  const keys = keysOf(key, rangeEnd)
  const permissions: (RequiredPermission | LeasePermission)[] = [{ access: 'write', keys }]
  if (prevKv) permissions.push({ access: 'read', keys })
  return permissions
}

const noRangeEnd = new Uint8Array()
