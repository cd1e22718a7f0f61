// Restores and migrations. One member, the loader, loads the data and the others join it, so no two copies have to agree.

import { type Abandonment, newFlagsOf, newUrlOf } from '../../archive/format/index.js'
import { isS3Url } from '../../archive/target/index.js'
import { invariant, type MetastoreError } from '../../base/errors/errors.js'
import { majorityOf } from '../../base/majority.js'
import { type Addressed, isListedAs, listsAny } from '../../base/network/peer-address.js'
import { hintFor } from '../../domain/problems/kinds.js'
import { advise } from '../../domain/remedies/advise.js'
import { SeedOffer } from '../../wire/index.js'
import type { ClusterMember, MemberIdentity } from '../data-directory/member-identity.js'
import {
  lookalikeError,
  otherClusterError,
  restoreError,
  startError,
  withManualRestore,
} from '../errors.js'
import { problemWithEtcdOffers } from '../etcd/etcd-offers.js'
import { recoverCommand } from '../recover-command.js'
import { type ArchiveFacts, type DiskFacts, identityFromFlags, type StartFacts } from './facts.js'
import {
  factsOf,
  findArchivedSelf,
  findLookalike,
  listedPeers,
  peersToAsk,
  startedVotersOf,
} from './find-members.js'
import { reject, type StartPlan, type Wait } from './start-plan.js'

const newMemberGraceMs = 60_000

export function keyErrorOf(archive: ArchiveFacts): MetastoreError | undefined {
  return 'error' in archive && archive.error.code === 'backup-key' ? archive.error : undefined
}

/** The backup may hold the cluster's data, or list members that still run. */
export function awaitKey({ message }: MetastoreError): Wait {
  const reason = "cannot open the backup with this member's keys; retrying"
  return { kind: 'wait', reason, missing: [message], hint: hintFor('backup-key') }
}

/** Damaged data may still be newer than the archive. */
export function mayRestore({ flags, disk, archive, recovery }: StartFacts): boolean {
  const isEmpty = disk.kind === 'empty' || disk.kind === 'lost'
  const applies = flags.dataDirectory !== undefined && recovery?.kind !== 'join'
  return flags.restoreIfEmpty && applies && isEmpty && archive.kind !== 'none'
}

/** What this member could load. Undefined while it cannot tell. */
export function ownOffer(facts: StartFacts): SeedOffer | undefined {
  const { flags, disk, archive } = facts
  if (disk.kind === 'etcd') return disk.offer
  // Any offer would pass for that of the archive's voter at this address.
  if (findLookalike(facts) !== undefined) return undefined
  if (archive.kind === 'empty') return SeedOffer.create()
  if (archive.kind === 'restorable') return SeedOffer.create({ appliedIndex: archive.revision })
  // Unlike a bucket, a directory may be this member's own, and hold more than the others see.
  if (keyErrorOf(archive) && !isS3Url(flags.backups?.directory ?? '')) return undefined
  return archive.kind === 'unusable' ? SeedOffer.create({ appliedIndex: 1 }) : undefined
}

/** The archive's latest voters come back under their own IDs, once all of them are known to be empty. */
export function planRestore(facts: StartFacts): StartPlan {
  const { flags, archive } = facts
  if (archive.kind === 'unreachable') {
    const reason = 'cannot reach the backup to restore; retrying'
    // The error has the real path, which `status` must not show.
    const hint = isS3Url(flags.backups?.directory ?? '')
      ? 'check --backup-directory and its credentials'
      : "check --backup-directory and its permissions. If it is missing, mount it or, for a new backup, run as the member's user: mkdir -p BACKUP_DIRECTORY"
    return { kind: 'wait', reason, missing: [archive.error.message], hint }
  }
  const lookalike = findLookalike(facts)
  if (lookalike !== undefined) return reject(restoreError(lookalikeError(flags, lookalike)))
  const voters = startedVotersOf(archive.members)
  const members = membersToRestore(facts, voters)
  const self = findArchivedSelf(flags, members)
  if (archive.kind !== 'restorable' || self === undefined) {
    const cause = 'error' in archive ? archive.error : otherClusterError(flags, voters)
    const error = restoreError(withManualRestore(cause, flags))
    // A peer may return with its data, or see more of the archive and load it.
    const seesNoMore = (offer: SeedOffer | undefined) =>
      (offer?.appliedIndex ?? 0) <= (ownOffer(facts)?.appliedIndex ?? 0)
    const missing = [...new Set(unlessOffering(facts, peersToAsk(facts), seesNoMore))]
    return missing.length > 0
      ? awaitAll('loading the backup', missing, error.message)
      : reject(error)
  }
  if (archive.abandoned !== undefined) return awaitNewUrl(facts, archive.abandoned)
  const isIncluded = (voter: ClusterMember) => members.includes(voter) || listsAny([voter], members)
  invariant(voters.every(isIncluded), "a restore includes each of the archive's voters")
  const others = members.filter((each) => each !== self)
  // An offer with a membership ID is for etcd's files, which may be newer than the archive. It blocks the restore.
  const missing = unlessOffering(facts, others, (offer) => !offer?.membershipId)
  if (missing.length > 0) {
    const hint = `${startThem}.\n${advise('recover-if-others-gone', { command: recoverCommand(flags) })}`
    return awaitAll('loading the backup', missing, hint)
  }
  const identity = {
    engine: flags.engine,
    name: flags.name,
    clusterId: archive.clusterId,
    memberId: self.id,
    initialMembers: members.map(({ id, name, peerUrls }) => ({ id, name, peerUrls })),
  }
  // The members' lists can differ, so only a voter loads.
  const loaders = members.filter(({ id }) => voters.some((voter) => voter.id === id))
  const wait = awaitLoader(facts, { ...identity, initialMembers: loaders }, 'the backup')
  if (wait !== undefined) return { ...wait, closesClientPorts: true }
  return { kind: 'restore', reason: "all of the backup's voters are empty", identity }
}

/** The member still offers the archive's revision, so that no peer loads less. */
function awaitNewUrl({ flags }: StartFacts, moved: Abandonment): Wait {
  const hint = [
    advise('restart-with-moved-backup', { flags: newFlagsOf(moved) }),
    advise('restore-abandoned-backup', { command: recoverCommand(flags) }),
  ].join('\n')
  const missing = [`the cluster has moved its backup to ${newUrlOf(moved)}`]
  return {
    kind: 'wait',
    reason: 'the backup is abandoned, and may lack later writes',
    missing,
    hint,
  }
}

/**
 * A new list that includes every voter enlarges the cluster, or changes its scheme. Its other members
 * may also have been removed since it was written, so they have only a limited time to appear,
 * unless they could be a running quorum that the archive has missed.
 */
function membersToRestore(
  facts: StartFacts,
  voters: readonly ClusterMember[],
): readonly ClusterMember[] {
  const { flags, archive, waitedMs } = facts
  const { clusterId, initialMembers } = identityFromFlags(flags)
  if (archive.kind !== 'restorable' || archive.clusterId === clusterId) return voters
  const listed = initialMembers.map((member) => ({
    ...member,
    id: voters.find((voter) => isListedAs(voter, member))?.id ?? member.id,
  }))
  // --replace overrides the configured state.
  const mayBeNew = flags.initialClusterState === 'new' || flags.replacedMember !== ''
  const isComplete = mayBeNew && voters.every((each) => listsAny([each], listed))
  const areAllEmpty = unlessOffering(facts, listedPeers(flags), () => true).length === 0
  const isAwaited =
    waitedMs < newMemberGraceMs || listed.length - voters.length >= majorityOf(listed.length)
  return isComplete && (areAllEmpty || isAwaited) ? listed : voters
}

export function planMigration(
  facts: StartFacts,
  { identity, offer }: Extract<DiskFacts, { kind: 'etcd' }>,
): StartPlan {
  const { clusterId, memberId, initialMembers } = identity
  for (const peer of facts.peers.values()) {
    // A cluster that started from less, such as an empty one, lacks some of etcd's data.
    if (peer.kind !== 'data' || peer.restoredRevision < offer.revision) continue
    const reason = `${peer.url} has loaded etcd's data`
    if (peer.clusterId === clusterId) return { kind: 'join', reason, identity }
  }
  const missing = unlessOffering(
    facts,
    initialMembers.filter(({ id }) => id !== memberId),
    (theirs, theirId) => Boolean(theirs?.membershipId) && theirId === clusterId,
  )
  if (missing.length > 0) return awaitAll("loading etcd's data", missing)
  const offers = offersOf(facts, identity)
  const problem = problemWithEtcdOffers(offers, initialMembers)
  if (problem !== undefined) {
    return reject(startError(facts.flags, 'data-directory-unusable', `cannot migrate: ${problem}`))
  }
  const term = Math.max(1, ...[...offers.values()].map((each) => each.term))
  const reason = "this member has the most advanced copy of etcd's data"
  return awaitLoader(facts, identity, "etcd's data") ?? { kind: 'migrate', reason, identity, term }
}

const startThem = 'start them with the same flags; one of them may still have newer data'

/** An unreachable member may hold the only copy, so this wait has no limit. */
export function awaitAll(step: string, missing: readonly string[], hint = startThem): Wait {
  return { kind: 'wait', reason: `waiting for all members before ${step}`, missing, hint }
}

/** Describes each of `members`, unless it is empty and its offer fits. */
export function unlessOffering(
  facts: StartFacts,
  members: readonly Addressed[],
  fits: (offer: SeedOffer | undefined, clusterId: bigint) => boolean,
): string[] {
  return members.flatMap((member) => {
    const peer = factsOf(facts, member) ?? { kind: 'silent', problem: 'has not responded yet' }
    if (peer.kind === 'empty' && fits(peer.offer, peer.clusterId)) return []
    const other = 'starts from other data; check its --data-dir and --backup-directory'
    return `${member.name}: ${'problem' in peer ? peer.problem : other}`
  })
}

function offersOf(facts: StartFacts, identity: MemberIdentity): Map<bigint, SeedOffer> {
  const offers = new Map<bigint, SeedOffer>()
  for (const member of identity.initialMembers) {
    const peer = factsOf(facts, member)
    const theirs = peer?.kind === 'empty' ? peer.offer : undefined
    const offer = member.id === identity.memberId ? ownOffer(facts) : theirs
    if (offer !== undefined) offers.set(member.id, offer)
  }
  return offers
}

/** The most advanced offer is loaded, or among equals that of the lowest ID. Undefined if it is this member's. */
function awaitLoader(
  facts: StartFacts,
  identity: MemberIdentity,
  source: string,
): Wait | undefined {
  const [loaderId] = [...offersOf(facts, identity)]
    .sort(([id, a], [otherId, b]) => b.appliedIndex - a.appliedIndex || Number(id - otherId))
    .map(([id]) => id)
  if (loaderId === identity.memberId) return undefined
  const missing = identity.initialMembers.flatMap(({ id, name }) => (id === loaderId ? name : []))
  return { kind: 'wait', reason: `another member is loading ${source}`, missing }
}
