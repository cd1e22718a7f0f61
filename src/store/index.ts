export { enableAuth, type SetupStore } from './auth/enable-auth.js'
export { IssuerKeys } from './auth/issuer-keys.js'
export type { LoginIssuer } from './auth/login-issuers.js'
export { BcryptPasswords } from './auth/passwords.js'
export { maxTxnElements } from './kv/request-checks.js'
export { type AppliedEntries, AppliedLog } from './maintenance/applied-log.js'
export type { CompactionRetention } from './maintenance/compaction.js'
export { budgetOf, type MemoryLimits, schemaMemoryOf } from './maintenance/data-limit.js'
export type { IndexedHash } from './maintenance/hashes.js'
export { isMemoryLow, type MemoryOptions, type MemoryWarning } from './maintenance/memory-guard.js'
export { mayBeSameEntry } from './maintenance/stand-ins.js'
export { ancestryCommand } from './membership/ancestry-record.js'
export type { BootstrapRecord } from './membership/bootstrap-record.js'
export { isReadmitted, type MemberLimits, requireFreeName } from './membership/member-rules.js'
export { type MemberInfo, wireMember } from './membership/members.js'
export { digestOfSchema } from './mvcc/index.js'
export { type OpenStoreOptions, openStore, type StoreLimits } from './open-store.js'
export { readStoppedStore } from './read-stopped.js'
export { ReplicatedState } from './replicated-state.js'
export type { ReplicatedStore } from './replicated-store.js'
export { gateStep } from './serving/gate-step.js'
export { type ProgramStore, type Step, wrapStore } from './serving/wrap-store.js'
export type {
  CallerOptions,
  CallOptions,
  MemoryStatus,
  QuotaStatus,
  StorageStatus,
  Store,
  StoreRules,
  WatchStatus,
} from './store.js'
export { type TermStart, TermStarts } from './term-starts.js'
export { tooManyWatchesReason, type WatchSink } from './watch/index.js'
