import { type Command, CommandHeader } from '../../wire/index.js'
import { type MemberVersions, makeRequire } from '../membership/members.js'
import { chargesVersion } from '../mvcc/release.js'

export interface LeaseUserParts {
  readonly versions: Pick<MemberVersions, 'canRequire'>
  /** The most leases that a user may have now. 0 means any number. */
  readonly leaseShare: { readonly limit: number }
}

/** Has apply record a user's lease and check its limit. Without authentication, a downgrade stays possible. */
export function flagLeaseUser({ versions, leaseShare }: LeaseUserParts, command: Command): void {
  if (command.leaseGrant === undefined || !command.header?.user) return
  if (!versions.canRequire(chargesVersion)) return
  command.header = CommandHeader.create({ ...command.header, leaseLimit: leaseShare.limit })
  makeRequire(command, chargesVersion)
}
