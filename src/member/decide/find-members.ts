// Which listed member is this one, and which peers belong to its cluster.

import type { ArchivedMember } from '../../archive/format/index.js'
import { initialMemberId } from '../../base/ids.js'
import { type Addressed, isAt, isLookalike } from '../../base/network/peer-address.js'
import type { MemberConfiguration } from '../configuration/index.js'
import { advertisedPeerUrls } from '../configuration/index.js'
import type { ClusterMember } from '../data-directory/member-identity.js'
import type { JoinRecord } from '../data-directory/recovery-record.js'
import type { PeerFacts, PeerWithData, StartFacts } from './facts.js'

/**
 * A member is known by its address, because many clusters share names. After a move, some of its flags
 * have the old address, which may be another member's by now, so a match with its name comes first.
 */
export function findSelf<Member extends ClusterMember>(
  flags: MemberConfiguration,
  members: readonly Member[],
): Member | undefined {
  const { initialAdvertisePeerUrls: initial, givenPeerUrls, listenPeerUrls = [] } = flags
  const initialId = initialMemberId(initial, flags.initialClusterToken)
  const urls = [...initial, ...givenPeerUrls, ...listenPeerUrls.map(({ text }) => text)]
  return (
    members.find(
      (each) => each.name === flags.name && (each.id === initialId || isAt(each, urls)),
    ) ?? members.find((each) => isAt(each, initial))
  )
}

/** This member's entry in a backup. Unlike a peer that responds, that may come from any machine. */
export function findArchivedSelf<Member extends ClusterMember>(
  flags: MemberConfiguration,
  members: readonly Member[],
): Member | undefined {
  return findSelf(
    flags,
    members.filter((each) => !isLookalike(each, initialSelf(flags))),
  )
}

/** The archive's voter that has this member's local address and another name, unless this member is listed too. */
export function findLookalike({ flags, archive }: StartFacts): ArchivedMember | undefined {
  if (findArchivedSelf(flags, archive.members) !== undefined) return undefined
  return startedVotersOf(archive.members).find((each) => isLookalike(each, initialSelf(flags)))
}

function initialSelf({ name, initialAdvertisePeerUrls }: MemberConfiguration): Addressed {
  return { name, peerUrls: initialAdvertisePeerUrls }
}

/** This member, and those of `--initial-cluster`. */
export function configuredMembers(flags: MemberConfiguration): Addressed[] {
  return [{ name: flags.name, peerUrls: advertisedPeerUrls(flags) }, ...flags.initialCluster]
}

/** This member's entry in a peer's member list. */
export function selfAt(
  { flags, disk }: StartFacts,
  { members, aliasId }: PeerWithData,
): PeerWithData['members'][number] | undefined {
  const formerId = disk.kind === 'damaged' ? disk.identity.memberId : undefined
  return findSelf(flags, members) ?? members.find(({ id }) => id === formerId || id === aliasId)
}

/**
 * The peers with data, best informed first. An outdated list can name an address that another cluster has
 * taken over, which is ignored if the archive tells the two apart.
 */
export function peersWithData(facts: StartFacts): PeerWithData[] {
  const { flags, archive } = facts
  const all = [...facts.peers.values()]
    .filter((peer) => peer.kind === 'data')
    .sort((a, b) => b.restoredRevision - a.restoredRevision || b.appliedIndex - a.appliedIndex)
  const listing = all.filter((peer) => selfAt(facts, peer) !== undefined)
  if (listing.length > 0) return listing
  // No peer lists this member. If it is about to restore, the archive identifies its cluster, and
  // peers of other clusters are ignored. Otherwise the archive may be another cluster's, so all count.
  if (archive.kind !== 'restorable' || !flags.restoreIfEmpty || flags.replacedMember) return all
  return all.filter(({ clusterId }) => clusterId === archive.clusterId)
}

export function listedPeers({ initialCluster, name }: MemberConfiguration): Addressed[] {
  return initialCluster.filter((member) => member.name !== name)
}

/** The listed members, and those of every member list that this member is in. */
export function peersToAsk(facts: StartFacts): Addressed[] {
  const { flags, disk, archive, recovery } = facts
  const isOther = (each: Addressed) =>
    each.peerUrls.length > 0 && !isAt(each, advertisedPeerUrls(flags))
  if (recovery?.kind === 'join') return membersToJoin(facts, recovery).filter(isOther)
  if (disk.kind === 'etcd') {
    return disk.identity.initialMembers.filter(({ id }) => id !== disk.identity.memberId)
  }
  const besides = (self: Addressed | undefined, members: readonly Addressed[]) =>
    self === undefined ? [] : members.filter((each) => !isAt(each, self.peerUrls))
  return [
    ...listedPeers(flags),
    ...besides(findArchivedSelf(flags, archive.members), archive.members),
    ...peersWithData(facts).flatMap((peer) => besides(selfAt(facts, peer), peer.members)),
  ]
}

/** Ignores the configured and archived member lists, which may name survivors of the replaced cluster. */
function membersToJoin({ peers }: StartFacts, { peerUrls, clusterId }: JoinRecord): Addressed[] {
  const reported = [...peers.values()].flatMap((peer) =>
    peer.kind === 'data' && peer.clusterId === clusterId && peer.isServing ? peer.members : [],
  )
  return [...peerUrls.map((url) => ({ name: url, peerUrls: [url] })), ...reported]
}

/** Undefined until one of the member's URLs has responded, or all have failed. */
export function factsOf({ peers }: StartFacts, { peerUrls }: Addressed): PeerFacts | undefined {
  const all = peerUrls.map((url) => peers.get(url))
  const reached = all.find((each) => each !== undefined && each.kind !== 'unreachable')
  if (reached !== undefined || all.includes(undefined)) return reached
  return all[0] ?? { kind: 'unreachable', problem: 'has no peer URL' }
}

export function haveAllResponded(facts: StartFacts): boolean {
  return peersToAsk(facts).every((member) => factsOf(facts, member) !== undefined)
}

/** A member without a name has never started. */
export function startedVotersOf(members: readonly ArchivedMember[]): ArchivedMember[] {
  return members.filter(({ isLearner, name }) => !isLearner && name !== '')
}
