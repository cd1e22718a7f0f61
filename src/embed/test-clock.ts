import { types } from 'node:util'
import { Mutex } from '../base/async/mutex.js'
import { asProgram } from '../base/caller.js'
import { configurationError } from '../base/errors/errors.js'
import type { Clock, Timer } from '../base/time/clock.js'
import { ProcessRef } from '../base/time/process-ref.js'
import { setImmediate } from '../base/time/timers.js'
import { durationOrZero, readValue } from '../member/configuration/syntax/values.js'
import type { ReplicatedStore } from '../store/index.js'

/** The members of a cluster whose leases use a {@link TestClock}. */
export interface ClockUser {
  /**
   * Resolves once the leader tracks all lease deadlines and all members have applied the committed
   * entries.
   */
  settled(): Promise<void>
  /** Resolves once all expired leases and their keys are deleted. */
  untilExpired(): Promise<void>
}

/**
 * `stores` are those of all mutually reachable members of one cluster.
 * @internal
 */
export function clockUserOf(stores: readonly ReplicatedStore[]): ClockUser {
  const onEach = async (call: (store: ReplicatedStore) => Promise<unknown>) => {
    await Promise.all(stores.map(call))
  }
  return {
    settled: () =>
      onEach(async (store) => {
        await store.leaseLeases(asProgram)
        await store.range({ key: Buffer.of(0) }, asProgram)
      }),
    untilExpired: () => onEach((store) => store.leases.untilExpired()),
  }
}

interface ScheduledTimer extends Timer {
  readonly dueMs: number
  readonly callback: () => void
}

const amount = durationOrZero('must be a number of milliseconds or a duration such as 90s or 1h30m')

/**
 * A clock that moves only when a test calls {@link TestClock.advance}. It controls lease expiry and
 * the times of revisions on the servers that use it. Everything else uses real time.
 */
export class TestClock implements Clock {
  readonly #processRef = new ProcessRef()
  readonly #users = new Set<ClockUser>()
  readonly #timers = new Set<ScheduledTimer>()
  readonly #startMs: number
  #nowMs = 0
  readonly #advancing = new Mutex()

  /**
   * `start` is the initial date, as a Date or in milliseconds since the Unix epoch. Default: now.
   * @throws MetastoreError `configuration-invalid`
   */
  constructor({ start = Date.now() }: { readonly start?: Date | number | undefined } = {}) {
    this.#startMs = new Date(types.isDate(start) || typeof start === 'number' ? start : 0).getTime()
    if (!(this.#startMs > 0)) {
      throw configurationError('start must be a Date or a number of milliseconds after 1970-01-01')
    }
  }

  /**
   * Advances the clock by milliseconds or by a duration such as `90s`. When this resolves, expired
   * leases and their keys are deleted on all servers that use the clock, and watchers have been
   * sent the deletions. Renewals extend a lease as usual, but clients send automatic renewals in
   * real time.
   * @throws MetastoreError `configuration-invalid`; `no-leader` and others if a server is
   * unavailable
   */
  advance(by: number | string): Promise<void> {
    const step = this.#advancing.run(() => this.#advance(millisecondsOf(by)))
    return this.#processRef.during(step)
  }

  /** Total time advanced, in milliseconds. */
  nowMs(): number {
    return this.#nowMs
  }

  /** The time that a write gets now, in milliseconds since the Unix epoch. */
  dateMs(): number {
    return this.#startMs + this.#nowMs
  }

  /** @hidden */
  schedule(delayMs: number, callback: () => void): Timer {
    const timer = {
      dueMs: this.#nowMs + Math.max(0, delayMs),
      callback,
      cancel: () => void this.#timers.delete(timer),
    }
    this.#timers.add(timer)
    if (delayMs <= 0) setImmediate(() => this.#run(timer))
    return timer
  }

  /**
   * Makes {@link advance} wait for `user`. Call the returned function when its members are closed.
   * @hidden
   */
  join(user: ClockUser): () => void {
    this.#users.add(user)
    return () => void this.#users.delete(user)
  }

  async #advance(byMs: number): Promise<void> {
    // A leader elected after the advance would reset all lease TTLs.
    await this.#everyUser((user) => user.settled())
    this.#nowMs += byMs
    const due = [...this.#timers].filter(({ dueMs }) => dueMs <= this.#nowMs)
    due.sort((left, right) => left.dueMs - right.dueMs)
    for (const timer of due) this.#run(timer)
    await this.#everyUser((user) => user.untilExpired())
    await this.#everyUser((user) => user.settled())
  }

  #run(timer: ScheduledTimer): void {
    if (this.#timers.delete(timer)) timer.callback()
  }

  async #everyUser(wait: (user: ClockUser) => Promise<void>): Promise<void> {
    await Promise.all([...this.#users].map(wait))
  }
}

function millisecondsOf(by: number | string): number {
  const read = readValue(amount, typeof by === 'number' ? `${by}ms` : by)
  if ('value' in read) return read.value
  throw configurationError(`advance: ${read.problem}, not ${by}`)
}
