export { restoreApplyState } from './apply-state.js'
export type { AuthContents, AuthListener, AuthTable } from './auth/auth-table.js'
export { planUserChange, teamsChangedBy } from './auth/change-user.js'
export { decodeAccess, encodeAccess, withRemovedNames } from './auth/kept-access.js'
export { hasOwnerFields } from './auth/owners.js'
export { wasUserRemoved } from './auth/removed-users.js'
export { permissionsForRange, type RequiredPermission } from './auth/required-permissions.js'
export { visibleUsers } from './auth/visible-users.js'
export { AuthorizedReads, type ReadMethod } from './authorized-reads.js'
export { costOf, kindOf, leasesChangedBy, specOf, thisRelease } from './commands/command-rules.js'
export type { CommandKind, CommandResponse } from './commands/command-spec.js'
export { hasLeaseLimit, rejectionOfLease } from './commands/lease-limit.js'
export type { ApplyOutcome, Compaction } from './commands/outcome.js'
export {
  type CapturedContents,
  type Change,
  loadContents,
  restoreContents,
  type StateContents,
} from './contents.js'
export { type Footprint, footprintOfLease } from './footprint.js'
export type { StateHash } from './hash.js'
export { keepOnlyChanges } from './keep-in-place.js'
export { type KeyRange, KeySet, keysOf, singleKey } from './key-set.js'
export { KeyValueState, type KeyValueStateOptions } from './key-value-state.js'
export type { PrefixOwner } from './prefix-reservation.js'
export type { ResponseRoom } from './reads/byte-budget.js'
export { readDiff, requireUnskipped } from './reads/differences.js'
export { deletionEvent, isLeasedChange } from './reads/history.js'
export { isRetained, matchesInfo } from './reads/history-filter.js'
export type { PinnedHistory } from './reads/pinned-history.js'
export type { Children } from './reads/prefix-children.js'
export { measurePrefix } from './reads/prefix-sizes.js'
export type { RangePiece, RangePieces, RangeResult } from './reads/range.js'
export {
  readRevisedKeys,
  requireUndoable,
  revisionLimits,
  revisionTooLarge,
} from './reads/revised-keys.js'
export { Rejection } from './rejection.js'
export {
  clusterVersion,
  downgradeTarget,
  firstVersion,
  namedGrantsVersion,
  ownersVersion,
  quotaBypassVersion,
  type Release,
  userPrefixVersion,
} from './release.js'
export type {
  RevisionAtTime,
  RevisionTimes,
  UncertainTime,
} from './revision-info/revision-times.js'
export type { RevisionGaps } from './rows/revision-gaps.js'
export { snapshotMetadataRow } from './rows/rows.js'
export { keepsLimit, ruleRequestError, withKeptLimit } from './rules/change-rule.js'
export { countQuotaBytes } from './rules/quota-bytes.js'
export { hasExpandingSchema, type Rule } from './rules/rule.js'
export type { Attempt, RuleTable } from './rules/rule-table.js'
export {
  digestOfSchema,
  digestOfSettings,
  readSettingChanges,
  readSettings,
  requireCheckable,
} from './rules/settings.js'
export { planWrite, type WritePlan } from './rules/write-plan.js'
export type { IndexFolder } from './saved-index.js'
export { encodeRows, type ReceivedState } from './snapshot.js'
export { leaseBytes, type Usage } from './space.js'
export type { Pause } from './steps.js'
export {
  type StoredVersions,
  snapshotVersions,
  storedVersions,
  versionRows,
} from './stored-versions.js'
export { Sweeper } from './sweeper.js'
export type { Lease } from './tables/lease-table.js'
export { hasNamelessRemoval, isRemovedMember, recordedMember } from './tables/member-record.js'
export { type RemovedMachine, readRemovedMachines } from './tables/removed-machines.js'
export { measureRollback } from './writes/rollback-plan.js'
