import { type Command, RevisionKind } from '../../../wire/index.js'

/** The RevisionKind of the revision that a command creates. */
export function revisionKindOf({ header, leaseRevoke, rollback, stamp }: Command): number {
  if (rollback !== undefined) return RevisionKind.ROLLBACK
  if (leaseRevoke !== undefined) {
    const isExpiry = header?.expiredGrant !== undefined
    return isExpiry ? RevisionKind.LEASE_EXPIRY : RevisionKind.LEASE_REVOKE
  }
  if (header?.keepsTopics) return RevisionKind.INTERNAL
  // A member also uses all permissions to clean up after a client's failed lock request.
  return header?.allRights && !stamp?.address ? RevisionKind.PROGRAM : RevisionKind.CLIENT
}
