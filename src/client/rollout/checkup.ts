// Follows the health of one start of a program, and finds out whether a lapse is the fault of its values.

import { CancelSource } from '../../base/async/cancel-signal.js'
import { type Clock, pause, type Timer } from '../../base/time/clock.js'
import type { PrefixSnapshot } from '../config/prefix-snapshot.js'
import type { Mark } from './fleet-keys.js'
import { keepProbing } from './health.js'
import type { ProbeError } from './readiness.js'
import type { Rollout } from './rollout.js'
import type { Cause } from './state/rollout-machine.js'

/** For this long after a start, or after an outage, a failure is held against the values. */
const probationMs = 60_000
/** This many failed probes in a row are a lapse. */
const lapseFailures = 2
/** A lapse is sustained if a probe fails that began this long after the first. */
const sustainedMs = 5000
const lookPauseMs = 1000
const lapseReason = 'the program became unhealthy within a minute of its start'

export interface CheckupOptions {
  readonly clock: Clock
  readonly rollout: Rollout
  readonly probe: ((signal: AbortSignal) => Promise<void>) | undefined
  /** How long a program may take to become ready, which it gets again after an outage. */
  readonly patienceMs: number
  source(): PrefixSnapshot
  /** Whether the values have yet to prove themselves, and there are others to return to. */
  isUnproven(): boolean
  /** Whether a return to other values could clear these. If not, only a known outage excuses a failure. */
  mayRetreat(): boolean
  /** A lapse has begun on trial. */
  onLapse(error: ProbeError): void
  onRecovered(): void
  /** The probes fail with the last good values too. */
  onOutage(): void
  /** The program must leave these values. Unless they are to blame, it is the only one that does. */
  onFailure(cause: Exclude<Cause, 'outage' | 'pending'>, reason: string): void
  /** The program is ready, and has stayed healthy for its minute. */
  onProven(): void
}

export class Checkup {
  readonly #options: CheckupOptions
  readonly #startedMs: number
  /** `due` is past the minute, but waits for a probe to pass, since unhealthy values must not be proven. */
  #probation: Timer | 'due' | undefined
  #probing: CancelSource | undefined
  #judging: CancelSource | undefined
  #mark: { readonly name: Mark; readonly source: CancelSource } | undefined
  #isReady = false
  #isQueued = false
  #isClosed = false
  #isOutage = false
  /** The failed probes in a row. It is undefined before the first result, and while none are run. */
  #failures: number | undefined
  /** When the last two failed probes began. */
  #failedAtMs: { readonly last: number; readonly previous: number }
  #probeMs = 0
  #passedAfterMs: number | undefined
  /** Why the start is overdue. */
  #overdue: string | undefined

  constructor(options: CheckupOptions) {
    this.#options = options
    this.#startedMs = options.clock.nowMs()
    this.#failedAtMs = { last: this.#startedMs, previous: this.#startedMs }
    this.#beginProbation()
  }

  get ageMs(): number {
    return this.#options.clock.nowMs() - this.#startedMs
  }

  /** The age at which a probe first succeeded. */
  get passedAfterMs(): number | undefined {
    return this.#passedAfterMs
  }

  get isOnProbation(): boolean {
    return this.#probation !== undefined
  }

  /** Whether a failure can still be held against the values. */
  get isOnTrial(): boolean {
    return this.isOnProbation && !this.#isClosed && this.#options.isUnproven()
  }

  /** Whether the program was ready, and is unhealthy on trial. */
  get hasLapsed(): boolean {
    return this.#isReady && this.isOnTrial && (this.#failures ?? 0) >= lapseFailures
  }

  /** Whether an outage keeps an overdue start running. */
  get isStalled(): boolean {
    return this.#isOutage && this.#overdue !== undefined
  }

  /**
   * Whether the program is unhealthy, beyond one failed probe, and no outage explains that.
   * @param usualMs how long a start may take
   */
  looksBad(usualMs: number): boolean {
    if (this.#isOutage) return false
    if (this.#passedAfterMs === undefined && !this.#isReady) return this.ageMs >= usualMs
    return (this.#failures ?? 0) >= lapseFailures
  }

  /** Runs one probe for the readiness check. */
  async probe(signal: AbortSignal): Promise<void> {
    const startMs = this.#options.clock.nowMs()
    try {
      await this.#options.probe?.(signal)
    } catch (error) {
      this.#probed(startMs, error as ProbeError)
      throw error
    }
    this.#probed(startMs, undefined)
  }

  /** Call in a turn, where an outage must be known before the start is overdue or is stopped. */
  watchStart(): void {
    if (this.#options.probe) this.#judge(0)
  }

  /** The program has not become ready in time. */
  overdue(reason: string): void {
    this.#overdue = reason
    if (this.#isOutage) this.#options.onOutage()
    else this.#judge(0)
  }

  ready(): void {
    if (!this.#isReady) this.#stopJudging()
    this.#isReady = true
    this.#update()
    if (!this.isOnProbation) this.#options.onProven()
  }

  /** An instance that waits for a turn is a witness, and so tells the fleet of its health. */
  setQueued(isQueued: boolean): void {
    this.#isQueued = isQueued
    this.#update()
  }

  close(): void {
    this.#isClosed = true
    this.#cancelTimer()
    this.#stopJudging()
    this.#update()
  }

  #beginProbation(): void {
    this.#cancelTimer()
    this.#probation = this.#options.clock.schedule(probationMs, () => {
      this.#probation = 'due'
      const isInDoubt = this.#isOutage || (this.#isReady && Boolean(this.#failures))
      if (!isInDoubt || !(this.#isReady || this.isOnTrial)) this.#endProbation()
    })
  }

  #endProbation(): void {
    this.#probation = undefined
    if (this.#isReady) this.#options.onProven()
    this.#update()
  }

  #cancelTimer(): void {
    if (this.#probation !== 'due') this.#probation?.cancel()
  }

  #update(): void {
    const { clock, probe } = this.#options
    const isNeeded = !this.#isClosed && (this.#isQueued || this.isOnProbation)
    if (this.#isReady && !isNeeded) {
      this.#probing?.abort(undefined)
      this.#probing = undefined
      this.#failures = undefined
    } else if (this.#isReady && probe !== undefined && this.#probing === undefined) {
      this.#probing = new CancelSource()
      const probeMs = (): number => this.#probeMs
      void keepProbing({ clock, probe, probeMs, onResult: this.#probed }, this.#probing)
    }
    const name = this.#neededMark()
    if (name === this.#mark?.name) return
    this.#mark?.source.abort(undefined)
    this.#mark = name && { name, source: new CancelSource() }
    if (this.#mark) this.#options.rollout.mark(this.#mark.name, this.#mark.source)
  }

  #neededMark(): Mark | undefined {
    const failures = this.#failures
    if (!this.#isReady || failures === undefined) return undefined
    if (!this.#isQueued) return this.hasLapsed ? 'turns' : undefined
    if (failures === 0) return 'up'
    // Holding the turns would also hold up the change that it waits for, which may be the cure.
    return this.isOnTrial || failures < lapseFailures ? undefined : 'down'
  }

  readonly #probed = (startMs: number, error: ProbeError | undefined): void => {
    if (this.#isClosed) return
    if (error) this.#failed(startMs, error)
    else this.#passed(startMs)
    this.#update()
  }

  #failed(startMs: number, error: ProbeError): void {
    this.#failures = (this.#failures ?? 0) + 1
    this.#failedAtMs = { last: startMs, previous: this.#failedAtMs.last }
    if (!this.#isReady || !this.isOnTrial) return
    if (this.#failures === 1) this.#judge(startMs + sustainedMs)
    if (this.#failures === lapseFailures) this.#options.onLapse(error)
  }

  #passed(startMs: number): void {
    const hadLapse = this.hasLapsed
    this.#failures = 0
    this.#probeMs = this.#options.clock.nowMs() - startMs
    this.#passedAfterMs ??= this.ageMs
    if (!this.#isReady) return
    this.#stopJudging()
    if (hadLapse) this.#options.onRecovered()
    if (this.#probation === 'due') this.#endProbation()
  }

  /** @param dueMs only a probe that begins from then on can lead to a verdict */
  #judge(dueMs: number): void {
    this.#judging?.abort(undefined)
    this.#judging = new CancelSource()
    void this.#keepJudging(dueMs, this.#judging)
  }

  async #keepJudging(dueMs: number, signal: CancelSource): Promise<void> {
    const { clock, rollout, source, patienceMs, mayRetreat, onOutage, onFailure } = this.#options
    const reasonOf = (): string | undefined => {
      if (this.#failures === 0) return undefined
      if (!this.#isReady) return this.#overdue
      return (this.#failures ?? 0) >= lapseFailures ? lapseReason : undefined
    }
    // Another instance's retreat may end because an outage does, so it takes a new lapse to follow it.
    let retreatEndMs = 0
    for (; !signal.aborted; await pause(clock, lookPauseMs, signal)) {
      if (this.#failures === 0 || (this.#overdue === undefined && this.ageMs < lookPauseMs))
        continue
      const reason = reasonOf()
      const { last, previous } = this.#failedAtMs
      const isDue = reason !== undefined && last >= dueMs && previous >= retreatEndMs
      const cause = await rollout.causeOfLapse(source(), isDue && mayRetreat(), signal)
      if (signal.aborted) return
      if (cause === 'pending') retreatEndMs = clock.nowMs() + lookPauseMs
      else if (cause === 'outage') {
        dueMs = clock.nowMs() + patienceMs
        const isNews = !this.#isOutage
        this.#isOutage = true
        if (isNews) onOutage()
      } else if (reason !== undefined && (isDue || cause === 'rejected')) {
        // The outage may not be over, so neither one comparison nor another change's failure proves anything.
        const isWeak = cause === 'unknown' || (cause === 'rejected' && !this.#isReady)
        const found = isWeak && this.#isOutage ? 'doubtful' : cause
        return onFailure(mayRetreat() ? found : 'change', reason)
      }
    }
  }

  #stopJudging(): void {
    this.#judging?.abort(undefined)
    this.#judging = undefined
    // The time in an outage has shown nothing about the values.
    if (this.#isOutage && !this.#isClosed) this.#beginProbation()
    this.#isOutage = false
  }
}
