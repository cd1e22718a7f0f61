// A member counts as active for up to two election timeouts after it fails, which is too long for a change of voters.

import type { CancelSignal } from '../../base/async/cancel-signal.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { isMajority } from '../../base/majority.js'
import { pause } from '../../base/time/clock.js'
import type { MemberChange } from '../../consensus/driver/index.js'
import type { StoreContext } from '../context.js'
import type { MemberLimits } from './member-rules.js'

/** How often the leader checks whether the members have responded. */
export const responsePollMs = 10

interface Parts extends Pick<StoreContext, 'node' | 'clock'> {
  readonly electionTimeoutMs: number
  readonly limits: Pick<MemberLimits, 'strict'>
}

/**
 * Resolves once a quorum of the voters that `changes` would leave has responded to a new heartbeat.
 * @throws MetastoreError `unhealthy-cluster` after an election timeout, or `not-leader`
 */
export async function requireLiveQuorum(
  { node, clock, electionTimeoutMs, limits }: Parts,
  changes: readonly MemberChange[],
  signal?: CancelSignal,
): Promise<void> {
  const isQuorum = quorumAfter(node.configuration.voters, node.configuration.learners, changes)
  if (!limits.strict || isQuorum === undefined) return
  const { nodeId, term } = node.status()
  const earlierRound = node.followers[0]?.sentRound ?? 0
  const deadlineMs = clock.nowMs() + electionTimeoutMs
  while (true) {
    const isLast = clock.nowMs() >= deadlineMs
    // Each read sends a numbered heartbeat to every member.
    await node.readIndex({ signal })
    const now = node.status()
    if (now.state !== 'leader' || now.term !== term) throw new MetastoreError('not-leader')
    const live = node.followers.filter(({ confirmedRound }) => confirmedRound > earlierRound)
    if (isQuorum([nodeId, ...live.map(({ id }) => id)])) return
    if (isLast) throw new MetastoreError('unhealthy-cluster')
    await pause(clock, responsePollMs, signal)
  }
}

/** Returns undefined if there is nothing to check. */
function quorumAfter(
  voters: readonly bigint[],
  learners: readonly bigint[],
  changes: readonly MemberChange[],
): ((live: readonly bigint[]) => boolean) | undefined {
  const idsOf = (kind: MemberChange['kind']) =>
    changes.filter((each) => each.kind === kind).map(({ id }) => id)
  const kept = voters.filter((id) => !idsOf('remove').includes(id))
  const added = idsOf('add-voter').filter((id) => !voters.includes(id))
  const removes = kept.length < voters.length
  if (!removes && added.length === 0) return undefined
  // As in etcd, a second voter may be added, although it cannot start before that.
  if (voters.length === 1 && added.some((id) => !learners.includes(id))) return undefined
  // A replacement also needs a majority of the old voters, without the one that it removes.
  const counted = removes ? kept : [...kept, ...added]
  return (live) =>
    isMajority(counted.filter((id) => live.includes(id)).length, kept.length + added.length)
}
