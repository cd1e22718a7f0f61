// Which members a new recovery waits for. It is pure.

import type { ArchivedMember, AwaitedMembers, History } from '../../../archive/format/index.js'
import { isAt } from '../../../base/network/peer-address.js'
import { isAmong } from '../ancestry/admission.js'
import { absentMembers, votersOf, withReturned } from '../ancestry/awaited.js'
import type { Machine } from '../ancestry/offers.js'
import { type RecoveryFacts, runningPeers } from './facts.js'

interface Voters {
  readonly voters: number
  readonly members: readonly Machine[]
}

interface Listing {
  readonly members: readonly ArchivedMember[]
  readonly history?: History | undefined
}

/** The configuration counts only if nothing is recorded, because `--initial-cluster` goes out of date. */
export function awaitedBy(facts: RecoveryFacts, forkId: string): AwaitedMembers {
  const { prepared } = facts
  // An earlier run may have moved or rewritten the data that listed them.
  const earlier = prepared?.kind === 'seed' ? prepared.ancestry.at(-1)?.awaited : undefined
  const recorded = recordedVoters(facts)
  const { voters, members } = recorded
    ? withNewMachines(facts, recorded)
    : (earlier ?? configuredVoters(facts))
  return {
    voters,
    members: members.map(({ name, peerUrls }, at) => ({
      id: BigInt(`0x${forkId}`) ^ BigInt(at + 1),
      name,
      peerUrls,
    })),
  }
}

/** Whether the recovered cluster is complete with its seed. */
export function isSoleMember(facts: RecoveryFacts): boolean {
  const { voters, members } = awaitedBy(facts, '0')
  return voters < 2 && members.length < 2
}

/** A seed that was no member has been configured for this recovery, so its list is up to date. */
function withNewMachines(facts: RecoveryFacts, recorded: Voters): Voters {
  if (isAmong(recorded.members, facts)) return recorded
  const { initialCluster = [] } = facts
  const added = initialCluster.filter((each) => !isAmong([...recorded.members, facts], each))
  return {
    voters: Math.max(recorded.voters, initialCluster.length),
    members: [...recorded.members, ...added],
  }
}

/** The voters of the latest copy, and those that its own recovery was still waiting for. */
function recordedVoters(facts: RecoveryFacts): Voters | undefined {
  const { local, backup } = facts
  const listings: Listing[] = [
    ...(local.kind === 'data' && !local.isForced ? [local] : []),
    ...runningPeers(facts),
    ...(backup ? [backup] : []),
  ]
  const [latest] = listings.filter(({ members }) => members.length > 0).sort(latestFirst)
  if (latest === undefined) return undefined
  // The backup can list a member once for each timeline.
  const byName = votersOf(latest.members).map((each) => [each.name || each.id, each] as const)
  const voters = [...new Map(byName).values()]
  const last = latest.history?.ancestry?.at(-1)
  const fork = last && withReturned(last, voters)
  return {
    voters: Math.max(voters.length, fork?.awaited?.voters ?? 0),
    members: [...voters, ...(fork ? absentMembers(fork) : [])],
  }
}

function latestFirst({ history: a }: Listing, { history: b }: Listing): number {
  if (a === undefined || b === undefined) return Number(a === undefined) - Number(b === undefined)
  const forkedMs = ({ ancestry }: History) => ancestry?.at(-1)?.dateMs ?? 0
  return forkedMs(b) - forkedMs(a) || b.end.term - a.end.term || b.end.index - a.end.index
}

/** A named source that does not list this member is another cluster's, as in a rehearsal. */
function configuredVoters({ name, peerUrls, named, initialCluster = [] }: RecoveryFacts): Voters {
  const listed = votersOf(named?.members ?? [])
  const isOwn = listed.some((each) => each.name === name && isAt(each, peerUrls))
  // A backup has the latest list, but a snapshot may be from before the cluster grew.
  const isLatest = named?.kind === 'backup' || listed.length > initialCluster.length
  const members = isOwn && isLatest ? listed : initialCluster
  return { voters: members.length, members }
}
