// A pending topic request takes far more memory than its message, and than the call is charged.
import type { Claimant } from '../../../base/budgets/fair-budget.js'
import { identityOf, programClient } from '../../../base/budgets/fair-queue.js'
import type { MemoryBudget } from '../../../base/budgets/memory-budget.js'
import type { SharedLimit } from '../../../base/budgets/shared-limit.js'
import { MetastoreError } from '../../../base/errors/errors.js'

const pollBytes = 8 * 1024
const partitionBytes = 2 * 1024
const batchBytes = 8 * 1024

/** Charges a long poll until the result is disposed. @throws MetastoreError `too-many-requests` */
export function chargePoll(
  budget: MemoryBudget,
  partitions: number,
  claimant: Claimant,
): Disposable {
  return charge(budget.streams, pollBytes + partitions * partitionBytes, claimant, 'waiting reads')
}

/** Like {@link chargePoll}, for an AppendMany. */
export function chargeBatches(
  budget: MemoryBudget,
  batches: number,
  claimant: Claimant,
): Disposable {
  return charge(budget.calls, batches * batchBytes, claimant, 'pending batches')
}

function charge(
  limit: SharedLimit,
  bytes: number,
  { client = programClient }: Claimant,
  what: string,
): Disposable {
  const identity = identityOf(client)
  if (!limit.tryTake(identity, bytes)) {
    const message = `too many ${what}: this client has used its share of the memory for them; use fewer partitions at once, or give the member more memory`
    throw new MetastoreError('too-many-requests', message)
  }
  return { [Symbol.dispose]: () => limit.release(identity, bytes) }
}
