import type { Claimant } from '../../base/budgets/fair-budget.js'
import type { ByteString } from '../../base/encoding/byte-string.js'
import type { SchemaBundle } from './schema-bundle.js'

/** A key that is neither leased nor bookkeeping. */
export interface StoredSetting {
  /** The whole key, including the prefix. */
  readonly key: ByteString
  readonly value: ByteString
}

interface SchemaTarget {
  readonly prefix: ByteString
  readonly schema: SchemaBundle
  /** Identifies the schema's content, so that it is compiled only once. */
  readonly schemaDigest: string
  /** Also fails with `invalid-rule` if the schema would not be enforced as written. */
  readonly isNew?: boolean
  /**
   * The keys that a write edits. The others may also match as 0.11.0 read them, with large integers
   * as strings and binary data as objects. Undefined for a new schema.
   */
  readonly written?: readonly ByteString[] | undefined
}

export interface SchemaCheck extends SchemaTarget {
  /** In any order, each key once. */
  readonly settings: readonly StoredSetting[]
  /** Lets the checker keep the settings for a {@link SchemaRecheck}. Never reused. */
  readonly id?: number
}

/** A check of the settings of an earlier one, with edits. */
export interface SchemaRecheck extends SchemaTarget {
  readonly baseId: number
  readonly id: number
  /** Undefined removes a setting. */
  readonly edits: ReadonlyMap<ByteString, ByteString | undefined>
}

export interface Violation {
  /** The key at fault, which may be absent. Undefined for a folder or several keys. */
  readonly key: ByteString | undefined
  /** Names the key and the rule, but no value: `"shop/discount" must be <= 50`. */
  readonly message: string
  /** Replaces a `message` that has values of the schema or other keys, for a caller who may not read the prefix. */
  readonly redacted?: string | undefined
  /** The setting that `message` names, or one in the folder that it names. Locates it in a file. */
  readonly foundAt?: ByteString | undefined
}

export interface SchemaVerdict {
  /** The first 20. Empty if the settings match. */
  readonly violations: readonly Violation[]
  /** Including those that are not listed. */
  readonly count: number
}

/** The memory that a checker may use. */
export interface SchemaMemory {
  /** For all its threads, in and outside their heaps. */
  readonly totalBytes: number
  /** The largest heap that the runtime allows a thread. */
  readonly maxHeapBytes: number
}

/** Validates settings. It never runs in apply, so its verdicts may differ between releases. */
export interface SchemaChecker {
  /**
   * @throws MetastoreError `invalid-rule` if the schema does not compile, `schema-check-failed` if
   * the check exceeds its time or memory, `server-stopped`, and the reason of the claimant's signal
   */
  check(request: SchemaCheck, claimant?: Claimant): Promise<SchemaVerdict>
  /**
   * Like {@link check}. Returns undefined if the checker no longer has the earlier settings, or if
   * the edited ones may exceed `ruleLimits`.
   */
  recheck(request: SchemaRecheck, claimant?: Claimant): Promise<SchemaVerdict | undefined>
  /** Drops what it keeps between checks. */
  freeMemory?(): Promise<void>
  /** Rejects pending checks. Idempotent. */
  close(): Promise<void>
}
