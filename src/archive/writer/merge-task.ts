import { startJob } from '../../base/async/jobs.js'
import { isNoSpace } from '../../base/disk/io-errors.js'
import type { Logger } from '../../base/logging/logger.js'
import { isError } from '../../base/runtime/realm.js'
import type { Clock } from '../../base/time/clock.js'
import {
  defaultMergeTuning,
  Merger,
  type MergerOptions,
  type MergeTuning,
  type Origin,
} from '../format/index.js'
import type { ArchiveWriter } from './archive-writer.js'

export interface MergeTaskOptions extends Pick<MergerOptions, 'target' | 'compress'> {
  readonly merge?: MergeTuning | undefined
  readonly clock: Clock
  readonly logger: Logger
  readonly signal: AbortSignal
}

/** The pause between two steps, as a share of the interval. */
const busyShare = 1 / 60
/** After repeated failures, the interval grows to this multiple. */
const maxBackoff = 16

/** Merges the archive's segments in the background while this member is the writer. */
export class MergeTask {
  readonly #options: MergeTaskOptions
  readonly #tuning: MergeTuning
  readonly #writer: Pick<ArchiveWriter, 'role' | 'origin'>
  #merger: Merger | undefined
  #origin: Origin | undefined
  #isFull = false

  constructor(options: MergeTaskOptions, writer: Pick<ArchiveWriter, 'role' | 'origin'>) {
    this.#options = options
    this.#tuning = options.merge ?? defaultMergeTuning
    this.#writer = writer
  }

  /** On a full target, the writer cannot begin until its predecessor's segments are merged. */
  onTakeover(predecessor: Origin): void {
    this.#origin = predecessor
  }

  onFailure(error: unknown): void {
    for (let cause = error; isError(cause); cause = cause.cause) this.#isFull ||= isNoSpace(cause)
  }

  /** Runs until the signal aborts. Call only once. */
  start(): void {
    const { clock, logger, signal } = this.#options
    let intervals = 1
    let backoff = 1
    startJob('merging archive segments', {
      clock,
      signal,
      pauseMs: () => intervals * this.#tuning.intervalMs,
      run: async () => {
        intervals = (await this.#step()) ? busyShare : 1
        backoff = 1
      },
      onError: (error) => {
        logger.warn('failed to merge segments of the continuous backup', { error })
        this.onFailure(error)
        intervals = backoff
        backoff = Math.min(maxBackoff, 2 * backoff)
      },
    })
  }

  async #step(): Promise<boolean> {
    this.#origin = this.#writer.origin ?? this.#origin
    if (this.#writer.role !== 'writer' || this.#origin === undefined) {
      // What it knows of the runs would be outdated once another member has written.
      this.#merger = undefined
      this.#isFull = false
      return false
    }
    const { target, compress, clock, logger, signal } = this.#options
    this.#merger ??= new Merger({
      target,
      compress,
      signal,
      tuning: this.#tuning,
      nowMs: () => clock.nowMs(),
      onProblem: (problem) => logger.warn('cannot merge a segment of the backup', { problem }),
    })
    const hasMore = await this.#merger.step(this.#origin, this.#isFull)
    this.#isFull &&= hasMore
    return hasMore
  }
}
