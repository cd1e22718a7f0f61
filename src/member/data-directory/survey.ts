import { join } from 'node:path'
import { IncompleteDirectory } from '../../base/disk/directory-errors.js'
import { type FileSystem, readWholeFile } from '../../base/disk/file-system.js'
import { advise } from '../../domain/remedies/advise.js'
import { readOldInstall } from '../migrations/unfinished-installs.js'
import {
  importRecordName,
  isEntry,
  loadingFolder,
  recordFileName,
  scratchFolder,
  stagedRecordName,
} from './entries.js'
import { readImportRecord } from './import-record.js'
import {
  type DirectoryLocation,
  entriesOf,
  incomplete,
  type Part,
  partsOf,
  unusable,
  withReason,
} from './location.js'
import { isSameMember, type MemberIdentity } from './member-identity.js'
import { readRecord } from './member-record.js'

/** What a member's directories contain. */
export interface DirectoryContents {
  /** Undefined if there is no data. */
  readonly identity?: MemberIdentity | undefined
  /** The step at which an install stopped, if that matters to the next one. */
  readonly unfinished?: 'setting-aside' | 'loading' | undefined
  /** The paths that it has created, which no member has used. */
  readonly leftovers: readonly string[]
}

export const unfinishedRestore = `contains an unfinished restore; ${advise('repeat-restore')}`

/**
 * Does not modify the disk.
 * @param isImport whether the directories are etcd's, whose deployment may keep anything in them
 * @throws MetastoreError `data-directory-unusable`, with a one-line message
 */
export async function survey(
  location: DirectoryLocation,
  isImport = false,
): Promise<DirectoryContents> {
  const files = location.disk.fileSystem
  const listed = new Map<Part, string[]>()
  for (const part of partsOf(location).reverse()) {
    const names = await withReason(part, () => entriesOf(files, part))
    if (names.some(isEntry('retiring'))) return { unfinished: 'setting-aside', leftovers: [] }
    listed.set(part, names)
  }
  const leftovers: string[] = []
  let identity: MemberIdentity | undefined
  let unfinished: DirectoryContents['unfinished']
  let isUncommitted = false
  let damage: IncompleteDirectory | undefined
  for (const [part, names] of listed) {
    await withReason(part, async () => {
      const left = await leftoversIn(files, part, names, isUncommitted)
      isUncommitted = left !== undefined
      leftovers.push(...(left ?? []).map((name) => join(part.path, name)))
      const rest = names.filter((name) => !left?.includes(name))
      if (rest.includes(recordFileName)) {
        if (unfinished !== undefined)
          throw unusable(location, `${unfinishedRestore}, with an empty --wal-dir`)
        identity = await ownerOf(location, part, rest, identity)
      } else {
        await requireEmpty(files, part, rest, isImport || names.includes(importRecordName))
        if (identity !== undefined)
          throw incomplete(part, "does not contain this member's write-ahead log")
        if (names.includes(loadingFolder)) unfinished = 'loading'
      }
    }).catch((error: unknown) => {
      if (!(error instanceof IncompleteDirectory)) throw error
      damage ??= error
    })
    await withReason(part, async () => {
      if (await files.exists(part.path)) await location.disk.checkWritable(part.path)
    })
  }
  // Damage lets `recover` move the contents of both directories, so any other problem comes first.
  if (damage !== undefined) throw damage
  return { identity, unfinished, leftovers }
}

/**
 * Returns the entries that an install has loaded, or undefined without proof that it never
 * committed. The proof is a record that is still staged, here or in the data directory.
 */
async function leftoversIn(
  files: FileSystem,
  { path }: Part,
  names: readonly string[],
  isDataUncommitted: boolean,
): Promise<string[] | undefined> {
  if (names.some(isEntry('started', 'reserve'))) return undefined
  if (names.includes(recordFileName) && !isDataUncommitted) return undefined
  const loading = await entriesOf(files, { path: join(path, loadingFolder) })
  const old = readOldInstall(loading, names.filter(isEntry('installed')), recordFileName)
  const isStaged = isDataUncommitted || names.includes(stagedRecordName) || old.isStaged
  // An import may have only its own record as proof.
  const isProven =
    (names.includes(loadingFolder) && isStaged) ||
    (await readImportRecord(files, path))?.isComplete === false
  return isProven ? old.loaded : undefined
}

async function ownerOf(
  location: DirectoryLocation,
  part: Part,
  names: readonly string[],
  dataOwner: MemberIdentity | undefined,
): Promise<MemberIdentity> {
  const record = await readWholeFile(location.disk.fileSystem, join(part.path, recordFileName))
  const owner = readRecord(record.toString(), location.engine, part.holds)
  if (owner === undefined) throw incomplete(part, `${recordFileName} is corrupt`)
  if (typeof owner === 'string') throw unusable(part, owner)
  const missing = part.folders.find((folder) => !names.includes(folder))
  if (missing !== undefined) throw incomplete(part, `subdirectory "${missing}" is missing`)
  if (dataOwner === undefined || isSameMember(owner, dataOwner)) return owner
  throw incomplete(location, 'belongs to a different member than the log directory')
}

/** One familiar name among foreign files proves nothing. */
function hasMemberRun(names: readonly string[]): boolean {
  return (
    names.some(isEntry('started', 'reserve')) &&
    (names.some(isEntry('installed')) || names.every(isEntry('started', 'reserve', 'neutral')))
  )
}

async function requireEmpty(
  files: FileSystem,
  part: Part,
  names: readonly string[],
  isShared: boolean,
): Promise<void> {
  const isOwn = (name: string) =>
    name === scratchFolder || isEntry('neutral', 'staging', 'installed')(name)
  const isAllowed = async (name: string, path: string) => {
    if (name === loadingFolder) return (await files.list(path)).every(isOwn)
    if (part.folders.includes(name)) return (await files.list(path)).length === 0
    return isShared ? !isEntry('installed')(name) : isEntry('neutral', 'staging')(name)
  }
  for (const name of names) {
    const path = join(part.path, name)
    if (await isAllowed(name, path)) continue
    const hasRun = hasMemberRun(names)
    if (isShared)
      throw (hasRun ? incomplete : unusable)(
        part,
        `has no ${recordFileName}; ${advise('move-foreign-file', { path })}`,
      )
    if (hasRun) throw incomplete(part, `${recordFileName} is missing`)
    throw unusable(
      part,
      `is not empty and has no ${recordFileName}, so it is not a metastore directory`,
    )
  }
}
