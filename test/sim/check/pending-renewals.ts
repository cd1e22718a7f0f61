import type { RaftNode } from '../../../src/consensus/driver/index.js'
import { assert } from './violation.js'

/**
 * A renewal is timely if the lease has at least this much time left, which is more than a single
 * stall can cost it.
 */
const marginMs = 700

interface Renewal {
  readonly id: bigint
  readonly leader: Pick<RaftNode, 'status'>
  readonly term: number
}

/**
 * A leader must not expire a lease while a timely renewal is pending, however long its disk or
 * process stalls.
 */
export class PendingRenewals {
  private readonly pending = new Set<Renewal>()

  /**
   * `leftMs` is the lease's guaranteed remaining time. Returns a function to call when the request
   * completes.
   */
  sent(id: bigint, node: Pick<RaftNode, 'status'>, leftMs: number): () => void {
    const { state, term } = node.status()
    const renewal = { id, leader: node, term }
    if (state === 'leader' && leftMs >= marginMs) this.pending.add(renewal)
    return () => void this.pending.delete(renewal)
  }

  expired(id: bigint, index: number): void {
    for (const renewal of this.pending) {
      if (renewal.id !== id) continue
      // A deposed leader does not know about its successor's entries.
      const { term, commit, nodeId } = renewal.leader.status()
      const isOwnExpiry = term === renewal.term && commit >= index
      assert(
        !isOwnExpiry,
        `lease ${id} expired at index ${index} with a renewal pending on leader ${nodeId}`,
      )
    }
  }
}
