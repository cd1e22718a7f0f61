import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { Clock } from '../../../base/time/clock.js'
import type { EngineSizes } from '../engine.js'
import { internalPrefix } from './batch-writer.js'
import { type LevelDatabase, liveTableSizes } from './level-database.js'

/** Cached sizes are refreshed after this time. */
const maxAgeMs = 1000
/** LevelDB's estimate leaves out a table's last block, which in a small store is the only one. */
const minInUseBytes = 4096

type Stat = (path: string) => Promise<{ readonly size: number }>

/**
 * Measures a database's size on disk, on demand and in the background. Every file in the folder
 * counts, including unfinished and obsolete tables, but live tables need no `stat`.
 */
export class FolderSize {
  readonly #database: LevelDatabase
  readonly #folder: string
  readonly #clock: Clock
  readonly #stat: Stat
  #sizes: EngineSizes = { totalBytes: 0, inUseBytes: 0 }
  /** May be outdated: a table never changes once it is live, and its number is not reused. */
  #tableSizes: ReadonlyMap<number, number> = new Map()
  /** The size of the manifest just before {@link tableSizes} was read. */
  #manifestBytes = 0
  #measuredAtMs = Number.NEGATIVE_INFINITY
  #running: Promise<void> | undefined

  constructor(database: LevelDatabase, folder: string, clock: Clock, statFile: Stat = stat) {
    this.#database = database
    this.#folder = folder
    this.#clock = clock
    this.#stat = statFile
  }

  /** Returns the last measurement. */
  current(): EngineSizes {
    const nowMs = this.#clock.nowMs()
    if (this.#running === undefined && nowMs - this.#measuredAtMs >= maxAgeMs) {
      this.#running = this.measure().finally(() => {
        this.#running = undefined
      })
    }
    return this.#sizes
  }

  /** Resolves when no measurement is in progress. */
  async settled(): Promise<void> {
    await this.#running
  }

  /** Keeps the previous measurement on failure. */
  async measure(): Promise<void> {
    this.#measuredAtMs = this.#clock.nowMs()
    try {
      const files = await this.#fileSizes()
      const tableBytes = await this.#database.approximateSize('', internalPrefix)
      let totalBytes = 0
      let logBytes = 0
      for (const [name, sizeBytes] of files) {
        totalBytes += sizeBytes
        if (name.endsWith('.log')) logBytes += sizeBytes
      }
      const inUseBytes = Math.min(totalBytes, Math.max(tableBytes + logBytes, minInUseBytes))
      this.#sizes = { totalBytes, inUseBytes }
    } catch {}
  }

  /** Makes one request at a time, because WAL writes wait for the same thread pool. */
  async #fileSizes(): Promise<[string, number][]> {
    const names = await readdir(this.#folder)
    await this.#refreshTableSizes(names.filter((name) => name.startsWith('MANIFEST-')))
    const sizes: [string, number][] = []
    for (const name of names) {
      const isTable = /^\d+\.ldb$/.test(name)
      const known = isTable ? this.#tableSizes.get(Number.parseInt(name, 10)) : undefined
      sizes.push([name, known ?? (await this.#fileSize(name))])
    }
    return sizes
  }

  /** LevelDB appends to its manifest whenever its live tables change. */
  async #refreshTableSizes(manifests: readonly string[]): Promise<void> {
    let bytes = 0
    for (const name of manifests) bytes += await this.#fileSize(name)
    if (bytes === this.#manifestBytes) return
    this.#tableSizes = liveTableSizes(this.#database)
    this.#manifestBytes = bytes
  }

  /** Returns 0 if LevelDB has deleted the file. */
  async #fileSize(name: string): Promise<number> {
    const status = await this.#stat(join(this.#folder, name)).catch(() => undefined)
    return status?.size ?? 0
  }
}
