import {
  type CopyPlan,
  type CopyRequest,
  planCopy,
  prepareCopy,
  RulesLeftError,
} from '../../transfer/index.js'
import type { Bytes } from '../base/bytes.js'
import type { Server } from '../base/server.js'
import type { KeyDiff } from '../diff/diff-view.js'
import { transferStoreOf } from '../import-export/json-store.js'

export interface CopyPreview {
  readonly plan: CopyPlan
  /** The keys that a rename overwrites come first, so that they are visible without scrolling. */
  readonly changes: readonly KeyDiff[]
  readonly skipped: readonly Bytes[]
}

/** Plans a copy or a rename, and rejects one that does not fit in a revision. */
export async function previewCopy(
  server: Server,
  request: CopyRequest | undefined,
  signal: AbortSignal,
): Promise<CopyPreview | undefined> {
  if (request === undefined) return undefined
  const store = transferStoreOf(server, signal)
  const plan = await planCopy(store, request)
  await prepareCopy(store, plan, { force: true }).catch((error: unknown) => {
    if (!(error instanceof RulesLeftError)) throw error
    throw new Error(`${error.message}; use the mv command, which prints how to move rules too`)
  })
  const changes = plan.changes
    .map((change) => ({
      ...change,
      before: change.before?.value,
      isConflict:
        request.mode === 'move' && change.before !== undefined && change.after !== undefined,
    }))
    .sort((left, right) => Number(right.isConflict) - Number(left.isConflict))
  return { plan, changes, skipped: plan.skipped }
}

/** Returns the new revision. Writes nothing if the keys have changed since the preview. */
export async function applyCopy(server: Server, plan: CopyPlan, force: boolean): Promise<number> {
  const prepared = await prepareCopy(transferStoreOf(server), plan, { force })
  return prepared.write()
}
