import { invariant, MetastoreError } from '../errors/errors.js'
import { type Clock, pause } from '../time/clock.js'
import { type CancelSignal, CancelSource } from './cancel-signal.js'
import { type JobName, type JobRow, jobTable, never } from './job-table.js'

export interface JobOptions {
  readonly clock: Clock
  /** Must return soon after its signal aborts. */
  readonly run: (closing: CancelSignal) => unknown
  /** Called when a run fails, unless the job is closing. Without it, the error becomes an uncaught exception. */
  readonly onError?: (error: unknown) => void
  /** Required for a job that only the leader runs. */
  readonly isLeader?: () => boolean
  /** Called before each pause. Returns its length, or undefined for that in the job's row. */
  readonly pauseMs?: () => number | undefined
  /** Stops the job when it aborts. */
  readonly signal?: CancelSignal
}

/** Repeats the work of one row of {@link jobTable} until closed. Runs never overlap. */
export class Job {
  readonly #row: JobRow
  readonly #options: JobOptions
  readonly #closing = new CancelSource()
  readonly #ended: Promise<void>

  /** Starts immediately. */
  constructor(name: JobName, options: JobOptions) {
    const row: JobRow = jobTable[name]
    invariant(!row.onLeaderOnly || options.isLeader !== undefined, `${name} has isLeader`)
    this.#row = row
    this.#options = options
    if (options.signal?.aborted) this.#stop()
    options.signal?.addEventListener('abort', this.#stop)
    this.#ended = this.#repeat(row.firstMs ?? this.#nextPauseMs())
  }

  /** Cancels a run in progress, and resolves when that has returned. Idempotent. */
  close(): Promise<void> {
    this.#stop()
    return this.#ended
  }

  readonly #stop = (): void => {
    this.#options.signal?.removeEventListener('abort', this.#stop)
    this.#closing.abort(new MetastoreError('server-stopped'))
  }

  /** The job continues, because an embedding program may survive the exception. */
  readonly #throwUncaught = (error: unknown): void => {
    this.#options.clock.schedule(0, () => {
      throw error
    })
  }

  #nextPauseMs(): number {
    const pauseMs = this.#options.pauseMs?.() ?? this.#row.everyMs
    invariant(typeof pauseMs === 'number', `a job that depends on ${pauseMs} has pauseMs`)
    return pauseMs
  }

  async #repeat(firstMs: number): Promise<void> {
    const { clock, run, onError = this.#throwUncaught, isLeader } = this.#options
    const closing = this.#closing
    for (let pauseMs = firstMs; pauseMs !== never; pauseMs = this.#nextPauseMs()) {
      if (pauseMs > 0) await pause(clock, pauseMs, closing)
      if (closing.aborted) return
      if (this.#row.onLeaderOnly && !isLeader?.()) continue
      try {
        const running = run(closing)
        // After a synchronous run, the next pause starts synchronously too.
        if (running !== undefined) await running
      } catch (error) {
        if (closing.aborted) return
        onError(error)
      }
    }
  }
}

/** Starts a job that only `signal` stops, because nothing waits for its last run. */
export function startJob(name: JobName, options: JobOptions & { signal: CancelSignal }): void {
  new Job(name, options)
}
