import { type Command, RevisionKind } from '../../../wire/index.js'

/** The RevisionKind of a put, a deletion or a transaction. */
export function kindOfWrite({ header, stamp }: Command): number {
  if (header?.keepsTopics) return RevisionKind.INTERNAL
  if (stamp?.isImport) return RevisionKind.IMPORT
  // A member also uses all permissions to clean up after a client's failed lock request.
  return header?.allRights && !stamp?.address ? RevisionKind.PROGRAM : RevisionKind.CLIENT
}

/** The RevisionKind of a lease revocation. */
export function kindOfRevocation({ header }: Command): number {
  return header?.expiredGrant === undefined ? RevisionKind.LEASE_REVOKE : RevisionKind.LEASE_EXPIRY
}
