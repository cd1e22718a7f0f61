import { excerpt } from '../../../base/encoding/quoting.js'
import { hasCode, messageOf } from '../../../base/errors/errors.js'
import { type ImportStore, transferStoreOf } from '../../../client/stored-entries.js'
import {
  type ApplyOptions,
  applyPlan,
  type ImportPlan,
  WriteConflict,
} from '../../../transfer/index.js'
import { describeKey } from '../../output/diff-printing.js'

/**
 * Applies a plan and returns its revisions, oldest first.
 * @throws an error that says how much was applied
 */
export async function applyImport(
  store: ImportStore,
  plan: ImportPlan,
  options: ApplyOptions & { readonly reason?: string | undefined },
): Promise<readonly number[]> {
  const result = await applyPlan(transferStoreOf(store, options.reason), plan, options)
  if (result.isComplete) return result.revisions
  const { error, applied, inDoubt } = result
  // Each batch must leave valid settings, so the same one would be rejected again.
  const advice = hasCode(error, 'schema-violation')
    ? 'import the rest in smaller files that each leave valid settings'
    : 'run the import again to finish'
  let outcome = `${inDoubt > 0 ? 'at least ' : ''}${applied} of ${plan.changes.length} changes were applied; ${advice}`
  if (applied + inDoubt === 0) outcome = 'nothing was imported'
  else if (options.atomicLimits)
    outcome = 'either all changes were applied or none; run the import again'
  throw new Error(`${describeFailure(error)}\n${outcome}`, { cause: error })
}

/** Names the flag to set if the server's limits are lower than assumed. */
export function limitAdvice(error: unknown): string {
  if (hasCode(error, 'too-many-operations')) return "; set --max-txn-ops to the server's limit"
  return hasCode(error, 'request-too-large')
    ? "; set --max-request-bytes to the server's limit"
    : ''
}

function describeFailure(error: unknown): string {
  if (!(error instanceof WriteConflict)) return messageOf(error) + limitAdvice(error)
  const key = error.key === undefined ? 'a key' : excerpt(describeKey(error.key))
  return `another client changed ${key} during the import`
}
