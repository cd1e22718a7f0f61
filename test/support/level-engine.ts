import { cp, mkdtemp, readdir, rm, stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ByteString } from '../../src/base/encoding/bytes.js'
import { type Engine, LevelEngine, type RowRange } from '../../src/store/engine/index.js'
import {
  createLevelDatabase,
  type LevelDatabase,
  type LevelTuning,
} from '../../src/store/engine/level/level-database.js'
import { waitFor } from './wait-for.js'

/** The temporary folders of a test file. */
export class TemporaryFolders {
  readonly #made: string[] = []

  async make(): Promise<string> {
    const folder = await mkdtemp(join(tmpdir(), 'metastore-level-'))
    this.#made.push(folder)
    return folder
  }

  async copyOf(source: string): Promise<string> {
    const folder = await this.make()
    await cp(source, folder, { recursive: true })
    return folder
  }

  async removeAll(): Promise<void> {
    await Promise.all(
      this.#made.splice(0).map((made) => rm(made, { recursive: true, force: true })),
    )
  }
}

type Write = () => Promise<void>
type WriteOptions = { sync: boolean }

/** The methods of a LevelDB batch that engines use. */
interface NativeBatch {
  _put(key: string, value: Buffer): void
  _del(key: string): void
  _write(options: WriteOptions): Promise<void>
}

/**
 * Returns a `createDatabase` that passes each batch to `write`, which calls `proceed` to write it.
 * `length` is the batch's row count.
 */
export function databaseWith(
  write: (proceed: Write, options: WriteOptions, length: number) => Promise<void>,
) {
  return (folder: string, tuning: LevelTuning): LevelDatabase => {
    const database = createLevelDatabase(folder, tuning)
    const makeBatch = database.batch.bind(database) as unknown as () => NativeBatch
    const batch = () => {
      const made = makeBatch()
      const own = { put: made._put.bind(made), del: made._del.bind(made) }
      const writeMade = made._write.bind(made)
      let length = 0
      return Object.assign(made, {
        _put: (key: string, value: Buffer) => {
          length++
          own.put(key, value)
        },
        _del: (key: string) => {
          length++
          own.del(key)
        },
        _write: (options: WriteOptions) => {
          const operations = length
          length = 0
          return write(() => writeMade(options), options, operations)
        },
      })
    }
    return Object.assign(database, { batch })
  }
}

/** Blocks batches until the test releases them. */
export class BatchGate {
  /** The blocked batches. The engine writes one at a time, so there is at most one. */
  readonly waiting: (() => void)[] = []
  open = true

  readonly write = async (proceed: Write): Promise<void> => {
    if (!this.open) await new Promise<void>((resolve) => this.waiting.push(resolve))
    await proceed()
  }

  untilBatchWaits(): Promise<void> {
    return waitFor('a batch waits at the gate', () => this.waiting.length === 1)
  }

  letOneThrough(): void {
    this.waiting.shift()?.()
  }

  letAllThrough(): void {
    this.open = true
    for (const go of this.waiting.splice(0)) go()
  }
}

/** Opens an engine whose batches wait at a closed gate. */
export async function openGated(
  folders: TemporaryFolders,
  options: { maxOverlayBytes?: number } = {},
) {
  const gate = new BatchGate()
  const folder = await folders.make()
  const createDatabase = databaseWith(gate.write)
  const engine = await LevelEngine.open({ folder, createDatabase, ...options })
  gate.open = false
  return { engine, gate, folder }
}

export function rows(entries: Record<ByteString, string | undefined>) {
  return new Map(
    Object.entries(entries).map(([key, text]) => [
      key,
      text === undefined ? text : Buffer.from(text),
    ]),
  )
}

export async function readAll(
  engine: Engine,
  range: RowRange = { gte: '', lt: undefined },
): Promise<Map<ByteString, string>> {
  const found = new Map<ByteString, string>()
  const view = engine.view()
  try {
    const scan = view.scan(range)
    for (;;) {
      const chunk = await scan.next(100)
      if (chunk.length === 0) return found
      for (const row of chunk) found.set(row.key, row.value.toString())
    }
  } finally {
    view.close()
  }
}

/** Returns the newest log file of a LevelDB. */
export async function newestLog(folder: string): Promise<{ path: string; sizeBytes: number }> {
  const logs = (await readdir(folder)).filter((name) => name.endsWith('.log')).sort()
  const path = join(folder, logs.at(-1) ?? 'missing')
  return { path, sizeBytes: (await stat(path)).size }
}
