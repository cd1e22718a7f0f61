import type { ArchivedMember } from '../../archive/format/index.js'
import { majorityOf } from '../../base/majority.js'
import { isAt } from '../../base/network/peer-address.js'
import { type Problem, problem } from '../../domain/problems/kinds.js'
import type { MemberConfiguration } from '../configuration/index.js'
import type { ArchiveFacts, PeerFacts, StartFacts } from './facts.js'
import { peersToAsk, startedVotersOf } from './find-members.js'
import { mayRestore } from './plan-loading.js'
import { planStart } from './plan-start.js'

/** Asks the planner what this member would do if it lost its data, alone or with all others. */
export function listProblems(
  flags: MemberConfiguration,
  members: readonly ArchivedMember[],
  clusterId: bigint,
): Problem[] {
  if (flags.discovery !== undefined) return []
  const voters = startedVotersOf(members)
  const report = (outcome: string) => [
    problem('initial-cluster-outdated', `without its data, member ${flags.name} ${outcome}`),
  ]
  if (flags.restoreIfEmpty && flags.backups?.continuous) {
    const facts = afterLoss(flags, { kind: 'restorable', members, clusterId, revision: 1 })
    const isNeeded = mayRestore(facts) && voters.some(({ name }) => name === flags.name)
    return isNeeded && planStart(facts).kind !== 'restore' ? report('would not restore') : []
  }
  if (voters.length < 2) return []
  // Without --restore-if-empty, a member does not wait for an unreachable archive.
  const facts = afterLoss(flags, { kind: 'none', members: [] })
  if (
    planStart(facts).kind === 'create' &&
    majorityOf(flags.initialCluster.length) < majorityOf(voters.length)
  ) {
    return report('could start a second cluster')
  }
  const asked = [...facts.peers.keys()]
  const isCutOff =
    flags.autoReplace && !flags.backups?.continuous && !members.some((each) => isAt(each, asked))
  return isCutOff ? report('would not find its cluster') : []
}

/** The archive's members are empty too, and leave the restore to this one. No other peer ever responds. */
function afterLoss(flags: MemberConfiguration, archive: ArchiveFacts): StartFacts {
  const peers = new Map<string, PeerFacts>()
  const waitedMs = Number.POSITIVE_INFINITY
  const facts: StartFacts = {
    flags,
    disk: { kind: 'empty' },
    lostIds: [],
    peers,
    archive,
    waitedMs,
  }
  for (const url of peersToAsk(facts).flatMap(({ peerUrls }) => peerUrls)) {
    const isMember = archive.members.some((each) => isAt(each, [url]))
    if (isMember) peers.set(url, { kind: 'empty', clusterId: 0n, offer: undefined })
    else peers.set(url, { kind: 'unreachable', problem: '' })
  }
  return facts
}
