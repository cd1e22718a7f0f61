import { basename, dirname } from 'node:path'
import type { FileHandle, FileSystem } from '../../../base/disk/file-system.js'
import { BufferedFileReader } from '../../../consensus/wal/disk-io.js'
import { ByteWriter } from '../../../consensus/wal/format.js'
import { filesAmong, headerBytes, readBatch, writeBatch } from '../records/record-files.js'
import { endOffsetOf, type RecordBatch } from '../records/record-store.js'

interface RepairOptions {
  readonly fileSystem: FileSystem
  /** The offset after the last record that has been flushed to the files. */
  readonly endOffset: number
  /** Returns consecutive batches that start at `offset`, or none if no replica has them. */
  readonly fetch: (offset: number) => Promise<readonly RecordBatch[]>
}

export function isRecordFile(path: string): boolean {
  return filesAmong([basename(path)]).length > 0
}

/**
 * Overwrites the unreadable batches of a record file with copies from other replicas. Committed
 * batches are identical everywhere, so each one fits its place exactly. Returns false if the file is
 * missing or a batch is not available.
 */
export async function repairRecordFile(path: string, options: RepairOptions): Promise<boolean> {
  const { fileSystem } = options
  const [first] = filesAmong([basename(path)])
  if (first === undefined || !(await fileSystem.exists(path))) return false
  const later = filesAmong(await fileSystem.list(dirname(path))).filter((file) => file > first)
  const end = later.reduce((one, other) => Math.min(one, other), options.endOffset)
  await using handle = await fileSystem.open(path, 'read-write')
  const size = await overwriteUnreadable(handle, first, end, options.fetch)
  // Reads fail on stray bytes in a full file. The last file may be growing, and has a known size.
  if (size !== undefined && end < options.endOffset) await handle.truncate(size)
  await handle.sync()
  return size !== undefined
}

/** Returns the position after the last batch, or undefined if one is not available. */
async function overwriteUnreadable(
  handle: FileHandle,
  first: number,
  end: number,
  fetch: RepairOptions['fetch'],
): Promise<number | undefined> {
  const size = await handle.size()
  const reader = new BufferedFileReader(handle, size)
  const batchAt = async (position: number) => {
    if (position + headerBytes > size) return undefined
    const header = await reader.read(position, headerBytes)
    const length = header.readUInt32LE(0)
    if (length === 0 || position + headerBytes + length > size) return undefined
    return readBatch(header, await reader.read(position + headerBytes, length), length)
  }
  let position = 0
  for (let offset = first; offset < end;) {
    const batch = await batchAt(position)
    if (batch?.baseOffset === offset) {
      offset = endOffsetOf(batch)
      position += headerBytes + batch.data.length
      continue
    }
    const writer = new ByteWriter()
    for (const copy of await fetch(offset)) {
      if (offset >= end) break
      writeBatch(writer, copy)
      offset = endOffsetOf(copy)
    }
    if (writer.length === 0) return undefined
    await handle.write(writer.view(), position)
    position += writer.length
  }
  return position
}
