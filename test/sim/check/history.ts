import { MetastoreError } from '../../../src/base/errors/errors.js'
import type { TxnRequest } from '../../../src/wire/index.js'
import type { AppliedLog } from './applied-log.js'
import { describeRange } from './describe.js'
import { readTxnAnswer, valuesIn } from './model.js'
import type { ModelRange } from './model-values.js'
import { assert } from './violation.js'

/** A client request and its outcome. */
export interface Operation {
  readonly kind: 'write' | 'read' | 'read-past' | 'compact'
  /** A description for error messages. */
  readonly what: string
  readonly member: bigint
  /** Undefined for the embedding program, which has all permissions. */
  readonly user: string | undefined
  /** Identifies a write in the log. */
  readonly tag: string | undefined
  readonly asked: ModelRange | undefined
  /** Set if the read is a transaction. `asked` then has the keys that it reads, if any. */
  readonly txn: TxnRequest | undefined
  /** The revision requested by a historical read. */
  readonly revision: number
  /** Whether the read is served from the member's local state. */
  readonly serializable: boolean
  readonly calledAt: number
  /** The highest index applied by any member before the request. */
  readonly calledIndex: number
  /** The highest revision returned to any client before the request. */
  readonly seenRevision: number
  /** Infinity until the response arrives. */
  returnedAt: number
  answer: string | undefined
  error: unknown
}

/** Errors that guarantee that the operation had no effect. */
const rejections = new Set([
  'no-leader',
  'not-leader',
  'too-many-requests',
  'too-many-leases',
  'request-too-large',
  'permission-denied',
  'not-capable',
  'schema-violation',
  'schema-conflict',
  'prefix-quota-exceeded',
  'prefix-queue-full',
])

/**
 * Records all client operations, and checks each response against the applied log as it arrives.
 */
export class History {
  readonly operations: Operation[] = []
  /** The highest revision in any response. */
  seenRevision = 1
  private moment = 0

  constructor(private readonly appliedLog: AppliedLog) {}

  called(
    init: Pick<Operation, 'kind' | 'what' | 'member'> &
      Partial<Pick<Operation, 'user' | 'tag' | 'asked' | 'txn' | 'revision' | 'serializable'>>,
  ): Operation {
    this.moment++
    const operation: Operation = {
      user: undefined,
      tag: undefined,
      asked: undefined,
      txn: undefined,
      revision: 0,
      serializable: false,
      ...init,
      calledAt: this.moment,
      calledIndex: this.appliedLog.lastIndex,
      seenRevision: this.seenRevision,
      returnedAt: Number.POSITIVE_INFINITY,
      answer: undefined,
      error: undefined,
    }
    this.operations.push(operation)
    return operation
  }

  /** `revision` is the revision in the response header. */
  answered(operation: Operation, answer: string, revision: number): void {
    this.end(operation)
    operation.answer = answer
    if (operation.kind === 'write') this.checkWrite(operation, revision)
    else if (operation.kind !== 'compact') this.checkRead(operation, revision)
    if (operation.serializable) return
    const { seenRevision, what } = operation
    const late = `${what} returned revision ${revision} after ${seenRevision} had been observed`
    assert(revision >= seenRevision, late)
    this.seenRevision = Math.max(this.seenRevision, revision)
  }

  failed(operation: Operation, error: unknown): void {
    this.end(operation)
    operation.error = error
    assert(error instanceof MetastoreError, `${operation.what} failed with ${String(error)}`)
    if (error.code === 'permission-denied') this.checkDenial(operation)
    const { revision, kind } = operation
    if (kind !== 'read-past') return
    const { compacted } = this.appliedLog.state
    if (error.code === 'compacted') {
      assert(revision < compacted, `${operation.what}: ${revision} is not compacted`)
    }
  }

  /** Checks that no rejected operation ever took effect. */
  checkRejections(): void {
    for (const { tag, error, what } of this.operations) {
      if (tag === undefined || !(error instanceof MetastoreError)) continue
      const applied = this.appliedLog.byTag.get(tag)
      if (applied === undefined || applied.answer === error.code) continue
      assert(!rejections.has(error.code), `${what} was applied but rejected with ${error.code}`)
    }
  }

  /**
   * Checks a denied write against the permissions at its log position, and a denied read against
   * those it could have seen.
   */
  private checkDenial({ user = '', tag, asked, what, serializable, calledIndex }: Operation): void {
    if (tag !== undefined) {
      const { answer } = this.appliedLog.byTag.get(tag) ?? {}
      // A removed user's lease grant is denied before it reaches the log.
      if (answer === undefined && this.appliedLog.mightBeRemoved(user, calledIndex)) return
      assert(
        answer === 'permission-denied',
        `${what} was denied, but its result in the log is "${answer}"`,
      )
    } else if (asked !== undefined) {
      const from = serializable ? 0 : calledIndex
      assert(this.appliedLog.mightBeRefused(user, asked, from), `${what} was denied to ${user}`)
    }
  }

  private end(operation: Operation): void {
    this.moment++
    operation.returnedAt = this.moment
  }

  private checkWrite({ tag, what, answer }: Operation, revision: number): void {
    const applied = this.appliedLog.byTag.get(tag ?? '')
    assert(applied !== undefined, `${what} was acknowledged but is not in the log`)
    const wrong = `${what} returned "${answer}", expected "${applied.answer}"`
    assert(applied.answer === answer && (applied.revision === revision || !applied.wrote), wrong)
  }

  private checkRead(
    { asked, txn, answer, what, kind, ...operation }: Operation,
    revision: number,
  ): void {
    const at = kind === 'read-past' ? operation.revision : revision
    const state = this.appliedLog.states[at]
    assert(
      state !== undefined,
      `${what} returned revision ${revision}, which no member has reached`,
    )
    const { user, serializable, calledIndex } = operation
    if (user !== undefined && asked !== undefined) {
      const from = serializable ? 0 : calledIndex
      const isAllowed = this.appliedLog.mightRead(user, asked, from, revision)
      assert(isAllowed, `${what} succeeded at revision ${revision}, but ${user} lacked permission`)
    }
    const expected = txn
      ? readTxnAnswer(state, txn)
      : describeRange(revision, valuesIn(state.values, asked))
    assert(answer === expected, `${what} returned "${answer}", expected "${expected}"`)
  }
}
