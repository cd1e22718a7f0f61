import { type Clock, pause, type Timer } from '../../base/time/clock.js'
import { type Health, isServing } from '../fleet/member-status.js'
import { describeFailure, type ProbeError, readinessOf } from './readiness.js'

export const defaultBakeMs = 60_000
const healthyPauseMs = 2000
const failingPauseMs = 1000
/** A program is down once two or more probes have failed in a row for this long. */
const lapseMs = 5000
/** What is added to twice a usual duration, before a probe or a start counts as too slow. */
const slackMs = 5000

export interface HealthRules {
  readonly clock: Clock
  /** What a reason calls the probe. */
  readonly probeName?: string | undefined
  readonly timeoutMs?: number | undefined
  readonly minReadyMs?: number | undefined
  readonly bakeMs?: number | undefined
  readonly report: (message: string) => void
}

export interface CheckupOptions extends HealthRules {
  readonly probe: ((signal: AbortSignal) => Promise<void>) | undefined
  /** Whether a program that is ready still needs probes. */
  isWatched(): boolean
  /** The health or the remaining bake time may have changed. */
  onChange(): void
}

/** The health of one start of a program. */
export class Checkup {
  readonly #options: CheckupOptions
  readonly #ended = new AbortController()
  #status:
    | { readonly health: 'starting' | 'proven' }
    | { readonly health: 'ready'; readonly sinceMs: number }
    | { readonly health: 'down'; readonly reason: string; readonly livedMs: number } = {
    health: 'starting',
  }
  /** How long the last successful probe took. */
  #probeMs = 0
  #beganMs: number | undefined
  #startMs: number | undefined
  #isSlow = false
  #hasPassed = false
  #hasFinished = false
  /** When the probes of a program that has been ready began to fail. */
  #failingSinceMs: number | undefined
  #slowTimer: Timer | undefined

  constructor(options: CheckupOptions) {
    this.#options = options
  }

  get health(): Health {
    return this.#status.health
  }

  /** Whether it is not down, and its last probe has passed. */
  get isHealthy(): boolean {
    if (this.health === 'starting') return this.#hasPassed
    return isServing(this) && this.#failingSinceMs === undefined
  }

  /** Whether the program has finished its job. */
  get hasFinished(): boolean {
    return this.#hasFinished
  }

  /** Why the program is down. It quotes no value. */
  get problem(): string | undefined {
    return this.#status.health === 'down' ? this.#status.reason : undefined
  }

  /** How long the program has run, or had when its failure began. A start that timed out has 0. */
  get livedMs(): number {
    if (this.#status.health === 'down') return this.#status.livedMs
    const untilMs = this.#failingSinceMs ?? this.#options.clock.nowMs()
    return untilMs - (this.#beganMs ?? untilMs)
  }

  /** How long the program took to pass its first probe. */
  get startMs(): number | undefined {
    return this.#startMs
  }

  /** Whether that has taken far longer than the time that {@link start} was given. */
  get isSlow(): boolean {
    return this.#isSlow
  }

  get bakeLeftMs(): number | undefined {
    const { clock, bakeMs = defaultBakeMs } = this.#options
    const status = this.#status
    if (status.health !== 'ready') return undefined
    return Math.max(0, status.sinceMs + bakeMs - clock.nowMs())
  }

  /** Call once the program has started. */
  start(usualMs: number | undefined): void {
    const { clock, probe, onChange } = this.#options
    if (probe !== undefined && usualMs !== undefined) {
      this.#slowTimer = clock.schedule(2 * usualMs + slackMs, () => {
        this.#isSlow = true
        onChange()
      })
    }
    void this.#follow()
  }

  /** Records a failure that no probe has found. It does not call `onChange`. */
  fail(reason: string, livedMs = this.livedMs): void {
    this.#status = { health: 'down', reason, livedMs }
  }

  /** The program has finished its job. It does not call `onChange`. */
  finish(): void {
    this.#hasFinished = true
    this.#status = { health: 'proven' }
    this.#failingSinceMs = undefined
  }

  end(): void {
    this.#ended.abort()
    this.#slowTimer?.cancel()
  }

  async #follow(): Promise<void> {
    const { clock, probe, report, onChange } = this.#options
    const { signal } = this.#ended
    const beganMs = clock.nowMs()
    this.#beganMs = beganMs
    const timed = async (): Promise<void> => {
      await this.#probe(signal).catch((error: unknown) => {
        if (!signal.aborted) this.#hasPassed = false
        throw error
      })
      this.#hasPassed = true
      this.#startMs ??= clock.nowMs() - beganMs
      this.#slowTimer?.cancel()
    }
    const onFirstFailure = (reason: string): void => report(`not ready yet: ${reason}`)
    const readiness = readinessOf({ ...this.#options, probe: probe && timed, onFirstFailure })
    await readiness(undefined, signal, (reason) => {
      this.fail(reason, 0)
      onChange()
    })
    if (signal.aborted) return
    if (this.#status.health !== 'proven') this.#status = { health: 'ready', sinceMs: clock.nowMs() }
    onChange()
    await this.#watch(signal)
  }

  async #watch(signal: AbortSignal): Promise<void> {
    const { clock, report, isWatched, onChange } = this.#options
    while (!signal.aborted) {
      const healthyMs = Math.min(healthyPauseMs, this.bakeLeftMs || healthyPauseMs)
      await pause(clock, this.#failingSinceMs === undefined ? healthyMs : failingPauseMs, signal)
      if (signal.aborted || (this.isHealthy && !isWatched())) continue
      const startMs = clock.nowMs()
      const isBaked = this.bakeLeftMs === 0
      const error = await this.#probeBriefly(signal)
      if (signal.aborted) return
      const wasDown = this.health === 'down'
      if (error === undefined && wasDown) {
        report('the program is healthy again')
        this.#status = { health: 'ready', sinceMs: clock.nowMs() }
      } else if (error === undefined && isBaked) this.#status = { health: 'proven' }
      else if (error && !wasDown && clock.nowMs() - (this.#failingSinceMs ?? Infinity) >= lapseMs) {
        report(`the program is unhealthy: ${describeFailure(error)}`)
        this.fail(`${this.#options.probeName ?? '--ready'} failed for ${lapseMs / 1000} s`)
      }
      this.#failingSinceMs = error && (this.#failingSinceMs ?? startMs)
      onChange()
    }
  }

  async #probe(signal: AbortSignal): Promise<void> {
    const { clock, probe } = this.#options
    const startMs = clock.nowMs()
    await probe?.(signal)
    this.#probeMs = clock.nowMs() - startMs
  }

  async #probeBriefly(signal: AbortSignal): Promise<ProbeError | undefined> {
    const probing = new AbortController()
    const abort = (): void => probing.abort()
    const timer = this.#options.clock.schedule(2 * this.#probeMs + slackMs, abort)
    signal.addEventListener('abort', abort)
    try {
      await this.#probe(probing.signal)
      return undefined
    } catch (error) {
      return probing.signal.aborted ? new Error('the probe timed out') : (error as ProbeError)
    } finally {
      timer.cancel()
      signal.removeEventListener('abort', abort)
    }
  }
}
