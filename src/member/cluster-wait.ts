import { abortable } from '../base/async/cancel-signal.js'
import { program } from '../base/caller.js'
import { hasCode } from '../base/errors/errors.js'
import { type Clock, pause } from '../base/time/clock.js'
import type { Store } from '../store/index.js'
import type { Startup } from './startup.js'

export interface ClusterWaitOptions {
  readonly clock: Clock
  /** Undefined to wait without a limit. */
  readonly timeoutMs: number | undefined
  readonly retryIntervalMs: number
  /** Each aborts startup; a pending wait then throws the abort reason. */
  readonly signals: readonly AbortSignal[]
}

/** Waits for the cluster during startup. All waits share one `timeoutMs` deadline. */
export class ClusterWait {
  readonly #options: ClusterWaitOptions
  readonly #ended: AbortSignal

  constructor(options: ClusterWaitOptions) {
    this.#options = options
    const timeout = new AbortController()
    const { clock, timeoutMs } = options
    if (timeoutMs !== undefined) clock.schedule(timeoutMs, () => timeout.abort())
    this.#ended = AbortSignal.any([...options.signals, timeout.signal])
  }

  /** Returns true once a leader is known and committed entries are applied, or false on timeout. */
  untilApplied(store: Store): Promise<boolean> {
    return this.untilSuccess((signal) =>
      store.range({ key: Buffer.of(0) }, { signal, caller: program }),
    )
  }

  /** Repeats `attempt` while the cluster has no leader. Returns false on timeout. */
  async untilSuccess(attempt: (signal: AbortSignal) => Promise<unknown>): Promise<boolean> {
    while (!this.#ended.aborted) {
      try {
        await attempt(this.#ended)
        return true
      } catch (error) {
        if (this.#ended.aborted) break
        if (!isLeaderless(error)) throw error
        await pause(this.#options.clock, this.#options.retryIntervalMs, this.#ended)
      }
    }
    this.#throwIfAborted()
    return false
  }

  /** Returns true once `work` is done, or false on timeout, in which case the work continues. */
  async untilDone(work: Promise<unknown>): Promise<boolean> {
    const isDone = await abortable(work, this.#ended).then(
      () => true,
      (error: unknown) => (error === this.#ended.reason ? false : Promise.reject(error)),
    )
    this.#throwIfAborted()
    return isDone
  }

  #throwIfAborted(): void {
    for (const signal of this.#options.signals) signal.throwIfAborted()
  }
}

export function clusterWaitOf(
  { configuration, environment, fatalErrors }: Startup,
  timeoutMs?: number,
): ClusterWait {
  const { clock, signal } = environment
  const signals = [fatalErrors.signal, ...(signal === undefined ? [] : [signal])]
  return new ClusterWait({
    clock,
    timeoutMs,
    retryIntervalMs: configuration.heartbeatIntervalMs,
    signals,
  })
}

/** Whether the error is expected while the cluster has no leader. */
function isLeaderless(error: unknown): boolean {
  return hasCode(error, 'request-timed-out', 'no-leader', 'leader-changed', 'leader-failed')
}
