import {
  type ArchivedMember,
  type Catalogue,
  contests,
  findAbandonment,
  inParallel,
  latestTimelines,
  latestTimelinesOf,
  pendingClaim,
  pendingSuccessor,
  planRestore,
  readLatestMembers,
  succeeds,
  type Timeline,
  unforkedId,
} from '../../archive/format/index.js'
import type { Target } from '../../archive/target/index.js'
import { quote } from '../../base/encoding/quoting.js'
import { MetastoreError, messageOf } from '../../base/errors/errors.js'
import { toHexId } from '../../base/ids.js'
import { isAt } from '../../base/network/peer-address.js'
import type { MemberConfiguration } from '../../member/configuration/index.js'
import { type FoundArchive, identityFromFlags } from '../../member/decide/facts.js'
import { findSelf } from '../../member/decide/find-members.js'
import type { Startup } from '../../member/startup.js'
import { readArchiveState } from './archive-state.js'

export async function readArchive(
  { configuration, environment: { disk } }: Startup,
  target: Target,
  signal: AbortSignal,
): Promise<FoundArchive> {
  const members: ArchivedMember[] = []
  try {
    const location = target.locate()
    const { catalogue, isUsed, unmounted } = await readArchiveState(target, disk, signal)
    const claim = pendingClaim(catalogue)
    if (claim === undefined && !isUsed && catalogue.snapshots.length === 0) {
      if (unmounted !== undefined) throw unmounted
      return { facts: { kind: 'empty', members } }
    }
    // Even an archive that cannot be restored can lead to a running member.
    const candidates = await findCandidates(configuration, target, catalogue, signal)
    members.push(...candidates.flatMap((each) => each.members))
    if (claim !== undefined) {
      throw new MetastoreError(
        'backup-failed',
        `member ${quote(claim.name)} has been chosen to recover the cluster`,
      )
    }
    if (catalogue.timelines.length + catalogue.problems.length === 0) {
      throw new MetastoreError('backup-not-found', `${location} has no continuous backup`)
    }
    const chosenId = candidates.length === 1 ? candidates[0]?.id : undefined
    const { timeline } = planRestore(catalogue, { kind: 'latest' }, chosenId)
    if (members.length === 0) {
      throw new MetastoreError('data-corrupt', `timeline ${timeline.id} has no intact member list`)
    }
    const clusterId = BigInt(`0x${timeline.clusterId}`)
    const abandoned = await findAbandonment(target, timeline, signal)
    return {
      facts: { kind: 'restorable', members, clusterId, revision: timeline.end.revision, abandoned },
      source: { target, catalogue, timeline },
    }
  } catch (cause) {
    const error =
      cause instanceof MetastoreError
        ? cause
        : new MetastoreError('backup-failed', messageOf(cause), { cause })
    const kind = error.code === 'backup-unreachable' ? 'unreachable' : 'unusable'
    return { facts: { kind, members, error } }
  }
}

/** Returns the timelines that this member could restore: normally just the current one. */
async function findCandidates(
  flags: MemberConfiguration,
  target: Target,
  catalogue: Catalogue,
  signal: AbortSignal,
): Promise<{ id: string; members: readonly ArchivedMember[] }[]> {
  // A successor can change its members before it has a base, and they may still be running.
  const withMembers = (timelines: readonly Timeline[]) =>
    inParallel(timelines, signal, async (each, signal) => {
      const successor = pendingSuccessor(catalogue, each)
      const newer = successor && (await readLatestMembers(target, successor, signal))
      return { ...each, members: newer ?? (await readLatestMembers(target, each, signal)) ?? [] }
    })
  const mayBeOwn = ({ members }: { members: readonly ArchivedMember[] }) =>
    members.length === 0 || findSelf(flags, members) !== undefined
  const clusterId = toHexId(identityFromFlags(flags).clusterId)
  const latest = await withMembers(latestTimelinesOf(catalogue, clusterId))
  if (latest.every(mayBeOwn)) return latest
  // A cluster that shares the archive, but no member, with the others still gets its own data.
  const all = await withMembers(latestTimelines({ timelines: catalogue.timelines }))
  const [own, ...more] = all.filter(mayBeOwn)
  if (own === undefined || more.length > 0) return latest
  const urls = own.members.flatMap(({ peerUrls }) => peerUrls)
  const others = latest.filter(({ id }) => id !== own.id)
  const overlaps = others.some(({ members }) => members.some((each) => isAt(each, urls)))
  const isRecorded = catalogue.current?.timeline !== undefined
  const mayHaveMoved = others.some((each) =>
    isRecorded ? succeeds(each, unforkedId(own)) : contests(each, own),
  )
  return overlaps || mayHaveMoved ? latest : [own]
}
