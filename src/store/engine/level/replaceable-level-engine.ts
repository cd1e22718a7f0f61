import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import { never } from '../../../base/async/job-table.js'
import { Job } from '../../../base/async/jobs.js'
import { Mutex } from '../../../base/async/mutex.js'
import type { ByteString } from '../../../base/encoding/bytes.js'
import { hasCode, invariant, type MetastoreError } from '../../../base/errors/errors.js'
import { systemClock } from '../../../base/time/clock.js'
import {
  closedError,
  type EngineReplacement,
  type EngineSizes,
  type EngineView,
  type ReplaceableEngine,
  type RowChanges,
} from '../engine.js'
import { ReusableBatch, writeFailure, writeFirstSequenceRows } from './batch-writer.js'
import {
  createLevelDatabase,
  type LevelDatabase,
  openLevelDatabase,
  RowChecksum,
} from './level-database.js'
import { defaultTuning, LevelEngine, type LevelEngineOptions } from './level-engine.js'
import { LevelFolders } from './level-folders.js'

/**
 * A LevelDB engine whose database can be replaced. Each database has its own directory, and a small
 * file names the active one.
 */
export class ReplaceableLevelEngine implements ReplaceableEngine {
  readonly kind = 'level'
  readonly #options: LevelEngineOptions
  readonly #folders: LevelFolders
  readonly #replacements = new Set<EngineReplacement>()
  /** Databases that were replaced, but are still read or being removed. */
  readonly #replaced = new Map<LevelEngine, Promise<void>>()
  #current: LevelEngine
  #folder: string
  readonly #replacing = new Mutex()
  #resuming: Job | undefined
  #closing: Promise<void> | undefined
  #durableListener: (position: number) => void = () => {}
  #failureListener: (error: MetastoreError) => void = () => {}

  private constructor(
    options: LevelEngineOptions,
    folders: LevelFolders,
    current: LevelEngine,
    folder: string,
  ) {
    this.#options = options
    this.#folders = folders
    this.#current = current
    this.#folder = folder
    this.#listen(current)
  }

  /**
   * Opens or creates the active database, and removes any others left by a crash.
   * @throws MetastoreError `data-directory-unusable`, or `data-corrupt` if rows were lost
   */
  static async open(options: LevelEngineOptions): Promise<ReplaceableLevelEngine> {
    const folders = new LevelFolders(options.folder)
    const folder = await folders.active()
    const current = await LevelEngine.open({ ...options, folder })
    try {
      await folders.removeAllBut(folder)
    } catch (error) {
      await current.close()
      throw error
    }
    return new ReplaceableLevelEngine(options, folders, current, folder)
  }

  get durablePosition(): number {
    return this.#current.durablePosition
  }

  get congested(): boolean {
    return this.#current.congested
  }

  get failure(): MetastoreError | undefined {
    return this.#current.failure
  }

  get(key: ByteString): Buffer | undefined {
    return this.#current.get(key)
  }

  view(): EngineView {
    return this.#current.view()
  }

  commit(changes: RowChanges, position: number): void {
    this.#current.commit(changes, position)
  }

  reportCorruption(error: MetastoreError): void {
    this.#current.reportCorruption(error)
  }

  onDurable(listener: (position: number) => void): void {
    this.#durableListener = listener
  }

  onFailure(listener: (error: MetastoreError) => void): void {
    this.#failureListener = listener
  }

  sizes(): EngineSizes {
    return this.#current.sizes()
  }

  flush(): Promise<void> {
    return this.#current.flush()
  }

  async reclaim(signal?: CancelSignal, maxWaitMs?: number): Promise<void> {
    const engine = this.#current
    try {
      await engine.reclaim(signal, maxWaitMs)
    } catch (error) {
      if (engine === this.#current) throw error
      // A replaced database is deleted anyway, but the clone made after a full disk has its tables.
      if (engine.failure?.code === 'no-space') throw engine.failure
    }
  }

  async replacement(): Promise<EngineReplacement> {
    this.#mustBeOpen()
    const folder = this.#folders.next()
    const create = this.#options.createDatabase ?? createLevelDatabase
    const tuning = { ...defaultTuning, ...this.#options }
    const database = await openLevelDatabase(folder, () => create(folder, tuning))
    const replacement: LevelReplacement = new LevelReplacement({
      database,
      openEngine: () => this.#openDurable(folder),
      remove: async () => {
        this.#replacements.delete(replacement)
        await this.#folders.remove(folder)
      },
      folder,
    })
    this.#replacements.add(replacement)
    if (this.#closing !== undefined) await replacement.discard()
    return replacement
  }

  replaceBy(replacement: EngineReplacement, onReplaced?: () => void): Promise<void> {
    invariant(
      replacement instanceof LevelReplacement,
      'a replacement must be used with the engine that created it',
    )
    return this.#replacing.run(() => this.#replace(replacement, onReplaced))
  }

  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    await this.#resuming?.close()
    await this.#replacing.idle
    await Promise.all([...this.#replacements].map((replacement) => replacement.discard()))
    for (const engine of this.#replaced.keys()) void engine.close()
    await Promise.all([this.#current.close(), ...this.#replaced.values()])
  }

  /**
   * Opens a new database and syncs its files. Its tables were just written, so they are verified in
   * the background.
   */
  async #openDurable(folder: string): Promise<LevelEngine> {
    const engine = await LevelEngine.open({ ...this.#options, folder, verifiedAtOpenBytes: 0 })
    try {
      await this.#folders.prepare(folder)
      return engine
    } catch (error) {
      await engine.close()
      throw error
    }
  }

  async #replace(replacement: LevelReplacement, onReplaced: () => void = () => {}): Promise<void> {
    this.#mustBeOpen()
    const engine = replacement.take()
    this.#replacements.delete(replacement)
    await this.#switchTo(engine, replacement.folder, onReplaced)
  }

  #resumeWhenPossible(failed: LevelEngine): Job {
    let attempts = 0
    return new Job('resuming the engine after a full disk', {
      clock: this.#options.clock ?? systemClock,
      pauseMs: () => (failed === this.#current ? undefined : never),
      run: async () => {
        const attempt = attempts++
        const resuming = this.#replacing.run(() => this.#resume(failed, attempt % 4 === 3))
        resuming.catch((error: unknown) => {
          if (hasCode(error, 'disk-failed')) this.#failureListener(error)
        })
        await this.#replacing.idle
      },
    })
  }

  /** Continues in a clone, because LevelDB cannot be trusted with writes after a failed one. */
  async #resume(failed: LevelEngine, withUnused: boolean): Promise<void> {
    if (failed !== this.#current) return
    const folder = this.#folders.next()
    let clone: LevelEngine | undefined
    try {
      await failed.cloneTo(folder, withUnused)
      clone = await this.#openDurable(folder)
      invariant(clone.durablePosition >= failed.durablePosition, 'a clone has all durable rows')
    } catch (error) {
      await clone?.close()
      await this.#folders.remove(folder)
      throw error
    }
    await this.#switchTo(clone, folder, () => failed.handOverTo(this.#current))
  }

  async #switchTo(engine: LevelEngine, folder: string, onReplaced: () => void): Promise<void> {
    try {
      await this.#folders.activate(folder)
    } catch (error) {
      await engine.close()
      throw writeFailure(error)
    }
    const before = this.#current
    const folderBefore = this.#folder
    this.#current = engine
    this.#folder = folder
    this.#listen(engine)
    onReplaced()
    this.#replaced.set(before, this.#removeAfterViews(before, folderBefore))
    this.#durableListener(engine.durablePosition)
  }

  /** On failure, the directory is removed at the next startup. */
  async #removeAfterViews(engine: LevelEngine, folder: string): Promise<void> {
    try {
      await engine.closeAfterViews()
      await this.#folders.remove(folder)
    } catch {}
    this.#replaced.delete(engine)
  }

  #listen(engine: LevelEngine): void {
    engine.onDurable((position) => {
      if (engine === this.#current) this.#durableListener(position)
    })
    engine.onFailure((error) => {
      if (engine !== this.#current) return
      this.#failureListener(error)
      if (error.code !== 'no-space' || this.#closing !== undefined) return
      this.#resuming = this.#resumeWhenPossible(engine)
    })
    if (engine.failure !== undefined) this.#failureListener(engine.failure)
  }

  #mustBeOpen(): void {
    if (this.#closing !== undefined) throw closedError('engine')
  }
}

interface LevelReplacementParts {
  /** An open and empty database. */
  readonly database: LevelDatabase
  readonly folder: string
  /** Opens an engine on the database, which must be closed first. */
  readonly openEngine: () => Promise<LevelEngine>
  /** Removes the folder. */
  readonly remove: () => Promise<void>
}

/**
 * A new database that is bulk-loaded. The next batch is filled while the previous one is written.
 */
class LevelReplacement implements EngineReplacement {
  readonly #parts: LevelReplacementParts
  readonly #checksum = new RowChecksum()
  #database: LevelDatabase | undefined
  /** Up to two empty batches. A dropped one would keep its memory until the database closes. */
  readonly #spares: ReusableBatch[] = []
  /** Resolves when the last batch is written. */
  #writing: Promise<void> = Promise.resolve()
  #engine: LevelEngine | undefined
  /** Serializes `add` and `finish`. */
  readonly #working = new Mutex()
  #state: 'open' | 'finished' | 'taken' | 'discarded' = 'open'

  constructor(parts: LevelReplacementParts) {
    this.#parts = parts
    this.#database = parts.database
  }

  get folder(): string {
    return this.#parts.folder
  }

  add(rows: RowChanges): Promise<void> {
    return this.#step(async (database) => {
      const batch = this.#spares.pop() ?? new ReusableBatch(database)
      for (const [key, value] of rows) {
        if (value === undefined) batch.del(key)
        else batch.put(key, this.#checksum.encode(key, value))
      }
      await this.#writing
      this.#writing = this.#write(batch)
      this.#writing.catch(() => {})
    })
  }

  /**
   * Writes the sequence rows last. The database cannot be opened without them, so an unfinished one
   * is never used.
   */
  finish(position: number): Promise<void> {
    return this.#step(async (database) => {
      await this.#writing
      // Compacting an empty range flushes the memtable to a synced table, and the next write reports
      // a failure. Otherwise, reopening would replay the log and silently skip damaged records.
      await database.compactRange('', '')
      await writeFirstSequenceRows(database, this.#checksum, position)
      this.#database = undefined
      await database.close()
      this.#engine = await this.#parts.openEngine()
      if (this.#state === 'open') this.#state = 'finished'
    })
  }

  view(): EngineView {
    return this.#finished.view()
  }

  /** Transfers ownership of the new engine to the caller. */
  take(): LevelEngine {
    const engine = this.#finished
    this.#state = 'taken'
    return engine
  }

  async discard(): Promise<void> {
    if (this.#state === 'taken' || this.#state === 'discarded') return
    this.#state = 'discarded'
    await this.#working.idle
    await this.#writing.catch(() => {})
    await this.#database?.close()
    await this.#engine?.close()
    await this.#parts.remove()
  }

  get #finished(): LevelEngine {
    invariant(
      this.#state === 'finished' && this.#engine !== undefined,
      'a replacement must be finished before it is used',
    )
    return this.#engine
  }

  async #write(batch: ReusableBatch): Promise<void> {
    // Nothing relies on the rows before `finish` has flushed them.
    await batch.write({ sync: false })
    batch.clear()
    this.#spares.push(batch)
  }

  #step(work: (database: LevelDatabase) => Promise<void>): Promise<void> {
    return this.#working.run(async () => {
      if (this.#state !== 'open' || this.#database === undefined) throw closedError('engine')
      try {
        await work(this.#database)
      } catch (thrown) {
        throw writeFailure(thrown)
      }
    })
  }
}
