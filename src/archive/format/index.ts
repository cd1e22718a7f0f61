export {
  isOwnSnapshot,
  listBaseSnapshots,
  readApplyState,
  readBaseManifest,
  readBaseSnapshot,
  verifyBase,
} from './catalogue/bases.js'
export {
  type Catalogue,
  type Gap,
  type Period,
  readCatalogue,
  type Timeline,
} from './catalogue/catalogue.js'
export { findDamagedSegments } from './catalogue/damaged-segments.js'
export { readLastEntries } from './catalogue/last-entries.js'
export {
  type ArchivedMember,
  encodeMemberList,
  readLatestMembers,
} from './catalogue/member-lists.js'
export {
  findAbandonment,
  hasFollowed,
  hasWrites,
  lastActiveMs,
  latestTimelines,
  lineageFrom,
  mayHaveBase,
  mayReplace,
  originsOf,
  pendingClaim,
  pendingSuccessor,
  succeeds,
  unforkedId,
} from './catalogue/succession.js'
export { inParallel } from './catalogue/survey.js'
export { readTerms } from './catalogue/terms.js'
export { findTip, type Tip } from './catalogue/tip.js'
export { skippingUnreadable } from './catalogue/unreadable.js'
export { findExpired, recordsName } from './cleanup/expiry.js'
export {
  defaultMergeTuning,
  Merger,
  type MergerOptions,
  type MergeTuning,
} from './cleanup/merger.js'
export { applyRetention } from './cleanup/retention.js'
export {
  type Abandonment,
  clearAbandoned,
  markAbandoned,
  newFlagsOf,
  newUrlOf,
} from './files/abandoned.js'
export {
  type Ancestry,
  type AwaitedMember,
  type AwaitedMembers,
  decodeAncestry,
  type Extent,
  encodeAncestry,
  type Fork,
  forkSchema,
  type History,
  historySchema,
  idSchema,
  isReplaced,
  namesOf,
  readAllRecovered,
  readAncestry,
  recoveredKey,
  timelineAncestryKey,
  writeAncestry,
} from './files/ancestry.js'
export { claimKey, type RecoveryClaim, readClaim, writeClaim } from './files/claim.js'
export { type CurrentRecord, currentKey, readCurrent, writeCurrent } from './files/current.js'
export type { ArchiveFile } from './files/envelope.js'
export {
  listRestores,
  type RestoredStart,
  readLineage,
  restoreLineageKey,
  timelineLineageKey,
  writeLineage,
} from './files/lineage.js'
export {
  type BaseManifest,
  decodeBase,
  decodeRun,
  encodeBase,
  encodeRun,
  type RunManifest,
  runIdOf,
} from './files/manifests.js'
export {
  archiveFolder,
  type BaseId,
  newWriterId,
  type Origin,
  parseBaseName,
  type RunId,
  replacesSegments,
  snapshotDateMs,
  snapshotName,
  timelineOf,
} from './files/names.js'
export {
  decodeOffer,
  encodeOffer,
  type Offer,
  type OfferedSeed,
  offerKey,
  readOffers,
  writeOffer,
} from './files/offer.js'
export {
  describePosition,
  isSamePosition,
  type Position,
  positionSchema,
  type RecordedHash,
} from './files/position.js'
export {
  type ArchivedEntry,
  type ArchiveSegment,
  type Compress,
  compressInline,
  compressInThreadPool,
  encodeSegment,
  maxRunSegments,
  segmentTargetBytes,
} from './files/segment.js'
export { mergeRecordRun } from './records/record-cleanup.js'
export {
  confirmationPauseMs,
  encodeRecordRun,
  encodeRecordSegment,
  parseRecordRunName,
  type RecordChunk,
  type RecordCursor,
  type RecordRunId,
  recordRunKey,
} from './records/record-files.js'
export { RecordReader, type RecordTip } from './records/record-reader.js'
export {
  chooseTimeline,
  lastRestorable,
  type Plan,
  type Point,
  planPeriod,
  planRestore,
  trustsStepBack,
} from './restore/plan.js'
export { probePlan } from './restore/probe-plan.js'
export { readEntries } from './restore/read-entries.js'
export { highestRevisionOf, raisedRevision } from './restore/restore-revision.js'
export { findSharedRevision, type RevisionAt, sharesRevision } from './restore/shared-revision.js'
