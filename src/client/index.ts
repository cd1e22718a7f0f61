export type { CampaignOptions, CampaignWork } from './campaign.js'
export {
  type Change,
  type Client,
  type LockOptions,
  textClient,
  type WatchOptions,
} from './client.js'
export type { ClusterStatus, MemberStatus } from './cluster-status.js'
export { readPages, Watch } from './concurrency/index.js'
export {
  type ClientTlsOptions,
  type ConnectOptions,
  connect,
  connectStore,
  extraCredentials,
  type StoreOptions,
} from './connect.js'
export type { ClientCallOptions, Entry } from './context.js'
export { lacksCredentials, startAdvice } from './error-context.js'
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
export { callHistory, historyMethods, type PointInTime, revisionOf } from './history-calls.js'
export type { KeyError } from './key-error.js'
export type { Lease, LeaseOptions } from './lease.js'
export type { LiveMap, LiveOptions } from './live.js'
export type { LiveChange } from './live-copy.js'
export type { LiveError, LiveEvents } from './live-emitter.js'
export { localRpc } from './local-rpc.js'
export type { Leadership, Lock } from './lock.js'
export { Mirror, type MirrorProgress } from './mirror.js'
export type { RangeOptions, RangeResult, ReadOptions, ScanOptions } from './reads.js'
export type { Registration } from './registration.js'
export type { RemoteStore } from './remote-store.js'
export { rpcWithProcessRef } from './rpc.js'
export type { StandardSchema } from './schema.js'
export { readSnapshot } from './snapshot.js'
export { readStatus, type StatusOptions } from './status.js'
export type { Subscription } from './subscription.js'
export { pollPartitions } from './topics/poll-partitions.js'
export { SharedReads } from './topics/shared-reads.js'
export type { Transaction, TransactionPutOptions, TransactOptions } from './transaction.js'
export type { UnreadableValueError } from './values.js'
export type {
  DeletePrefixResult,
  DeleteResult,
  PutOptions,
  PutResult,
  ReasonOptions,
  WithPrevious,
  WriteOptions,
} from './writes.js'
