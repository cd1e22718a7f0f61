// The first start after `metastore recover`.

import { isAt } from '../../archive/format/index.js'
import type { PeerRecovery } from '../../wire/index.js'
import { advertisedPeerUrls } from '../configuration/index.js'
import type { MemberIdentity } from '../data-directory/member-identity.js'
import {
  isUnstartedSeed,
  type JoinRecord,
  type SeedRecord,
} from '../data-directory/recovery-record.js'
import { startError } from '../errors.js'
import { recoverCommand } from '../recover-command.js'
import { canServe, type PeerWithData, type StartFacts } from './facts.js'
import { haveAllResponded, listedPeers } from './find-members.js'
import { keyErrorOf } from './plan-seeding.js'
import { awaitResponses, type Rejection, reject, type StartPlan, type Wait } from './start-plan.js'

/** Returns undefined unless the recovery record decides how the member starts. */
export function planRecovered(facts: StartFacts): StartPlan | undefined {
  const { recovery, disk } = facts
  if (recovery === undefined) return undefined
  if (!recovery.isReady) return recoverAgain(facts, 'a recovery was interrupted')
  if (recovery.kind === 'join') return disk.kind === 'data' ? undefined : planJoin(facts, recovery)
  if (!isUnstartedSeed(recovery)) return undefined
  const hasData =
    'identity' in disk && disk.kind !== 'damaged' && disk.identity.memberId === recovery.memberId
  return hasData
    ? planSeed(facts, recovery, disk.identity)
    : recoverAgain(facts, 'the data that was chosen for the recovery is gone or corrupt')
}

/** Anything may have happened since `recover` looked, so a seed looks again before it serves. */
function planSeed(facts: StartFacts, seed: SeedRecord, identity: MemberIdentity): StartPlan {
  const { flags, archive, peers } = facts
  const related = [...peers.values()]
    .filter((peer) => peer.kind === 'data')
    .filter(
      ({ clusterId, url }) =>
        clusterId === seed.clusterId || listedPeers(flags).some((each) => isAt(each, [url])),
    )
  const serving = related.find(({ isServing }) => isServing)
  if (serving !== undefined) {
    return mayRejoin(facts, seed, serving)
      ? {
          kind: 'restart',
          reason: `${serving.url} has a quorum again, so the recovery is canceled`,
          identity,
        }
      : recoverAgain(facts, `a cluster is already serving at ${serving.url}`)
  }
  const holdsClaim = archive.claimId === seed.id
  const obstacles = related
    .filter(canServe)
    .map(({ url }) => `${url}: runs an earlier release, and may be serving`)
  for (const [url, peer] of peers) {
    // This member may also be reachable at a former member's URL.
    if (peer.kind !== 'silent' || peer.seed?.id === seed.id) continue
    if (peer.seed && !seed.isClaimed && precedes(peer.seed, seed)) {
      return recoverAgain(facts, `the member at ${url} is recovering the cluster too`)
    }
    obstacles.push(peer.problem)
  }
  // Of seeds that start together, the best should continue, and not the fastest.
  const isEarly = seed.stage === 'prepared' && facts.waitedMs < flags.electionTimeoutMs
  if (!haveAllResponded(facts) || isEarly) return awaitResponses
  if (archive.claimId && !holdsClaim)
    return recoverAgain(facts, 'another member has been chosen to recover the cluster')
  if (seed.isClaimed && !holdsClaim && flags.backups?.continuous) {
    if (archive.claimId === '')
      return recoverAgain(facts, 'the backup has changed since this recovery was prepared')
    const problem = 'error' in archive ? archive.error.message : 'the backup has not responded yet'
    return awaitProof(
      [problem],
      `${keyErrorOf(archive) ? 'correct --backup-key-file' : 'make the backup reachable'}.\nTo continue without it, stop this member, and before you start it, run: ${recoverCommand(flags)} --from local`,
    )
  }
  if (obstacles.length > 0) return awaitProof(obstacles, 'stop those members if this persists')
  return { kind: 'force', reason: 'the recovery chose this member as the seed', identity }
}

/** Whether the other members were merely stopped, and this one's data is still theirs. */
function mayRejoin({ disk }: StartFacts, seed: SeedRecord, peer: PeerWithData): boolean {
  const isUntouched = disk.kind === 'data' && seed.source === 'local' && seed.stage === 'prepared'
  return (
    isUntouched &&
    peer.clusterId === seed.clusterId &&
    peer.members.some(({ id }) => id === seed.memberId)
  )
}

/** Of two seeds, the one with the longer history continues. */
function precedes(other: PeerRecovery, { position, id }: SeedRecord): boolean {
  const lead =
    other.term - position.term ||
    other.lastIndex - position.index ||
    other.revision - position.revision
  return lead === 0 ? other.id < id : lead > 0
}

function awaitProof(missing: readonly string[], hint: string): Wait {
  return {
    kind: 'wait',
    reason: 'checking that no other member has recovered the cluster',
    missing,
    hint,
  }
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
    const missing = [...facts.peers].map(([url, peer]) =>
      'problem' in peer ? peer.problem : `${url}: does not serve that cluster`,
    )
    const hint = `start the member that was recovered first.\nIf it is lost, stop this one, and run: ${recoverCommand(facts.flags)}`
    return { kind: 'wait', reason: 'waiting for the recovered cluster', missing, hint }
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

function recoverAgain({ flags }: StartFacts, problem: string): Rejection {
  return reject(
    startError(
      flags,
      'data-directory-unusable',
      `${problem}\n1. Run: ${recoverCommand(flags)}\n2. Start the member.`,
    ),
  )
}
