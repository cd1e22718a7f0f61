import { CancelSource } from '../../base/async/cancel-signal.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { type Clock, pause } from '../../base/time/clock.js'
import type { RaftNode } from '../../consensus/driver/index.js'

const retryDelayMs = 100

/** Work that only the leader performs, such as expiring leases. */
export interface LeaderDuties {
  /** Called when this member becomes the leader for `term`. */
  promote(term: number): void
  /** Called when this member loses leadership. */
  demote(): void
}

/**
 * Calls `promote` once this member is the leader and has applied the first entry of its term, which
 * guarantees that it has all decisions of earlier leaders. Calls `demote` as soon as it loses
 * leadership.
 * @returns a function that unsubscribes
 */
export function followLeadership(
  node: Pick<RaftNode, 'onRoleChange' | 'readIndex'>,
  clock: Clock,
  duties: LeaderDuties,
): () => void {
  let leadership = new CancelSource()
  const endLeadership = () => leadership.abort(new MetastoreError('not-leader'))
  const release = node.onRoleChange((role, term) => {
    endLeadership()
    duties.demote()
    if (role !== 'leader') return
    leadership = new CancelSource()
    void promoteWhenReady(node, clock, () => duties.promote(term), leadership)
  })
  return () => {
    release()
    endLeadership()
  }
}

/**
 * Calls `promote` after a successful ReadIndex. ReadIndex can fail under read load or when applying
 * is slow, so it is retried for as long as this member is the leader. Otherwise leases would never
 * expire.
 */
async function promoteWhenReady(
  node: Pick<RaftNode, 'readIndex'>,
  clock: Clock,
  promote: () => void,
  leadership: CancelSource,
): Promise<void> {
  while (!leadership.aborted) {
    try {
      await node.readIndex({ signal: leadership })
      if (!leadership.aborted) promote()
      return
    } catch {
      await pause(clock, retryDelayMs, leadership)
    }
  }
}
