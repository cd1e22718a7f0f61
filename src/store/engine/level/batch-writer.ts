import { classifyIoError, isNoSpace, readFailure } from '../../../base/disk/io-errors.js'
import { orderedNumber, readOrderedNumber } from '../../../base/encoding/bytes.js'
import { invariant, MetastoreError, messageOf } from '../../../base/errors/errors.js'
import { currentFormat } from '../../../base/formats.js'
import type { Clock, Timer } from '../../../base/time/clock.js'
import { nextTurn, queueMicrotask } from '../../../base/time/timers.js'
import { advise } from '../../../domain/remedies/advise.js'
import type { OrderedMap } from '../ordered-map.js'
import { type LevelDatabase, openFailure, type RowChecksum } from './level-database.js'

interface BatchWriterEvents {
  /** Returns the rows for the batch that is starting. They must not change afterwards. */
  onStart(): OrderedMap
  onDurable(position: number, durationMs: number): void
  /** Called at most once. No further batches are written. */
  onFailed(error: MetastoreError): void
}

interface Waiter {
  readonly sequence: number
  resolve(): void
  reject(error: MetastoreError): void
}

/**
 * A batch starts after an interval of this length without further commits, so that a member at rest
 * has nothing to replay after a crash.
 */
const quietMs = 200
/**
 * The longest delay while commits continue. No request waits for it, since the rows are already in
 * the log, and each batch costs a sync that competes with the log's.
 */
const maxDelayMs = 5000
/** A batch larger than this is written immediately. */
const fullBatchBytes = 1024 * 1024
/** A larger batch is not reused, because it would keep its memory. */
const maxReusedBytes = 8 * 1024 * 1024
/** A batch that has grown beyond this is replaced once a write uses only a fraction of it. */
const maxIdleBatchBytes = 2 * 1024 * 1024
/** Rows added between yields: about 0.5 ms of work. */
const rowsBetweenPauses = 512
/** Bytes added between yields: less than 0.5 ms of work. */
const bytesBetweenPauses = 128 * 1024
/** A larger batch shows that the writer is behind, and more yields would only add to its backlog. */
const maxSlicedBytes = 2 * fullBatchBytes

/**
 * Writes rows to LevelDB in synced batches, one at a time, because LevelDB runs concurrent batches
 * on several threads and an older value could overwrite a newer one. Rows committed during a write
 * go into the next batch, where repeated changes to a row are coalesced.
 */
export class BatchWriter {
  readonly #database: LevelDatabase
  readonly #checksum: RowChecksum
  readonly #events: BatchWriterEvents
  readonly #clock: Clock
  /** Callers of {@link flush}, and the batch that each waits for. */
  #waiters: Waiter[] = []
  /** Whether rows are waiting for the next batch. */
  #hasRows = false
  /** Whether no rows were committed since {@link delay} was set. */
  #isQuiet = false
  #reusable: ReusableBatch | undefined
  /** The position of the newest rows. */
  #position: number
  /** The number of the last batch that was started. */
  #sequence: number
  #waitingBytes = 0
  #delay: Timer | undefined
  #state: 'idle' | 'scheduled' | 'writing' | 'failed' = 'idle'
  #failure: MetastoreError | undefined

  constructor(
    database: LevelDatabase,
    checksum: RowChecksum,
    last: BatchId,
    clock: Clock,
    events: BatchWriterEvents,
  ) {
    this.#database = database
    this.#checksum = checksum
    this.#sequence = last.sequence
    this.#position = last.position
    this.#clock = clock
    this.#events = events
  }

  /** Call after each commit with the size of all rows not yet in a batch. */
  committed(position: number, waitingBytes: number): void {
    if (this.#state === 'failed') return
    this.#hasRows = true
    this.#isQuiet = false
    this.#position = position
    this.#waitingBytes = waitingBytes
    if (this.#state === 'idle') this.#schedule()
    else if (this.#delay !== undefined && this.#waitingBytes >= fullBatchBytes) this.#startSoon()
  }

  /**
   * Resolves once all previously committed rows are durable.
   * @throws MetastoreError `disk-failed`, `no-space`
   */
  async flush(): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure
    if (this.#state === 'idle') return
    if (this.#delay !== undefined) this.#startSoon()
    const sequence = this.#hasRows ? this.#sequence + 1 : this.#sequence
    await new Promise<void>((resolve, reject) => {
      this.#waiters.push({ sequence, resolve, reject })
    })
  }

  #schedule(): void {
    this.#state = 'scheduled'
    const isUrgent = this.#waiters.length > 0 || this.#waitingBytes >= fullBatchBytes
    if (isUrgent) this.#startSoon()
    else this.#startWhenQuiet(maxDelayMs)
  }

  #startWhenQuiet(leftMs: number): void {
    this.#isQuiet = true
    this.#delay = this.#clock.schedule(quietMs, () => {
      if (this.#isQuiet || leftMs <= quietMs) this.#start()
      else this.#startWhenQuiet(leftMs - quietMs)
    })
  }

  /** Starts the batch in a microtask, so that the current tick can commit more rows. */
  #startSoon(): void {
    this.#delay?.cancel()
    this.#delay = undefined
    queueMicrotask(() => this.#start())
  }

  #start(): void {
    invariant(this.#hasRows, 'a batch must have rows before it starts')
    this.#hasRows = false
    this.#delay = undefined
    this.#waitingBytes = 0
    this.#state = 'writing'
    this.#sequence++
    const id = { sequence: this.#sequence, position: this.#position }
    const startedMs = this.#clock.nowMs()
    const rows = this.#events.onStart()
    this.#write(rows, id).then(
      () => this.#succeeded(id, this.#clock.nowMs() - startedMs),
      (thrown: unknown) => this.#failed(thrown),
    )
  }

  async #write(changes: OrderedMap, id: BatchId): Promise<void> {
    const batch = this.#reusable ?? new ReusableBatch(this.#database)
    this.#reusable = batch
    const rows = changes.cursor('', undefined)
    let pauseAtBytes = changes.byteCount <= maxSlicedBytes ? bytesBetweenPauses : changes.byteCount
    for (let row = 1; rows.key !== undefined; row++, rows.advance()) {
      if (row % rowsBetweenPauses === 0 || batch.sizeBytes > pauseAtBytes) {
        pauseAtBytes = Math.max(pauseAtBytes, batch.sizeBytes + bytesBetweenPauses)
        await nextTurn()
      }
      const { key, value } = rows
      if (value === undefined) batch.del(key)
      else batch.put(key, this.#checksum.encode(key, value))
    }
    addSequenceRows(batch, this.#checksum, id)
    await batch.write({ sync: true })
    if (batch.isWorthKeeping) {
      batch.clear()
      return
    }
    batch.close()
    this.#reusable = undefined
  }

  #succeeded({ sequence, position }: BatchId, durationMs: number): void {
    this.#state = 'idle'
    if (this.#hasRows) this.#schedule()
    this.#events.onDurable(position, durationMs)
    const waiters = this.#waiters
    this.#waiters = waiters.filter((waiter) => waiter.sequence > sequence)
    for (const waiter of waiters) if (waiter.sequence <= sequence) waiter.resolve()
  }

  #failed(thrown: unknown): void {
    this.#failure = writeFailure(thrown)
    this.#state = 'failed'
    this.#hasRows = false
    const waiters = this.#waiters
    this.#waiters = []
    for (const waiter of waiters) waiter.reject(this.#failure)
    this.#events.onFailed(this.#failure)
  }
}

/**
 * The internal methods of classic-level's chained batch. Called directly because the public ones
 * are slower and allow only one write per batch.
 */
interface NativeBatch {
  _put(key: string, value: Buffer): void
  _del(key: string): void
  _clear(): void
  _write(options: { readonly sync: boolean }): Promise<void>
  close(): Promise<void>
}

/**
 * A reusable LevelDB batch. Allocating one per write wastes memory: the native buffer is freed only
 * when V8 collects its small wrapper object.
 */
export class ReusableBatch {
  readonly #native: NativeBatch
  #sizeBytes = 0
  /** The largest earlier size. The native buffer never shrinks. */
  #peakBytes = 0

  constructor(database: LevelDatabase) {
    this.#native = database.batch() as unknown as NativeBatch
  }

  /** Total size of keys and values. */
  get sizeBytes(): number {
    return this.#sizeBytes
  }

  get isWorthKeeping(): boolean {
    const isOversized = this.#peakBytes > Math.max(maxIdleBatchBytes, 8 * this.#sizeBytes)
    return this.#sizeBytes <= maxReusedBytes && !isOversized
  }

  /** Copies the value. */
  put(key: string, value: Buffer): void {
    this.#native._put(key, value)
    this.#sizeBytes += key.length + value.length
  }

  del(key: string): void {
    this.#native._del(key)
    this.#sizeBytes += key.length
  }

  /** Do not change the batch until this resolves. */
  write(options: { readonly sync: boolean }): Promise<void> {
    return this.#native._write(options)
  }

  /** Removes all rows but keeps the memory for reuse. */
  clear(): void {
    this.#native._clear()
    this.#peakBytes = Math.max(this.#peakBytes, this.#sizeBytes)
    this.#sizeBytes = 0
  }

  close(): void {
    void this.#native.close()
  }
}

/**
 * A full disk gets its own code: the stored rows are intact, and the member can resume once space
 * is freed.
 */
export function writeFailure(thrown: unknown): MetastoreError {
  if (thrown instanceof MetastoreError) return thrown
  if (isNoSpace(thrown)) return new MetastoreError('no-space', undefined, { cause: thrown })
  // LevelDB rejects all writes once its own compaction has read a corrupt table.
  if (classifyIoError(thrown) === 'corruption') return readFailure(thrown)
  const message = `writing to LevelDB failed: ${messageOf(thrown)}`
  return new MetastoreError('disk-failed', message, { cause: thrown })
}

/**
 * Key prefix for internal rows. It cannot collide with a caller's key, because a byte string has no
 * character above 255.
 */
export const internalPrefix = '\u0100'

const endOfInternalRows = '\u0101'
export const formatName = 'format'
const positionName = 'position'
const sequencePrefix = 'sequence/'
export const formatPrefix = 'metastore level engine '
const formatText = `${formatPrefix}${currentFormat('levelEngine')}`
/** The number of sequence rows. A new database begins with all of them. */
const sequenceRows = 64

/** Identifies a batch that was written to LevelDB. */
export interface BatchId {
  /** Batches are numbered without gaps. */
  readonly sequence: number
  /** The position of the rows after this batch, as in {@link Engine.commit}. */
  readonly position: number
}

interface Batch {
  put(key: string, value: Buffer): unknown
  del(key: string): unknown
}

/**
 * Adds rows that detect lost batches, since LevelDB silently skips corrupt log records. Each batch
 * adds its sequence row and deletes the oldest, so a lost batch leaves either a gap or a stale row.
 */
function addSequenceRows(batch: Batch, checksum: RowChecksum, id: BatchId): void {
  putSequenceRow(batch, checksum, id)
  batch.del(internalPrefix + sequencePrefix + orderedNumber(id.sequence - sequenceRows))
  putInternal(batch, checksum, positionName, textOf(id))
}

/**
 * Returns the last batch after verifying that none is missing. Initializes the sequence rows of an
 * empty database.
 * @throws MetastoreError `data-corrupt` if a batch is missing, `data-directory-unusable` if the
 * database was not written by this engine
 */
export async function readLastBatch(
  database: LevelDatabase,
  checksum: RowChecksum,
  folder: string,
  replayedLogs: readonly string[] = [],
): Promise<BatchId> {
  const rows = await readInternal(database, checksum, folder)
  if (rows.size === 0) {
    const [anyRow] = await database.keys({ limit: 1 }).all()
    if (anyRow === undefined) return await writeFirstSequenceRows(database, checksum, 0)
    throw new MetastoreError(
      'data-directory-unusable',
      `data directory "${folder}" contains a LevelDB database that was not created by metastore`,
    )
  }
  const format = rows.get(formatName)
  if (format === undefined) throw damaged(folder, 'the format row is missing')
  if (format !== formatText) {
    throw new MetastoreError(
      'data-directory-unusable',
      `data directory "${folder}" has format "${format}", which this version cannot read`,
    )
  }
  return findLastBatch(rows, folder, replayedLogs)
}

function findLastBatch(
  rows: ReadonlyMap<string, string>,
  folder: string,
  replayedLogs: readonly string[],
): BatchId {
  const after = replayedLogs.length === 0 ? '' : ` after replaying ${replayedLogs.join(', ')}`
  const position = rows.get(positionName)
  if (position?.length !== 16) throw damaged(folder, 'the position row is missing')
  const last = {
    sequence: readOrderedNumber(position, 0),
    position: readOrderedNumber(position, 8),
  }
  for (let sequence = last.sequence; sequence > last.sequence - sequenceRows; sequence--) {
    if (rows.has(sequencePrefix + orderedNumber(sequence))) continue
    throw damaged(folder, `batch ${sequence} of ${last.sequence} is missing${after}`)
  }
  const expectedRows = sequenceRows + 2
  if (rows.size !== expectedRows) {
    throw damaged(folder, `a batch before batch ${last.sequence} is missing${after}`)
  }
  if (rows.get(sequencePrefix + orderedNumber(last.sequence)) !== orderedNumber(last.position)) {
    throw damaged(folder, `batch ${last.sequence} does not match position ${last.position}`)
  }
  return last
}

/** Initializes the sequence rows of a new database whose rows are at `position`. */
export async function writeFirstSequenceRows(
  database: LevelDatabase,
  checksum: RowChecksum,
  position: number,
): Promise<BatchId> {
  const last = { sequence: sequenceRows, position }
  const batch = database.batch()
  putInternal(batch, checksum, formatName, formatText)
  for (let sequence = 1; sequence <= sequenceRows; sequence++) {
    putSequenceRow(batch, checksum, { sequence, position })
  }
  putInternal(batch, checksum, positionName, textOf(last))
  await batch.write({ sync: true })
  return last
}

async function readInternal(
  database: LevelDatabase,
  checksum: RowChecksum,
  folder: string,
): Promise<ReadonlyMap<string, string>> {
  const rows = new Map<string, string>()
  const range = { gte: internalPrefix, lt: endOfInternalRows }
  try {
    for await (const [key, stored] of database.iterator(range)) {
      const name = key.slice(internalPrefix.length)
      rows.set(name, checksum.decode(name, stored).toString('latin1'))
    }
  } catch (thrown) {
    if (classifyIoError(thrown) !== 'corruption') throw openFailure(folder, thrown)
    throw damaged(folder, messageOf(thrown), thrown)
  }
  return rows
}

function putSequenceRow(batch: Batch, checksum: RowChecksum, id: BatchId): void {
  const name = sequencePrefix + orderedNumber(id.sequence)
  putInternal(batch, checksum, name, orderedNumber(id.position))
}

function putInternal(batch: Batch, checksum: RowChecksum, name: string, text: string): void {
  batch.put(internalPrefix + name, checksum.encode(name, Buffer.from(text, 'latin1')))
}

function textOf({ sequence, position }: BatchId): string {
  return orderedNumber(sequence) + orderedNumber(position)
}

function damaged(folder: string, what: string, cause?: unknown): MetastoreError {
  return new MetastoreError(
    'data-corrupt',
    `data directory "${folder}" is damaged: ${what}; ${advise('replace-damaged-database')}`,
    { cause },
  )
}
