import { systemCodeOf } from '../../base/disk/io-errors.js'
import { hasCode } from '../../base/errors/errors.js'
import type { AppliedLog } from '../../store/index.js'
import { maskToken } from './masked-tokens.js'

/** About a minute of the writer's retries. */
const maxFailuresInRow = 16

/** Reads entries as they are archived, and tells a failed read from entries that are gone. */
export class LogReader {
  readonly #log: AppliedLog
  #failuresInRow = 0

  constructor(log: AppliedLog) {
    this.#log = log
  }

  /**
   * Returns undefined if the entries are gone or damaged, or if reads keep failing, so that an
   * unreadable WAL cannot block a new period.
   * @throws a system error, after which the caller retries
   */
  async read(afterIndex: number, maxBytes: number): ReturnType<AppliedLog['read']> {
    try {
      const read = await this.#log.read(afterIndex, maxBytes)
      this.forgetFailures()
      return read && { ...read, entries: read.entries.map(maskToken) }
    } catch (error) {
      // The WAL can delete a file at any time.
      const isGone = systemCodeOf(error) === 'ENOENT' || hasCode(error, 'log-corrupt')
      if (isGone || ++this.#failuresInRow > maxFailuresInRow) return undefined
      throw error
    }
  }

  forgetFailures(): void {
    this.#failuresInRow = 0
  }
}
