import type { Clock } from '../../base/time/clock.js'

export interface LogQueueOptions {
  /**
   * Writes without blocking. Returns the number of bytes written, or 0 if the output is full.
   * Throws if it is broken.
   */
  readonly write: (bytes: Buffer) => number
  /** Formats the line that reports a gap. */
  readonly describeGap: (droppedLines: number) => string
  readonly onDropped: () => void
  readonly clock: Clock
}

const maxQueuedBytes = 1024 * 1024
/** How much of the queue to keep when a flush is running out of time. */
const flushTailBytes = 16 * 1024
const retryMs = 20

/**
 * Writes log lines synchronously, and queues them while the output is full. A full queue drops its
 * oldest lines, so the reason for an exit is never lost.
 */
export class LogQueue {
  readonly #options: LogQueueOptions
  readonly #lines: Buffer[] = []
  #queuedBytes = 0
  /** The rest of a partly written line. It is never dropped for lack of space, so that lines stay whole. */
  #rest: Buffer | undefined
  /** Number of dropped lines not yet reported. */
  #unreported = 0
  #isRetryScheduled = false

  constructor(options: LogQueueOptions) {
    this.#options = options
  }

  write(line: string): void {
    const bytes = Buffer.from(line)
    this.#lines.push(bytes)
    this.#queuedBytes += bytes.length
    this.#drain()
    this.#trim(maxQueuedBytes)
  }

  /**
   * Resolves when everything is written, or after `timeoutMs`. Halfway through it skips to the newest lines, so that a
   * slow reader still gets them.
   */
  async flush(timeoutMs: number): Promise<void> {
    const { clock } = this.#options
    const startMs = clock.nowMs()
    while (!this.#drain()) {
      const elapsedMs = clock.nowMs() - startMs
      if (elapsedMs >= timeoutMs) return
      if (elapsedMs >= timeoutMs / 2) this.#trim(flushTailBytes)
      await new Promise<void>((resolve) => clock.schedule(retryMs, resolve))
    }
  }

  /** Returns false if the output is full and a retry is scheduled. */
  #drain(): boolean {
    try {
      if (this.#writeAll()) return true
    } catch {
      // The reader has exited or the disk is full. The next write retries, first terminating any
      // partial line.
      if (this.#rest !== undefined) this.#rest = Buffer.from('\n')
      while (this.#lines.length > 0) this.#dropOldest()
      return true
    }
    this.#scheduleRetry()
    return false
  }

  #writeAll(): boolean {
    for (;;) {
      const [line] = this.#lines
      if (this.#rest !== undefined) {
        if (!this.#send(this.#rest)) return false
        continue
      }
      if (line === undefined) return true
      if (!this.#send(this.#withGapReport(line))) return false
      this.#unreported = 0
      this.#removeOldest()
    }
  }

  /**
   * The report is written together with the next line, because on its own it could fit in a pipe
   * that is still too full for log lines.
   */
  #withGapReport(line: Buffer): Buffer {
    if (this.#unreported === 0) return line
    return Buffer.concat([Buffer.from(this.#options.describeGap(this.#unreported)), line])
  }

  /** Returns false if nothing was written. */
  #send(bytes: Buffer): boolean {
    const written = this.#options.write(bytes)
    if (written === 0) return false
    this.#rest = written < bytes.length ? bytes.subarray(written) : undefined
    return true
  }

  #scheduleRetry(): void {
    if (this.#isRetryScheduled) return
    this.#isRetryScheduled = true
    this.#options.clock.schedule(retryMs, () => {
      this.#isRetryScheduled = false
      this.#drain()
    })
  }

  #trim(maxBytes: number): void {
    while (this.#queuedBytes > maxBytes && this.#lines.length > 1) this.#dropOldest()
  }

  #dropOldest(): void {
    this.#removeOldest()
    this.#unreported++
    this.#options.onDropped()
  }

  #removeOldest(): void {
    this.#queuedBytes -= this.#lines.shift()?.length ?? 0
  }
}
