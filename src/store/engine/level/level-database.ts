import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import { DirectoryInUse } from '../../../base/disk/directory-errors.js'
import { openInheritingOwner } from '../../../base/disk/inherit-owner.js'
import { classifyIoError, codeOf, systemCodeOf } from '../../../base/disk/io-errors.js'
import type { ByteString } from '../../../base/encoding/bytes.js'
import { crc32c, crc32cOfView } from '../../../base/encoding/crc32c.js'
import { invariant, MetastoreError, messageOf } from '../../../base/errors/errors.js'
import { isError } from '../../../base/runtime/realm.js'
import { resetUnfinishedDatabase } from './unfinished-database.js'

/**
 * A LevelDB keyed by byte strings. They are stored as UTF-8, which preserves their order, and cross
 * the native boundary about twice as fast as buffers.
 */
export type LevelDatabase = ClassicLevel<string, Buffer>

/** How rows are read from a snapshot. */
export interface StoredReadOptions {
  readonly keyEncoding: 'utf8'
  readonly valueEncoding: 'buffer'
  readonly snapshot: ReturnType<LevelDatabase['snapshot']>
}

export interface LevelTuning {
  /**
   * The number of tables that LevelDB keeps open. Up to 1,000 are memory-mapped and need no file
   * descriptor.
   */
  readonly maxOpenFiles: number
  /** Block cache size. Used only for compressed blocks and tables that are not memory-mapped. */
  readonly cacheSizeBytes: number
  /** Memtable size. Up to two memtables exist at a time. */
  readonly writeBufferSizeBytes: number
  readonly compression: boolean
}

/**
 * Table file size. Larger tables help reads, since LevelDB keeps only 1,000 open. Smaller ones help
 * writes, which stall while a new table is synced.
 */
const maxTableBytes = 4 * 1024 * 1024

/** Pass the result to {@link openLevelDatabase} in the same tick, or it opens automatically. */
export function createLevelDatabase(folder: string, tuning: LevelTuning): LevelDatabase {
  return new ClassicLevel<string, Buffer>(folder, {
    keyEncoding: 'utf8',
    valueEncoding: 'buffer',
    maxOpenFiles: tuning.maxOpenFiles,
    // A compaction needs room for a dozen tables, so they shrink with the buffer on a small disk.
    maxFileSize: Math.min(maxTableBytes, Math.ceil(tuning.writeBufferSizeBytes / 4)),
    cacheSize: tuning.cacheSizeBytes,
    writeBufferSize: tuning.writeBufferSizeBytes,
    compression: tuning.compression,
  })
}

/**
 * Opens the database that `create` returns.
 * @throws MetastoreError `data-directory-unusable` or `data-corrupt`
 */
export async function openLevelDatabase(
  folder: string,
  create: () => LevelDatabase,
): Promise<LevelDatabase> {
  await resetUnfinishedDatabase(folder).catch((error: unknown) => {
    throw openFailure(folder, error)
  })
  await rejectForeignFolder(folder)
  const database = await openInheritingOwner(folder, create).catch(async (thrown: unknown) => {
    throw await explainOpenFailure(folder, isError(thrown) ? (thrown.cause ?? thrown) : thrown)
  })
  // Pre-size the `getSync` key buffer for the longest string key.
  database.getSync(' '.repeat(2 * longestStringKey))
  return database
}

/**
 * Returns the file size of each live table, by its number. Omits obsolete tables and the output of
 * an unfinished compaction. Blocks for a time that grows with the number of tables.
 */
export function liveTableSizes(database: LevelDatabase): Map<number, number> {
  // Each line ends with the table's key range, in which line breaks are escaped.
  const lines = database.getProperty('leveldb.sstables').matchAll(/^ (\d+):(\d+)\[/gm)
  return new Map(Array.from(lines, ([, number, bytes]) => [Number(number), Number(bytes)]))
}

/** LevelDB does not say which file is damaged, and reports a lost manifest as an I/O error. */
async function explainOpenFailure(folder: string, cause: unknown): Promise<MetastoreError> {
  const failure = openFailure(folder, cause)
  const current = await readFile(join(folder, 'CURRENT'), 'latin1').catch(() => undefined)
  if (current === undefined || codeOf(cause) === 'LEVEL_LOCKED') return failure
  const damaged = (what: string) =>
    new MetastoreError('data-corrupt', `data directory "${folder}" is damaged: ${what}`, { cause })
  const manifest = /^(MANIFEST-\d{1,20})\n$/.exec(current)?.[1]
  if (manifest === undefined) return damaged('its CURRENT file does not name a manifest')
  if (!(await listFolder(folder)).includes(manifest)) {
    return damaged(`its CURRENT file names ${manifest}, which is missing`)
  }
  if (failure.code !== 'data-corrupt') return failure
  return damaged(`${messageOf(cause)} (while reading ${manifest})`)
}

/**
 * The longest key looked up as a string. classic-level grows its key buffer only when a key fills
 * it exactly, so a longer key can be truncated at a two-byte character and match the wrong row.
 */
const longestStringKey = 512

/** Synchronous lookup. Reads the latest data unless `options` has a snapshot. */
export function getStored(
  database: LevelDatabase,
  key: ByteString,
  options?: StoredReadOptions,
): Buffer | undefined {
  if (key.length > longestStringKey) {
    const encodings = { keyEncoding: 'buffer', valueEncoding: 'buffer' } as const
    return database.getSync<Buffer, Buffer>(Buffer.from(key), { ...options, ...encodings })
  }
  return options === undefined
    ? database.getSync(key)
    : database.getSync<string, Buffer>(key, options)
}

/**
 * Lists a directory. A missing directory is empty; an unreadable one throws.
 * @throws MetastoreError `data-directory-unusable`
 */
export async function listFolder(folder: string): Promise<string[]> {
  try {
    return await readdir(folder)
  } catch (thrown) {
    if (classifyIoError(thrown) === 'missing') return []
    throw openFailure(folder, thrown)
  }
}

/**
 * Requires the directory to be empty or hold a complete database. LevelDB would otherwise create a
 * database among unrelated files, or delete all tables if only CURRENT is missing.
 */
async function rejectForeignFolder(folder: string): Promise<void> {
  let names: string[]
  try {
    names = await readdir(folder)
  } catch (thrown) {
    if (codeOf(thrown) === 'ENOENT') return
    throw openFailure(folder, thrown)
  }
  if (names.includes('CURRENT')) return
  if (names.some((name) => /^\d+\.(log|ldb|sst)$/.test(name))) {
    throw new MetastoreError(
      'data-corrupt',
      `data directory "${folder}" is damaged: it contains tables, but its CURRENT file is missing`,
    )
  }
  const foreign = names.find((name) => !/^(LOCK|LOG|LOG\.old|MANIFEST-\d+|\d+\.dbtmp)$/.test(name))
  if (foreign !== undefined) {
    throw unusable(
      folder,
      `is not a LevelDB database: it contains other files, such as "${foreign}"`,
    )
  }
}

/** Converts an error that prevents the database in `folder` from being opened. */
export function openFailure(folder: string, cause: unknown): MetastoreError {
  if (cause instanceof MetastoreError) return cause
  const message = messageOf(cause)
  const code = systemCodeOf(cause)
  if (code === 'EACCES' || code === 'EPERM') {
    return unusable(folder, `is not accessible: ${message}`, cause)
  }
  if (codeOf(cause) === 'LEVEL_LOCKED') {
    return new DirectoryInUse(`data directory "${folder}" is in use by another process`, cause)
  }
  if (classifyIoError(cause) === 'corruption') {
    return new MetastoreError('data-corrupt', `data directory "${folder}" is damaged: ${message}`, {
      cause,
    })
  }
  return unusable(folder, `cannot be opened: ${message}`, cause)
}

function unusable(folder: string, why: string, cause?: unknown): MetastoreError {
  return new MetastoreError('data-directory-unusable', `data directory "${folder}" ${why}`, {
    cause,
  })
}

const checksumBytes = 4
const scratchBytes = 64 * 1024
/** Fits a row from a request of the default size limit. */
const largeScratchBytes = 2 * 1024 * 1024
/** Offset of short values in the scratch buffer. The key goes directly before it. */
const valueStart = 1024
/** Buffer views up to this length are cached, since creating one costs as much as the checksum. */
const maxViewBytes = 2048
/** Up to this length, copying a row next to its key makes it faster to verify. */
const maxCopiedBytes = 512

/**
 * Appends a big-endian CRC-32C of the key and value to each stored value and verifies it on read.
 * The key is included because table corruption can attach a valid value to the wrong key.
 */
export class RowChecksum {
  /** Holds a key and its value side by side, so that one CRC call covers both. */
  readonly #scratch = Buffer.allocUnsafeSlow(scratchBytes)
  readonly #scratchView = new DataView(this.#scratch.buffer)
  /** Allocated for the first row that needs it. */
  #largeScratch: Buffer | undefined
  /** Reused buffers by length. All of them begin at {@link valueStart} of the scratch buffer. */
  readonly #views = new Array<Buffer | undefined>(maxViewBytes + 1).fill(undefined)

  /** Returns the bytes to store. The result is valid only until the next call. */
  encode(key: ByteString, value: Buffer): Buffer {
    const length = value.length + checksumBytes
    if (key.length <= valueStart && length <= maxViewBytes) {
      encode(key, value, this.#scratch, valueStart)
      this.#views[length] ??= this.#scratch.subarray(valueStart, valueStart + length)
      return this.#views[length]
    }
    const target = this.#bufferOf(key.length + length)
    encode(key, value, target, key.length)
    return target.subarray(key.length, key.length + length)
  }

  /**
   * Returns the value without its checksum and without copying it.
   * @throws MetastoreError `data-corrupt`, naming the row, on a checksum mismatch
   */
  decode(key: ByteString, stored: Buffer): Buffer {
    const end = stored.length - checksumBytes
    if (end < 0 || !this.#matches(key, stored, end)) throw damagedRow(key)
    return stored.subarray(0, end)
  }

  #matches(key: ByteString, stored: Buffer, end: number): boolean {
    const target = this.#bufferOf(key.length)
    if (!copyKey(key, target, 0)) return false
    if (key.length + end > maxCopiedBytes) {
      return crc32c(stored, crc32c(target, 0, 0, key.length), 0, end) === stored.readUInt32BE(end)
    }
    const view = this.#scratchView
    this.#scratch.set(stored, key.length)
    return crc32cOfView(view, 0, key.length + end) === view.getUint32(key.length + end)
  }

  #bufferOf(sizeBytes: number): Buffer {
    if (sizeBytes <= scratchBytes) return this.#scratch
    if (sizeBytes > largeScratchBytes) return Buffer.allocUnsafe(sizeBytes)
    this.#largeScratch ??= Buffer.allocUnsafe(largeScratchBytes)
    return this.#largeScratch
  }
}

/** Writes value and checksum at `start`, and the key in front of them. */
function encode(key: ByteString, value: Buffer, target: Buffer, start: number): void {
  const keyStart = start - key.length
  const end = start + value.length
  invariant(copyKey(key, target, keyStart), 'a row key must be a byte string')
  target.set(value, start)
  const checksum = crc32c(target, 0, keyStart, end)
  target[end] = checksum >>> 24
  target[end + 1] = checksum >>> 16
  target[end + 2] = checksum >>> 8
  target[end + 3] = checksum
}

/** Faster than `Buffer.write` for short keys. Returns false if the key is not a byte string. */
function copyKey(key: ByteString, target: Buffer, start: number): boolean {
  let seen = 0
  for (let index = 0; index < key.length; index++) {
    const unit = key.charCodeAt(index)
    seen |= unit
    target[start + index] = unit
  }
  return seen <= 255
}

function damagedRow(key: ByteString): MetastoreError {
  const name = Buffer.from(key, 'latin1').toString('hex')
  return new MetastoreError(
    'data-corrupt',
    `stored data is damaged: checksum mismatch in row ${name}`,
  )
}
