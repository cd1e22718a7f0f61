import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import {
  type FileHandle,
  type FileSystem,
  systemFileSystem,
} from '../../../base/disk/file-system.js'
import { classifyIoError } from '../../../base/disk/io-errors.js'
import { emptyBuffer } from '../../../base/encoding/bytes.js'
import { crc32c } from '../../../base/encoding/crc32c.js'
import { MetastoreError, messageOf } from '../../../base/errors/errors.js'
import type { Clock, Timer } from '../../../base/time/clock.js'
import { listFolder, openFailure } from './level-database.js'
import { Cursor } from './level-files.js'

/** Bytes verified per background step, for about 2% CPU time. */
const stepBytes = 2 * 1024 * 1024
const pauseMs = 100
/** The pause after a table could not be read for lack of descriptors, memory or permissions. */
const retryMs = 1000
/** Bytes that are read and verified at once: about a quarter of a millisecond. */
const sliceBytes = 256 * 1024

const footerBytes = 48
/** The last eight bytes of every table. */
const magic = 0xdb4775248b80fb57n
/** Each block is followed by its type (0: not compressed) and a checksum over block and type. */
const blockTrailerBytes = 5
/** LevelDB masks checksums by rotating them and adding this constant. */
const maskDelta = 0xa282ead8

interface ListedTable {
  readonly name: string
  /** Detects a different table written under the same name. */
  readonly identity: string
}

interface BlockHandle {
  readonly offset: number
  readonly size: number
}

/**
 * Verifies the checksums of all tables present at startup, newest first: some before the engine
 * opens, the rest in the background. Tables written later are not verified.
 */
export class TableVerifier {
  readonly #folder: string
  readonly #clock: Clock
  readonly #tables: ListedTable[] = []
  readonly #files: Pick<FileSystem, 'open'>
  #slices = this.#verifyTables()
  #isDone = false
  #timer: Timer | undefined

  constructor(folder: string, clock: Clock, files: Pick<FileSystem, 'open'> = systemFileSystem) {
    this.#files = files
    this.#folder = folder
    this.#clock = clock
  }

  /** Call before LevelDB opens the directory. */
  async list(): Promise<void> {
    const names = await listFolder(this.#folder)
    const tables = names
      .filter((name) => /^\d+\.(ldb|sst)$/.test(name))
      .sort((left, right) => Number.parseInt(left, 10) - Number.parseInt(right, 10))
    for (const name of tables) {
      const identity = await this.#identify(name).catch((error: unknown) => {
        throw openFailure(this.#folder, error)
      })
      if (identity !== undefined) this.#tables.push({ name, identity })
    }
  }

  /**
   * Verifies at least `sizeBytes` more bytes, or all remaining tables.
   * @throws MetastoreError `data-corrupt`; `disk-failed` if a table is unreadable, in which case a
   * later call retries it
   */
  async verify(sizeBytes: number): Promise<void> {
    for (let bytes = 0; bytes < sizeBytes && !this.#isDone;) {
      const slice = await this.#slices.next().catch((error: unknown) => {
        this.#slices = this.#verifyTables()
        throw error
      })
      if (slice.done === true) this.#isDone = true
      else bytes += slice.value
    }
  }

  /**
   * Verifies the remaining tables in the background until closed or `onFailure` is called. Retries
   * tables that are unreadable for lack of descriptors, memory or permissions.
   */
  start(onFailure: (error: MetastoreError) => void, delayMs = pauseMs): void {
    if (this.#isDone) return
    this.#timer = this.#clock.schedule(delayMs, () => {
      this.verify(stepBytes).then(
        () => this.start(onFailure),
        (error: MetastoreError) => {
          if (classifyIoError(error) === 'unavailable') this.start(onFailure, retryMs)
          else onFailure(error)
        },
      )
    })
  }

  /** Resolves when no table is open. Idempotent. */
  async close(): Promise<void> {
    this.#isDone = true
    this.#timer?.cancel()
    await this.#slices.return()
  }

  /** Yields the size of each slice that it has verified. */
  async *#verifyTables(): AsyncGenerator<number, void> {
    for (let table = this.#tables.pop(); table !== undefined; table = this.#tables.pop()) {
      let file: FileHandle | undefined
      try {
        file = await this.#files.open(join(this.#folder, table.name), 'read')
        yield* verifyTable(file)
      } catch (cause) {
        // LevelDB may have removed the table, or may be writing another one with its name.
        const { name, identity } = table
        if ((await this.#identify(name).catch(() => identity)) !== identity) continue
        // Retry it last so that it does not block the other tables.
        this.#tables.unshift(table)
        throw this.#failure(name, cause)
      } finally {
        await file?.close()
      }
    }
  }

  #failure(table: string, cause: unknown): MetastoreError {
    const isDamaged = classifyIoError(cause) === 'corruption'
    const state = isDamaged ? 'is damaged' : 'cannot be read'
    const message = `data directory "${this.#folder}" ${state}: table ${table}: ${messageOf(cause)}`
    return new MetastoreError(isDamaged ? 'data-corrupt' : 'disk-failed', message, { cause })
  }

  /** Undefined if the table no longer exists. */
  async #identify(name: string): Promise<string | undefined> {
    try {
      const { ino, size, mtimeMs } = await stat(join(this.#folder, name))
      return `${ino} ${size} ${mtimeMs}`
    } catch (error) {
      if (classifyIoError(error) === 'missing') return undefined
      throw error
    }
  }
}

/**
 * Verifies a table's checksums, which LevelDB ignores on reads. In a compressed table, only the
 * trailing blocks are verified.
 * @throws MetastoreError `data-corrupt`, or a system error
 */
async function* verifyTable(file: FileHandle): AsyncGenerator<number, void> {
  const footerAt = (await file.size()) - footerBytes
  if (footerAt < 0) throw damaged('missing footer')
  const footer = await read(file, footerAt, footerAt + footerBytes)
  if (footer.readBigUInt64LE(footerBytes - 8) !== magic) throw damaged('invalid footer')
  const cursor = new Cursor(footer)
  const indexBlocks = [readHandle(cursor), readHandle(cursor)]
  let blocks = indexBlocks
  for (const block of indexBlocks) {
    if (endOf(block) > footerAt) throw damaged('invalid footer')
    const bytes = await read(file, block.offset, endOf(block))
    verifyBlock(bytes, 0, block)
    if (bytes[block.size] !== 0) return
    blocks = readHandles(bytes.subarray(0, block.size)).concat(blocks)
  }
  yield* verifyBlocks(file, blocks, footerAt)
}

/** `blocks` must be contiguous from the start of the file to `end`. */
async function* verifyBlocks(
  file: FileHandle,
  blocks: readonly BlockHandle[],
  end: number,
): AsyncGenerator<number, void> {
  let slice: Buffer = emptyBuffer
  let sliceAt = 0
  let at = 0
  for (const block of blocks) {
    if (block.offset !== at || endOf(block) > end) break
    if (endOf(block) > sliceAt + slice.length) {
      yield at - sliceAt
      sliceAt = at
      slice = await read(file, at, Math.max(endOf(block), Math.min(at + sliceBytes, end)))
    }
    verifyBlock(slice, at - sliceAt, block)
    at = endOf(block)
  }
  if (at !== end) throw damaged('the block index does not match the file layout')
  yield at - sliceAt
}

/** `start`: where the block begins in `bytes`. */
function verifyBlock(bytes: Buffer, start: number, { offset, size }: BlockHandle): void {
  const end = start + size + 1
  const unmasked = (bytes.readUInt32LE(end) - maskDelta) >>> 0
  const checksum = ((unmasked >>> 17) | (unmasked << 15)) >>> 0
  if (crc32c(bytes, 0, start, end) === checksum) return
  throw damaged(`checksum mismatch in the block at offset ${offset}`)
}

function endOf({ offset, size }: BlockHandle): number {
  return offset + size + blockTrailerBytes
}

async function read(file: FileHandle, start: number, end: number): Promise<Buffer> {
  const bytes = await file.read(end - start, start)
  if (bytes.length < end - start) throw damaged('unexpected end of file')
  return bytes
}

/** Reads an index block. Each entry has three lengths, a part of a key, and the handle of a block. */
function readHandles(block: Buffer): BlockHandle[] {
  if (block.length < 4) throw damaged('index block is too short')
  const restarts = block.readUInt32LE(block.length - 4)
  const end = block.length - 4 - restarts * 4
  const handles: BlockHandle[] = []
  const cursor = new Cursor(block)
  while (cursor.offset < end) {
    readVarint(cursor)
    const keyBytes = readVarint(cursor)
    const valueBytes = readVarint(cursor)
    const valueAt = cursor.offset + keyBytes
    handles.push(readHandle(new Cursor(block, valueAt)))
    cursor.offset = valueAt + valueBytes
  }
  return handles
}

function readHandle(cursor: Cursor): BlockHandle {
  return { offset: readVarint(cursor), size: readVarint(cursor) }
}

function readVarint(cursor: Cursor): number {
  try {
    return cursor.varint()
  } catch (error) {
    throw damaged(`invalid block handle: ${messageOf(error)}`)
  }
}

function damaged(problem: string): MetastoreError {
  return new MetastoreError('data-corrupt', problem)
}
