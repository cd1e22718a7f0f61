// Follows the health of one start of a program, and finds out whether a lapse is the fault of its values.

import { CancelSource } from '../../base/async/cancel-signal.js'
import { type Clock, pause } from '../../base/time/clock.js'
import type { PrefixSnapshot } from '../config/prefix-snapshot.js'
import type { Mark } from './fleet-keys.js'
import { keepProbing } from './health.js'
import type { Probe, ProbeError } from './readiness.js'
import type { Rollout } from './rollout.js'
import type { Cause } from './state/rollout-machine.js'

/** This many failed probes in a row are a lapse. */
const lapseFailures = 2
/** A lapse that lasts this long is sustained. */
const sustainedMs = 4000
const lookPauseMs = 1000

export interface CheckupOptions<Values> {
  readonly clock: Clock
  readonly rollout: Rollout
  readonly probe: Probe<Values> | undefined
  readonly values: Values
  /** How long a program may take to become ready, which it gets again after an outage. */
  readonly patienceMs: number
  source(): PrefixSnapshot
  probeMs(): number
  /** Whether a failure can still be held against the values. */
  isOnTrial(): boolean
  holdsLock(): boolean
  /** A lapse has begun on trial. */
  onLapse(error: ProbeError | undefined): void
  /** A probe has succeeded on trial. */
  onHealthy(hadLapse: boolean): void
  /** The probes fail with the last good values too. */
  onOutage(): void
  /** The program must leave these values. With `unknown`, it is the only one that does. */
  onFailure(cause: Exclude<Cause, 'outage' | 'pending'>, reason: string): void
}

export class Checkup<Values> {
  readonly #options: CheckupOptions<Values>
  #probing: CancelSource | undefined
  #judging: CancelSource | undefined
  #mark: { readonly name: Mark; readonly source: CancelSource } | undefined
  #isReady = false
  #isQueued = false
  #isClosed = false
  #failures = 0
  #isOutage = false

  constructor(options: CheckupOptions<Values>) {
    this.#options = options
  }

  /** Whether the last probe has failed. */
  get isFailing(): boolean {
    return this.#failures > 0
  }

  /** Whether the program is in a lapse that no outage explains. */
  get isSuspect(): boolean {
    return this.#failures >= lapseFailures && !this.#isOutage
  }

  get isOutage(): boolean {
    return this.#isOutage
  }

  /** The program has not become ready in time. */
  overdue(reason: string): void {
    this.#judge(reason, 0)
  }

  ready(): void {
    if (!this.#isReady) this.#stopJudging()
    this.#isReady = true
    this.update()
  }

  /** An instance that waits for a turn is a witness, and so tells the fleet of its health. */
  setQueued(isQueued: boolean): void {
    this.#isQueued = isQueued
    this.update()
  }

  /** Call when the trial is over. */
  update(): void {
    const { probe, isOnTrial } = this.#options
    const isNeeded = this.#isReady && !this.#isClosed && (this.#isQueued || isOnTrial())
    if (!isNeeded) {
      this.#probing?.abort(undefined)
      this.#probing = undefined
      this.#failures = 0
    } else if (probe !== undefined && this.#probing === undefined) {
      this.#probing = new CancelSource()
      const onResult = (failures: number, error?: ProbeError) => this.#probed(failures, error)
      void keepProbing({ ...this.#options, probe, onResult }, this.#probing)
    }
    this.#setMark(this.#neededMark())
  }

  close(): void {
    this.#isClosed = true
    this.#stopJudging()
    this.update()
  }

  #probed(failures: number, error: ProbeError | undefined): void {
    const { isOnTrial, onLapse, onHealthy } = this.#options
    const hadLapse = this.#failures >= lapseFailures
    this.#failures = failures
    this.#setMark(this.#neededMark())
    if (!isOnTrial()) return
    if (failures === 0) {
      this.#stopJudging()
      onHealthy(hadLapse)
    } else if (failures === lapseFailures) {
      onLapse(error)
      this.#judge('the program became unhealthy within a minute of its start', sustainedMs)
    }
  }

  #neededMark(): Mark | undefined {
    const isOnTrial = this.#options.isOnTrial()
    // Holding the turns would also hold up the change that it waits for, which may be the cure.
    if (this.#isQueued && !this.#isClosed && !this.#isReady) return 'sick'
    if (this.#isQueued && this.isFailing) return isOnTrial ? 'sick' : 'down'
    return isOnTrial && this.#failures >= lapseFailures ? 'turns' : undefined
  }

  #setMark(name: Mark | undefined): void {
    if (name === this.#mark?.name) return
    this.#mark?.source.abort(undefined)
    this.#mark = name && { name, source: new CancelSource() }
    if (this.#mark) this.#options.rollout.mark(this.#mark.name, this.#mark.source)
  }

  #judge(reason: string, afterMs: number): void {
    const { clock, rollout, source, holdsLock, patienceMs, onOutage, onFailure } = this.#options
    const signal = new CancelSource()
    this.#judging = signal
    const judge = async (): Promise<void> => {
      for (let dueMs = clock.nowMs() + afterMs; ; await pause(clock, lookPauseMs, signal)) {
        const isDue = clock.nowMs() >= dueMs
        const cause = await rollout.causeOfLapse(source(), holdsLock(), isDue, signal)
        if (signal.aborted) return
        if (cause === 'outage') {
          dueMs = clock.nowMs() + patienceMs
          if (this.#isOutage) continue
          this.#isOutage = true
          onOutage()
        } else if (cause === 'rejected' || (isDue && cause !== 'pending')) {
          return onFailure(cause, reason)
        }
      }
    }
    void judge()
  }

  #stopJudging(): void {
    this.#judging?.abort(undefined)
    this.#judging = undefined
    this.#isOutage = false
  }
}
