import { createReadStream, createWriteStream, existsSync } from 'node:fs'
import { readdir, rm, stat } from 'node:fs/promises'
import { join, parse } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { createGzip } from 'node:zlib'
import { inheritOwner } from '../../base/disk/inherit-owner.js'
import { platformFiles } from '../../base/disk/platform-files.js'
import type { LogRotation } from '../../member/configuration/index.js'

const timestampPattern = /^(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\d\.\d{3})$/

/** The backups of one log file, named as etcd names them: `etcd-2026-01-31T18-30-00.000.log`. */
export class LogBackups {
  readonly #directory: string
  readonly #prefix: string
  readonly #extension: string
  readonly #rotation: LogRotation

  constructor(path: string, rotation: LogRotation) {
    const { dir, name, ext } = parse(path)
    this.#directory = dir || '.'
    this.#prefix = `${name}-`
    this.#extension = ext
    this.#rotation = rotation
  }

  /** Returns an unused path for a backup made at `nowMs`. */
  nextPath(nowMs: number): string {
    const offsetMs = this.#rotation.usesLocalTime ? new Date(nowMs).getTimezoneOffset() * 60_000 : 0
    for (let ms = nowMs - offsetMs; ; ms++) {
      const path = this.#pathOf(new Date(ms).toISOString().slice(0, -1).replaceAll(':', '-'))
      if (!existsSync(path) && !existsSync(`${path}.gz`)) return path
    }
  }

  /** Removes surplus and expired backups, then compresses the rest. Calls must not overlap. */
  async tidy(nowMs: number): Promise<void> {
    const { maxBackups = Infinity, maxAgeMs = Infinity, compresses } = this.#rotation
    const kept: string[] = []
    for (const [path, madeMs] of await this.#newestFirst()) {
      if (kept.length < maxBackups && nowMs - madeMs <= maxAgeMs) kept.push(path)
      else await Promise.all([rm(path, { force: true }), rm(`${path}.gz`, { force: true })])
    }
    if (!compresses) return
    for (const path of kept) if (existsSync(path)) await compress(path)
  }

  /** Paths without `.gz`, so that a half-compressed backup counts once. */
  async #newestFirst(): Promise<[path: string, madeMs: number][]> {
    const backups = new Map<string, number>()
    const zone = this.#rotation.usesLocalTime ? '' : 'Z'
    for (const entry of await readdir(this.#directory, { withFileTypes: true })) {
      const { name } = entry
      if (!entry.isFile() || !name.startsWith(this.#prefix)) continue
      const suffix = [`${this.#extension}.gz`, this.#extension].find((end) => name.endsWith(end))
      if (suffix === undefined) continue
      const timestamp = name.slice(this.#prefix.length, name.length - suffix.length)
      if (!timestampPattern.test(timestamp)) continue
      const madeMs = Date.parse(timestamp.replace(timestampPattern, `$1:$2:$3${zone}`))
      if (!Number.isNaN(madeMs)) backups.set(this.#pathOf(timestamp), madeMs)
    }
    return [...backups].sort(([, left], [, right]) => right - left)
  }

  #pathOf(timestamp: string): string {
    return join(this.#directory, `${this.#prefix}${timestamp}${this.#extension}`)
  }
}

/** The original is removed last, so an interrupted run is repeated by the next one. */
async function compress(path: string): Promise<void> {
  const target = `${path}.gz`
  const { mode } = await stat(path)
  try {
    await pipeline(createReadStream(path), createGzip(), createWriteStream(target, { mode }))
    await inheritOwner(target)
    await platformFiles.syncFile(target)
  } catch (error) {
    await rm(target, { force: true })
    throw error
  }
  await rm(path)
}
