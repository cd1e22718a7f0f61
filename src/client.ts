// `metastore-server/client`: the network client alone. It must not import the server, a library or native code.
export type { ErrorCode } from './base/error-catalogue.js'
export { MetastoreError } from './base/errors.js'
export { type ClientTlsOptions, type ConnectOptions, connect } from './client/connect.js'
export type {
  Change,
  Client,
  ClientCallOptions,
  ClusterStatus,
  Entry,
  Leadership,
  Lease,
  LeaseOptions,
  LiveChange,
  LiveEvents,
  LiveMap,
  LiveOptions,
  Lock,
  LockOptions,
  MemberStatus,
  PutOptions,
  Registration,
  StatusOptions,
  Subscription,
  UnreadableValueError,
  WatchOptions,
  WriteOptions,
} from './client/index.js'
