export type { LogFields, Logger } from './base/logging/logger.js'
export * from './client.js'
export type { AuthOptions, RoleOptions, UserOptions } from './embed/auth-options.js'
export type {
  EmbeddedStore as Store,
  EmbeddedWatchStream as WatchStream,
  MessageInit,
} from './embed/embedded-store.js'
export type { MemberSettings } from './embed/generated/member-settings.js'
export type { ConsoleLike, LoggerOption, PinoLike } from './embed/logger-adapter.js'
export { Metastore, type MetastoreOptions } from './embed/metastore.js'
export type { QuotaOptions } from './embed/rule-options.js'
export { TestClock } from './embed/test-clock.js'
export {
  MetastoreCluster,
  type MetastoreClusterOptions,
} from './embed/testing/metastore-cluster.js'
/** Requests and responses of the store, each with `create`, `encode` and `decode`. */
export * as messages from './messages.js'
export type { CallOptions, SnapshotCallOptions, StorageStatus } from './store/store.js'
export type { WatchSink } from './store/watch/watch-stream.js'
