import { quote, shellWord } from '../../../base/encoding/quoting.js'
import { Rejection } from '../rejection.js'
import type { CommandContext } from './command-spec.js'

interface Tables {
  readonly auth: Pick<CommandContext['auth'], 'isEnabled' | 'lacksUser' | 'hasRole' | 'teamOfUser'>
  readonly leases: Pick<CommandContext['leases'], 'idsOf' | 'countUnder'>
}

/** Whether a limit applies to the user's leases. */
export function hasLeaseLimit(auth: Tables['auth'], user: string): boolean {
  return auth.isEnabled && !auth.hasRole(user, 'root')
}

/** Returns why the user may not take another lease, if so. A `limit` of 0 means any number. */
export function rejectionOfLease(
  { auth, leases }: Tables,
  user: string,
  limit: number,
): Rejection | undefined {
  // A certificate or an external JWT outlives its user, and the proposer may have been behind.
  if (auth.lacksUser(user)) return new Rejection('permission-denied')
  if (limit === 0 || !hasLeaseLimit(auth, user)) return undefined
  // By name, so that an owner gains nothing by replacing users.
  const team = auth.teamOfUser(user)
  if ((team === undefined ? leases.idsOf(user).size : leases.countUnder(team)) < limit) return
  if (team !== undefined) {
    return new Rejection(
      'too-many-leases',
      `the users under ${quote(team)}, including removed ones, have reached their shared limit of ${limit} leases: reuse a lease, or revoke unused ones; an owner can see who has them (metastore top), and revoke a user's leases and delete their keys (metastore user remove --only-leases NAME)`,
    )
  }
  const operand = `${user.startsWith('-') ? '-- ' : ''}${shellWord(user)}`
  return new Rejection(
    'too-many-leases',
    `user ${quote(user)} has reached its limit of ${limit} leases, a share of the store's memory or storage quota: reuse a lease, or revoke unused ones; root can enlarge the store, or revoke them all and delete their keys (metastore user remove --only-leases ${operand})`,
  )
}
