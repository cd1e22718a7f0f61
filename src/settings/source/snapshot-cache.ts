import { createHash } from 'node:crypto'
import { readFile, stat } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { systemFileSystem } from '../../base/disk/file-system.js'
import { publishFile } from '../../base/disk/publish-file.js'
import { quote } from '../../base/encoding/quoting.js'
import { configurationError, messageOf } from '../../base/errors/errors.js'
import { currentFormat } from '../../base/formats.js'
import type { PrefixSnapshot } from './prefix-snapshot.js'

const format = currentFormat('configCache')
const earlierFormat = currentFormat('cacheFallback')
const stableFormat = currentFormat('cacheStableKeys')

/** Format 2 adds a fourth element, which is ignored. Without it, a file is in format 1. */
type CachedEntry = readonly [key: string, value: string, modRevision: number]

/** Keys and values are Latin-1 strings, which keeps any bytes intact and ASCII readable. */
interface CachedKeys {
  readonly revision: number
  readonly layers: readonly CachedEntry[][]
  /** The keys that are no settings, if any. Releases before 0.12.0 ignore this field. */
  readonly coordinationKeys?: readonly string[]
}

interface CachedData extends CachedKeys {
  readonly prefixes: readonly string[]
  /** The stable keys, in a file whose other keys were still on trial. */
  readonly earlier?: (CachedKeys & { readonly format: number }) | undefined
  /**
   * A fleet's stable keys, which are the file's own if `keys` is absent. A process that does not roll
   * caches untried keys, so it passes the stable ones on. It cannot tell if the fleet still exists.
   */
  readonly stable?: { readonly format: number; readonly keys?: CachedKeys } | undefined
}

/** Where a cache keeps its text. */
export interface CacheStorage {
  readonly path: string
  /** Resolves with undefined if nothing is stored. */
  read(): Promise<string | undefined>
  /** Replaces the text atomically. */
  write(text: string): Promise<void>
}

export function cacheFileAt(file: string): CacheStorage {
  const path = resolve(file)
  let mayReplace = false
  return {
    path,
    read: () => readCacheText(path),
    async write(text: string): Promise<void> {
      // A mistaken path, such as the service's own settings file, must not destroy that file.
      if (!mayReplace) await readCacheText(path)
      mayReplace = true
      await systemFileSystem.makeDirectory(dirname(path))
      await publishFile(path, text, { mode: 0o600 })
    },
  }
}

/** The file with the last good snapshot. Its failures are reported, and never thrown. */
export class SnapshotCache {
  readonly #storage: CacheStorage
  readonly #prefixes: readonly string[]
  readonly #onError: (error: Error) => void
  readonly #isRolling: boolean
  #pending: PrefixSnapshot | undefined
  #writing: Promise<void> | undefined
  #hasFailed = false

  /** @param isRolling says that the process reads and saves a fleet's stable keys */
  constructor(
    storage: CacheStorage,
    prefixes: readonly Buffer[],
    onError: (error: Error) => void,
    isRolling = false,
  ) {
    this.#storage = storage
    this.#prefixes = prefixes.map((prefix) => prefix.toString('latin1'))
    this.#onError = onError
    this.#isRolling = isRolling
  }

  /** Whether the last write failed. */
  get hasFailed(): boolean {
    return this.#hasFailed
  }

  async read(): Promise<PrefixSnapshot | undefined> {
    try {
      const data = await this.#readData()
      return data && decodeKeys((this.#isRolling ? stableKeysOf(data) : undefined) ?? keysOf(data))
    } catch (error) {
      this.reportIgnored(error)
      return undefined
    }
  }

  reportIgnored(cause: unknown): void {
    this.#report('ignoring', cause)
  }

  /** Saves in the background. Of the snapshots that arrive during a write, only the last is saved. */
  save(snapshot: PrefixSnapshot): void {
    this.#pending = snapshot
    this.#writing ??= this.#writePending()
  }

  async flush(): Promise<void> {
    await this.#writing
  }

  async #readData(): Promise<CachedData | undefined> {
    const text = await this.#storage.read()
    return text === undefined ? undefined : decode(text, this.#prefixes)
  }

  async #stableField(): Promise<CachedData['stable']> {
    if (this.#isRolling) return { format: stableFormat }
    // A file that cannot be read has nothing to pass on, and was reported at the start.
    const keys = stableKeysOf(await this.#readData().catch(() => undefined))
    return keys && { format: stableFormat, keys }
  }

  async #writePending(): Promise<void> {
    for (let snapshot = this.#pending; snapshot !== undefined; snapshot = this.#pending) {
      this.#pending = undefined
      try {
        const stable = await this.#stableField()
        await this.#storage.write(
          encode({ prefixes: this.#prefixes, ...encodeKeys(snapshot), stable }),
        )
        this.#hasFailed = false
      } catch (error) {
        if (!this.#hasFailed) this.#report('cannot write', error)
        this.#hasFailed = true
      }
    }
    this.#writing = undefined
  }

  #report(action: string, cause: unknown): void {
    const message = `${action} the cache file ${quote(this.#storage.path)}: ${messageOf(cause)}`
    this.#onError(configurationError(message, cause))
  }
}

/**
 * Returns undefined if the file is missing.
 * @throws unless it is a cache, or what truncation, zeroing or an edit left of one
 */
async function readCacheText(path: string): Promise<string | undefined> {
  try {
    if (!(await stat(path)).isFile()) throw new Error('it is not a regular file')
    const text = await readFile(path, 'utf8')
    const start = text.replace(/[\s\0]+/g, '').replace(/\d+/, '1')
    const header = '{"format":1,"sha256":"'
    if (header.startsWith(start.slice(0, header.length))) return text
    throw new Error('it is not a metastore cache; delete it or choose another path')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
}

function encode(data: CachedData): string {
  const text = JSON.stringify(data)
  return `{"format":1,"sha256":"${digestOf(text)}","data":${text}}\n`
}

function encodeKeys({ revision, layers }: PrefixSnapshot): CachedKeys {
  const coordinationKeys = layers
    .flat()
    .flatMap(({ key, isCoordination }) => (isCoordination ? key.toString('latin1') : []))
  return {
    revision,
    ...(coordinationKeys.length > 0 && { coordinationKeys }),
    layers: layers.map((layer) =>
      layer.map(
        ({ key, value, modRevision }): CachedEntry => [
          key.toString('latin1'),
          value.toString('latin1'),
          modRevision,
        ],
      ),
    ),
  }
}

function decode(text: string, prefixes: readonly string[]): CachedData {
  let file: { format?: unknown; sha256?: unknown; data?: CachedData } | null = null
  try {
    file = JSON.parse(text)
  } catch {
    // The parser's message quotes the file, which may hold secrets.
  }
  if (typeof file?.format === 'number' && file.format > format) {
    throw new Error('it was written by a newer release of metastore')
  }
  const data = file?.data
  if (!data || file?.sha256 !== digestOf(JSON.stringify(data))) throw new Error('it is damaged')
  if (JSON.stringify(data.prefixes) !== JSON.stringify(prefixes)) {
    throw new Error(`it belongs to another prefix (${quote(data.prefixes.join(', '))})`)
  }
  return data
}

function keysOf(data: CachedData): CachedKeys {
  return data.earlier?.format === earlierFormat ? data.earlier : data
}

function stableKeysOf(data: CachedData | undefined): CachedKeys | undefined {
  if (data?.stable?.format !== stableFormat) return undefined
  const { prefixes, stable, ...own } = data
  return stable.keys ?? own
}

function decodeKeys(data: CachedKeys): PrefixSnapshot {
  const coordinationKeys = new Set(data.coordinationKeys)
  const layers = data.layers.map((layer) =>
    layer.map(([key, value, modRevision]) => ({
      key: Buffer.from(key, 'latin1'),
      value: Buffer.from(value, 'latin1'),
      modRevision,
      ...(coordinationKeys.has(key) && { isLeased: true, isCoordination: true }),
    })),
  )
  return { revision: data.revision, fromCache: true, layers }
}

function digestOf(text: string): string {
  return createHash('sha256').update(text).digest('hex')
}
