import type { Clock } from '../time/clock.js'

/** Structured fields of a log line. A `bigint` is written as an integer. */
export type LogFields = Readonly<Record<string, unknown>>

/** A structured logger. Messages are constant strings; variable data goes in the fields. */
export interface Logger {
  debug(message: string, fields?: LogFields): void
  info(message: string, fields?: LogFields): void
  warn(message: string, fields?: LogFields): void
  error(message: string, fields?: LogFields): void
  /** Logs an unrecoverable error. The caller exits the process. */
  fatal(message: string, fields?: LogFields): void
  /**
   * Returns a child logger that adds `fields` to each line, overriding existing fields of the same
   * name. The `caller` field names the source file, such as `consensus/peers/peer.ts`.
   */
  with(fields: LogFields): Logger
}

/** Discards all output. */
export const silentLogger: Logger = {
  debug() {},
  info() {},
  warn() {},
  error() {},
  fatal() {},
  with: () => silentLogger,
}

/** Logs a failure of background work that recovers automatically. `what` names the work. */
export function logBackgroundError(logger: Logger, what: string, error: unknown): void {
  logger.warn('background task failed', { what, error })
}

/** Process-wide log counters, shared by all members in the process. */
export const logCounts = { droppedLines: 0, droppedAuditLines: 0 }

const warningIntervalMs = 30_000

/** Logs each warning at most once every 30 s, with a count of suppressed repeats. */
export class RateLimitedLogger {
  readonly #logger: Logger
  readonly #clock: Clock
  /** Keyed by message. Messages are constants, so this stays small. */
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

  /** Resets the rate limit for this message. */
  reset(message: string): void {
    this.#written.delete(message)
  }
}
