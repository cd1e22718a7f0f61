// Which members a recovered cluster still waits for. It is pure.

import type {
  Ancestry,
  ArchivedMember,
  AwaitedMember,
  Fork,
  Offer,
} from '../../../archive/format/index.js'
import { isAt } from '../../../base/network/peer-address.js'
import { isReadmitted, type MemberInfo } from '../../../store/index.js'
import { covers } from './compare.js'

export function votersOf(members: readonly ArchivedMember[]): ArchivedMember[] {
  return members.filter(({ isLearner }) => !isLearner)
}

/** The members that keep the recovery from being complete. */
export function absentMembers({ awaited }: Fork): AwaitedMember[] {
  return awaited?.voters ? awaited.members.filter(isAbsent) : []
}

/** The members whose machines have writes that the recovered cluster lacks. */
export function strandedMembers({ awaited }: Fork): AwaitedMember[] {
  return awaited?.members.filter(({ strandedRevision }) => strandedRevision !== undefined) ?? []
}

export function mayGetReports({ awaited }: Fork): boolean {
  return awaited?.members.some(({ isClosed }) => !isClosed) === true
}

function isAbsent({ successorId, isClosed }: AwaitedMember): boolean {
  return successorId === undefined && !isClosed
}

/** Notes who has returned, and whether that completes the recovery. Neither is ever undone. */
export function withReturned(fork: Fork, current: readonly ArchivedMember[]): Fork {
  const { awaited } = fork
  if (awaited === undefined) return fork
  const voters = votersOf(current)
  const matched = awaited.members.map((each) => ({ ...each }))
  // One voter stands for one member, even if it has the name of one and the address of another.
  for (const { id, name, peerUrls } of voters) {
    if (matched.some(({ successorId }) => successorId === id)) continue
    const absent = matched.filter(isAbsent)
    const former =
      absent.find((each) => each.name === name) ?? absent.find((each) => isAt(each, peerUrls))
    if (former !== undefined) former.successorId = id
  }
  const members = matched.map((each) => {
    if (!voters.some((voter) => isAt(voter, each.peerUrls))) return each
    return isAbsent(each) ? { ...each, strandedRevision: undefined } : closed(each)
  })
  const isComplete = voters.length >= awaited.voters || !members.some(isAbsent)
  return { ...fork, awaited: { voters: isComplete ? 0 : awaited.voters, members } }
}

/** Notes the operator's removal of a member, or of one that the recovery waits for. */
export function withRemoved(fork: Fork, current: readonly MemberInfo[], id: bigint): Fork {
  const member = current.find((each) => each.id === id)
  if (member === undefined) return withDismissed(fork, id)
  const noted = withReturned(fork, current)
  // One that is removed before its promotion must not stay awaited, or it could join again.
  const former = absentMembers(noted).find((each) => standsFor(member, each))
  return former ? withDismissed(noted, former.id) : noted
}

/** The learner that has joined unattended because the recovery waited for the member with this ID. */
export function returningLearner(
  { awaited }: Fork,
  current: readonly MemberInfo[],
  id: bigint,
): MemberInfo | undefined {
  const former = awaited?.members.find((each) => each.id === id && each.successorId === undefined)
  return former && current.find((each) => isReadmitted(each) && standsFor(each, former))
}

/** A learner has no name until it has caught up. One from `member add` may be any machine. */
function standsFor(member: MemberInfo, former: AwaitedMember): boolean {
  if (member.name !== '') return member.name === former.name
  return isReadmitted(member) && isAt(former, member.peerUrls)
}

/** Records the operator's confirmation that the cluster goes on without a member and its writes. */
export function withDismissed(fork: Fork, id: bigint): Fork {
  return withChanged(fork, id, closed)
}

/**
 * Notes that an awaited member's machine has writes that the history of `fork` lacks. Returns `fork` itself
 * for any other offer.
 */
export function withReport(
  fork: Fork,
  ancestry: Ancestry,
  { name, peerUrls, history }: Offer,
): Fork {
  if (history === undefined || history.ancestry?.some(({ id }) => id === fork.id)) return fork
  const members = fork.awaited?.members ?? []
  const member =
    members.find((each) => each.name === name) ?? members.find((each) => isAt(each, peerUrls))
  if (member === undefined || member.isClosed) return fork
  if (covers({ ...fork.parent, ancestry }, history)) return fork
  const strandedRevision = member.strandedRevision ?? history.end.revision
  return withChanged(fork, member.id, (each) => ({ ...each, strandedRevision }))
}

function closed(member: AwaitedMember): AwaitedMember {
  return { ...member, isClosed: true, strandedRevision: undefined }
}

function withChanged(
  fork: Fork,
  id: bigint,
  change: (member: AwaitedMember) => AwaitedMember,
): Fork {
  const { awaited } = fork
  if (awaited === undefined) return fork
  const members = awaited.members.map((each) => (each.id === id ? change(each) : each))
  return { ...fork, awaited: { ...awaited, members } }
}
