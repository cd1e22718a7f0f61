import { join } from 'node:path'
import {
  type FileHandle,
  type FileSystem,
  readingFile,
  readWholeFile,
} from '../../../base/disk/file-system.js'
import type { ByteString } from '../../../base/encoding/bytes.js'
import { formatName, formatPrefix, internalPrefix } from './batch-writer.js'
import { RowChecksum } from './level-database.js'
import {
  Cursor,
  decompressSnappy,
  keyTrailerBytes,
  liveTables,
  logRecords,
  seekInBlock,
  type TableRange,
  userKeyOf,
} from './level-files.js'
import { activeName, LevelFolders } from './level-folders.js'

const batchHeaderBytes = 12
const tableFooterBytes = 48

export interface PeekedRows {
  readonly engineFormat: number | undefined
  readonly rows: ReadonlyMap<ByteString, Buffer>
}

/** The newest version of a key that was found so far. */
interface Lookup {
  readonly key: Buffer
  sequence: number
  stored: Buffer | undefined
}

/**
 * Reads a few rows of the database in `root` directly from its files, because LevelDB rewrites a database whenever it
 * opens one. Reads the manifest, the logs, and two blocks per row of each table that may contain it. Writes nothing and
 * takes no lock. Damaged or unreadable files and rows are skipped: opening the engine reports those.
 */
export async function peekRows(
  files: FileSystem,
  root: string,
  keys: readonly ByteString[],
): Promise<PeekedRows> {
  const lookups = [internalPrefix + formatName, ...keys].map(
    (key): Lookup => ({ key: Buffer.from(key), sequence: -1, stored: undefined }),
  )
  // LevelFolders reads the real disk, which `files` may not be.
  const wasReplaced = await files.exists(join(root, activeName)).catch(() => false)
  const folder = wasReplaced ? await new LevelFolders(root).active().catch(() => root) : root
  const tables = await readManifest(files, folder).catch(() => undefined)
  for (const name of await files.list(folder).catch(() => [])) {
    const path = join(folder, name)
    if (/^\d+\.log$/.test(name)) {
      await searchLog(files, path, lookups).catch(() => {})
    } else if (/^\d+\.(ldb|sst)$/.test(name)) {
      // Without a manifest, any table may contain the keys.
      const range = tables?.get(Number.parseInt(name, 10))
      const wanted = tables ? lookups.filter(({ key }) => range && covers(range, key)) : lookups
      if (wanted.length === 0) continue
      await readingFile(files, path, (table) => searchTable(table, wanted)).catch(() => {})
    }
  }
  const [format, ...found] = lookups
  const rows = new Map<ByteString, Buffer>()
  for (const [at, key] of keys.entries()) {
    const value = verified(key, found[at]?.stored)
    if (value !== undefined) rows.set(key, value)
  }
  const text = verified(formatName, format?.stored)?.toString('latin1')
  const engineFormat = text?.startsWith(formatPrefix)
    ? Number.parseInt(text.slice(formatPrefix.length), 10)
    : undefined
  return { engineFormat, rows }
}

function covers({ smallest, largest }: TableRange, key: Buffer): boolean {
  return smallest.compare(key) <= 0 && key.compare(largest) <= 0
}

function verified(key: ByteString, stored: Buffer | undefined): Buffer | undefined {
  try {
    return stored && new RowChecksum().decode(key, stored)
  } catch {
    return undefined
  }
}

async function readManifest(files: FileSystem, folder: string): Promise<Map<number, TableRange>> {
  const name = (await readWholeFile(files, join(folder, 'CURRENT'))).toString('latin1').trimEnd()
  if (!/^MANIFEST-\d+$/.test(name)) throw new RangeError('CURRENT does not name a manifest')
  const tables = liveTables(await readWholeFile(files, join(folder, name)))
  if (tables.size === 0) throw new RangeError('the manifest lists no tables')
  return tables
}

function keepNewest(lookup: Lookup, sequence: number, stored: Buffer | undefined): void {
  if (sequence <= lookup.sequence) return
  lookup.sequence = sequence
  lookup.stored = stored
}

async function searchLog(files: FileSystem, path: string, lookups: Lookup[]): Promise<void> {
  for (const batch of logRecords(await readWholeFile(files, path))) {
    try {
      searchBatch(batch, lookups)
    } catch {
      // LevelDB also continues after a damaged record.
    }
  }
}

/** Allocates nothing for other rows, of which a log can have hundreds of thousands. */
function searchBatch(batch: Buffer, lookups: readonly Lookup[]): void {
  const cursor = new Cursor(batch, batchHeaderBytes)
  for (let sequence = batch.readUIntLE(0, 6); !cursor.isAtEnd; sequence++) {
    const isPut = cursor.byte() === 1
    const keyBytes = cursor.varint()
    const keyAt = cursor.offset
    cursor.offset += keyBytes
    const valueBytes = isPut ? cursor.varint() : 0
    const valueAt = cursor.offset
    cursor.offset += valueBytes
    for (const lookup of lookups) {
      const { key } = lookup
      if (key.length !== keyBytes || key[0] !== batch[keyAt]) continue
      if (key.compare(batch, keyAt, keyAt + keyBytes) !== 0) continue
      keepNewest(lookup, sequence, isPut ? batch.subarray(valueAt, cursor.offset) : undefined)
    }
  }
}

async function searchTable(table: FileHandle, lookups: readonly Lookup[]): Promise<void> {
  const footerAt = (await table.size()) - tableFooterBytes
  if (footerAt < 0) return
  const readBlock = async (handle: Cursor): Promise<Buffer> => {
    const offset = handle.varint()
    const size = handle.varint()
    if (offset + size > footerAt) throw new RangeError('block extends past the end of the table')
    const bytes = await table.read(size + 1, offset)
    const block = bytes.subarray(0, size)
    return bytes[size] === 0 ? block : decompressSnappy(block)
  }
  const footer = new Cursor(await table.read(tableFooterBytes, footerAt))
  // Skips the offset and size of the meta index.
  footer.varint()
  footer.varint()
  const index = await readBlock(footer)
  for (const lookup of lookups) {
    const handle = seekInBlock(index, lookup.key)?.value
    const entry = handle && seekInBlock(await readBlock(new Cursor(handle)), lookup.key)
    if (entry === undefined || !userKeyOf(entry.key).equals(lookup.key)) continue
    const trailer = entry.key.subarray(-keyTrailerBytes)
    keepNewest(lookup, trailer.readUIntLE(1, 6), trailer[0] === 0 ? undefined : entry.value)
  }
}
