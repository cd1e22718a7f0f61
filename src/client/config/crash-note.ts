// An exiting process cannot wait for the cluster, so it leaves its failure in a file, and the next
// process tells the fleet. The text is a rollout record with only a candidate, and holds no value.

import { writeFileSync } from 'node:fs'
import { lstat, readFile, rm } from 'node:fs/promises'
import { resolve } from 'node:path'
import {
  type Candidate,
  encodeRecord,
  parseRecord,
  recordLimits,
} from '../rollout/state/rollout-record.js'

/** A UTF-16 code unit takes at most three bytes. */
const maxBytes = 3 * recordLimits.length

/** Where a note is kept. Each method may throw. */
export interface NoteStorage {
  read(): Promise<string | undefined>
  /** Synchronous. It never replaces anything. */
  create(text: string): void
  remove(): Promise<void>
}

export function noteFileBeside(cacheFile: string): NoteStorage {
  const path = `${resolve(cacheFile)}.crash`
  return {
    async read() {
      const stats = await lstat(path)
      return stats.isFile() && stats.size <= maxBytes ? readFile(path, 'utf8') : undefined
    },
    create: (text) => writeFileSync(path, text, { flag: 'wx', mode: 0o600 }),
    remove: () => rm(path),
  }
}

/** Never fails, because without a note the crash still counts as a vanished attempt. */
export class CrashNote {
  readonly #storage: NoteStorage
  readonly #prefixes: readonly string[]

  constructor(storage: NoteStorage, prefixes: readonly string[]) {
    this.#storage = storage
    this.#prefixes = prefixes
  }

  leave(candidate: Candidate): void {
    try {
      this.#storage.create(encodeRecord({ prefixes: this.#prefixes, worked: [], candidate }))
    } catch {
      // The cache reports a directory that cannot be written.
    }
  }

  /** Of the processes that share the file, one gets the note. Any other contents are left alone. */
  async take(): Promise<Candidate | undefined> {
    try {
      const text = await this.#storage.read()
      const parsed = parseRecord(text ?? '', Number.POSITIVE_INFINITY)
      // A full disk leaves an empty file. Like a note about other prefixes, it would block the next.
      if (text === '' || 'record' in parsed) await this.#storage.remove()
      if (!('record' in parsed)) return undefined
      const { prefixes, candidate } = parsed.record
      return JSON.stringify(prefixes) === JSON.stringify(this.#prefixes) ? candidate : undefined
    } catch {
      return undefined
    }
  }
}
