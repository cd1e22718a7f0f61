export type { LogFields, Logger } from './base/logger.js'
export type { ConsoleLike, LoggerOption, PinoLike } from './base/logger-adapter.js'
export * from './client.js'
export type {
  EmbeddedStore as Store,
  EmbeddedWatchStream as WatchStream,
  MessageInit,
} from './embedded/embedded-store.js'
/** Requests and responses of the store, each with `create`, `encode` and `decode`. */
export * as messages from './messages.js'
export type { AuthOptions, RoleOptions, UserOptions } from './server/auth-options.js'
export { Metastore, type MetastoreOptions } from './server/metastore.js'
export { TestClock } from './server/test-clock.js'
export type { CallOptions, StorageStatus } from './store/store.js'
export { MetastoreCluster, type MetastoreClusterOptions } from './testing/metastore-cluster.js'
export type { WatchSink } from './watch/watch-stream.js'
