// Which timeline of its own backup a member restores. A start, a rehearsal and `recover` all ask here.

import {
  type ArchivedMember,
  type Catalogue,
  contests,
  inParallel,
  latestTimelines,
  latestTimelinesOf,
  type Plan,
  pendingSuccessor,
  planRestore,
  readLatestMembers,
  succeeds,
  type Timeline,
  unforkedId,
} from '../../archive/format/index.js'
import type { Target } from '../../archive/target/index.js'
import { toHexId } from '../../base/ids.js'
import { isAt } from '../../base/network/peer-address.js'
import type { MemberConfiguration } from '../../member/configuration/index.js'
import { identityFromFlags } from '../../member/decide/facts.js'
import { findSelf } from '../../member/decide/find-members.js'

export interface Candidate extends Timeline {
  readonly members: readonly ArchivedMember[]
}

/** Returns the timelines that this member could restore: normally just the current one. */
export async function findCandidates(
  flags: MemberConfiguration,
  target: Target,
  catalogue: Catalogue,
  signal: AbortSignal | undefined,
): Promise<Candidate[]> {
  // A successor can change its members before it has a base, and they may still be running.
  const withMembers = (timelines: readonly Timeline[]) =>
    inParallel(timelines, signal, async (each, signal) => {
      const successor = pendingSuccessor(catalogue, each)
      const newer = successor && (await readLatestMembers(target, successor, signal))
      return { ...each, members: newer ?? (await readLatestMembers(target, each, signal)) ?? [] }
    })
  const mayBeOwn = ({ members }: Candidate) =>
    members.length === 0 || findSelf(flags, members) !== undefined
  const clusterId = toHexId(identityFromFlags(flags).clusterId)
  const latest = await withMembers(latestTimelinesOf(catalogue, clusterId))
  if (latest.every(mayBeOwn)) return latest
  const all = await withMembers(latestTimelines({ timelines: catalogue.timelines }))
  const [own, ...more] = all.filter(mayBeOwn)
  return own && more.length === 0 && isSeparate(own, latest, catalogue) ? [own] : latest
}

/** A cluster that shares the archive, but no member, with the others still gets its own data. */
function isSeparate(own: Candidate, latest: readonly Candidate[], { current }: Catalogue): boolean {
  const urls = own.members.flatMap(({ peerUrls }) => peerUrls)
  const mayHaveMoved = (other: Candidate) =>
    current?.timeline === undefined ? contests(other, own) : succeeds(other, unforkedId(own))
  return latest
    .filter(({ id }) => id !== own.id)
    .every((other) => !mayHaveMoved(other) && !other.members.some((each) => isAt(each, urls)))
}

/** @throws MetastoreError unless exactly one timeline can be restored */
export function planLatest(catalogue: Catalogue, candidates: readonly Candidate[]): Plan {
  const chosenId = candidates.length === 1 ? candidates[0]?.id : undefined
  return planRestore(catalogue, { kind: 'latest' }, chosenId)
}
