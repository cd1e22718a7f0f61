import type { RaftNode } from '../../../src/node/index.js'
import type { AppliedCommand, AppliedLog } from './applied-log.js'
import { PendingRenewals } from './pending-renewals.js'
import { assert } from './violation.js'

interface Granted {
  readonly id: bigint
  /** It may not run out before. */
  aliveUntilMs: number
  /** A client has asked to revoke it: then it may go at any time. */
  givenUp: boolean
}

/**
 * What a lease promises its owner: no end before its time since the last renewal that was answered, unless
 * the owner revokes it; and an end within bounds when nobody renews it any more.
 */
export class LeaseChecker {
  private readonly granted = new Map<bigint, Granted>()
  private readonly renewals = new PendingRenewals()

  /** `driftPerThousand`: how much too fast the clock of the leader may go. */
  constructor(
    private readonly nowMs: () => number,
    private readonly driftPerThousand = 0,
  ) {}

  /** Leases that ended because their time was over. */
  expired = 0

  /** A grant or a renewal, asked for at `calledMs`, was answered with `ttlSeconds`. */
  promised(id: bigint, calledMs: number, ttlSeconds: number): void {
    const untilMs = calledMs + (ttlSeconds * 1_000_000) / (1000 + this.driftPerThousand)
    const lease = this.granted.get(id)
    if (lease === undefined) {
      this.granted.set(id, { id, aliveUntilMs: untilMs, givenUp: false })
    } else lease.aliveUntilMs = Math.max(lease.aliveUntilMs, untilMs)
  }

  /** A renewal is sent to a member. Returns what to call when the request ends. */
  renewalSent(id: bigint, node: RaftNode): () => void {
    return this.renewals.sent(id, node, (this.granted.get(id)?.aliveUntilMs ?? 0) - this.nowMs())
  }

  revokeAsked(id: bigint): void {
    const lease = this.granted.get(id)
    if (lease !== undefined) lease.givenUp = true
  }

  /** The log holds another command. */
  happened({ command, answer, index }: AppliedCommand): void {
    const { leaseRevoke } = command
    if (leaseRevoke === undefined || answer !== 'revoked') return
    const lease = this.granted.get(leaseRevoke.id)
    if (lease === undefined || lease.givenUp) return
    this.expired++
    this.renewals.expired(lease.id, index)
    const early = lease.aliveUntilMs - this.nowMs()
    assert(early <= 0, `lease ${lease.id} dies at ${index}, ${early.toFixed(0)} ms before its time`)
  }

  checkGone({ state }: AppliedLog): void {
    const left = [...state.leases.keys()]
    assert(left.length === 0, `leases ${left.join(', ')} live on without renewals`)
  }
}
