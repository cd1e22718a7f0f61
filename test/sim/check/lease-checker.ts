import type { RaftNode } from '../../../src/consensus/driver/index.js'
import type { AppliedCommand, AppliedLog } from './applied-log.js'
import { PendingRenewals } from './pending-renewals.js'
import { assert } from './violation.js'

interface Granted {
  readonly id: bigint
  /** The earliest time the lease may expire. */
  aliveUntilMs: number
  /** Whether a client has requested a revoke, after which the lease may disappear at any time. */
  givenUp: boolean
}

/**
 * Checks the lease guarantees: a lease lasts for its TTL after the last acknowledged renewal unless
 * it is revoked, and expires within a bounded time once renewals stop.
 */
export class LeaseChecker {
  private readonly granted = new Map<bigint, Granted>()
  private readonly renewals = new PendingRenewals()

  /** `driftPerThousand` is how much faster than real time the leader's clock may run. */
  constructor(
    private readonly nowMs: () => number,
    private readonly driftPerThousand = 0,
  ) {}

  /** The number of expired leases. */
  expired = 0

  /** Records that a grant or renewal sent at `calledMs` returned `ttlSeconds`. */
  promised(id: bigint, calledMs: number, ttlSeconds: number): void {
    const untilMs = calledMs + (ttlSeconds * 1_000_000) / (1000 + this.driftPerThousand)
    const lease = this.granted.get(id)
    if (lease === undefined) {
      this.granted.set(id, { id, aliveUntilMs: untilMs, givenUp: false })
    } else lease.aliveUntilMs = Math.max(lease.aliveUntilMs, untilMs)
  }

  /** Records a renewal sent to a member. Returns a function to call when the request completes. */
  renewalSent(id: bigint, node: RaftNode): () => void {
    return this.renewals.sent(id, node, (this.granted.get(id)?.aliveUntilMs ?? 0) - this.nowMs())
  }

  revokeAsked(id: bigint): void {
    const lease = this.granted.get(id)
    if (lease !== undefined) lease.givenUp = true
  }

  /** Processes the next applied command. */
  happened({ command, answer, index }: AppliedCommand): void {
    const { leaseRevoke } = command
    if (leaseRevoke === undefined || answer !== 'revoked') return
    const lease = this.granted.get(leaseRevoke.id)
    if (lease === undefined || lease.givenUp) return
    this.expired++
    this.renewals.expired(lease.id, index)
    const early = lease.aliveUntilMs - this.nowMs()
    assert(early <= 0, `lease ${lease.id} expired ${early.toFixed(0)} ms early, at index ${index}`)
  }

  checkGone({ state }: AppliedLog): void {
    const left = [...state.leases.keys()]
    assert(left.length === 0, `leases ${left.join(', ')} did not expire without renewals`)
  }
}
