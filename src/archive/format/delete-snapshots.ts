import type { Target } from '../target/index.js'

interface Snapshot {
  /** The file name. */
  readonly snapshot: string
}

export interface DeletionOptions<Expired> {
  readonly target: Target
  /** The files at the target's top level. */
  readonly files: ReadonlySet<string>
  /** The caller's snapshots that have not expired. */
  readonly kept: readonly Snapshot[]
  /** Whether the last snapshot with topic records stays if none of `kept` has any. */
  readonly keepsLastRecords: boolean
  /** A last check before a snapshot is deleted. */
  readonly mayDelete?: (expired: Expired) => Promise<boolean>
  /** Called after each snapshot, to delete the proof that it was the caller's. */
  readonly onDone: (expired: Expired, isDeleted: boolean) => Promise<void>
  readonly signal?: AbortSignal | undefined
}

/**
 * Deletes expired snapshots, oldest first, for both kinds of retention: by count and by age. Each
 * goes before its records, and those before the proof of ownership, so any step can be the last.
 * Returns the names of the deleted snapshots.
 */
export async function deleteSnapshots<Expired extends Snapshot>(
  expired: readonly Expired[],
  options: DeletionOptions<Expired>,
): Promise<string[]> {
  const { target, files, kept, keepsLastRecords, mayDelete, onDone, signal } = options
  const recordsOf = (snapshot: string) => `${snapshot}.records`
  const hasRecords = ({ snapshot }: Snapshot) =>
    files.has(snapshot) && files.has(recordsOf(snapshot))
  const lastRecords =
    keepsLastRecords && !kept.some(hasRecords) ? expired.findLast(hasRecords) : undefined
  const deleted: string[] = []
  for (const each of expired) {
    const { snapshot } = each
    const isDeleted = each !== lastRecords && ((await mayDelete?.(each)) ?? true)
    if (isDeleted) {
      await target.delete(snapshot, { signal })
      deleted.push(snapshot)
    }
    if (files.has(recordsOf(snapshot)) && (await target.size(snapshot, { signal })) === undefined) {
      await target.delete(recordsOf(snapshot), { signal })
    }
    await onDone(each, isDeleted)
  }
  return deleted
}
