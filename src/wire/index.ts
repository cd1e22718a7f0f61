export { BoundedReader, type ReadBounds } from './bounded-reader.js'
export { rollbackOf } from './commands.js'
export { EncodedDeleteRangeResponse } from './encoded-delete-response.js'
export {
  EncodedKeyValues,
  EncodedRangeResponse,
  EncodingRangeResponse,
  encodeKeyValueFields,
  encodeKeyValues,
  KeyValueFieldWriter,
  keyValuesIn,
} from './encoded-range-response.js'
export { Event } from './event.js'
export * from './generated/authpb-auth.js'
export * from './generated/etcdserverpb-auth.js'
export * from './generated/etcdserverpb-cluster.js'
export * from './generated/etcdserverpb-header.js'
export * from './generated/etcdserverpb-kv.js'
export * from './generated/etcdserverpb-lease.js'
export * from './generated/etcdserverpb-maintenance.js'
export * from './generated/etcdserverpb-watch.js'
export * from './generated/grpc-health-v1-health.js'
export * as reflectionV1 from './generated/grpc-reflection-v1-reflection.js'
export * as reflectionV1alpha from './generated/grpc-reflection-v1alpha-reflection.js'
export { Lease as StoredLease } from './generated/leasepb-lease.js'
export * from './generated/metastore-v1-admin.js'
export * from './generated/metastore-v1-history.js'
export * from './generated/metastore-v1-keys.js'
export * from './generated/metastore-v1-log.js'
export * from './generated/metastore-v1-peer.js'
export * from './generated/metastore-v1-request.js'
export * from './generated/metastore-v1-rules.js'
export * from './generated/metastore-v1-topics.js'
export * from './generated/metastore-v1-users.js'
export * from './generated/mvccpb-kv.js'
export * from './generated/v3electionpb-election.js'
export * from './generated/v3lockpb-lock.js'
export { KeyValue, type KeyValueFields } from './key-value.js'
export type { MessageCodec } from './message-codec.js'
export { Reader } from './reader.js'
export { EncodingDeleteRangeResponse, EncodingTxnResponse } from './response-parts.js'
export {
  encodeSharedParts,
  SharedEvents,
  SharedWatchResponse,
  SharingWatchResponse,
} from './shared-watch-response.js'
export {
  deleteOp,
  isAtRevision,
  isCreatedAt,
  isUnwrittenSince,
  onlyReads,
  putOp,
  rangeOp,
} from './transactions.js'
export { messageWriter, Writer } from './writer.js'
