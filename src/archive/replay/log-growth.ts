import { type Command, type RequestOp, rollbackOf } from '../../wire/index.js'
import { type Plan, readEntries } from '../format/index.js'
import type { Target } from '../target/index.js'
import { commandOf } from './replayer.js'

/** What a row takes beyond the request that wrote it: its own key, revisions and checksum. */
const rowBytes = 48

/**
 * Estimates the most that a plan's replay stores, without using the disk. Reads the log after the
 * base, because segments are compressed. Errs on the high side, since it ignores compactions.
 * @throws see {@link readEntries}
 */
export async function estimatePeakBytes(
  target: Target,
  plan: Plan,
  signal: AbortSignal | undefined,
): Promise<number> {
  const [base] = plan.bases
  if (base === undefined) return 0
  let bytes = base.sizeBytes
  let hasRollback = false
  for await (const { entries } of readEntries(target, plan, base, signal)) {
    for (const entry of entries) {
      const command = entry.index > base.position.index ? commandOf(entry) : undefined
      if (command === undefined) continue
      bytes += entry.data.length + rowBytes + addedBytes(command)
      hasRollback ||= Boolean(rollbackOf(command))
    }
  }
  // A rollback's entry is small, but can write every value again.
  return hasRollback ? 2 * bytes : bytes
}

/** Each put has a row, and can cause one more when its key is deleted. */
function addedBytes({ put, txn }: Pick<Command, 'put' | 'txn'>): number {
  if (put !== undefined) return 2 * rowBytes + put.key.length
  const sum = (branch: readonly RequestOp[] = []) =>
    branch.reduce(
      (bytes, each) => bytes + addedBytes({ put: each.requestPut, txn: each.requestTxn }),
      0,
    )
  return Math.max(sum(txn?.success), sum(txn?.failure))
}
