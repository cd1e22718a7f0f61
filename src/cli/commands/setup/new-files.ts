import { lstat, mkdir, mkdtemp, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { types } from 'node:util'
import { platformFiles } from '../../../base/disk/platform-files.js'
import { advise } from '../../../domain/remedies/advise.js'
import type { Folder } from './folder-contents.js'

/** Folders and binary files, by name. */
export type Entries = ReadonlyMap<string, Folder | Uint8Array>

/**
 * Creates all entries in `directory`, or none. They are written to a hidden folder first, so that
 * even a killed process leaves no incomplete one.
 */
export async function createEntries(directory: string, entries: Entries): Promise<void> {
  for (const name of entries.keys()) {
    const path = join(directory, name)
    if (await lstat(path).catch(() => undefined)) {
      throw new Error(
        `${path} already exists; nothing was written. ${advise('move-existing-file')}`,
      )
    }
  }
  await mkdir(directory, { recursive: true })
  const staging = await mkdtemp(join(directory, '.metastore-'))
  const created: string[] = []
  try {
    for (const [name, entry] of entries) await writeEntry(join(staging, name), entry)
    for (const name of entries.keys()) {
      // Fails if another process has filled a folder of that name meanwhile.
      await platformFiles.rename(join(staging, name), join(directory, name))
      created.push(join(directory, name))
    }
  } catch (error) {
    for (const path of created) await platformFiles.remove(path)
    throw error
  } finally {
    await platformFiles.remove(staging)
  }
  await syncIfPossible(directory)
}

async function writeEntry(path: string, entry: Folder | Uint8Array): Promise<void> {
  if (types.isUint8Array(entry)) return writeFile(path, entry, { mode: 0o600, flush: true })
  await mkdir(path, { mode: 0o700 })
  await ignoreInGit(path)
  for (const [name, text] of Object.entries(entry)) {
    const mode = name.endsWith('.key') ? 0o600 : 0o644
    await writeFile(join(path, name), text, { mode, flush: true })
  }
  await syncIfPossible(path)
}

/** Keeps a folder's keys out of any repository around it. An existing file stays. */
export async function ignoreInGit(folder: string): Promise<void> {
  const path = join(folder, '.gitignore')
  if (await lstat(path).catch(() => undefined)) return
  await writeFile(path, '*\n', { flag: 'wx', flush: true })
}

/** Some file systems cannot sync a directory. */
function syncIfPossible(directory: string): Promise<void> {
  return platformFiles.syncDirectory(directory).catch(() => {})
}
