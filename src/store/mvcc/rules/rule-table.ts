import type { ByteString } from '../../../base/encoding/bytes.js'
import type { Command, PrefixQuota, PrefixSchema } from '../../../wire/index.js'

/** Immutable. A change of the schema or the quota replaces it. */
export interface Rule {
  readonly prefix: ByteString
  readonly schema: PrefixSchema | undefined
  /** See `digestOfSchema`. Empty without a schema. */
  readonly schemaDigest: string
  readonly quota: PrefixQuota | undefined
}

/** An applied entry that carried a `SchemaApproval`. Every member sees them in the same order. */
export interface Attempt {
  readonly memberId: bigint
  /** The prefixes with a schema whose settings it changed, or would have changed. */
  readonly prefixes: readonly ByteString[]
  readonly isConflict: boolean
}

const none: readonly Rule[] = []

/** The rules of all prefixes. It is the same object after a snapshot is installed. */
export class RuleTable {
  // SKELETON(145, A): every method.

  /** In key order. */
  get all(): readonly Rule[] {
    return none
  }

  get(_prefix: ByteString): Rule | undefined {
    return undefined
  }

  /**
   * The rules, in key order, whose prefix a put, deletion, rollback or any branch of a transaction
   * could change. Reads no keys, and allocates nothing if there are none.
   */
  touchedBy(_command: Command): readonly Rule[] {
    return none
  }

  /** The exact use of a quota, if it has been counted since the last compaction. */
  knownBytes(_prefix: ByteString): number | undefined {
    return undefined
  }

  /** Sets the listener. It runs during apply, so it must not throw or change the state. */
  onAttempt(_listener: (attempt: Attempt) => void): void {}
}
