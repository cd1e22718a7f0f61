import { quote } from '../../base/encoding/quoting.js'
import type { MetastoreError } from '../../base/errors/errors.js'
import type { Clock, Timer } from '../../base/time/clock.js'
import { maxTimerMs } from '../../base/time/timers.js'
import type { KeyValue } from '../../wire/index.js'
import type { WaitObserver } from '../concurrency/index.js'
import { warn } from '../listeners.js'

export interface WaitWarningOptions {
  readonly clock: Clock
  readonly name: Buffer
  /** How long an outage lasts before the warning. Undefined if the caller reports outages. */
  readonly timeoutMs: number | undefined
  /** If this returns false, the wait is about to fail and needs no warning. */
  readonly wasReached?: (() => boolean) | undefined
}

/** Warns, once for each cause, that a wait for a lock or leadership may never finish. */
export class WaitWarnings implements WaitObserver {
  readonly #options: WaitWarningOptions
  #timer: Timer | undefined
  #error: MetastoreError | undefined
  #hasWarnedOfOutage = false
  #hasWarnedOfKey = false

  constructor(options: WaitWarningOptions) {
    this.#options = options
  }

  needsServer(error?: MetastoreError): void {
    const { clock, name, timeoutMs, wasReached } = this.#options
    if (timeoutMs === undefined || this.#hasWarnedOfOutage) return
    this.#error = error ?? this.#error
    this.#timer ??= clock.schedule(Math.min(timeoutMs, maxTimerMs), () => {
      if (wasReached?.() === false) return
      this.#hasWarnedOfOutage = true
      warn(
        `still waiting for the lock or election ${quote(name.toString())}: the cluster has been unavailable ` +
          `for ${timeoutMs} ms (${this.#error?.message ?? 'no response'}); pass a signal to limit the wait`,
      )
    })
  }

  waitsFor(predecessor: KeyValue): void {
    this.stop()
    if (this.#hasWarnedOfKey || isContender(predecessor)) return
    this.#hasWarnedOfKey = true
    warn(
      `the lock or election ${quote(this.#options.name.toString())} waits until the ordinary key ` +
        `${quote(predecessor.key.toString())} is deleted; use a name that is not a prefix of your data`,
    )
  }

  /** Forgets the current outage. */
  stop(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#error = undefined
  }
}

/** A contender's key ends with its lease ID: in decimal for etcd3, and otherwise in hexadecimal. */
function isContender({ key, lease }: KeyValue): boolean {
  return lease !== 0n && [16, 10].some((radix) => key.toString().endsWith(lease.toString(radix)))
}
