import { program } from '../../base/caller.js'
import { hasCode } from '../../base/errors/errors.js'
import { isOlder } from '../../base/version.js'
import { CommandHeader, LeaseRevokeRequest } from '../../wire/index.js'
import type { StoreContext } from '../context.js'
import { type Lease, namedGrantsVersion } from '../mvcc/index.js'
import { internalHeader } from '../proposal-rules/headers.js'

const namedGrantsHeader = CommandHeader.create({
  ...internalHeader,
  requiredVersion: namedGrantsVersion,
})

/**
 * Revokes expired leases as the leader of `term`. Each revocation identifies the grant that
 * expired, because a client may revoke and re-grant the same ID earlier in the log.
 */
export async function expireLeases(
  parts: Pick<StoreContext, 'state' | 'proposer' | 'onOwnWrite'>,
  ids: readonly bigint[],
  term: number,
): Promise<void> {
  const { proposer, state } = parts
  const { leases, requiredVersion } = state.keyValues
  const expired = ids.flatMap((id) => leases.get(id) ?? [])
  // Every later grant records its index, so it cannot be confused with an earlier one, which has none.
  if (isOlder(requiredVersion, namedGrantsVersion))
    await proposer.requireVersion(namedGrantsVersion, { onlyInTerm: term })
  const revoke = async ({ id, grantIndex = 0 }: Lease) => {
    const header = CommandHeader.create({ ...namedGrantsHeader, expiredGrant: { grantIndex } })
    const leaseRevoke = LeaseRevokeRequest.create({ id })
    const response = await proposer.propose(
      { header, leaseRevoke },
      { onlyInTerm: term, caller: program },
    )
    parts.onOwnWrite?.('Lease.Expire', leaseRevoke, response)
  }
  // A lease that changed during the wait is skipped. The lessor retries it if it is still expired.
  const unchanged = expired.filter((lease) => leases.get(lease.id) === lease)
  for (const outcome of await Promise.allSettled(unchanged.map(revoke))) {
    // A client may have revoked the lease concurrently, so `lease-not-found` is not a failure.
    if (outcome.status === 'rejected' && !hasCode(outcome.reason, 'lease-not-found')) {
      throw outcome.reason
    }
  }
}
