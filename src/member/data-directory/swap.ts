// Exchanges a member's data for a complete replacement. The recovery record is the journal.

import { join } from 'node:path'
import { moveEntries, setAsideFolderName } from '../../base/disk/set-aside.js'
import { DataCopies } from './data-copies.js'
import { isEntry, recordFileName, stagedFolderName } from './entries.js'
import { type DirectoryLocation, entriesOf, partsOf, withReason } from './location.js'
import { Markers } from './markers.js'
import type { RecoveryFile, Swap } from './recovery-record.js'

type Source = NonNullable<Swap['from']>

/** Where staged data, or a copy that was set aside, is. Each directory keeps its own part. */
export function locationWithin(location: DirectoryLocation, source: Source): DirectoryLocation {
  const { dataDirectory, walDirectory } = location
  return {
    ...location,
    dataDirectory: pathIn(dataDirectory, source),
    walDirectory: walDirectory && pathIn(walDirectory, source),
  }
}

function pathIn(directory: string, source: Source): string {
  return source === 'staged'
    ? join(directory, stagedFolderName)
    : join(directory, setAsideFolderName, String(source))
}

/** Whether a member has used the directories, even if its data is incomplete by now. */
export async function hasMemberFiles(location: DirectoryLocation): Promise<boolean> {
  for (const part of partsOf(location)) {
    const names = await withReason(part, () => entriesOf(location.disk.fileSystem, part))
    if (names.includes(recordFileName) || names.some(isEntry('retiring', 'started', 'reserve')))
      return true
  }
  return false
}

/** Carries out the record's swap, from wherever it has stopped. Call with the directories locked. */
export async function finishSwap(location: DirectoryLocation, file: RecoveryFile): Promise<void> {
  const { record } = file
  if (record?.swap === undefined) return
  const { from, isCleared } = record.swap
  if (!isCleared && (await hasMemberFiles(location))) {
    await withReason(location, () => new DataCopies(location).add('other'))
  }
  if (from !== undefined) {
    if (!isCleared) await file.write({ ...record, swap: { from, isCleared: true } })
    await moveIn(location, from)
  }
  await file.write({ ...record, swap: undefined, isReady: true })
}

/** Staged data has never served. Call with the directories locked, and no swap under way. */
export async function discardStaged(location: DirectoryLocation): Promise<void> {
  for (const part of partsOf(location)) {
    await withReason(part, () => location.disk.fileSystem.remove(pathIn(part.path, 'staged')))
  }
}

async function moveIn(location: DirectoryLocation, source: Source): Promise<void> {
  const files = location.disk.fileSystem
  for (const part of partsOf(location)) {
    const path = pathIn(part.path, source)
    await withReason(part, async () => {
      const names = (await entriesOf(files, { path })).filter((name) => !isEntry('neutral')(name))
      if (names.length > 0) await moveEntries(files, names, path, part.path)
      // An earlier attempt may have stopped before its renames were durable.
      await files.syncDirectory(part.path)
      await files.remove(path)
    })
  }
  await new Markers(files, location.dataDirectory).clear(
    'data-lost',
    'joining',
    'outvoted',
    'overruled',
  )
}
