export type { ArchiveSummary } from '../domain/problems/archive-summary.js'
export type { Problem } from '../domain/problems/kinds.js'
export type { Config, ConfigChange, ConfigOptions } from '../settings/config/config.js'
export type { RollingConfigOptions } from '../settings/config/rolling-options.js'
export type { Change, WatchOptions } from './changes.js'
export {
  type Client,
  type LockOptions,
  textClient,
} from './client.js'
export { Closing } from './closing.js'
export { callsAs, readPages, type StoreCalls, Watch } from './concurrency/index.js'
export { connect } from './connect.js'
export {
  type ConnectOptions,
  connectStore,
  extraCredentials,
  type StoreOptions,
} from './connect-store.js'
export { ConnectionSettings } from './connection/connection-settings.js'
export type { ClientCallOptions, Entry } from './context.js'
export type { CampaignOptions, CampaignWork } from './coordination/campaign.js'
export type { Leadership, Lock } from './coordination/lock.js'
export type { Registration } from './coordination/registration.js'
export type { CompareOptions, CompareResult, CopyOptions, CopyResult, MoveOptions } from './copy.js'
export type { FollowHistoryOptions, HistoryRevision } from './follow-history.js'
export type {
  DiffOptions,
  DiffResult,
  HistoryEntry,
  HistoryOptions,
  KeyDifference,
  RevisionInfo,
  RollbackOptions,
  RollbackResult,
} from './history.js'
export { infoOf } from './history.js'
export { callHistory, historyPages, type PointInTime, revisionOf } from './history-calls.js'
export type { KeyError } from './key-error.js'
export type { Lease, LeaseOptions } from './lease.js'
export {
  describeGap,
  type FeedRevision,
  HistoryFeed,
  type HistoryGap,
} from './live/history-feed.js'
export type { LiveMap, LiveOptions } from './live/live.js'
export type { LiveChange } from './live/live-copy.js'
export type { LiveError, LiveEvents } from './live/live-emitter.js'
export type { Subscription } from './live/subscription.js'
export { localRpc } from './local-rpc.js'
export { isOneKey } from './one-key.js'
export type { ClusterStatus, MemberReport, MemberStatus } from './operations/cluster-status.js'
export { Mirror, type MirrorOptions, type MirrorProgress } from './operations/mirror.js'
export { readSnapshot } from './operations/snapshot.js'
export { readStatus, type StatusOptions, surveyMembers } from './operations/status.js'
export type { RangeOptions, RangeResult, ReadOptions, ScanOptions } from './reads.js'
export { changeRule, getSchema, hasExactFormats, listRules } from './rules.js'
export type { StandardSchema } from './schema.js'
export { PartitionReader, type RecordBatch } from './topics/partition-reader.js'
export { pollPartitions } from './topics/poll-partitions.js'
export { SharedReads } from './topics/shared-reads.js'
export type { Transaction, TransactionPutOptions, TransactOptions } from './transaction.js'
export { DialError } from './transport/dial-error.js'
export { lacksCredentials } from './transport/error-context.js'
export type { RemoteStore } from './transport/remote-store.js'
export { rpcWithProcessRef } from './transport/rpc.js'
export { type ClientTlsOptions, TlsSource } from './transport/tls-source.js'
export type { UndoOptions, UndoResult } from './undo.js'
export type { UnreadableValueError } from './values.js'
export type {
  DeletePrefixOptions,
  DeletePrefixResult,
  DeleteResult,
  FenceOptions,
  PutOptions,
  PutResult,
  ReasonOptions,
  WithPrevious,
  WriteOptions,
} from './writes.js'
