import type { Clock } from './clock.js'

/** The fields of a log line beside its message. A `bigint` is written as a whole number. */
export type LogFields = Readonly<Record<string, unknown>>

/** Writes log lines. Messages are constant texts; values that vary go into the fields. */
export interface Logger {
  debug(message: string, fields?: LogFields): void
  info(message: string, fields?: LogFields): void
  warn(message: string, fields?: LogFields): void
  error(message: string, fields?: LogFields): void
  /** For an error after which the process cannot go on. The caller ends the process. */
  fatal(message: string, fields?: LogFields): void
  /**
   * Makes a logger that adds `fields` to each line; they replace earlier fields of the same name. `caller` is the file
   * that writes the lines, such as `peers/peer.ts`.
   */
  with(fields: LogFields): Logger
}

/** Writes nothing. */
export const silentLogger: Logger = {
  debug() {},
  info() {},
  warn() {},
  error() {},
  fatal() {},
  with: () => silentLogger,
}

/** Counters of the log outputs, which belong to the process and not to one member. */
export const logCounts = { droppedLines: 0 }

const warningIntervalMs = 30_000

/** Writes each warning at most once in half a minute. The next one says how many were left out in between. */
export class RateLimitedLogger {
  readonly #logger: Logger
  readonly #clock: Clock
  /** By message, of which a program has only a few. */
  readonly #written = new Map<string, { atMs: number; suppressed: number }>()

  constructor(logger: Logger, clock: Clock) {
    this.#logger = logger
    this.#clock = clock
  }

  warn(message: string, fields: LogFields): void {
    const nowMs = this.#clock.nowMs()
    const last = this.#written.get(message)
    if (last !== undefined && nowMs - last.atMs < warningIntervalMs) {
      last.suppressed++
      return
    }
    this.#written.set(message, { atMs: nowMs, suppressed: 0 })
    const suppressed = last?.suppressed ?? 0
    this.#logger.warn(message, suppressed === 0 ? fields : { ...fields, suppressed })
  }

  /** Writes the next such warning in any case. */
  reset(message: string): void {
    this.#written.delete(message)
  }
}
