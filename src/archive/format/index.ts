export { listBaseSnapshots, readApplyState, readBaseSnapshot, verifyBase } from './bases.js'
export {
  type Catalogue,
  type Gap,
  type Period,
  readCatalogue,
  type Timeline,
} from './catalogue.js'
export { type CurrentRecord, currentKey, readCurrent, writeCurrent } from './current.js'
export { findDamagedSegments } from './damaged-segments.js'
export type { ArchiveFile } from './envelope.js'
export { findExpired, recordsName } from './expiry.js'
export {
  listRestores,
  type RestoredStart,
  readLineage,
  restoreLineageKey,
  timelineLineageKey,
  writeLineage,
} from './lineage.js'
export {
  type BaseManifest,
  decodeBase,
  decodeRun,
  encodeBase,
  encodeRun,
  type RunManifest,
  runIdOf,
} from './manifests.js'
export { type ArchivedMember, encodeMemberList, isAt, readLatestMembers } from './member-lists.js'
export { defaultMergeTuning, Merger, type MergerOptions, type MergeTuning } from './merger.js'
export {
  newWriterId,
  type Origin,
  type RunId,
  replacesSegments,
  snapshotDateMs,
  snapshotName,
  timelineOf,
} from './names.js'
export { lastRestorable, type Plan, type Point, planPeriod, planRestore } from './plan.js'
export {
  countSchema,
  describePosition,
  type Position,
  positionSchema,
  type RecordedHash,
} from './position.js'
export { probePlan } from './probe-plan.js'
export { readEntries } from './read-entries.js'
export { highestRevisionOf, raisedRevision } from './restore-revision.js'
export { applyRetention } from './retention.js'
export {
  type ArchivedEntry,
  type ArchiveSegment,
  type Compress,
  compressInline,
  compressInThreadPool,
  encodeSegment,
  maxRunSegments,
  segmentTargetBytes,
} from './segment.js'
export { findSharedRevision, type RevisionAt } from './shared-revision.js'
export {
  contests,
  hasWrites,
  latestTimelines,
  latestTimelinesOf,
  lineageFrom,
  mayReplace,
  pendingSuccessor,
  succeeds,
  unforkedId,
} from './succession.js'
export { inParallel } from './survey.js'
export { findTip, type Tip } from './tip.js'
export { skippingUnreadable } from './unreadable.js'
