import type { ByteString } from '../base/bytes.js'
import type { CancelSignal } from '../base/cancel-signal.js'
import { MetastoreError } from '../base/errors.js'

/** A key and its value. Rows are ordered by the bytes of their keys. */
export interface Row {
  readonly key: ByteString
  readonly value: Buffer
}

/**
 * Which scan reads from the disk first. `start`: the member cannot start without it, so it goes first and
 * never pauses for other work. `read`: a client waits for it. `background`: nobody waits for it.
 */
export type ScanPriority = 'start' | 'read' | 'background'

/** Which rows to scan: from `gte` (included) to `lt` (excluded). Without `lt`, to the last row. */
export interface RowRange {
  readonly gte: ByteString
  readonly lt: ByteString | undefined
  /** Default: `read`. */
  readonly priority?: ScanPriority
}

/** The values of rows. `undefined`: there is no such row. */
export type Values = readonly (Buffer | undefined)[]

/** A running scan of a view. Who opened it closes it, also after an error. */
export interface RowScan {
  /**
   * Returns the next rows in order, at most `limit`. An empty array means that there are no more. The answer is a
   * promise if rows have to be read from the disk, or if the scan pauses to let other work run. Do not call it
   * again before the promise has resolved.
   */
  next(limit: number): Row[] | Promise<Row[]>
  /** Idempotent. */
  close(): void
}

/** The rows as they were when the view was made. Later commits do not change it. Who made it closes it. */
export interface EngineView {
  get(key: ByteString): Buffer | undefined
  /** Returns the values in the order of `keys`. The answer is a promise if many rows have to be read from the disk. */
  getMany(keys: readonly ByteString[]): Values | Promise<Values>
  scan(range: RowRange): RowScan
  /** Also closes the scans of the view. Idempotent. */
  close(): void
}

/** Changes by key. `undefined` deletes the row. */
export type RowChanges = ReadonlyMap<ByteString, Buffer | undefined>

export interface EngineSizes {
  /** An estimate of the bytes on the disk, or in memory for the memory engine. */
  readonly totalBytes: number
  /** An estimate of the bytes of rows that are not deleted. */
  readonly inUseBytes: number
}

/**
 * An ordered key-value store. Only one caller commits. Every later read in this process sees a commit at once. It
 * becomes durable later: whole, and after the commits before it.
 *
 * Neither side changes a buffer once it was passed to the engine or returned by it.
 */
export interface Engine {
  readonly kind: 'memory' | 'level'
  /** The last committed value. */
  get(key: ByteString): Buffer | undefined
  /** Makes a view of all rows as they are now. */
  view(): EngineView
  /**
   * Makes all changes visible at once. `position` is the index of the log entry that the rows stand for after the
   * commit. It never decreases.
   *
   * When the disk is full, the rows are accepted and can be read, but stay in memory. The log still has them. Check
   * {@link failure} before accepting more writes.
   * @throws MetastoreError `disk-failed` after any other failed write, `data-corrupt` after stored rows were found to
   *   be damaged
   */
  commit(changes: RowChanges, position: number): void
  /**
   * The position that the rows have after a crash. It is 0 for the memory engine, whose rows have to be restored from
   * a snapshot and the log.
   */
  readonly durablePosition: number
  /** Sets the listener that is called whenever {@link durablePosition} has grown. */
  onDurable(listener: (position: number) => void): void
  /** Why commits no longer become durable: `no-space`, `disk-failed` or `data-corrupt`. `undefined`: they do. */
  readonly failure: MetastoreError | undefined
  /** Sets the listener that is called once, when {@link failure} is set. */
  onFailure(listener: (error: MetastoreError) => void): void
  /** Whether so many commits wait for the disk that new writes should wait too. */
  readonly congested: boolean
  sizes(): EngineSizes
  /** Resolves when every commit until now is durable. The memory engine resolves at once. */
  flush(): Promise<void>
  /**
   * Frees the disk space of deleted and replaced rows, in small steps. It first waits for the views that
   * are open, which may show such rows. `signal` ends it after the current step.
   * @throws MetastoreError `request-timed-out` if one of the views is still open after 30 s, `request-canceled`,
   *   `server-stopped` if the engine is closed meanwhile, or {@link failure}
   */
  reclaim(signal?: CancelSignal): Promise<void>
  /** Makes all commits durable and releases all resources. Idempotent. */
  close(): Promise<void>
}

/**
 * A new set of rows, which is filled while the engine goes on with its present ones, and then takes their place. Who
 * made it discards it, also after an error.
 */
export interface EngineReplacement extends Pick<Engine, 'view'> {
  /**
   * Adds rows. A row replaces an earlier one with the same key. Wait for the promise before the next call.
   * @throws MetastoreError `no-space`, `disk-failed`
   */
  add(rows: RowChanges): Promise<void>
  /**
   * To be called after the last row. `position` is the index of the log entry that the rows stand for. Resolves when
   * they are durable. Only then can they be read.
   * @throws MetastoreError `no-space`, `disk-failed`
   */
  finish(position: number): Promise<void>
  /** Removes the new rows, unless they have taken the place of the engine's. Idempotent. */
  discard(): Promise<void>
}

/** An engine that can exchange all of its rows at once, as for a snapshot from the leader. */
export interface ReplaceableEngine extends Engine {
  /** Begins a new set of rows. The present ones stay in use. */
  replacement(): Promise<EngineReplacement>
  /**
   * Puts the finished `replacement` in the place of all rows. After a crash there are either all old rows or all new
   * ones. Commits that are made before the new rows are visible are lost with the old ones. Existing views show the
   * old rows until they are closed. `onReplaced` is called as soon as the new rows are visible, before any other read.
   * @throws MetastoreError `disk-failed`: it is unknown which rows there are after a restart
   */
  replaceBy(replacement: EngineReplacement, onReplaced?: () => void): Promise<void>
}

/** The error of a call to something that was closed before. */
export function closedError(what: 'engine' | 'view' | 'scan'): MetastoreError {
  return new MetastoreError('server-stopped', `the ${what} is closed`)
}
