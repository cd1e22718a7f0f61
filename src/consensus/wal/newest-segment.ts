import { dirname, join } from 'node:path'
import type { FileSystem } from '../../base/disk/file-system.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { asDiskError } from './disk-io.js'
import { segmentPath, type WalSegment } from './segment.js'

const prefix = 'newest-segment-'
const namePattern = /^newest-segment-[0-9a-f]{16}$/

/**
 * An empty file beside a log's folder, named after the newest segment. Without it, a log that has
 * lost that segment looks like a shorter one. It is a lower bound: it lags after a crash, a failed
 * update or a downgrade to a release that ignores it, and catches up at the next start.
 */
export class NewestSegment {
  readonly #fileSystem: FileSystem
  readonly #logDirectory: string
  /** The sequence number in the file name, or 0 if the file is missing. */
  #recorded: number
  #attempted = 0

  private constructor(fileSystem: FileSystem, logDirectory: string, recorded: number) {
    this.#fileSystem = fileSystem
    this.#logDirectory = logDirectory
    this.#recorded = recorded
  }

  /** @throws MetastoreError `log-corrupt` if `segments` end before the recorded one */
  static async check(
    fileSystem: FileSystem,
    logDirectory: string,
    segments: readonly WalSegment[],
  ): Promise<NewestSegment> {
    const names = await fileSystem.list(dirname(logDirectory)).catch((error: unknown) => {
      throw asDiskError(`listing ${dirname(logDirectory)}`, error)
    })
    const name = names.findLast((each) => namePattern.test(each))
    const recorded = name === undefined ? 0 : Number.parseInt(name.slice(prefix.length), 16)
    if (recorded > (segments.at(-1)?.header.sequence ?? 0)) {
      throw new MetastoreError(
        'log-corrupt',
        `write-ahead log is damaged: its newest segment ${segmentPath(logDirectory, recorded)} is missing`,
      )
    }
    return new NewestSegment(fileSystem, logDirectory, recorded)
  }

  /** Whether {@link record} has yet to be called for this segment. */
  isNew(sequence: number): boolean {
    return sequence > Math.max(this.#recorded, this.#attempted)
  }

  /** The segment must be durable. Never rejects, since the log works without the file. */
  async record(sequence: number): Promise<void> {
    if (!this.isNew(sequence)) return
    this.#attempted = sequence
    const files = this.#fileSystem
    const from = this.#pathOf(this.#recorded)
    const to = this.#pathOf(sequence)
    try {
      if (await files.exists(from)) await files.rename(from, to)
      else await (await files.open(to, 'create')).close()
      this.#recorded = sequence
      await files.syncDirectory(dirname(to))
    } catch {
      // The next segment or start tries again.
    }
  }

  #pathOf(sequence: number): string {
    return join(dirname(this.#logDirectory), prefix + sequence.toString(16).padStart(16, '0'))
  }
}
