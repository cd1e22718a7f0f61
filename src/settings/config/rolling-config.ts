// Does in-process what `run`'s supervisor does to a program. ../rollout/README.md has the rules.

import { abortable, CancelSource } from '../../base/async/cancel-signal.js'
import type { Timer } from '../../base/time/clock.js'
import { defaultBakeMs } from '../rollout/checkup.js'
import { Follower, type FollowerOptions } from '../rollout/follower.js'
import { defaultTimeoutMs } from '../rollout/readiness.js'
import type { LivePrefixes } from '../source/live-prefixes.js'
import { hasSameContents, type PrefixSnapshot } from '../source/prefix-snapshot.js'
import type { ConfigHost } from './config-host.js'
import type { RollingConfigOptions } from './rolling-options.js'
import type { StopWatch } from './stop-signals.js'

/** No timer keeps the process alive, so an idle one exits during this pause. */
const idleMs = 1000
/** A process that is still running this long after a stop signal has ignored it, and rejoins its fleet. */
const survivalMs = 300_000
const unaskedWarning =
  'this process is ending during the trial of a change without SIGTERM or SIGINT, which counts as a failure; if it is a job, pass rolling: { job: true }'

type Shared = 'calls' | 'clock' | 'reporter' | 'under' | 'prefixes' | 'isSame' | 'valuesOf'

export interface RollingConfigSettings<Values, Value>
  extends RollingConfigOptions<Value>,
    Pick<FollowerOptions<Values>, Shared> {
  readonly host: ConfigHost
  /** Called once the instance has left its fleet. */
  disconnect(): Promise<void> | undefined
  /** The object that the service has now. */
  value(): Value
  /** Gives the service these values, and passes on what its listeners make of them. */
  publish(values: Values, onVerdict: (works: boolean) => void): void
  /** Returns the error for a reason that quotes no value. */
  errorOf(snapshot: PrefixSnapshot, reason: string): Error
  onError(error: unknown): void
}

/** Gives a configuration the objects that its {@link Follower} chooses. */
export class RollingConfig<Values, Value> {
  readonly follower: Follower<Values>
  readonly #settings: RollingConfigSettings<Values, Value>
  readonly #closed = new CancelSource()
  #live: LivePrefixes | undefined
  /** Counts the objects that were chosen, so that the verdict on an earlier one is ignored. */
  #changes = 0
  #timer: Timer | undefined
  #isIdle = false
  /** Set after a stop signal. */
  #survival: Timer | undefined
  #stopWatch: StopWatch | undefined
  #ignoreIdling: (() => void) | undefined
  /** Set by the first `close`. */
  #closing: Promise<void> | undefined
  #rejection: { readonly snapshot: PrefixSnapshot; readonly error: Error } | undefined
  /** What `ready` last threw, which is passed on only with a rejection. */
  #thrown: unknown

  constructor(settings: RollingConfigSettings<Values, Value>) {
    this.#settings = settings
    this.follower = new Follower<Values>({
      ...settings,
      bakeMs: settings.bakeTimeMs,
      isJob: settings.job,
      probe: settings.ready && ((_values, signal) => this.#probe(signal)),
      probeName: 'the ready function',
      // The log of `run` tells of each step. A library speaks only of problems.
      report: () => {},
      onWarning: settings.host.warn,
      replace: ({ values }) => void this.#apply(values),
      onRejection: (rejection) => this.#note(rejection),
      onExposure: (isExposed) => this.#stopWatch?.setUrgent(isExposed),
    })
  }

  /** Why the stored values are rejected, here or on another instance. */
  get error(): Error | undefined {
    const rejection = this.#rejection
    const stored = this.#live?.snapshot
    return rejection && stored && hasSameContents(rejection.snapshot, stored)
      ? rejection.error
      : undefined
  }

  /**
   * Resolves once the first values are published.
   * @throws like {@link Follower.start}, also if it is closed
   */
  async start(live: LivePrefixes): Promise<void> {
    const { host } = this.#settings
    this.#live = live
    // An instance can be admitted before it has its first values.
    if (!this.#closed.aborted) this.#stopWatch = host.onStop(() => this.#stop())
    const { values } = await this.follower.start(live, this.#closed)
    if (this.#closed.aborted) return
    this.#ignoreIdling = host.onIdle((code) => void this.#idle(code))
    await this.#apply(values)
  }

  /** Leaves the fleet, which a job in a trial does only once the process runs out of work. Idempotent. */
  close(): Promise<void> {
    if (this.#closed.aborted) return this.#closing ?? Promise.resolve()
    const { host, job } = this.#settings
    const code = host.exitCode()
    this.#closed.abort(undefined)
    this.#timer?.cancel()
    const hasStarted = this.#ignoreIdling !== undefined
    // `await using` closes before an exception sets the exit code, so 0 says nothing yet.
    if (job && code === 0 && hasStarted && !this.#survival && this.follower.isOnTrial) {
      this.follower.withdraw()
      return Promise.resolve()
    }
    if (!job || code !== 0) this.#exit(code)
    this.#closing = this.#leave(this.#survival !== undefined)
    return this.#closing
  }

  async #leave(isBlameless: boolean): Promise<void> {
    this.#ignoreIdling?.()
    this.#survival?.cancel()
    this.follower.stop(isBlameless)
    await this.follower.close()
    // Until here, a signal must not cut the last report short.
    this.#stopWatch?.close()
    await this.#settings.disconnect()
  }

  /** Resolves once the values are published. */
  async #apply(values: Values): Promise<void> {
    const { clock, publish } = this.#settings
    const change = ++this.#changes
    const isCurrent = (): boolean => change === this.#changes && !this.#closed.aborted
    this.#timer?.cancel()
    // After a failure, the remaining listeners get that change before any gets the return.
    await Promise.resolve()
    if (!isCurrent()) return
    const overdue = `did not finish within ${defaultTimeoutMs / 1000} s`
    this.#timer = clock.schedule(defaultTimeoutMs, () => this.#failListener(overdue))
    publish(values, (works) => {
      if (!isCurrent()) return
      this.#timer?.cancel()
      if (works) this.follower.started()
      // The exception can quote a value.
      else this.#failListener('failed; see the log')
    })
  }

  #failListener(problem: string): void {
    const { clock, ready, bakeTimeMs = defaultBakeMs } = this.#settings
    const next = this.follower.failed(`a change listener ${problem}`)
    if (next !== undefined) return void this.#apply(next.values)
    this.#changes++
    // A process cannot start over. Without `ready`, only time says that the service has survived.
    this.#timer = clock.schedule(ready ? 0 : bakeTimeMs, () => this.follower.started())
  }

  async #probe(stop: AbortSignal): Promise<void> {
    const { clock, ready, value } = this.#settings
    stop.throwIfAborted()
    const call = new AbortController()
    const abort = (): void => call.abort()
    const timer = clock.schedule(defaultTimeoutMs, abort)
    stop.addEventListener('abort', abort)
    this.#thrown = undefined
    try {
      const result = await abortable(Promise.resolve(ready?.(value(), call.signal)), call.signal)
      if (result !== false) return
    } catch (error) {
      if (!call.signal.aborted) this.#thrown = error
    } finally {
      timer.cancel()
      stop.removeEventListener('abort', abort)
    }
    throw new Error('the ready function failed')
  }

  /** The process has got a stop signal. It may never close, so the fleet is told at once. */
  async #stop(): Promise<void> {
    if (this.#closed.aborted) return this.#closing ?? this.#leave(true)
    this.#survival?.cancel()
    this.#survival = this.#settings.clock.schedule(survivalMs, () => {
      this.#survival = undefined
      this.follower.resume()
    })
    // A liveness probe may have sent the signal.
    if (this.follower.isSuspect) this.follower.stop()
    else await this.follower.idle()
  }

  /** The process has run out of work. Telling the fleet is work, after which this is called again. */
  async #idle(code: number): Promise<void> {
    if (this.#isIdle || this.#survival) return
    this.#isIdle = true
    this.#exit(code)
    if (this.#closed.aborted) return this.#leave(true)
    await this.follower.idle()
    this.#settings.clock.schedule(idleMs, () => {
      this.#isIdle = false
      if (!this.#survival) this.follower.resume()
    })
  }

  #exit(code: number): void {
    const { host, job } = this.#settings
    if (this.#survival) return
    if (code !== 0) this.follower.crashed(`the process exited with code ${code}`)
    else if (!job && this.follower.isOnTrial) {
      host.warn(unaskedWarning)
      this.follower.crashed('the process ended without a stop signal')
    } else if (!job) this.follower.quit()
    // A job may have done its work with the object that it started with.
    else if (this.#changes === 1) this.follower.completed()
  }

  #note(rejection: { snapshot: PrefixSnapshot; reason: string } | undefined): void {
    const { clock, errorOf, onError } = this.#settings
    const known = this.#rejection
    if (rejection === undefined) this.#rejection = undefined
    if (!rejection || (known && hasSameContents(known.snapshot, rejection.snapshot))) return
    const error = errorOf(rejection.snapshot, rejection.reason)
    const errors = this.#thrown === undefined ? [error] : [this.#thrown, error]
    this.#rejection = { snapshot: rejection.snapshot, error }
    // A handler may close the configuration, and should see the values that it has returned to.
    clock.schedule(0, () => errors.forEach(onError))
  }
}
