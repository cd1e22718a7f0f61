import { type ByteString, toByteString } from '../../../base/encoding/bytes.js'
import type {
  Command,
  DeleteRangeRequest,
  PrefixRule,
  RequestOp,
  TxnRequest,
} from '../../../wire/index.js'
import { rollbackOf } from '../commands/command-rules.js'
import { spanOf } from '../reads/key-reader.js'
import type { Stage } from '../writes/stage.js'
import { byteLimitOf, hasExpandingSchema, type Rule, type SchemaAttempt } from './rule.js'
import { byPrefix, noRules, RuleIndex } from './rule-index.js'
import { type StoredRules, stageRule } from './rule-rows.js'

/** An applied entry that carried a `SchemaApproval`. Every member sees them in the same order. */
export interface Attempt {
  readonly memberId: bigint
  /** The prefixes with a schema whose settings it changed, or would have changed. */
  readonly prefixes: readonly ByteString[]
  readonly isConflict: boolean
}

/** The use of a byte quota. A compaction makes it an upper bound. */
interface Use {
  bytes: number
  isExact: boolean
}

/** The rules of all prefixes. It is the same object after a snapshot is installed. */
export class RuleTable {
  #rules = new Map<ByteString, Rule>()
  #index = new RuleIndex(noRules)
  #hasHadRules = false
  #hasExpandingSchema = false
  /** A cache, which differs between members. It lacks the prefixes that have not been counted. */
  readonly #uses = new Map<ByteString, Use>()
  #onAttempt: ((attempt: Attempt) => void) | undefined
  #onSchemaAttempt: ((attempt: SchemaAttempt) => void) | undefined

  /** In key order. A change replaces the array. */
  get all(): readonly Rule[] {
    return this.#index.all
  }

  /** See {@link StoredRules.hasHadRules}. */
  get hasHadRules(): boolean {
    return this.#hasHadRules
  }

  get hasExpandingSchema(): boolean {
    return this.#hasExpandingSchema
  }

  get(prefix: ByteString): Rule | undefined {
    return this.#rules.get(prefix)
  }

  replace({ rules, hasHadRules }: StoredRules): void {
    this.#rules = new Map(rules.map((rule) => [rule.prefix, rule]))
    this.#index = new RuleIndex(rules)
    this.#hasHadRules = hasHadRules
    this.#hasExpandingSchema = hasExpandingSchema(rules)
    this.#uses.clear()
  }

  /** Replaces the rules of a prefix. See {@link stageRule}. */
  set(stage: Stage, changed: PrefixRule): void {
    const prefix = toByteString(changed.prefix)
    const rule = stageRule(stage, changed)
    if (rule === undefined) this.#rules.delete(prefix)
    else this.#rules.set(prefix, rule)
    this.#index = new RuleIndex(this.#rules.values())
    this.#hasHadRules = true
    this.#hasExpandingSchema = hasExpandingSchema(this.all)
    if (byteLimitOf(rule) === 0) this.#uses.delete(prefix)
  }

  /**
   * The rules, in key order, whose prefix a put, deletion, rollback or any branch of a transaction
   * could change. Reads no keys, and allocates nothing if there are none.
   */
  touchedBy(command: Command): readonly Rule[] {
    if (this.#rules.size === 0) return noRules
    if (command.put !== undefined) return this.#index.ofKey(command.put.key)
    if (command.txn !== undefined) {
      const found = this.#addTxn(undefined, command.txn)
      return found === undefined ? noRules : [...found].sort(byPrefix)
    }
    const range = command.deleteRange ?? rollbackOf(command)?.request
    return range === undefined ? noRules : this.#ofRange(range)
  }

  /** The exact use of a quota, if it has been counted since the last compaction. */
  knownBytes(prefix: ByteString): number | undefined {
    const use = this.#uses.get(prefix)
    return use?.isExact ? use.bytes : undefined
  }

  /** An upper bound on the use of a quota. */
  mostBytes(prefix: ByteString): number {
    return this.#uses.get(prefix)?.bytes ?? Number.POSITIVE_INFINITY
  }

  /** Only apply may call this, with a count of the staged state. */
  counted(prefix: ByteString, bytes: number): void {
    this.#uses.set(prefix, { bytes, isExact: true })
  }

  grown(prefix: ByteString, bytes: number): void {
    const use = this.#uses.get(prefix)
    if (use !== undefined) use.bytes += bytes
  }

  compacted(): void {
    for (const use of this.#uses.values()) use.isExact = false
  }

  /** Sets the listener. It runs during apply, so it must not throw or change the state. */
  onAttempt(listener: (attempt: Attempt) => void): void {
    this.#onAttempt = listener
  }

  attempted(attempt: Attempt): void {
    this.#onAttempt?.(attempt)
  }

  /** Like {@link onAttempt}. */
  onSchemaAttempt(listener: (attempt: SchemaAttempt) => void): void {
    this.#onSchemaAttempt = listener
  }

  schemaAttempted(attempt: SchemaAttempt): void {
    this.#onSchemaAttempt?.(attempt)
  }

  #ofRange({ key, rangeEnd }: Pick<DeleteRangeRequest, 'key' | 'rangeEnd'>): readonly Rule[] {
    if (rangeEnd.length === 0) return this.#index.ofKey(key)
    return this.#index.ofSpan(spanOf(key, rangeEnd))
  }

  #addTxn(found: Set<Rule> | undefined, { success, failure }: TxnRequest): Set<Rule> | undefined {
    return this.#addOperations(this.#addOperations(found, success), failure)
  }

  #addOperations(
    before: Set<Rule> | undefined,
    operations: readonly RequestOp[],
  ): Set<Rule> | undefined {
    let found = before
    for (const { requestPut, requestDeleteRange, requestTxn } of operations) {
      if (requestTxn !== undefined) found = this.#addTxn(found, requestTxn)
      if (requestPut !== undefined) found = withRules(found, this.#index.ofKey(requestPut.key))
      if (requestDeleteRange !== undefined)
        found = withRules(found, this.#ofRange(requestDeleteRange))
    }
    return found
  }
}

function withRules(found: Set<Rule> | undefined, rules: readonly Rule[]): Set<Rule> | undefined {
  if (rules.length === 0) return found
  const all = found ?? new Set()
  for (const rule of rules) all.add(rule)
  return all
}
