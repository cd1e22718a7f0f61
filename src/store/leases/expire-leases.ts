import { hasCode } from '../../base/errors.js'
import { isOlder } from '../../base/version.js'
import { type Lease, namedGrantsVersion } from '../../mvcc/index.js'
import { CommandHeader, LeaseCheckpointRequest, LeaseRevokeRequest } from '../../wire/index.js'
import { allRights, type Proposer } from '../proposer.js'
import type { ReplicatedState } from '../replicated-state.js'

export interface ExpiryParts {
  readonly proposer: Pick<Proposer, 'propose'>
  readonly state: Pick<ReplicatedState, 'keyValues'>
}

const namedGrantsHeader = CommandHeader.create({
  ...allRights,
  requiredVersion: namedGrantsVersion,
})

/**
 * Revokes expired leases, as the leader of `term`. Each revocation names the grant that expired,
 * because a client's revoke and a new grant of the same id may precede it in the log. While some
 * member is too old for that, it names only the id.
 */
export async function expireLeases(
  parts: ExpiryParts,
  ids: readonly bigint[],
  term: number,
): Promise<void> {
  const { proposer, state } = parts
  const { leases, requiredVersion } = state.keyValues
  const expired = ids.flatMap((id) => leases.get(id) ?? [])
  const namesGrants =
    !isOlder(requiredVersion, namedGrantsVersion) || (await enableNamedGrants(parts, term))
  const revoke = ({ id, grantIndex = 0 }: Lease) => {
    const header = namesGrants
      ? CommandHeader.create({ ...namedGrantsHeader, expiredGrant: { grantIndex } })
      : allRights
    const leaseRevoke = LeaseRevokeRequest.create({ id })
    return proposer.propose({ header, leaseRevoke }, { onlyInTerm: term })
  }
  // A lease that changed during the wait is skipped. The lessor retries it if it is still expired.
  const unchanged = expired.filter((lease) => leases.get(lease.id) === lease)
  for (const outcome of await Promise.allSettled(unchanged.map(revoke))) {
    // A client may have revoked the lease meanwhile, so `lease-not-found` is no failure.
    if (outcome.status === 'rejected' && !hasCode(outcome.reason, 'lease-not-found')) {
      throw outcome.reason
    }
  }
}

/**
 * Raises the version that the state requires, with an entry that changes nothing else. Every later
 * grant records its index, so it cannot be mistaken for an earlier one, which has none.
 * @returns false if some member is too old
 */
async function enableNamedGrants({ proposer }: ExpiryParts, term: number): Promise<boolean> {
  const command = { header: namedGrantsHeader, leaseCheckpoint: LeaseCheckpointRequest.create() }
  try {
    await proposer.propose(command, { onlyInTerm: term })
    return true
  } catch (error) {
    if (hasCode(error, 'not-capable')) return false
    throw error
  }
}
