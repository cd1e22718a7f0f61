import type { FileHandle, FileSystem } from '../../base/disk/file-system.js'
import { crc32 } from '../../base/encoding/crc32.js'
import type { Engine } from '../engine/engine.js'
import { imageOf, restoreImage } from './key-index/index-image.js'
import type { KeyIndex } from './key-index/key-index.js'
import type { OpenReads } from './reads/open-reads.js'
import { type Meta, savedIndexRow } from './rows/rows.js'
import type { Pause } from './steps.js'

/** Location of the saved key index. */
export interface IndexFolder {
  readonly fileSystem: FileSystem
  /** May also contain unrelated files. */
  readonly directory: string
}

/** Identifies the valid index file. Stored as a row alongside the data it indexes. */
interface Description {
  readonly revision: number
  readonly bytes: number
  readonly checksum: number
}

const namePrefix = 'index-'
/** Size of each chunk's length prefix. */
const lengthBytes = 4
/** Bytes written between syncs. Larger syncs would stall the Raft log. */
const unsyncedBytes = 4 * 1024 * 1024

export interface SavedIndexParts {
  readonly engine: Engine
  readonly index: KeyIndex
  readonly reads: OpenReads
  readonly committed: () => Meta
  /** If undefined, the index is never saved. */
  readonly folder: IndexFolder | undefined
}

/**
 * Persists the key index so that startup replays only later rows. A file is trusted only if a row
 * in the same database describes it.
 */
export class SavedIndex {
  readonly #parts: SavedIndexParts
  readonly #files: IndexFiles | undefined
  #row: Buffer | undefined
  /** Revision of the saved (or in-progress) index, or Infinity if there is none. */
  #revision = Number.POSITIVE_INFINITY
  #changes = 0

  constructor(parts: SavedIndexParts) {
    this.#parts = parts
    this.#files = parts.folder && new IndexFiles(parts.folder)
  }

  /**
   * Tombstones from this revision on must be kept, or loading the saved index would resurrect their
   * keys.
   */
  get deletionsBefore(): number {
    return this.#revision + 1
  }

  /** How many changes were made or compacted since the last save. */
  get unsavedChanges(): number {
    return this.#parts.index.changes - this.#changes
  }

  /**
   * Loads the saved file into the empty index. Returns the revision after which changes must be
   * replayed.
   */
  async load(): Promise<number> {
    const { engine, index } = this.#parts
    const row = engine.get(savedIndexRow)
    if (row === undefined) return 0
    const pieces = await this.#files?.read(row)
    if (pieces !== undefined && restoreImage(index, pieces)) {
      this.#row = row
      this.#revision = decodeDescription(row).revision
      return this.#revision
    }
    // Tombstones can be swept from now on, so the file must never be loaded later.
    engine.commit(new Map([[savedIndexRow, undefined]]), engine.durablePosition)
    return 0
  }

  /**
   * Saves the index as of the current revision while writes continue. `shouldContinue` returns false to
   * abort, for example after a snapshot has replaced the data.
   * @throws a system error if the file cannot be written; see also {@link Engine.flush}
   */
  async save(pause: Pause, shouldContinue: () => boolean): Promise<void> {
    if (this.#files === undefined) return
    const { engine, index, reads, committed } = this.#parts
    const { revision } = committed()
    if (revision === this.#revision) return
    const { changes } = index
    const before = this.#revision
    this.#revision = Math.min(before, revision)
    let isSaved = false
    // Pin the history for the duration of the save.
    const end = reads.begin(0)
    try {
      await this.#files.removeAllBut(this.#row)
      const image = imageOf(index, revision)
      const row = await this.#files.write(revision, image, pause, shouldContinue)
      // The file lacks details of keys that changed during the save. Startup needs the rows for
      // those changes, so wait until they are committed.
      const { newestRevision } = index
      while (committed().revision < newestRevision && shouldContinue()) await pause()
      if (row === undefined || !shouldContinue()) return
      engine.commit(new Map([[savedIndexRow, row]]), committed().appliedIndex)
      this.#row = row
      this.#changes = changes
      isSaved = true
    } finally {
      this.#revision = isSaved ? revision : before
      end()
    }
    await engine.flush()
    await this.#files.removeAllBut(this.#row)
  }
}

/** Index files, named by revision. */
class IndexFiles {
  readonly #fileSystem: FileSystem
  readonly #directory: string

  constructor({ fileSystem, directory }: IndexFolder) {
    this.#fileSystem = fileSystem
    this.#directory = directory
  }

  /**
   * Writes and syncs the file for `revision`. Returns the row that describes it, or undefined if
   * aborted.
   */
  async write(
    revision: number,
    pieces: Iterable<Uint8Array>,
    pause: Pause,
    shouldContinue: () => boolean,
  ): Promise<Buffer | undefined> {
    await using file = await this.#fileSystem.open(this.#path(revision), 'create')
    const length = Buffer.alloc(lengthBytes)
    let bytes = 0
    let synced = 0
    let checksum = 0
    for (const piece of pieces) {
      length.writeUInt32LE(piece.length)
      await file.write(length, bytes)
      await file.write(piece, bytes + lengthBytes)
      bytes += lengthBytes + piece.length
      checksum = crc32(piece, crc32(length, checksum))
      if (bytes - synced >= unsyncedBytes) {
        await file.sync()
        synced = bytes
      }
      await pause()
      if (!shouldContinue()) return undefined
    }
    await file.sync()
    await this.#fileSystem.syncDirectory(this.#directory)
    return encodeDescription({ revision, bytes, checksum })
  }

  /**
   * Returns the chunks of the file that `row` describes, or undefined if it is missing or corrupt.
   */
  async read(row: Buffer): Promise<Uint8Array[] | undefined> {
    const description = decodeDescription(row)
    try {
      await using file = await this.#fileSystem.open(this.#path(description.revision), 'read')
      return await readPieces(file, description)
    } catch {
      // The index can be rebuilt from the rows.
      return undefined
    }
  }

  /** Removes all files but the one that the row describes. */
  async removeAllBut(row: Buffer | undefined): Promise<void> {
    const kept = row && nameOf(decodeDescription(row).revision)
    for (const name of await this.#fileSystem.list(this.#directory)) {
      if (!name.startsWith(namePrefix) || name === kept) continue
      await this.#fileSystem.remove(`${this.#directory}/${name}`)
    }
  }

  #path(revision: number): string {
    return `${this.#directory}/${nameOf(revision)}`
  }
}

function nameOf(revision: number): string {
  return namePrefix + revision
}

async function readPieces(
  file: FileHandle,
  { bytes, checksum }: Description,
): Promise<Uint8Array[] | undefined> {
  const pieces: Uint8Array[] = []
  let sum = 0
  for (let at = 0; at < bytes;) {
    const length = await file.read(lengthBytes, at)
    at += lengthBytes
    if (length.length < lengthBytes || at + length.readUInt32LE() > bytes) return undefined
    const piece = await file.read(length.readUInt32LE(), at)
    if (piece.length < length.readUInt32LE()) return undefined
    at += piece.length
    sum = crc32(piece, crc32(length, sum))
    pieces.push(piece)
  }
  return sum === checksum ? pieces : undefined
}

function encodeDescription({ revision, bytes, checksum }: Description): Buffer {
  const row = Buffer.allocUnsafe(24)
  row.writeDoubleLE(revision, 0)
  row.writeDoubleLE(bytes, 8)
  row.writeDoubleLE(checksum, 16)
  return row
}

function decodeDescription(row: Buffer): Description {
  return {
    revision: row.readDoubleLE(0),
    bytes: row.readDoubleLE(8),
    checksum: row.readDoubleLE(16),
  }
}
