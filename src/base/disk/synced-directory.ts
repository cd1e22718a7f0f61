import { dirname } from 'node:path'
import type { FileSystem } from './file-system.js'

/** Durably creates a directory and its parents, unless it exists. */
export async function makeSyncedDirectory(files: FileSystem, path: string): Promise<void> {
  if (await files.exists(path)) return
  const parent = dirname(path)
  // A drive that does not exist on Windows is its own parent.
  if (parent !== path) await makeSyncedDirectory(files, parent)
  await files.makeDirectory(path)
  await files.syncDirectory(parent)
}
