import {
  type Catalogue,
  highestRevisionOf,
  type RestoredStart,
  raisedRevision,
  readCatalogue,
  snapshotDateMs,
} from '../../../archive/format/index.js'
import {
  isAccessFailure,
  openObject,
  openTarget,
  splitLocation,
  type Target,
} from '../../../archive/target/index.js'
import type { FileSystem } from '../../../base/disk/file-system.js'
import { hasCode, MetastoreError } from '../../../base/errors/errors.js'
import { advise } from '../../../domain/remedies/advise.js'
import { EtcdSnapshot } from '../../../store/backup/index.js'
import { readRaisedStarts } from './raised-starts.js'
import { type Restored, type RestoreOptions, restoreDataDirectory } from './restore.js'
import { type ParentOptions, recordParent } from './restore-parent.js'
import { defaultRaise, raiseByToken, revisionByClock } from './restored-revision.js'

export interface RestoredFile extends Restored {
  readonly warnings: readonly string[]
  /** Whether the file is part of a continuous backup. */
  readonly isArchived: boolean
}

/** What the other backups in a snapshot's directory show of the time since. */
interface Siblings {
  readonly catalogue: Catalogue
  readonly restores: readonly RestoredStart[]
  /** The highest revision of any newer plain snapshot. */
  readonly newerRevision: number
}

/** Of the newer plain snapshots, only the newest are opened. */
const maxOpened = 100

export interface RestoreFileOptions
  extends Omit<RestoreOptions, 'raisedBy'>,
    Pick<ParentOptions, 'recordIn'> {
  readonly path: string
  /** Opens the backups beside the file. `files` decrypts the file itself. */
  readonly keyFile?: string | undefined
  /** Default: by the clock for a single member, and by the token for a member of a cluster. */
  readonly raisedBy?: number | undefined
  /** Whether other copies show that the cluster has not reached the restored revision. */
  readonly isAhead?: boolean
}

/** Like {@link restoreDataDirectory}, but avoids the revisions of earlier restores. */
export async function restoreFromFile(
  given: RestoreFileOptions,
  files: Pick<FileSystem, 'open'>,
): Promise<RestoredFile> {
  // The members of a cluster must get the same revision, whatever each finds beside its file.
  const isAlone = given.isLoader || given.configuration.initialCluster.length < 2
  const options = withRaise(given, isAlone)
  const { path, raisedBy, keyFile, recordIn } = options
  const { clock, disk, random } = options.environment
  const { folder, name } = splitLocation(path)
  const target =
    snapshotDateMs(name) === undefined
      ? undefined
      : await openTarget(folder, { files: disk.fileSystem, random, clock, keyFile })
  try {
    const failures: MetastoreError[] = []
    const skip = (error: unknown) => {
      if (hasCode(error, 'backup-unreachable')) throw error
      if (isAccessFailure(error)) failures.push(error)
      return undefined
    }
    const siblings = target && (await readSiblings(target, name, skip).catch(skip))
    if (isAlone && raisedBy === defaultRaise) requireReadable(failures)
    const warnings = failures.slice(0, 1).map(describeUnread)
    if (target === undefined || siblings === undefined) {
      const restored = await restoreDataDirectory(options, files)
      if (given.raisedBy === undefined && !isAlone && !given.isAhead)
        warnings.push(orderWarning(restored, options))
      return { ...restored, warnings, isArchived: false }
    }
    const { catalogue, restores } = siblings
    const usedRevision = isAlone ? usedRevisionOf(siblings, restores) : 0
    const restored = await restoreDataDirectory({ ...options, usedRevision }, files)
    const parent = catalogue.timelines.find(({ periods }) =>
      periods.some(({ bases }) => bases.some(({ snapshot }) => snapshot === name)),
    )
    const unrecorded = parent
      ? await recordParent({ target, recordIn }, catalogue, parent, restored, clock.dateMs())
      : []
    return {
      ...restored,
      isArchived: parent !== undefined,
      warnings: [...warnings, ...reuseWarnings(siblings, restored, raisedBy), ...unrecorded],
    }
  } finally {
    target?.close()
  }
}

function withRaise(
  options: RestoreFileOptions,
  isAlone: boolean,
): RestoreFileOptions & RestoreOptions {
  const { raisedBy, configuration, environment } = options
  if (raisedBy !== undefined) return { ...options, raisedBy }
  if (!isAlone) return { ...options, raisedBy: raiseByToken(configuration.initialClusterToken) }
  const dateMs = environment.clock.dateMs()
  const chooseRevision = (least: number) => revisionByClock(dateMs, least)
  return { ...options, raisedBy: defaultRaise, chooseRevision }
}

/** An unread backup may be of an earlier restore, whose revisions this one would reuse. */
function requireReadable(failures: readonly MetastoreError[]): void {
  // A plaintext snapshot is restored without a key, so that failure cannot be corrected.
  const cause = failures.find(({ code }) => code !== 'backup-key')
  if (cause === undefined) return
  const message = `${describeUnread(cause)}; they show which revisions are used, so correct the cause, or copy the snapshot and any records file to an empty directory, and restore the copy`
  throw new MetastoreError(cause.code, message, { cause })
}

function describeUnread({ message }: MetastoreError): string {
  return `cannot read the backups beside this snapshot: ${message}`
}

function orderWarning(
  { revision, addedRevisions }: Restored,
  { configuration, environment }: RestoreFileOptions,
): string {
  const risk =
    'watchers can miss events if this cluster was already restored or recovered after the snapshot was saved'
  // The number depends on the clock, and members with different numbers split. So only one prints it.
  const [first] = configuration.initialCluster.map(({ name }) => name).sort()
  if (configuration.name !== first)
    return `${risk}.\nIf so, follow any advice that this command prints for member ${first}`
  const dateMs = environment.clock.dateMs()
  const revisions = String(
    revisionByClock(dateMs, revision + defaultRaise) - revision + addedRevisions,
  )
  return `${risk}.\n${advise('bump-if-restored-before', { revisions, step: String(defaultRaise) })}`
}

/** Returns undefined if the snapshot is the only backup in its directory, as a copy would be. */
async function readSiblings(
  target: Target,
  own: string,
  skip: (error: unknown) => undefined,
): Promise<Siblings | undefined> {
  const catalogue = await readCatalogue(target)
  const { timelines, snapshots } = catalogue
  if (timelines.length === 0 && snapshots.length < 2) return undefined
  // One known revision of a timeline is enough, because a restore clears it by a wide margin.
  for (const { periods, unreadable } of timelines) if (periods.length === 0) skip(unreadable)
  let newerRevision = 0
  for (const { name } of snapshots.filter(({ name }) => name > own).slice(-maxOpened)) {
    // Damage to a newer snapshot is a usual reason to restore an older one.
    const snapshot = await openObject(target, name, {})
      .then((file) => EtcdSnapshot.open(file))
      .catch(skip)
    if (snapshot === undefined) continue
    newerRevision = Math.max(newerRevision, snapshot.revision, snapshot.compactedRevision)
  }
  const restores = (await readRaisedStarts(target).catch(skip)) ?? []
  return { catalogue, restores, newerRevision }
}

function usedRevisionOf(siblings: Siblings, restores: readonly RestoredStart[]): number {
  return Math.max(siblings.newerRevision, highestRevisionOf(siblings.catalogue.timelines, restores))
}

function reuseWarnings(siblings: Siblings, restored: Restored, raisedBy: number): string[] {
  const { clusterId, revision, addedRevisions } = restored
  // The members that were restored first have recorded this same restore.
  const others = siblings.restores.filter(
    (each) => each.clusterId !== clusterId || each.revision !== revision,
  )
  const used = usedRevisionOf(siblings, others)
  if (raisedBy === 0 || used < revision) return []
  const saved = revision - addedRevisions
  const needed = raisedRevision(saved, defaultRaise, used) - saved
  return [
    `the backups beside this snapshot already reach revision ${used}; unless they are of the cluster that this member joins, revisions are reused and watchers miss events: ${advise('bump-past-backups', { revisions: String(needed) })}`,
  ]
}
