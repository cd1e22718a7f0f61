// What the command line uses. The build drops the names that a command does not import.

export { promoteStored, retryTrials } from './deploy/edit-records.js'
export { type Finding, findUndo } from './deploy/find-undo.js'
export { type InstancesStore, rangeOfScope } from './deploy/follow-instances.js'
export type { Fate, Replacement } from './deploy/own-change.js'
export { quotaStallOf } from './deploy/quota-stall.js'
export { type NotUndone, undoRejected } from './deploy/undo-on-reject.js'
export { checkSurvey, isUnstable } from './deploy/wait-verdict.js'
export {
  type Progress,
  type Wait,
  type WaitFailure,
  watchInstances,
} from './deploy/watch-instances.js'
export * from './fleet/index.js'
export { Follower } from './rollout/follower.js'
export { type Probe, type Readiness, readinessOf } from './rollout/readiness.js'
export { ProbeCommand } from './run/probe-command.js'
export {
  changedNames,
  type Environment,
  type OnChange,
  type Program,
  Supervisor,
  stopRequests,
} from './run/supervisor.js'
export { loadsCode } from './run/unsafe-variables.js'
export {
  changeRevisionOf,
  findChangeRevision,
  lastPutOf,
  unusableValuesWarning,
} from './source/change-revision.js'
export { LivePrefixes } from './source/live-prefixes.js'
export { isSetting, type PrefixEntry, type PrefixSnapshot } from './source/prefix-snapshot.js'
export { QuietPeriod } from './source/quiet-period.js'
export type { Objection } from './source/report-tracker.js'
export {
  type Departure,
  type Identity,
  newIdentity,
  objectionOf,
  Reporter,
} from './source/reporter.js'
export { type CacheStorage, cacheFileAt } from './source/snapshot-cache.js'
