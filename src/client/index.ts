export {
  type Change,
  type Client,
  type ClientCallOptions,
  type LockOptions,
  type PutOptions,
  textClient,
  type WatchOptions,
  type WriteOptions,
} from './client.js'
export type { ClusterStatus, MemberStatus } from './cluster-status.js'
export { type ClientTlsOptions, type ConnectOptions, connect, connectStore } from './connect.js'
export type { Entry } from './context.js'
export type { Lease, LeaseOptions } from './lease.js'
export type { LiveEvents, LiveMap, LiveOptions } from './live.js'
export type { LiveChange } from './live-copy.js'
export { localRpc } from './local-rpc.js'
export type { Leadership, Lock } from './lock.js'
export { Mirror, type MirrorProgress } from './mirror.js'
export type { Registration } from './registration.js'
export type { RemoteStore } from './remote-store.js'
export { rpcWithProcessRef } from './rpc.js'
export { readSnapshot } from './snapshot.js'
export { readStatus, type StatusOptions } from './status.js'
export type { Subscription } from './subscription.js'
export type { UnreadableValueError } from './values.js'
