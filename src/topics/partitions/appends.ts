import { MetastoreError } from '../../base/errors.js'
import { PendingRequest, PendingRequests } from '../../consensus/driver/pending-requests.js'
import type { AppendOrigin } from './record-batch.js'

/** An append that is waiting to be committed. */
export class PendingAppend extends PendingRequest<number> {}

/**
 * Rejects a sequence number that can never be valid. Gaps are detected only on commit, because a
 * replica's producer state may be stale, even if it believes that it is the leader.
 */
export function invalidSequence({ producerId, sequence }: AppendOrigin): Error | undefined {
  if (producerId === 0n || sequence >= 0) return undefined
  const message = `invalid sequence number ${sequence}: must be 0 or greater`
  return new MetastoreError('sequence-out-of-order', message)
}

/** Uncommitted appends in the leader's log. */
export class PendingAppends extends PendingRequests<PendingAppend> {
  constructor() {
    super({ count: 65_536, bytes: 64 * 1024 * 1024 })
  }

  /** `outcome` is the result of `Records.add`. */
  committed(append: PendingAppend, outcome: number | MetastoreError): void {
    if (typeof outcome === 'number') append.respond(outcome)
    else append.reject(outcome)
  }

  /** After a leader change, the outcome of pending appends is unknown. */
  leaderChanged(): void {
    for (const append of this) append.reject(new MetastoreError('leader-changed'))
  }
}
