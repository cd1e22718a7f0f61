import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { type FileSystem, replaceFile } from '../../../base/disk/file-system.js'
import { makeDurableDirectory } from '../../../consensus/wal/disk-io.js'
import {
  ByteReader,
  ByteWriter,
  putSnapshot,
  readRecords,
  takeSnapshot,
  writeEntry,
  writeHardState,
} from '../../../consensus/wal/format.js'
import { segmentNamePattern } from '../../../consensus/wal/segment.js'
import { intactFramesIn } from '../../../consensus/wal/segment-scan.js'
import { readSections } from '../../../consensus/wal/shared-log.js'
import { GroupLog } from '../group-log.js'
import { readDamagedFile } from '../records/read-errors.js'
import { recordFilePattern } from '../records/record-files.js'

/** Files are set aside in place, as `<name>.<number>.aside`. One incident has one number. */
const asidePattern = /\.(\d+)\.aside$/
/** A damaged replica's part of the log. Its presence shows that the records have been set aside. */
export const remainsName = 'log.aside'

/** Returns no names if the folder is missing. */
export async function namesIn(fileSystem: FileSystem, folder: string): Promise<string[]> {
  return (await fileSystem.exists(folder)) ? fileSystem.list(folder) : []
}

/** The number under which a file was set aside, or 0 for any other file. */
export function asideNumberOf(name: string): number {
  return Number(asidePattern.exec(name)?.[1] ?? 0)
}

/** The name of a set-aside file, with its number raised by `offset`. */
export function renumbered(name: string, offset: number): string {
  return name.replace(asidePattern, `.${asideNumberOf(name) + offset}.aside`)
}

export function lastAsideNumber(names: readonly string[]): number {
  return names.reduce((last, name) => Math.max(last, asideNumberOf(name)), 0)
}

/** Idempotent. */
export async function setLogAside(fileSystem: FileSystem, folder: string, number: number) {
  const names = (await namesIn(fileSystem, folder)).filter((name) => segmentNamePattern.test(name))
  await setAside(fileSystem, folder, names, number)
}

/** Reads all that is intact in a log that was set aside. */
export async function readAsideLog(
  fileSystem: FileSystem,
  folder: string,
  number: number,
): Promise<Map<bigint, GroupLog>> {
  const groups = new Map<bigint, GroupLog>()
  const groupOf = (id: bigint) => groups.getOrInsertComputed(id, () => new GroupLog())
  for (const name of await namesIn(fileSystem, folder)) {
    if (asideNumberOf(name) !== number) continue
    for (const payload of intactFramesIn(await readDamagedFile(fileSystem, join(folder, name)))) {
      readSections(payload, { groupOf, remove: (id) => void groups.delete(id) })
    }
  }
  return groups
}

export function hasRemains(fileSystem: FileSystem, folder: string): Promise<boolean> {
  return fileSystem.exists(join(folder, remainsName))
}

export async function setRecordsAside(fileSystem: FileSystem, folder: string): Promise<void> {
  const names = await namesIn(fileSystem, folder)
  const live = names.filter((name) => recordFilePattern.test(name))
  await setAside(fileSystem, folder, live, lastAsideNumber(names) + 1)
}

/**
 * Empties a damaged replica's folder of live record files. The first call keeps them and `log`.
 * Later calls delete the files of the interrupted rebuild, so that repeated attempts take no more
 * space.
 */
export async function setReplicaAside(
  fileSystem: FileSystem,
  folder: string,
  log: GroupLog | undefined,
): Promise<void> {
  const names = await namesIn(fileSystem, folder)
  if (names.includes(remainsName)) {
    const live = names.filter((name) => recordFilePattern.test(name))
    return removeAll(fileSystem, folder, live)
  }
  await setRecordsAside(fileSystem, folder)
  await makeDurableDirectory(fileSystem, folder)
  await replaceFile(fileSystem, join(folder, remainsName), encodeRemains(log))
}

/** Returns the log saved by {@link setReplicaAside}, if it is intact. */
export async function readRemains(
  fileSystem: FileSystem,
  folder: string,
): Promise<GroupLog | undefined> {
  if (!(await hasRemains(fileSystem, folder))) return undefined
  const file = await readDamagedFile(fileSystem, join(folder, remainsName))
  if (file.length <= 4 || crc32(file.subarray(4)) !== file.readUInt32LE(0)) return undefined
  const reader = new ByteReader(file.subarray(4))
  const log = new GroupLog()
  log.checkpoint = { snapshot: takeSnapshot(reader), state: reader.bytes(reader.uint32()) }
  readRecords(reader, log)
  return log
}

/** A checksum, then the checkpoint and the records as in the log. Empty without a checkpoint. */
export function encodeRemains(log: GroupLog | undefined): Buffer {
  if (log?.checkpoint === undefined) return Buffer.alloc(0)
  const writer = new ByteWriter()
  writer.uint32(0)
  putSnapshot(writer, log.checkpoint.snapshot)
  writer.uint32(log.checkpoint.state.length)
  writer.bytes(log.checkpoint.state)
  for (const entry of log.entries) writeEntry(writer, entry)
  writeHardState(writer, log.currentHardState)
  writer.uint32At(0, crc32(writer.view().subarray(4)))
  return writer.view()
}

async function setAside(
  fileSystem: FileSystem,
  folder: string,
  names: readonly string[],
  number: number,
): Promise<void> {
  for (const name of names) {
    await fileSystem.rename(join(folder, name), join(folder, `${name}.${number}.aside`))
  }
  if (names.length > 0) await fileSystem.syncDirectory(folder)
}

async function removeAll(fileSystem: FileSystem, folder: string, names: readonly string[]) {
  for (const name of names) await fileSystem.remove(join(folder, name))
  if (names.length > 0) await fileSystem.syncDirectory(folder)
}
