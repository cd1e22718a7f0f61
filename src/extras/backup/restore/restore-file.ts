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
import { hasCode } from '../../../base/errors/errors.js'
import { advise } from '../../../domain/remedies/advise.js'
import { EtcdSnapshot } from '../../../store/backup/index.js'
import { readRaisedStarts } from './raised-starts.js'
import {
  defaultRaise,
  type Restored,
  type RestoreOptions,
  restoreDataDirectory,
} from './restore.js'
import { type ParentOptions, recordParent } from './restore-parent.js'

export interface RestoredFile extends Restored {
  readonly warnings: readonly string[]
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

/**
 * Like {@link restoreDataDirectory}, but avoids the revisions of earlier restores, as far as the backups
 * beside the file show them.
 */
export async function restoreFromFile(
  options: RestoreOptions &
    Pick<ParentOptions, 'recordIn'> & {
      readonly path: string
      /** Opens the backups beside the file. `files` decrypts the file itself. */
      readonly keyFile?: string | undefined
    },
  files: Pick<FileSystem, 'open'>,
): Promise<RestoredFile> {
  const { path, raisedBy, configuration, isLoader, keyFile, recordIn } = options
  const { clock, disk, random } = options.environment
  const { folder, name } = splitLocation(path)
  const target =
    snapshotDateMs(name) === undefined
      ? undefined
      : await openTarget(folder, { files: disk.fileSystem, random, clock, keyFile })
  try {
    // The restore needs only the file itself, and its user may have access to nothing else.
    const warnings: string[] = []
    const skip = (error: unknown) => {
      if (hasCode(error, 'backup-unreachable')) throw error
      if (isAccessFailure(error) && warnings.length === 0)
        warnings.push(`cannot read the backups beside this snapshot: ${error.message}`)
      return undefined
    }
    const siblings = target && (await readSiblings(target, name, skip).catch(skip))
    if (target === undefined || siblings === undefined) {
      const restored = await restoreDataDirectory(options, files)
      if (raisedBy === defaultRaise && !isLoader) warnings.push(unknownWarning)
      return { ...restored, warnings }
    }
    const { catalogue, restores } = siblings
    // The members of a cluster must get the same revision, whatever each finds beside its file.
    const isAlone = isLoader || configuration.initialCluster.length < 2
    const usedRevision = () => (isAlone ? usedRevisionOf(siblings, restores) : 0)
    const restored = await restoreDataDirectory({ ...options, usedRevision }, files)
    const parent = catalogue.timelines.find(({ periods }) =>
      periods.some(({ bases }) => bases.some(({ snapshot }) => snapshot === name)),
    )
    const unrecorded = parent
      ? await recordParent({ target, recordIn }, catalogue, parent, restored)
      : []
    return {
      ...restored,
      warnings: [...warnings, ...reuseWarnings(siblings, restored, raisedBy), ...unrecorded],
    }
  } finally {
    target?.close()
  }
}

const unknownWarning = `if the cluster has already been restored since this snapshot was saved, its revisions are now reused and watchers miss events; ${advise('bump-if-restored-before', { revisions: String(2 * defaultRaise), step: String(defaultRaise) })}`

/** Returns undefined if the snapshot is the only backup in its directory, as a copy would be. */
async function readSiblings(
  target: Target,
  own: string,
  skip: (error: unknown) => undefined,
): Promise<Siblings | undefined> {
  const catalogue = await readCatalogue(target)
  const { timelines, snapshots } = catalogue
  if (timelines.length === 0 && snapshots.length < 2) return undefined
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
