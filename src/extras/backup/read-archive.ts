import {
  type ArchivedMember,
  type Catalogue,
  findAbandonment,
  inParallel,
  latestTimelines,
  pendingClaim,
  pendingSuccessor,
  planRestore,
  readLatestMembers,
} from '../../archive/format/index.js'
import type { Target } from '../../archive/target/index.js'
import { quote } from '../../base/encoding/quoting.js'
import { MetastoreError, messageOf } from '../../base/errors/errors.js'
import { listsLookalikes } from '../../base/network/peer-address.js'
import { advise } from '../../domain/remedies/advise.js'
import type { MemberConfiguration } from '../../member/configuration/index.js'
import type { FoundArchive } from '../../member/decide/facts.js'
import { configuredMembers } from '../../member/decide/find-members.js'
import type { Startup } from '../../member/startup.js'
import { type ArchiveState, readArchiveState } from './archive-state.js'
import { findLaterSnapshot, findOwnSnapshot } from './shared-target.js'

/** @param state is read unless it is given */
export async function readArchive(
  { configuration, environment: { disk } }: Startup,
  target: Target,
  signal: AbortSignal,
  state?: ArchiveState,
): Promise<FoundArchive> {
  const members: ArchivedMember[] = []
  try {
    const location = target.locate()
    const continuous = configuration.backups?.continuous
    const { catalogue, isUsed, unmounted } = state ?? (await readArchiveState(target, disk, signal))
    const claim = pendingClaim(catalogue)
    const isTaken = claim !== undefined || isUsed
    // An archive that the cluster no longer writes may be far older than its snapshots.
    if (continuous === undefined || !isTaken) {
      if (unmounted !== undefined) throw unmounted
      await requireNoOwnSnapshot(configuration, target, signal)
      // They may be this cluster's, from other addresses. If not, it would get no archive here.
      if (continuous !== undefined && catalogue.snapshots.length > 0) {
        const message = `${location} has no continuous backup, only snapshots that do not list this member; give a new cluster its own --backup-directory, or pass --backup-continuous=false`
        throw new MetastoreError('backup-not-found', message)
      }
      return { facts: { kind: 'empty', members } }
    }
    const awaited = await awaitedMembers(target, catalogue, signal)
    if (listsLookalikes(awaited, configuredMembers(configuration)))
      await requireNoOwnSnapshot(configuration, target, signal)
    // Even an archive that cannot be restored can lead to a running member.
    members.push(...awaited)
    if (claim !== undefined) {
      throw new MetastoreError(
        'backup-failed',
        `member ${quote(claim.name)} has been chosen to recover the cluster`,
      )
    }
    if (catalogue.timelines.length + catalogue.problems.length === 0) {
      throw new MetastoreError('backup-not-found', `${location} has no continuous backup`)
    }
    const { timeline } = planRestore(catalogue, { kind: 'latest' })
    if (members.length === 0) {
      throw new MetastoreError('data-corrupt', `timeline ${timeline.id} has no intact member list`)
    }
    const later = await findLaterSnapshot(configuration, target, { catalogue, timeline }, signal)
    if (later !== undefined) {
      const message = `the continuous backup ends before ${target.locate(later)}, which may hold this cluster's later data; to restore that, pass it to recover as --from`
      throw new MetastoreError('backup-failed', message)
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

async function requireNoOwnSnapshot(
  flags: MemberConfiguration,
  target: Target,
  signal: AbortSignal,
): Promise<void> {
  const own = await findOwnSnapshot(flags, target, signal)
  if (own === undefined) return
  const message = `${target.locate()} has no continuous backup to restore, but ${own} may hold this cluster's data; ${advise('use-own-backup')}`
  throw new MetastoreError('backup-not-found', message)
}

/** A successor can change its members before it has a base, and they may still be running. */
async function awaitedMembers(
  target: Target,
  catalogue: Catalogue,
  signal: AbortSignal,
): Promise<ArchivedMember[]> {
  const lists = await inParallel(latestTimelines(catalogue), signal, async (each, signal) => {
    const successor = pendingSuccessor(catalogue, each)
    const newer = successor && (await readLatestMembers(target, successor, signal))
    return newer ?? (await readLatestMembers(target, each, signal)) ?? []
  })
  return lists.flat()
}
