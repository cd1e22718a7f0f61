import { dirname, join, relative } from 'node:path'
import type { FileSystem } from './file-system.js'

/**
 * Holds data that would otherwise be deleted automatically. Each copy is a subdirectory, numbered
 * from 1. Entries with other names belong to the operator.
 */
export const setAsideFolderName = 'set-aside'

/** The oldest copy predates every repair that may have gone wrong, so it is kept besides these. */
const newestCopiesKept = 2

/** The numbers of the copies in any of `folders`, oldest first. */
export async function copyNumbers(files: FileSystem, ...folders: string[]): Promise<number[]> {
  const numbers = new Set<number>()
  for (const folder of folders) {
    if (!(await files.exists(folder))) continue
    for (const name of await files.list(folder)) {
      if (/^[1-9]\d{0,8}$/.test(name)) numbers.add(Number(name))
    }
  }
  return [...numbers].sort((left, right) => left - right)
}

export function nextCopyNumber(numbers: readonly number[]): number {
  return (numbers.at(-1) ?? 0) + 1
}

/** The copies that are neither the oldest nor among the newest. */
export function surplusCopies(numbers: readonly number[]): number[] {
  return numbers.slice(1, -newestCopiesKept)
}

/** A copy has this name while it is being filled. After an interruption, filling continues. */
export const incompleteCopyName = 'incomplete'

export interface SetAsideEvent {
  /** The new copy. */
  readonly path: string
  /** The {@link surplusCopies} that were deleted. */
  readonly deleted: readonly string[]
}

/** Numbers the incomplete copy in `folder`, and deletes the {@link surplusCopies}. */
export async function completeCopy(files: FileSystem, folder: string): Promise<SetAsideEvent> {
  const numbers = await copyNumbers(files, folder)
  const next = nextCopyNumber(numbers)
  const path = join(folder, String(next))
  await files.rename(join(folder, incompleteCopyName), path)
  await files.syncDirectory(folder)
  const deleted = surplusCopies([...numbers, next]).map((number) => join(folder, String(number)))
  for (const surplus of deleted) await files.remove(surplus)
  return { path, deleted }
}

/** Durably creates a directory and its parents below `root`, which exists. Idempotent. */
export async function makeCopyFolder(files: FileSystem, root: string, path: string): Promise<void> {
  const parent = dirname(path)
  if (relative(root, parent) !== '') await makeCopyFolder(files, root, parent)
  await files.makeDirectory(path)
  await files.syncDirectory(parent)
}

/** Durably moves entries to an existing directory on the same file system. */
export async function moveEntries(
  files: FileSystem,
  names: readonly string[],
  from: string,
  to: string,
): Promise<void> {
  for (const name of names) await files.rename(join(from, name), join(to, name))
  await files.syncDirectory(to)
  await files.syncDirectory(from)
}
