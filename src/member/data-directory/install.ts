import { basename, join } from 'node:path'
import type { CopyOrigin } from '../../base/disk/set-aside.js'
import { invariant } from '../../base/errors/errors.js'
import { DataCopies, type NewCopy } from './data-copies.js'
import { DataDirectory } from './data-directory.js'
import { loadingFolder, lockFolderName, scratchFolder, stagedRecordName } from './entries.js'
import { type EtcdFiles, writeImportRecords } from './import-record.js'
import { type DirectoryLocation, entriesOf, partsOf, unusable, withReason } from './location.js'
import { LockedDirectories } from './locked-directories.js'
import { Markers } from './markers.js'
import type { MemberIdentity } from './member-identity.js'
import { type DirectoryContents, survey } from './survey.js'
import { checkVersions } from './version-check.js'

export interface InstallOptions {
  /** If set, existing data is moved to a copy with this origin, instead of being rejected. */
  readonly setsAside?: CopyOrigin | undefined
  readonly onSetAside?: ((copy: NewCopy) => void) | undefined
  /** The etcd files in the directories, which the new data supersedes. They are only read. */
  readonly imported?: EtcdFiles | undefined
}

/** Commits the directories with what `fill` writes and syncs. */
export type CreateDirectories = (
  identity: MemberIdentity,
  fill?: (directory: DataDirectory) => Promise<void>,
) => Promise<void>

/** Calls `create` once. The folder `scratch` is for temporary files, and is on the data's disk. */
type Load<T> = (create: CreateDirectories, scratch: string) => Promise<T>

/**
 * Creates the directories of a member without data, and returns them locked.
 * @throws MetastoreError `data-directory-unusable` or `program-too-old`
 */
export async function install(
  location: DirectoryLocation,
  identity: MemberIdentity,
  options: InstallOptions = {},
): Promise<DataDirectory> {
  return (await run(location, options, false, (create) => create(identity))).directory
}

/** Like {@link install}, with data. Until that is complete, no member starts there. Leaves no lock. */
export async function installData<T>(
  location: DirectoryLocation,
  load: Load<T>,
  options: InstallOptions = {},
): Promise<T> {
  const { directory, result } = await run(location, options, true, load)
  await directory.close()
  return result
}

/** Throws what an install would throw for these directories. Does not modify the disk. */
export async function checkInstall(
  location: DirectoryLocation,
  { setsAside, imported }: InstallOptions = {},
): Promise<DirectoryContents> {
  await checkVersions(location)
  const found = await survey(location, imported !== undefined)
  if (found.identity === undefined || setsAside) return found
  throw unusable(
    location,
    'already contains member data; move it away, or choose another directory',
  )
}

/**
 * The data is written in place, beside a staged record. Renaming the data directory's record is the
 * commit point. After a crash before it, the next install removes what was written.
 */
async function run<T>(
  location: DirectoryLocation,
  options: InstallOptions,
  hasData: boolean,
  load: Load<T>,
): Promise<{ directory: DataDirectory; result: T }> {
  const { disk, dataDirectory } = location
  // Locking creates files, and until then another process can change the directories.
  await checkInstall(location, options)
  const created = await missingPaths(location)
  return LockedDirectories.acquire(location, async (locked) => {
    const { identity: owner, unfinished, leftovers } = await checkInstall(location, options)
    if (owner !== undefined || unfinished === 'setting-aside') {
      const copy = await withReason(location, () => new DataCopies(location).add(options.setsAside))
      options.onSetAside?.(copy)
    }
    let directory: DataDirectory | undefined
    const create: CreateDirectories = (identity, fill) =>
      locked.create(identity, async () => {
        directory = new DataDirectory(locked, identity)
        await fill?.(directory)
        if (options.imported) await writeImportRecords(location, options.imported, false)
        if (fill)
          await new Markers(disk.fileSystem, dataDirectory).clear(
            'data-lost',
            'outvoted',
            'overruled',
          )
      })
    try {
      await clear(locked, leftovers)
      if (hasData || unfinished === 'loading') await markLoading(locked)
      const result = await load(create, join(dataDirectory, loadingFolder, scratchFolder))
      invariant(directory !== undefined, 'a load creates the directories')
      await locked.finish()
      return { directory, result }
    } catch (error) {
      // If this fails too, the next install does it.
      await undo(locked, options, created).catch(() => {})
      throw error
    }
  })
}

/** Removes what an unfinished install has left in directories without data. */
export async function clearLeftovers(locked: LockedDirectories): Promise<void> {
  const { leftovers } = await checkInstall(locked.location)
  await clear(locked, leftovers)
}

function markLoading(locked: LockedDirectories): Promise<void> {
  const files = locked.location.disk.fileSystem
  return locked.each(async ({ path }) => {
    await files.makeDirectory(join(path, loadingFolder, scratchFolder))
    await files.syncDirectory(path)
  })
}

/** Removes leftovers, and only then their proof. The loading folders stay, so no member starts. */
async function clear(locked: LockedDirectories, leftovers: readonly string[]): Promise<void> {
  const files = locked.location.disk.fileSystem
  for (const path of leftovers) await withReason(locked.location, () => files.remove(path))
  await locked.each(async ({ path }) => {
    await files.syncDirectory(path)
    await files.remove(join(path, stagedRecordName))
    const folder = join(path, loadingFolder)
    const names = await entriesOf(files, { path: folder })
    for (const name of names) await files.remove(join(folder, name))
    if (names.length > 0) await files.syncDirectory(folder)
  })
}

/** What an install adds besides the data, innermost first. */
async function missingPaths(location: DirectoryLocation): Promise<string[]> {
  const missing: string[] = []
  for (const { path } of partsOf(location)) {
    for (const each of [join(path, lockFolderName), join(path, loadingFolder), path]) {
      if (!(await location.disk.fileSystem.exists(each))) missing.push(each)
    }
  }
  return missing
}

/** Leaves the directories as they were. Rejects if the install has committed. */
async function undo(
  locked: LockedDirectories,
  { imported }: InstallOptions,
  created: readonly string[],
): Promise<void> {
  const { location } = locked
  await clear(locked, (await checkInstall(location, { imported })).leftovers)
  await locked.release()
  const files = location.disk.fileSystem
  for (const path of created) {
    // Another process may already have put something into a directory.
    if (basename(path) === lockFolderName || (await files.list(path)).length === 0)
      await files.remove(path)
  }
}
