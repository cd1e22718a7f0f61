// Tells a cluster's backups from those of other clusters at the same target.

import {
  type Catalogue,
  inParallel,
  lastActiveMs,
  latestTimelines,
  listRestores,
  pendingSuccessor,
  readCatalogue,
  readClaim,
  readLatestMembers,
  type Timeline,
} from '../../archive/format/index.js'
import { listBackups, listLatestSnapshots, listOwnedAlike } from '../../archive/snapshots/index.js'
import { openObject, type Target } from '../../archive/target/index.js'
import { findOwnBases } from '../../archive/writer/index.js'
import { hasCode } from '../../base/errors/errors.js'
import { toHexId } from '../../base/ids.js'
import { listsAny, listsLookalikes } from '../../base/network/peer-address.js'
import type { MemberConfiguration } from '../../member/configuration/index.js'
import { configuredMembers } from '../../member/decide/find-members.js'
import type { OpenedData } from '../../member/open/open-data.js'
import { EtcdSnapshot } from '../../store/backup/index.js'

/**
 * Finds a snapshot that lists one of the configured members, among the latest of each cluster.
 * A damaged one counts, because it may.
 * @throws an error of the target
 */
export async function findOwnSnapshot(
  flags: MemberConfiguration,
  target: Target,
  signal: AbortSignal,
): Promise<string | undefined> {
  for (const name of await listLatestSnapshots(target, signal))
    if ((await listsMembers(flags, target, name, signal)) !== false) return name
  return undefined
}

/**
 * Finds a snapshot that the configured members saved without an archive, after `timeline` had ended.
 * @throws an error of the target
 */
export async function findLaterSnapshot(
  flags: MemberConfiguration,
  target: Target,
  { catalogue, timeline }: { readonly catalogue: Catalogue; readonly timeline: Timeline },
  signal: AbortSignal,
): Promise<string | undefined> {
  const later = catalogue.snapshots.filter(({ dateMs }) => dateMs > lastActiveMs(timeline))
  // A successor's first snapshot may have missed its manifest.
  if (later.length === 0 || pendingSuccessor(catalogue, timeline)) return undefined
  const base = timeline.periods.at(-1)?.bases.at(-1)?.snapshot ?? ''
  const owned = await listOwnedAlike(target, base, signal)
  // So may one snapshot of the timeline itself, in a crash.
  const hasMovedOn = later.filter(({ name }) => owned.has(name)).length > 1
  for (const name of await listLatestSnapshots(target, signal)) {
    if (!later.some((each) => each.name === name) || (owned.has(name) && !hasMovedOn)) continue
    if (!(await listsMembers(flags, target, name, signal).catch(unlessLocked))) continue
    const { revision } = await EtcdSnapshot.open(await openObject(target, name, { signal }))
    if (!owned.has(name) || revision > timeline.end.revision) return name
  }
  return undefined
}

/**
 * Whether the target holds another cluster's snapshots, and no archive that this cluster continues.
 * @throws `no-leader` until the cluster's bootstrap is known, or an error of the target
 */
export async function isSharedTarget(
  { configuration, identity: { clusterId }, peers, store, time }: OpenedData,
  target: Target,
  signal: AbortSignal,
): Promise<boolean> {
  const owner = peers.directory
  const bootstrap = { clusterId, directories: owner.backupOwners() }
  if ((await findOwnBases(target, bootstrap, signal)).length > 0) return false
  const backups = await listBackups({ target, owner, dateMs: time.dateMs, signal })
  const latest = await listLatestSnapshots(target, signal)
  const foreign = backups.filter(
    ({ state, snapshot }) => state === 'foreign' && latest.includes(snapshot),
  )
  if (foreign.length === 0) return false
  // The operator has given the archive to this cluster, and nothing is restored from it until that has a base.
  const claim = await readClaim(target, signal)
  if (claim?.replaces.length && store.cluster.isRecoveredBy(claim.id)) return false
  // A restored cluster is a new owner, so the backups that it came from look foreign too.
  const isRestored = owner.standing.restoredRevision > 0
  if (isRestored || backups.every(({ state }) => state !== 'saved')) {
    const catalogue = await readCatalogue(target, signal)
    if (await isOfLookalike(configuration, target, catalogue, signal)) return true
    const ids = [
      ...catalogue.timelines.map((each) => each.clusterId),
      ...(await listRestores(target, signal)).map((each) => toHexId(each.clusterId)),
    ]
    if (ids.includes(toHexId(clusterId))) return false
  }
  if (!isRestored) return true
  for (const { snapshot } of foreign)
    if (!(await listsMembers(configuration, target, snapshot, signal).catch(unlessLocked)))
      return true
  return false
}

/** Whether the archive is of a cluster that has only its local addresses, and so its ID, in common with this one. */
async function isOfLookalike(
  flags: MemberConfiguration,
  target: Target,
  catalogue: Catalogue,
  signal: AbortSignal,
): Promise<boolean> {
  const lists = await inParallel(latestTimelines(catalogue), signal, (each, signal) =>
    readLatestMembers(target, each, signal),
  )
  return listsLookalikes(
    lists.flatMap((list) => list ?? []),
    configuredMembers(flags),
  )
}

/** Another cluster may have changed its key. */
function unlessLocked(error: unknown): false {
  if (hasCode(error, 'backup-key')) return false
  throw error
}

/** Returns undefined if the snapshot is damaged. */
async function listsMembers(
  flags: MemberConfiguration,
  target: Target,
  name: string,
  signal: AbortSignal,
): Promise<boolean | undefined> {
  try {
    const snapshot = await EtcdSnapshot.open(await openObject(target, name, { signal }))
    return listsAny((await snapshot.cluster()).members, configuredMembers(flags))
  } catch (error) {
    if (hasCode(error, 'data-corrupt')) return undefined
    throw error
  }
}
