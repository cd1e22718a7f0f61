import type { CancelSignal } from '../../base/async/cancel-signal.js'
import type { ByteString } from '../../base/encoding/bytes.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'

/** A key and its value. Rows are ordered by the bytes of their keys. */
export interface Row {
  readonly key: ByteString
  readonly value: Buffer
}

/**
 * Disk scheduling priority. `start` blocks startup, so it runs first and never yields. `read`
 * serves a client request. `background` is everything else.
 */
export type ScanPriority = 'start' | 'read' | 'background'

/** The rows in [gte, lt). Unbounded if `lt` is undefined. */
export interface RowRange {
  readonly gte: ByteString
  readonly lt: ByteString | undefined
  /** Default: `read`. */
  readonly priority?: ScanPriority
}

/** Row values, with `undefined` for missing rows. */
export type Values = readonly (Buffer | undefined)[]

/** A scan over a view. The caller must close it, even after an error. */
export interface RowScan {
  /**
   * Returns up to `limit` rows in order, or an empty array at the end. Returns a promise if it must
   * read from disk or yield. Do not call concurrently.
   */
  next(limit: number): Row[] | Promise<Row[]>
  /** Idempotent. */
  close(): void
}

/** Stored rows whose readers can find corruption. */
export interface CorruptionSink {
  /**
   * Makes `error` the engine's {@link Engine.failure}, which stops the member. An engine does this
   * itself when a read fails a checksum; readers use {@link corruptionIn} for a row that is missing
   * or malformed. Absent if the rows are not on a disk.
   */
  reportCorruption?(error: MetastoreError): void
}

/** Reports `error` to the engine of `rows` if it is `data-corrupt`. Returns it, to be thrown. */
export function corruptionIn(rows: CorruptionSink, error: unknown): unknown {
  if (hasCode(error, 'data-corrupt')) rows.reportCorruption?.(error)
  return error
}

/** A point-in-time view, unaffected by later commits. The caller must close it. */
export interface EngineView extends CorruptionSink, Disposable {
  get(key: ByteString): Buffer | undefined
  /** Returns the values in the order of `keys`, asynchronously if many must be read from disk. */
  getMany(keys: readonly ByteString[]): Values | Promise<Values>
  scan(range: RowRange): RowScan
  /** Also closes the scans of the view. Idempotent. */
  close(): void
}

/** Changes by key. `undefined` deletes the row. */
export type RowChanges = ReadonlyMap<ByteString, Buffer | undefined>

export interface EngineSizes {
  /** Estimated size on disk, or in memory for the memory engine. */
  readonly totalBytes: number
  /** Estimated size of the live rows. */
  readonly inUseBytes: number
}

/**
 * An ordered key-value store with a single writer. Commits are visible immediately and become
 * durable later, atomically and in order.
 *
 * Buffers passed to or returned by the engine must not be modified.
 */
export interface Engine extends CorruptionSink {
  readonly kind: 'memory' | 'level'
  /** The last committed value. */
  get(key: ByteString): Buffer | undefined
  view(): EngineView
  /**
   * Applies changes atomically. `position` is the log index that the rows reflect afterwards, and
   * never decreases.
   *
   * When the disk is full, rows stay readable in memory and recoverable from the log. Check
   * {@link failure} before accepting more writes.
   * @throws MetastoreError `disk-failed` after any other write failure, `data-corrupt` once
   * corruption is detected
   */
  commit(changes: RowChanges, position: number): void
  /**
   * The position that would survive a crash. Always 0 for the memory engine, which recovers from a
   * snapshot and the log.
   */
  readonly durablePosition: number
  /** Sets the listener that is called whenever {@link durablePosition} advances. */
  onDurable(listener: (position: number) => void): void
  /**
   * Set while commits cannot become durable: `no-space`, which a {@link ReplaceableEngine} clears
   * once there is space, or `disk-failed` or `data-corrupt`, which are permanent.
   */
  readonly failure: MetastoreError | undefined
  /** Sets the listener that is called when {@link failure} is set. */
  onFailure(listener: (error: MetastoreError) => void): void
  /** Whether the write backlog is large enough that callers should apply backpressure. */
  readonly congested: boolean
  sizes(): EngineSizes
  /** Resolves once all earlier commits are durable. The memory engine resolves immediately. */
  flush(): Promise<void>
  /**
   * Incrementally reclaims the disk space of deleted and overwritten rows, after waiting for open
   * views to close. `signal` cancels it after the current step.
   * @throws MetastoreError `request-timed-out` if one is still open after `maxWaitMs` (if given),
   * `request-canceled`, `server-stopped` if the engine is closed, or {@link failure}
   */
  reclaim(signal?: CancelSignal, maxWaitMs?: number): Promise<void>
  /** Makes all commits durable and releases all resources. Idempotent. */
  close(): Promise<void>
}

/**
 * A new set of rows, built while the engine keeps serving the current one. The caller must discard
 * it, even after an error.
 */
export interface EngineReplacement extends Pick<Engine, 'view'> {
  /**
   * Adds rows. A row replaces an earlier one with the same key. Wait for the promise before the next call.
   * @throws MetastoreError `no-space`, `disk-failed`
   */
  add(rows: RowChanges): Promise<void>
  /**
   * Call after the last row, with the log index that the rows reflect. Resolves once they are
   * durable and readable.
   * @throws MetastoreError `no-space`, `disk-failed`
   */
  finish(position: number): Promise<void>
  /** Removes the new rows unless they were installed. Idempotent. */
  discard(): Promise<void>
}

/** An engine that can replace all rows atomically, to install a snapshot. */
export interface ReplaceableEngine extends Engine {
  /** Starts a replacement. The current rows stay in use. */
  replacement(): Promise<EngineReplacement>
  /**
   * Installs a finished `replacement`, atomically even across a crash. Commits made before the
   * switch are lost with the old rows, which open views keep seeing. `onReplaced` runs at the
   * switch, before any other read.
   * @throws MetastoreError `disk-failed`, in which case a restart may find either set of rows
   */
  replaceBy(replacement: EngineReplacement, onReplaced?: () => void): Promise<void>
}

export function closedError(what: 'engine' | 'view' | 'scan'): MetastoreError {
  return new MetastoreError('server-stopped', `the ${what} is closed`)
}
