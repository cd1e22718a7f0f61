// The first start after `metastore recover`, once ../../extras/recovery/recover/resume.ts has let it proceed.

import { isAt } from '../../base/network/peer-address.js'
import { advertisedPeerUrls } from '../configuration/index.js'
import { isUnstartedSeed, type JoinRecord } from '../data-directory/recovery-record.js'
import { RecoveryChanged, recoverAgainError } from '../errors.js'
import { canServe, type StartFacts } from './facts.js'
import { haveAllResponded } from './find-members.js'
import { awaitResponses, reject, type StartPlan } from './start-plan.js'

/** Returns undefined unless the recovery record decides how the member starts. */
export function planRecovered(facts: StartFacts): StartPlan | undefined {
  const { recovery, disk, flags } = facts
  if (recovery?.kind === 'join') return disk.kind === 'data' ? undefined : planJoin(facts, recovery)
  if (!isUnstartedSeed(recovery)) return undefined
  return 'identity' in disk &&
    disk.kind !== 'damaged' &&
    disk.identity.memberId === recovery.memberId
    ? {
        kind: 'force',
        reason: 'the recovery chose this member as the seed',
        identity: disk.identity,
      }
    : reject(
        recoverAgainError(flags, 'the data that was chosen for the recovery is gone or corrupt'),
      )
}

/** Never creates or restores a cluster, however long the chosen one is down. */
function planJoin(facts: StartFacts, { clusterId }: JoinRecord): StartPlan {
  const { name, engine } = facts.flags
  const peers = [...facts.peers.values()]
    .filter((peer) => peer.kind === 'data')
    .filter((peer) => peer.clusterId === clusterId && canServe(peer))
    .sort((a, b) => b.appliedIndex - a.appliedIndex)
  const [best] = peers
  if (best === undefined) {
    const isGone = haveAllResponded(facts) && facts.waitedMs >= 2 * facts.flags.electionTimeoutMs
    return isGone ? reject(new RecoveryChanged()) : awaitResponses
  }
  const { members, initialMembers, aliasId, url } = best
  const peerUrls = advertisedPeerUrls(facts.flags)
  const reason = `the recovery chose the cluster at ${url}`
  const added = members.find(
    (each) => each.name === '' && (isAt(each, peerUrls) || each.id === aliasId),
  )
  if (
    added &&
    !peers.some((peer) => peer.members.some(({ id, hasRun }) => id === added.id && hasRun))
  ) {
    return {
      kind: 'join',
      reason,
      members,
      identity: { name, engine, clusterId, memberId: added.id, initialMembers },
    }
  }
  return {
    kind: 'replace',
    reason,
    peers,
    replaces: name,
    peerUrls,
    silentMs: 0,
    mayBeRemoved: true,
  }
}
