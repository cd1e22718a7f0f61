import { dirname, join, relative } from 'node:path'
import type { FileSystem } from './file-system.js'

/**
 * Holds data that would otherwise be deleted automatically. Each copy is a subdirectory, numbered
 * from 1. Entries with other names belong to the operator.
 */
export const setAsideFolderName = 'set-aside'

/** Only the copies of automatic repairs are ever pruned. Any other may be all that is left of its data. */
export type CopyOrigin = 'repair' | 'other'

/** An empty file in each copy of a repair. Being inside, it cannot outlast the copy, whose number may be reused. */
export const repairMarkerName = 'made-by-repair'

/** The oldest copy of a repair predates every repair that may have gone wrong, so it is kept besides these. */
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

/** Starts or continues a copy below `root`. It counts as a repair's only if nothing else has added to it. */
export async function beginCopy(
  files: FileSystem,
  root: string,
  path: string,
  origin: CopyOrigin,
): Promise<void> {
  await makeCopyFolder(files, root, path)
  const marker = join(path, repairMarkerName)
  if (origin === 'other') await files.remove(marker)
  else if ((await files.list(path)).length === 0) await (await files.open(marker, 'create')).close()
  await files.syncDirectory(path)
}

/** The copies of repairs, in any of `folders`, that the copy numbered `added` makes surplus if it is one too. */
export async function surplusCopies(
  files: FileSystem,
  folders: readonly string[],
  added: number,
): Promise<number[]> {
  const earlier: number[] = []
  for (const number of await copyNumbers(files, ...folders)) {
    if (number < added && (await isOfRepair(files, folders, number))) earlier.push(number)
  }
  return [...earlier, added].slice(1, -newestCopiesKept)
}

export async function isOfRepair(
  files: FileSystem,
  folders: readonly string[],
  number: number,
): Promise<boolean> {
  for (const folder of folders) {
    if (await files.exists(join(folder, String(number), repairMarkerName))) return true
  }
  return false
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
  const next = nextCopyNumber(await copyNumbers(files, folder))
  const path = join(folder, String(next))
  await files.rename(join(folder, incompleteCopyName), path)
  await files.syncDirectory(folder)
  const isRepair = await isOfRepair(files, [folder], next)
  const surplus = isRepair ? await surplusCopies(files, [folder], next) : []
  const deleted = surplus.map((number) => join(folder, String(number)))
  for (const each of deleted) await files.remove(each)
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
