import { type CancelSignal, CancelSource } from '../../../base/async/cancel-signal.js'
import type { ByteString } from '../../../base/encoding/bytes.js'
import { invariant, MetastoreError } from '../../../base/errors/errors.js'
import { type Clock, pause, systemClock } from '../../../base/time/clock.js'
import type { MemberOffset } from '../../../base/time/member-offset.js'
import {
  closedError,
  corruptionIn,
  type Engine,
  type EngineSizes,
  type EngineView,
  type RowChanges,
} from '../engine.js'
import type { OrderedMap } from '../ordered-map.js'
import { ScanPacer, TaskQueue } from '../scan-scheduling.js'
import { type BatchId, BatchWriter, readLastBatch } from './batch-writer.js'
import { FolderSize } from './folder-size.js'
import { cloneDatabase } from './level-clone.js'
import {
  createLevelDatabase,
  type LevelDatabase,
  type LevelTuning,
  listFolder,
  openLevelDatabase,
  RowChecksum,
} from './level-database.js'
import { LevelView, SharedSnapshot } from './level-view.js'
import { MemtableFlusher } from './memtable-flusher.js'
import { Overlay } from './overlay.js'
import { SpaceReclaimer } from './space-reclaimer.js'
import { TableVerifier } from './table-verifier.js'

export interface LevelEngineOptions extends Partial<LevelTuning> {
  /** Created if missing. Must not contain other files. */
  readonly folder: string
  /** Size of unflushed rows at which the engine becomes {@link Engine.congested}. */
  readonly maxOverlayBytes?: number
  /** Bytes of tables that are verified before the engine opens. The others are verified later. */
  readonly verifiedAtOpenBytes?: number
  /**
   * Bytes of tables that one step of {@link Engine.reclaim} rewrites: two write buffers by default.
   * A step needs that much free space, and cancellation waits for it.
   */
  readonly reclaimStepBytes?: number
  readonly clock?: Clock
  /** Given for an engine that serves requests, which then uses a {@link MemtableFlusher}. */
  readonly offset?: MemberOffset
  /** Called with each batch's write latency. */
  readonly onBatchWritten?: (durationMs: number) => void
  /** Creates the database. Tests use this to inject failures and delays. */
  readonly createDatabase?: (folder: string, tuning: LevelTuning) => LevelDatabase
}

const defaultMaxOverlayBytes = 64 * 1024 * 1024
/** Verifying them takes about 0.1 s. */
const defaultVerifiedAtOpenBytes = 64 * 1024 * 1024
/** Polling interval for older views in {@link Engine.reclaim}. */
const viewCheckMs = 50

/**
 * Compression cuts disk use to a third but doubles commit time. A 16 MiB write buffer uses 20% less
 * CPU than 4 MiB, while 64 MiB adds half a second of log replay to startup.
 */
export const defaultTuning: LevelTuning = {
  maxOpenFiles: 1000,
  cacheSizeBytes: 8 * 1024 * 1024,
  writeBufferSizeBytes: 16 * 1024 * 1024,
  compression: false,
}

/**
 * An engine backed by a single LevelDB database. Committed rows are immediately readable from an
 * in-memory overlay and are written to LevelDB in the background.
 */
export class LevelEngine implements Engine {
  readonly kind = 'level'
  readonly #database: LevelDatabase
  readonly #clock: Clock
  readonly #checksum: RowChecksum
  readonly #writer: BatchWriter
  readonly #verifier: TableVerifier
  readonly #folderSize: FolderSize
  readonly #reclaimer: SpaceReclaimer
  readonly #flusher: MemtableFlusher | undefined
  readonly #maxOverlayBytes: number
  readonly #overlay = new Overlay()
  readonly #scanTasks = new TaskQueue()
  readonly #pacer = new ScanPacer()
  readonly #views = new Set<LevelView>()
  /** Shared by views created before the next batch starts. */
  #snapshot: SharedSnapshot
  #batchBytes = 0
  #position: number
  #durablePosition: number
  #failure: MetastoreError | undefined
  /** Set once a table is known to be corrupt. */
  #tableDamage: MetastoreError | undefined
  #closing: Promise<void> | undefined
  #durableListener: (position: number) => void = () => {}
  #failureListener: (error: MetastoreError) => void = () => {}
  #lastViewClosed: PromiseWithResolvers<void> | undefined

  private constructor(
    database: LevelDatabase,
    checksum: RowChecksum,
    last: BatchId,
    verifier: TableVerifier,
    options: LevelEngineOptions,
  ) {
    this.#database = database
    this.#clock = options.clock ?? systemClock
    this.#checksum = checksum
    this.#verifier = verifier
    this.#snapshot = new SharedSnapshot(database, checksum, this)
    this.#folderSize = new FolderSize(database, options.folder, this.#clock)
    this.#reclaimer = new SpaceReclaimer(
      database,
      (changes) => this.#write(changes),
      options.reclaimStepBytes ??
        2 * (options.writeBufferSizeBytes ?? defaultTuning.writeBufferSizeBytes),
    )
    this.#flusher = options.offset && new MemtableFlusher(database, this.#clock, options.offset)
    this.#maxOverlayBytes = options.maxOverlayBytes ?? defaultMaxOverlayBytes
    this.#position = last.position
    this.#durablePosition = last.position
    this.#writer = new BatchWriter(database, checksum, last, this.#clock, {
      onStart: () => this.#batchStarted(),
      onDurable: (position, durationMs) => {
        options.onBatchWritten?.(durationMs)
        this.#batchDurable(position)
      },
      onFailed: (error) => this.#failed(error),
    })
  }

  /**
   * Opens the database in the folder, or creates one.
   * @throws MetastoreError `data-directory-unusable`, or `data-corrupt` if rows were lost
   */
  static async open(options: LevelEngineOptions): Promise<LevelEngine> {
    const { folder } = options
    const createDatabase = options.createDatabase ?? createLevelDatabase
    const tuning = { ...defaultTuning, ...options }
    const verifier = new TableVerifier(folder, options.clock ?? systemClock)
    await verifier.list()
    // Opening replays and deletes these files, and skips their damaged records.
    const logs = (await listFolder(folder)).filter((name) => /^\d+\.log$/.test(name))
    const database = await openLevelDatabase(folder, () => createDatabase(folder, tuning))
    try {
      await verifier.verify(options.verifiedAtOpenBytes ?? defaultVerifiedAtOpenBytes)
      const checksum = new RowChecksum()
      const last = await readLastBatch(database, checksum, folder, logs)
      const engine = new LevelEngine(database, checksum, last, verifier, options)
      await engine.#folderSize.measure()
      verifier.start((error) => engine.#tableFailed(error))
      return engine
    } catch (thrown) {
      await verifier.close()
      await database.close()
      throw thrown
    }
  }

  get durablePosition(): number {
    return this.#durablePosition
  }

  get congested(): boolean {
    return this.#overlay.sizeBytes >= this.#maxOverlayBytes
  }

  get(key: ByteString): Buffer | undefined {
    this.#mustBeReadable()
    const value = this.#overlay.get(key)
    return value === null ? this.#snapshot.get(key) : value
  }

  reportCorruption(error: MetastoreError): void {
    if (this.#closing === undefined) this.#failed(error)
  }

  view(): EngineView {
    this.#mustBeReadable()
    const view = new LevelView(
      this.#overlay.snapshot(),
      this.#snapshot,
      this.#scanTasks,
      this.#pacer,
      (closed) => this.#viewClosed(closed),
    )
    this.#views.add(view)
    return view
  }

  commit(changes: RowChanges, position: number): void {
    this.#mustBeOpen()
    if (this.#failure !== undefined && this.#failure.code !== 'no-space') throw this.#failure
    invariant(position >= this.#position, 'the position must not decrease')
    this.#position = position
    this.#overlay.commit(changes)
    this.#writer.committed(position, this.#overlay.waitingBytes)
  }

  get failure(): MetastoreError | undefined {
    return this.#failure
  }

  onDurable(listener: (position: number) => void): void {
    this.#durableListener = listener
  }

  onFailure(listener: (error: MetastoreError) => void): void {
    this.#failureListener = listener
  }

  sizes(): EngineSizes {
    this.#mustBeOpen()
    return this.#folderSize.current()
  }

  async flush(): Promise<void> {
    this.#mustBeOpen()
    await this.#writer.flush()
  }

  async reclaim(
    signal: CancelSignal = new CancelSource(),
    maxWaitMs = Number.POSITIVE_INFINITY,
  ): Promise<void> {
    await this.flush()
    await this.#untilViewsClose(signal, maxWaitMs)
    await this.#reclaimer.reclaim(signal).catch((error: unknown) => {
      throw corruptionIn(this, error)
    })
  }

  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    for (const view of this.#views) view.close()
    try {
      await this.#writer.flush()
    } catch {
      // The failure was already reported. The directory must still be released.
    }
    await this.#reclaimer.close()
    await this.#flusher?.close()
    await this.#verifier.close()
    await this.#folderSize.settled()
    await this.#database.close()
  }

  /** See {@link cloneDatabase}. Only for an engine that has failed. */
  cloneTo(folder: string, withUnused: boolean): Promise<void> {
    invariant(this.#failure !== undefined, 'only an engine that no longer writes is cloned')
    return cloneDatabase(this.#database, folder, withUnused)
  }

  /** Commits the rows that are not durable here to an engine that was opened on a clone. */
  handOverTo(clone: LevelEngine): void {
    const changes = new Map<ByteString, Buffer | undefined>()
    for (const layer of this.#overlay.snapshot().toReversed()) {
      for (const rows = layer.cursor('', undefined); rows.key !== undefined; rows.advance()) {
        changes.set(rows.key, rows.value)
      }
    }
    clone.commit(changes, this.#position)
  }

  /** Closes the engine after its last view was closed. Do not use the engine after this call. */
  async closeAfterViews(): Promise<void> {
    if (this.#views.size > 0 && this.#closing === undefined) {
      this.#lastViewClosed = Promise.withResolvers()
      await this.#lastViewClosed.promise
    }
    await this.close()
  }

  /** Waits for the currently open views, since LevelDB retains deleted rows that they can see. */
  async #untilViewsClose(signal: CancelSignal, maxWaitMs: number): Promise<void> {
    const views = [...this.#views]
    const deadlineMs = this.#clock.nowMs() + maxWaitMs
    while (views.some((view) => this.#views.has(view))) {
      if (signal.aborted) throw new MetastoreError('request-canceled')
      if (this.#clock.nowMs() >= deadlineMs) throw new MetastoreError('request-timed-out')
      await pause(this.#clock, viewCheckMs, signal)
    }
  }

  #write(changes: RowChanges): Promise<void> {
    this.commit(changes, this.#position)
    return this.flush()
  }

  #viewClosed(view: LevelView): void {
    this.#views.delete(view)
    if (this.#views.size === 0) this.#lastViewClosed?.resolve()
  }

  #batchStarted(): OrderedMap {
    this.#snapshot.freeze()
    this.#snapshot = new SharedSnapshot(this.#database, this.#checksum, this)
    this.#batchBytes = this.#overlay.waitingBytes
    return this.#overlay.startBatch()
  }

  #batchDurable(position: number): void {
    this.#overlay.finishBatch()
    this.#flusher?.written(this.#batchBytes)
    if (position === this.#durablePosition) return
    this.#durablePosition = position
    this.#durableListener(position)
  }

  #failed(error: MetastoreError): void {
    // A full disk passes, so it must not hide corruption.
    const isWorse = this.#failure?.code === 'no-space' && error.code === 'data-corrupt'
    if (this.#failure !== undefined && !isWorse) return
    this.#failure = error
    void this.#flusher?.close()
    this.#failureListener(error)
  }

  #tableFailed(error: MetastoreError): void {
    if (error.code === 'data-corrupt') this.#tableDamage = error
    this.#failed(error)
  }

  /** Reads remain valid after a failed write or a corrupt row, but a corrupt table can hide rows. */
  #mustBeReadable(): void {
    this.#mustBeOpen()
    if (this.#tableDamage !== undefined) throw this.#tableDamage
  }

  #mustBeOpen(): void {
    if (this.#closing !== undefined) throw closedError('engine')
  }
}
