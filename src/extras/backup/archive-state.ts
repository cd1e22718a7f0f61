import { type Catalogue, hasWrites, readCatalogue } from '../../archive/format/index.js'
import { missingDirectoryError, type Target } from '../../archive/target/index.js'
import { MetastoreError } from '../../base/errors/errors.js'
import type { MemberDisk } from '../../member/data-directory/member-disk.js'

export interface ArchiveState {
  readonly catalogue: Catalogue
  /** Whether it holds anything of a continuous backup, intact or not. */
  readonly isUsed: boolean
  /** Set if it holds no backup at all, and may be a disk that is not mounted. */
  readonly unmounted: MetastoreError | undefined
}

/**
 * Reads a member's own backup.
 * @throws `backup-key`, or an error of the target
 */
export async function readArchiveState(
  target: Target,
  disk: MemberDisk,
  signal: AbortSignal | undefined,
): Promise<ArchiveState> {
  // Checked first, in case it is mounted during the listing.
  const unmounted = await target.inspect?.((directory) => mountProblem(disk, directory))
  await target.encryption?.check({ signal })
  const catalogue = await readCatalogue(target, signal)
  const { timelines, problems, snapshots } = catalogue
  const isUsed =
    problems.length > 0 || timelines.some((each) => hasWrites(each) || each.periods.length > 0)
  return { catalogue, isUsed, unmounted: isUsed || snapshots.length > 0 ? undefined : unmounted }
}

/** A missing directory lists as empty. So does a bare mount point, which usually only root can write to. */
async function mountProblem(
  disk: MemberDisk,
  directory: string,
): Promise<MetastoreError | undefined> {
  if (!(await disk.fileSystem.exists(directory))) return missingDirectoryError(directory)
  const message = `${directory} is empty and not writable; mount it, or make it writable if the cluster is new`
  return disk.checkWritable(directory).then(
    () => undefined,
    () => new MetastoreError('backup-unreachable', message),
  )
}
