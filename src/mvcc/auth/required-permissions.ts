import { MetastoreError } from '../../base/errors.js'
import type {
  Command,
  Compare,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from '../../wire/index.js'
import { type KeyRange, keysOf } from '../key-set.js'

/** A required permission: any authenticated user, the root role, or access to a key range. */
export type Right = 'user' | 'root' | { readonly access: 'read' | 'write'; readonly keys: KeyRange }

/** Write access to every key attached to the lease. */
interface LeaseRight {
  readonly lease: bigint
}

/**
 * The permissions that a command requires. Unlisted kinds throw, so a new command cannot bypass
 * authorization.
 */
export function rightsForCommand(command: Partial<Command>): (Right | LeaseRight)[] {
  const { put, deleteRange, txn, leaseRevoke } = command
  if (put !== undefined) return rightsForPut(put)
  if (deleteRange !== undefined) return rightsForDeleteRange(deleteRange)
  if (txn !== undefined) return rightsForTxn(txn)
  if (leaseRevoke !== undefined) return ['user', { lease: leaseRevoke.id }]
  if (command.leaseGrant !== undefined) return ['user']
  const { compaction, alarm, setDowngrade, changeAuth } = command
  const administration = compaction ?? alarm ?? setDowngrade ?? changeAuth
  if (administration !== undefined) return ['root']
  throw new MetastoreError(
    'invariant-violated',
    'no required permissions are defined for this command',
  )
}

export function rightsForRange({ key, rangeEnd }: Pick<RangeRequest, 'key' | 'rangeEnd'>): Right[] {
  return [{ access: 'read', keys: keysOf(key, rangeEnd) }]
}

/** The permissions for a read-only transaction. */
export function rightsForReads(txn: TxnRequest): Right[] {
  return rightsForTxn(txn).filter((right) => typeof right === 'string' || 'access' in right)
}

/** Covers both branches and all nested transactions. */
function rightsForTxn({ compare, success, failure }: TxnRequest): (Right | LeaseRight)[] {
  return [
    ...compare.flatMap((each: Compare) => rightsForRange(each)),
    ...success.flatMap(rightsForOperation),
    ...failure.flatMap(rightsForOperation),
  ]
}

function rightsForOperation(operation: RequestOp): (Right | LeaseRight)[] {
  const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation
  if (requestRange !== undefined) return rightsForRange(requestRange)
  if (requestPut !== undefined) return rightsForPut(requestPut)
  if (requestDeleteRange !== undefined) return rightsForDeleteRange(requestDeleteRange)
  if (requestTxn !== undefined) return rightsForTxn(requestTxn)
  throw new MetastoreError('invariant-violated', 'empty transaction operation')
}

/** Attaching a key to a lease requires write access to all keys already attached to it. */
function rightsForPut({ key, lease, prevKv }: PutRequest): (Right | LeaseRight)[] {
  const keys = keysOf(key, noRangeEnd)
  const rights: (Right | LeaseRight)[] = [{ access: 'write', keys }]
  if (lease !== 0n) rights.push({ lease })
  if (prevKv) rights.push({ access: 'read', keys })
  return rights
}

function rightsForDeleteRange({
  key,
  rangeEnd,
  prevKv,
}: DeleteRangeRequest): (Right | LeaseRight)[] {
  const keys = keysOf(key, rangeEnd)
  const rights: (Right | LeaseRight)[] = [{ access: 'write', keys }]
  if (prevKv) rights.push({ access: 'read', keys })
  return rights
}

const noRangeEnd = new Uint8Array()
