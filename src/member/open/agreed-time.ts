import { silentLogger } from '../../base/logging/logger.js'
import type { AgreedTime } from '../../base/time/clock.js'
import { ClusterTime } from '../../store/cluster-time.js'
import type { MemberStoreOptions } from './open-store.js'

/** Dates records and backups by the rule for revisions, but never by a test's manual clock. */
export function openAgreedTime({ environment, identity, peers }: MemberStoreOptions): AgreedTime {
  const { clock } = environment
  let known: { readonly members: object; readonly voters: bigint[] } | undefined
  const time = new ClusterTime({
    clock,
    wallClocks: { ownMs: clock.dateMs, peerMs: (id, signal) => peers.requests.dateOf(id, signal) },
    // The store reports a wrong clock.
    logger: silentLogger,
    memberId: identity.memberId,
    voters() {
      const members = peers.recordedMembers
      if (known?.members !== members)
        known = { members, voters: members.flatMap(({ id, isLearner }) => (isLearner ? [] : id)) }
      return known.voters
    },
  })
  return { readClocks: () => time.ready(), dateMs: () => time.nowMs() || clock.dateMs() }
}
