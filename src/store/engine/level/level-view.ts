import type { Iterator as LevelIterator } from 'classic-level'
import { readFailure } from '../../../base/disk/io-errors.js'
import type { ByteString } from '../../../base/encoding/bytes.js'
import { invariant, type MetastoreError } from '../../../base/errors/errors.js'
import {
  type CorruptionSink,
  closedError,
  corruptionIn,
  type EngineView,
  type Row,
  type RowRange,
  type RowScan,
  type Values,
} from '../engine.js'
import { MergingCursor, type RowCursor, takeLiveRows } from '../row-cursor.js'
import type { ScanPacer, TaskQueue } from '../scan-scheduling.js'
import { internalPrefix } from './batch-writer.js'
import {
  getStored,
  type LevelDatabase,
  type RowChecksum,
  type StoredReadOptions,
} from './level-database.js'
import { getFromLayers, type OverlayLayers } from './overlay.js'

/** Rows per read. Kept small so that long scans do not starve other work. */
const maxChunkRows = 256
/** Startup scans use larger chunks, of about 2 ms each. */
const maxStartChunkRows = 1024
/** Up to this many lookups are synchronous, which is faster than using the thread pool. */
const maxBlockingRows = 16
/** Lookups per thread pool task. Small, so that a page of a list overlaps reads with checksums. */
const maxRowsAtOnce = 128
/** An iterator that holds more memory than this has to release it before it is closed. */
const maxHeldBytes = 8 * 1024
/** Per-row memory overhead of an iterator. */
const heldRowBytes = 64
/** Sorts after all keys, including internal ones. */
const aboveAllRows = '\uffff'

/** A view that layers the overlay on top of LevelDB. */
export class LevelView implements EngineView {
  readonly #overlay: OverlayLayers
  readonly #snapshot: SharedSnapshot
  readonly #tasks: TaskQueue
  readonly #pacer: ScanPacer
  readonly #onClose: (view: LevelView) => void
  readonly #scans = new Set<LevelScan>()
  #closed = false

  constructor(
    overlay: OverlayLayers,
    snapshot: SharedSnapshot,
    tasks: TaskQueue,
    pacer: ScanPacer,
    onClose: (view: LevelView) => void,
  ) {
    this.#overlay = overlay
    this.#snapshot = snapshot
    this.#tasks = tasks
    this.#pacer = pacer
    this.#onClose = onClose
    snapshot.retain()
  }

  get(key: ByteString): Buffer | undefined {
    if (this.#closed) throw closedError('view')
    const value = getFromLayers(this.#overlay, key)
    return value === null ? this.#snapshot.get(key) : value
  }

  getMany(keys: readonly ByteString[]): Values | Promise<Values> {
    if (this.#closed) throw closedError('view')
    const values: (Buffer | undefined | null)[] = []
    const missing: ByteString[] = []
    for (const key of keys) {
      const value = getFromLayers(this.#overlay, key)
      values.push(value)
      if (value === null) missing.push(key)
    }
    if (missing.length > maxBlockingRows) return this.#readMany(missing, values)
    return filledIn(
      values,
      missing.map((key) => this.#snapshot.get(key)),
    )
  }

  scan(range: RowRange): RowScan {
    if (this.#closed) throw closedError('view')
    const disk = new DiskCursor(this.#snapshot, range, this.#tasks)
    const scan = new LevelScan(this.#overlay, disk, range, this.#pacer, (closed) =>
      this.#scans.delete(closed),
    )
    this.#scans.add(scan)
    return scan
  }

  reportCorruption(error: MetastoreError): void {
    this.#snapshot.failure(error)
  }

  close(): void {
    if (this.#closed) return
    this.#closed = true
    for (const scan of this.#scans) scan.close()
    this.#snapshot.release()
    this.#onClose(this)
  }

  [Symbol.dispose](): void {
    this.close()
  }

  /** `missing` lists, in order, the keys whose entry in `values` is null. */
  async #readMany(
    missing: readonly ByteString[],
    values: readonly (Buffer | undefined | null)[],
  ): Promise<Values> {
    const read: (Buffer | undefined)[] = []
    let ahead: Promise<Values> | undefined = this.#readChunk(missing, 0)
    while (ahead !== undefined) {
      const stored: Values = await ahead
      if (this.#closed) throw closedError('view')
      // The thread pool reads the next chunk while this one's checksums are verified.
      const end = read.length + stored.length
      ahead = end < missing.length ? this.#readChunk(missing, end) : undefined
      // A damaged row abandons that read.
      ahead?.catch(() => {})
      this.#decodeInto(read, missing, stored)
    }
    return filledIn(values, read)
  }

  #decodeInto(read: (Buffer | undefined)[], keys: readonly ByteString[], stored: Values): void {
    for (const value of stored) {
      read.push(value && this.#snapshot.decode(keys[read.length] as ByteString, value))
    }
  }

  #readChunk(keys: readonly ByteString[], from: number): Promise<Values> {
    return this.#tasks.run(() => {
      // The view may have been closed while other tasks ran.
      if (this.#closed) throw closedError('view')
      return this.#snapshot.getManyStored(keys.slice(from, from + maxRowsAtOnce))
    })
  }
}

/** Replaces each null with the next value of `read`. */
function filledIn(values: readonly (Buffer | undefined | null)[], read: Values): Values {
  if (read.length === values.length) return read
  let next = 0
  return values.map((value) => (value === null ? read[next++] : value))
}

/**
 * A LevelDB snapshot shared by all views created between the starts of two batches. This is safe
 * because their overlays contain the first batch. They read LevelDB directly, and a real snapshot
 * is taken only if one is still open when the second batch starts.
 *
 * Every read of a stored row passes through here, so no reader can keep corruption to itself.
 */
export class SharedSnapshot {
  readonly #database: LevelDatabase
  readonly #checksum: RowChecksum
  readonly #engine: CorruptionSink
  #openViews = 0
  /** Undefined until a snapshot is taken. */
  #options: StoredReadOptions | undefined

  constructor(database: LevelDatabase, checksum: RowChecksum, engine: CorruptionSink) {
    this.#database = database
    this.#engine = engine
    this.#checksum = checksum
  }

  retain(): void {
    this.#openViews++
  }

  release(): void {
    this.#openViews--
    if (this.#openViews > 0 || this.#options === undefined) return
    void this.#options.snapshot.close()
    this.#options = undefined
  }

  /** Call before writing the next batch. Takes a snapshot if a view is still open. */
  freeze(): void {
    if (this.#openViews === 0) return
    this.#options = {
      keyEncoding: 'utf8',
      valueEncoding: 'buffer',
      snapshot: this.#database.snapshot(),
    }
  }

  /** @throws MetastoreError `data-corrupt`, `disk-failed` */
  get(key: ByteString): Buffer | undefined {
    let stored: Buffer | undefined
    try {
      stored = getStored(this.#database, key, this.#options)
    } catch (thrown) {
      throw this.failure(thrown)
    }
    return stored === undefined ? undefined : this.decode(key, stored)
  }

  /** Verifies and removes a row's checksum. @throws MetastoreError `data-corrupt` */
  decode(key: ByteString, stored: Buffer): Buffer {
    try {
      return this.#checksum.decode(key, stored)
    } catch (thrown) {
      throw this.failure(thrown)
    }
  }

  /** Returns the error for a failed read. Corruption also fails the engine; an I/O error does not. */
  failure(thrown: unknown): unknown {
    return corruptionIn(this.#engine, readFailure(thrown))
  }

  /** Reads values with their checksums, without blocking the event loop. @throws MetastoreError `data-corrupt`, `disk-failed` */
  async getManyStored(keys: ByteString[]): Promise<Values> {
    try {
      return this.#options === undefined
        ? await this.#database.getMany(keys)
        : await this.#database.getMany<string, Buffer>(keys, this.#options)
    } catch (thrown) {
      throw this.failure(thrown)
    }
  }

  iterate(range: RowRange): LevelIterator<LevelDatabase, string, Buffer> {
    const bounds = boundsOf(range)
    return this.#options === undefined
      ? this.#database.iterator<string, Buffer>(bounds)
      : this.#database.iterator<string, Buffer>({ ...bounds, ...this.#options })
  }
}

/** A scan that merges the rows of the overlay with those in LevelDB. */
class LevelScan implements RowScan {
  readonly #rows: MergingCursor
  readonly #disk: DiskCursor
  /** Undefined if the scan never yields. */
  readonly #pacer: ScanPacer | undefined
  readonly #onClose: (scan: LevelScan) => void
  #reading = false
  /** After a failed read, every further call throws the same error. */
  #failure: unknown
  #closed = false

  constructor(
    overlay: OverlayLayers,
    disk: DiskCursor,
    range: RowRange,
    pacer: ScanPacer,
    onClose: (scan: LevelScan) => void,
  ) {
    const layers = overlay.map((layer) => layer.cursor(range.gte, range.lt))
    this.#rows = new MergingCursor([...layers, disk])
    this.#disk = disk
    this.#pacer = range.priority === 'start' ? undefined : pacer
    this.#onClose = onClose
  }

  next(limit: number): Row[] | Promise<Row[]> {
    if (this.#closed) throw closedError('scan')
    invariant(!this.#reading, 'next() must not be called while a read is pending')
    const rows = this.#take(limit)
    if (rows.length === 0 && this.#disk.needsRead) return this.#read(limit)
    const pause = this.#pacer?.pauseAfter(rows.length)
    return pause === undefined ? rows : this.#returnAfter(pause, rows)
  }

  close(): void {
    if (this.#closed) return
    this.#closed = true
    this.#disk.close()
    this.#onClose(this)
  }

  /** Reads from the disk until there is a row to return. The overlay may replace or delete all rows of a chunk. */
  async #read(limit: number): Promise<Row[]> {
    this.#reading = true
    try {
      let rows: Row[] = []
      for (let wanted = limit; rows.length === 0 && this.#disk.needsRead; wanted *= 2) {
        await this.#fill(wanted)
        if (this.#closed) throw closedError('scan')
        rows = this.#take(limit)
      }
      return rows
    } finally {
      this.#reading = false
    }
  }

  async #returnAfter(pause: Promise<void>, rows: Row[]): Promise<Row[]> {
    this.#reading = true
    try {
      await pause
    } finally {
      this.#reading = false
    }
    if (this.#closed) throw closedError('scan')
    return rows
  }

  async #fill(limit: number): Promise<void> {
    try {
      await this.#disk.readChunk(limit)
      this.#rows.settle()
    } catch (thrown) {
      this.#failure = thrown
      throw thrown
    }
  }

  #take(limit: number): Row[] {
    if (this.#failure !== undefined) throw this.#failure
    try {
      return takeLiveRows(this.#rows, limit, () => this.#disk.needsRead)
    } catch (thrown) {
      this.#failure = thrown
      throw thrown
    }
  }
}

type Entry = [string, Buffer]

type RowIterator = LevelIterator<LevelDatabase, string, Buffer>

/** A cursor that reads LevelDB rows in chunks. */
class DiskCursor implements RowCursor {
  /** Undefined at the end of the range, or while {@link needsRead} is true. */
  key: ByteString | undefined
  value: Buffer | undefined
  /** Whether the next chunk has to be read before the next row is known. */
  needsRead = true

  readonly #snapshot: SharedSnapshot
  readonly #range: RowRange
  readonly #tasks: TaskQueue
  #iterator: RowIterator | undefined
  #entries: Entry[] = []
  #index = 0
  #ended = false
  #reading = false
  #heldBytes = 0
  #closed = false

  constructor(snapshot: SharedSnapshot, range: RowRange, tasks: TaskQueue) {
    this.#snapshot = snapshot
    this.#range = range
    this.#tasks = tasks
  }

  /** Moves to the next row of the chunk. @throws MetastoreError `data-corrupt` */
  advance(): void {
    this.#index++
    this.#settle()
  }

  /**
   * Reads the next chunk. `limit` is the number of rows requested.
   * @throws MetastoreError `data-corrupt`, `disk-failed`
   */
  async readChunk(limit: number): Promise<void> {
    const size = Math.min(Math.max(limit, 1), maxChunkOf(this.#range))
    const entries = await this.#tasks.run(() => this.#read(size), this.#range.priority)
    this.#entries = entries
    this.#index = 0
    this.#settle()
  }

  close(): void {
    this.#closed = true
    this.#entries = []
    const iterator = this.#iterator
    this.#iterator = undefined
    if (iterator === undefined) return
    if (this.#reading || this.#heldBytes <= maxHeldBytes) void iterator.close()
    else void this.#releaseMemory(iterator)
  }

  /**
   * A closed iterator retains its last chunk until V8 collects the small wrapper object, which can
   * take a long time. Reading an empty chunk first frees that memory.
   */
  async #releaseMemory(iterator: RowIterator): Promise<void> {
    try {
      iterator.seek(aboveAllRows)
      await iterator.nextv(1)
    } catch {
      // The result is not needed.
    } finally {
      await iterator.close()
    }
  }

  async #read(size: number): Promise<Entry[]> {
    if (this.#closed) {
      this.#ended = true
      return []
    }
    this.#iterator ??= this.#snapshot.iterate(this.#range)
    this.#reading = true
    try {
      const entries = await this.#iterator.nextv(size)
      const bytes = sizeOf(entries)
      this.#heldBytes = bytes + entries.length * heldRowBytes
      this.#ended = entries.length < size && bytes <= chunkBytesOf(this.#range)
      return entries
    } catch (thrown) {
      throw this.#snapshot.failure(thrown)
    } finally {
      this.#reading = false
    }
  }

  #settle(): void {
    const entry = this.#entries[this.#index]
    if (entry === undefined) {
      this.key = undefined
      this.value = undefined
      this.needsRead = !this.#ended
      return
    }
    this.value = this.#snapshot.decode(entry[0], entry[1])
    this.key = entry[0]
    this.needsRead = false
  }
}

function maxChunkOf({ priority }: RowRange): number {
  return priority === 'start' ? maxStartChunkRows : maxChunkRows
}

/** Upper bound on LevelDB's size for a chunk. Each key character takes up to two bytes. */
function sizeOf(entries: readonly Entry[]): number {
  let bytes = 0
  for (const [key, value] of entries) bytes += 2 * key.length + value.length
  return bytes
}

/** Byte limit per chunk. LevelDB returns fewer rows than requested once it is exceeded. */
function chunkBytesOf({ priority }: RowRange): number {
  if (priority === 'start') return 1024 * 1024
  return priority === 'background' ? 256 * 1024 : 64 * 1024
}

function boundsOf(range: RowRange) {
  return {
    gte: range.gte,
    lt: range.lt ?? internalPrefix,
    highWaterMarkBytes: chunkBytesOf(range),
  }
}
