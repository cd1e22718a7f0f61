import type { Command, TxnRequest } from '../../../src/wire/index.js'
import type { AppliedCommand, AppliedLog } from './applied-log.js'
import { describeRange, describeValue } from './describe.js'
import type { History } from './history.js'
import { type Call, isLinearizable, type SequentialModel } from './linearizability.js'
import { emptyState, execute, type ModelState, readTxnAnswer, valuesIn } from './model.js'
import type { ModelRange } from './model-values.js'
import { assert } from './violation.js'

type Step =
  | { readonly kind: 'read'; readonly asked: ModelRange; readonly answer: string }
  | { readonly kind: 'read-txn'; readonly txn: TxnRequest; readonly answer: string }
  | { readonly kind: 'write'; readonly command: Command; readonly answer: string }
  /** A command that was applied but never acknowledged, or that had no client. */
  | { readonly kind: 'unheard'; readonly command: Command; readonly revision: number }

/**
 * Checks that all responses fit a single order of operations that respects real time. Responses
 * include revisions, so keys cannot be checked separately. An unacknowledged operation stays open,
 * and takes effect either at its logged revision or never.
 */
export function checkStrictSerializability(history: History, appliedLog: AppliedLog): void {
  const calls = [...callsOf(history, appliedLog), ...expiries(appliedLog)]
  const leases = appliedLog.commands.flatMap(({ command: { leaseGrant } }) => {
    return leaseGrant === undefined ? [] : [[leaseGrant.id, leaseGrant.ttl] as const]
  })
  const model = storeModel({ ...emptyState, leases: new Map(leases) })
  assert(isLinearizable(model, calls), 'the history is not strictly serializable')
}

function storeModel(initial: ModelState): SequentialModel<ModelState, Step> {
  return {
    initial,
    step(state, step) {
      if (step.kind === 'read') {
        const found = describeRange(state.revision, valuesIn(state.values, step.asked))
        return found === step.answer ? state : undefined
      }
      if (step.kind === 'read-txn') {
        return readTxnAnswer(state, step.txn) === step.answer ? state : undefined
      }
      const result = execute(state, step.command)
      const right =
        step.kind === 'write'
          ? result.answer === step.answer
          : result.state.revision === step.revision
      // Keep revoked leases in the state, because only the effects on keys are checked here.
      return right ? { ...result.state, leases: initial.leases } : undefined
    },
    fingerprint: ({ revision, values }) => {
      return `${revision} ${[...values.values()].map(describeValue).join()}`
    },
  }
}

function callsOf(history: History, appliedLog: AppliedLog): Call<Step>[] {
  return history.operations.flatMap((operation): Call<Step>[] => {
    const { kind, tag, asked, txn, answer, serializable, calledAt, returnedAt } = operation
    if (kind === 'read') {
      if (answer === undefined || serializable) return []
      const step: Step = txn ? { kind: 'read-txn', txn, answer } : { kind, asked, answer }
      return [{ operation: step, calledAt, returnedAt }]
    }
    const applied = appliedLog.byTag.get(tag ?? '')
    if (kind !== 'write' || applied === undefined || applied.command.leaseGrant !== undefined)
      return []
    const { command } = applied
    if (answer !== undefined) {
      return [{ operation: { kind, command, answer }, calledAt, returnedAt }]
    }
    return applied.wrote ? [unheard(applied, calledAt)] : []
  })
}

function expiries({ commands }: AppliedLog): Call<Step>[] {
  return commands
    .filter(({ command, wrote }) => command.leaseRevoke !== undefined && wrote)
    .map((applied) => unheard(applied, -1))
}

function unheard({ command, revision }: AppliedCommand, calledAt: number): Call<Step> {
  const returnedAt = Number.POSITIVE_INFINITY
  return { operation: { kind: 'unheard', command, revision }, calledAt, returnedAt }
}
