import type { MetastoreError } from '../../base/errors/errors.js'
import type { Command } from '../../wire/index.js'
import { type MemberVersions, makeRequire } from '../membership/members.js'
import { hasOwnerFields } from '../mvcc/auth/owners.js'
import {
  chargesVersion,
  exactFormatsVersion,
  expandingSchemaVersion,
  ownersVersion,
} from '../mvcc/release.js'
import { keepsLimit } from '../mvcc/rules/change-rule.js'
import type { ReplicatedState } from '../replicated-state.js'
import { type ApplyCost, flagLimits } from './apply-cost.js'
import { type Disk, storageErrorOf } from './disk-space.js'
import { flagLeaseUser, type LeaseUserParts } from './lease-user.js'
import { flagReservedPrefix } from './reserved-prefix.js'
import { skippedReadOf } from './skipped-revisions.js'

export interface ProposalCheckParts extends Disk, LeaseUserParts {
  readonly versions: Pick<MemberVersions, 'rejectionOf' | 'isRequired' | 'canRequire'>
  readonly state: Pick<ReplicatedState, 'keyValues'>
}

/**
 * Completes a command's header with the flags and the version that it requires.
 * @returns the reason why the command must not be proposed, if there is one
 */
export function checkProposal(
  parts: ProposalCheckParts,
  command: Command,
  cost: ApplyCost,
): MetastoreError | undefined {
  const storageError = storageErrorOf(parts, command, cost.copiedBytes)
  if (storageError !== undefined) return storageError
  // The flags raise the required version, so they come before the version check.
  flagReservedPrefix(parts.state.keyValues, command)
  flagLeaseUser(parts, command)
  flagLimits(parts.versions, command, cost)
  // An earlier release would keep the session alive.
  if (command.grantToken?.notAfterMs !== undefined) makeRequire(command, ownersVersion)
  const ruleChange = command.changeRule?.request
  if (ruleChange !== undefined && keepsLimit(ruleChange)) makeRequire(command, chargesVersion)
  if (ruleChange !== undefined && isFromOwner(parts, command)) makeRequire(command, ownersVersion)
  if (ruleChange?.setSchema?.expands) makeRequire(command, expandingSchemaVersion)
  if (ruleChange?.setSchema?.exactFormats) makeRequire(command, exactFormatsVersion)
  if (command.changeAuth?.changeUser !== undefined) makeRequire(command, ownersVersion)
  const access = command.raiseRevision?.access
  if (access !== undefined && hasOwnerFields(access)) makeRequire(command, ownersVersion)
  return parts.versions.rejectionOf(command) ?? skippedReadOf(parts.state.keyValues.gaps, command)
}

/** An earlier release would deny the rule change that this release applies. */
function isFromOwner({ state }: ProposalCheckParts, { header }: Command): boolean {
  return state.keyValues.auth.actorOf(header?.user, header?.allRights) !== undefined
}
