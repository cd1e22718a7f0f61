import type { RaftNode } from '../../../src/node/index.js'
import { assert } from './violation.js'

/** A renewal is in time if the lease has this much left: more than one stall may be charged for. */
const marginMs = 700

interface Renewal {
  readonly id: bigint
  readonly leader: Pick<RaftNode, 'status'>
  readonly term: number
}

/**
 * A leader must not expire a lease while a renewal that reached it in time waits for its response,
 * however long its disk or its process stalls.
 */
export class PendingRenewals {
  private readonly pending = new Set<Renewal>()

  /** `leftMs`: what the lease was promised beyond now. Returns what to call when the request ends. */
  sent(id: bigint, node: Pick<RaftNode, 'status'>, leftMs: number): () => void {
    const { state, term } = node.status()
    const renewal = { id, leader: node, term }
    if (state === 'leader' && leftMs >= marginMs) this.pending.add(renewal)
    return () => void this.pending.delete(renewal)
  }

  expired(id: bigint, index: number): void {
    for (const renewal of this.pending) {
      if (renewal.id !== id) continue
      // A deposed leader knows nothing of its successor's entries.
      const { term, commit, nodeId } = renewal.leader.status()
      const isOwnExpiry = term === renewal.term && commit >= index
      assert(
        !isOwnExpiry,
        `lease ${id} expires at ${index} while its renewal waits at leader ${nodeId}`,
      )
    }
  }
}
