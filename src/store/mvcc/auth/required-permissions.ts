import type { ByteString } from '../../../base/encoding/bytes.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import type {
  Compare,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from '../../../wire/index.js'
import { type KeyRange, keysOf } from '../key-set.js'

/** A required permission: any authenticated user, the root role, access to a key range, or ownership. */
export type RequiredPermission =
  'user' | 'root' | { readonly access: 'read' | 'write'; readonly keys: KeyRange } | OwnerPermission

/** Ownership of a prefix that contains `ownerOf`. The root role also satisfies it. */
export interface OwnerPermission {
  readonly ownerOf: ByteString
  /** Owning exactly `ownerOf` is not enough. */
  readonly strictly: boolean
}

/** Access to every key attached to the lease. */
export interface LeasePermission {
  readonly lease: bigint
  readonly leaseAccess: 'read' | 'write'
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
export function permissionsForTxn({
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
export function permissionsForPut({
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

export function permissionsForDeleteRange({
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
