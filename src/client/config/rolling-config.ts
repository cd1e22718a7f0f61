// Gives a configuration its objects in turns. It does in-process what `run`'s supervisor does to a
// program, and decides nothing: ../rollout/README.md has the rules.

import { abortable, CancelSource } from '../../base/async/cancel-signal.js'
import { type Clock, pause } from '../../base/time/clock.js'
import type { StoreCalls } from '../concurrency/index.js'
import { Membership } from '../rollout/membership.js'
import { patienceOf, readinessOf } from '../rollout/readiness.js'
import type { Identity, Reporter } from '../rollout/reporter.js'
import { stateOf } from '../rollout/state/instance-report.js'
import { isSameState } from '../rollout/state/rollout-machine.js'
import type { Candidate } from '../rollout/state/rollout-record.js'
import type { ConfigHost } from './config-host.js'
import { CrashNote } from './crash-note.js'
import type { LivePrefixes } from './live-prefixes.js'
import { hasSameContents, type PrefixSnapshot } from './prefix-snapshot.js'
import { QuietPeriod } from './quiet-period.js'
import type { RollingConfigOptions } from './rolling-options.js'

/** For the listeners, and for one call of `ready`. */
const timeoutMs = patienceOf({ timeoutMs: undefined })
const rejoinPauseMs = 1000
/** Higher codes stand for signals, and so for a request to stop. */
const maxFailingCode = 128
/** A service that fails may close its configuration first. Its exit counts for this long afterward. */
const shutdownMs = 30_000

interface Offer {
  readonly snapshot: PrefixSnapshot
}

export interface RollingConfigSettings<Values, Value> extends RollingConfigOptions<Value> {
  readonly calls: StoreCalls
  readonly clock: Clock
  readonly host: ConfigHost
  readonly cacheFile: string | undefined
  readonly identity: Identity
  readonly reporter: Reporter
  /** The stored prefix of the reports. */
  readonly under: string
  readonly prefixes: readonly string[]
  isSame(a: Values, b: Values): boolean
  /** Resolves with undefined if the snapshot is unusable. */
  fallbackOf(snapshot: PrefixSnapshot): Promise<Values | undefined>
  /** The object that the service has now. */
  value(): Value
  /** Gives the service these values, and passes on what its listeners make of them. */
  publish(values: Values, onVerdict: (works: boolean) => void): void
  /** Returns the error for a reason that quotes no value. */
  errorOf(snapshot: PrefixSnapshot, reason: string): Error
  onError(error: unknown): void
}

export class RollingConfig<Values extends Offer, Value> {
  readonly #settings: RollingConfigSettings<Values, Value>
  readonly #closed = new CancelSource()
  readonly #quiet: QuietPeriod
  readonly #note: CrashNote | undefined
  /** What a failing exit would have meant when the instance left its fleet. */
  #lastWill: Candidate | undefined
  #member: Membership<Values>
  #live: LivePrefixes | undefined
  #offered: Values | undefined
  /** The last offer that outlasted the quiet period. */
  #wanted: Values | undefined
  /** Set while the instance takes part in its fleet. */
  #applied: Values | undefined
  /** Set until the service is ready. */
  #trial: AbortController | undefined
  /** Set while waiting for a turn. */
  #queued: AbortController | undefined
  #rejection: { readonly snapshot: PrefixSnapshot; readonly error: Error } | undefined
  /** What `ready` last threw, which is passed on only with a rejection. */
  #thrown: unknown
  /** Joining or leaving the fleet. */
  #moving: Promise<unknown> = Promise.resolve()

  constructor(settings: RollingConfigSettings<Values, Value>) {
    const { cacheFile, host, prefixes } = settings
    this.#settings = settings
    if (cacheFile !== undefined) this.#note = new CrashNote(host.noteBeside(cacheFile), prefixes)
    this.#member = this.#newMembership()
    this.#quiet = new QuietPeriod(settings.clock, () => {
      this.#wanted = this.#offered
      this.#apply()
    })
  }

  /** Why the stored values are rejected, here or on another instance. */
  get error(): Error | undefined {
    const [rejection, stored] = [this.#rejection, this.#live?.snapshot]
    return rejection && stored && hasSameContents(rejection.snapshot, stored)
      ? rejection.error
      : undefined
  }

  standIns(): Promise<readonly PrefixSnapshot[]> {
    return this.#member.standIns(this.#closed)
  }

  /** Resolves once the first values are published, or it is closed. Call it after an offer. */
  async start(live: LivePrefixes): Promise<void> {
    if (this.#closed.aborted) return
    this.#live = live
    const { clock, host } = this.#settings
    const ignoreIdling = host.onIdle(() => this.#rejoin(true))
    const ignoreExit = this.#note && host.onExit((code) => this.#exit(code))
    this.#closed.addEventListener('abort', () => {
      ignoreIdling()
      if (ignoreExit) clock.schedule(shutdownMs, ignoreExit)
    })
    await this.#join(this.#choose(live))
  }

  /** Sets the stored values, which the service gets in its turn. */
  offer(values: Values): void {
    if (this.#offered && !this.#settings.isSame(values, this.#offered)) this.#rejection = undefined
    this.#offered = values
    if (this.#applied !== undefined) this.#quiet.touch()
  }

  /** Drops the pending change, which was only a step on the way to an unusable state. */
  withdraw(): void {
    this.#quiet.cancel()
  }

  /** Leaves the fleet. A failure is in the report when this returns. Idempotent. */
  async close(): Promise<void> {
    if (!this.#closed.aborted) {
      this.#closed.abort(undefined)
      this.#leave(false)
    }
    await this.#moving
  }

  #newMembership(): Membership<Values> {
    const settings = this.#settings
    return new Membership<Values>({
      ...settings,
      timeoutMs,
      probe: settings.ready && ((_values, signal) => this.#probe(signal)),
      // The log of `run` tells of each step. A library speaks only of problems.
      report: () => {},
      onWarning: settings.host.warn,
      onLastResort: settings.host.warn,
      live: () => this.#live,
      sourceOf: ({ snapshot }) => snapshot,
      replace: (next) => this.#replace(next),
      onStalled: () => {
        settings.host.warn('the service is unhealthy with the last good configuration too')
        this.#apply()
      },
      onVerdict: (snapshot, reason) => this.#noteVerdict(snapshot, reason),
    })
  }

  /** Returns the first values, after passing on what the last process could not. */
  async #choose(live: LivePrefixes): Promise<Values> {
    const crash = await this.#note?.take()
    const isMeant = (each: PrefixSnapshot): boolean => isSameState(stateOf(each), crash?.state)
    if (crash) {
      // A fallback from the cluster's history is not cached until it is ready.
      const snapshot =
        [live.snapshot, ...live.kept].find(isMeant) ??
        (await this.#member.standIns(this.#closed)).find(isMeant)
      if (snapshot) this.#member.passOn(snapshot, crash)
    }
    let offered = this.#offered as Values
    const [newest, earlier] = live.kept
    if (crash?.verdict && newest && earlier && isMeant(newest)) {
      live.keepBoth(earlier, undefined)
      // With the stored values at hand, the fleet may know of newer ones that have worked.
      if (offered.snapshot === newest && !this.#member.isStored(live, offered))
        offered = (await this.#settings.fallbackOf(earlier)) ?? offered
    }
    return this.#member.start(live, offered, this.#closed)
  }

  #exit(code: number): void {
    const will = this.#applied === undefined ? this.#lastWill : this.#will()
    if (will && code > 0 && code <= maxFailingCode) this.#note?.leave(will)
  }

  #will(): Candidate | undefined {
    return this.#member.rolling.ifCrashed(`the process crashed ${this.#when()}`)
  }

  #when(): string {
    return this.#trial === undefined ? 'within a minute of the change' : 'before it was ready'
  }

  async #join(choosing: Promise<Values>): Promise<void> {
    this.#moving = choosing
    const first = await choosing
    if (this.#closed.aborted) return
    this.#wanted = this.#live?.error === undefined ? this.#offered : first
    await this.#begin(first)
  }

  /** Resolves once the values are published. */
  async #begin(values: Values): Promise<void> {
    const { clock, minReadyMs, publish } = this.#settings
    const { rolling } = this.#member
    this.#interrupt()
    this.#applied = values
    this.#trial = new AbortController()
    const { signal } = this.#trial
    rolling.started()
    // After a failure, the remaining listeners get that change before any gets the return.
    await Promise.resolve()
    if (signal.aborted) return
    const fail = (problem: string): void => {
      if (!signal.aborted) this.#replace(rolling.failed(`a change listener ${problem}`))
    }
    const timer = clock.schedule(timeoutMs, () =>
      fail(`did not finish within ${timeoutMs / 1000} s`),
    )
    publish(values, (works) => {
      timer.cancel()
      // The exception can quote a value.
      if (!works) fail('failed; see the log')
      if (signal.aborted) return
      const options = {
        clock,
        timeoutMs,
        minReadyMs,
        report: () => {},
        probeName: 'the ready function',
      }
      const readiness = readinessOf({ ...options, probe: rolling.probe })
      void readiness(values, signal, (reason) => rolling.overdue(reason)).then(() => {
        if (signal.aborted) return
        this.#trial = undefined
        this.#pass(this.#applied as Values)
        if (this.#wanted !== this.#applied) this.#apply()
      })
    })
  }

  async #probe(stop: AbortSignal): Promise<void> {
    const { clock, ready, value } = this.#settings
    stop.throwIfAborted()
    const call = new AbortController()
    const abort = (): void => call.abort()
    const timer = clock.schedule(timeoutMs, abort)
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

  /** Asks for a turn if other values are wanted, and the service is free to take them. */
  #apply(): void {
    const { isSame, reporter } = this.#settings
    const { rolling } = this.#member
    const [applied, wanted] = [this.#applied, this.#wanted]
    if (applied === undefined || wanted === undefined) return
    // The other instances wait for the outcome of a trial, so a rollout does not cut it short.
    if (this.#trial && !this.#queued && !rolling.interrupt(wanted)) return
    if (isSame(applied, wanted)) {
      this.#leaveQueue()
      this.#applied = wanted
      if (this.#trial === undefined) this.#pass(wanted)
    } else if (this.#queued === undefined) {
      this.#queued = new AbortController()
      const onTurn = (change: Values): void => {
        this.#queued = undefined
        reporter.stop()
        void this.#begin(change)
      }
      void rolling.take(() => this.#wanted as Values, this.#queued.signal, onTurn)
    } else rolling.reconsider(wanted)
  }

  #pass(values: Values): void {
    const rejected = this.#rejection?.snapshot
    if (rejected && hasSameContents(rejected, values.snapshot)) this.#rejection = undefined
    if (!this.#member.rolling.ready(values)) return
    this.#live?.works(values.snapshot)
    if (this.#applied !== undefined) this.#member.checkFleets()
  }

  #replace(next: Values | undefined): void {
    if (this.#applied === undefined) return
    if (next === undefined) this.#rejoin(false)
    else void this.#begin(next)
  }

  /**
   * Does what an exit and a restart do for `run`, while the service keeps its object. No timer keeps
   * the process alive, so an idle one exits during the pause.
   */
  #rejoin(isIdle: boolean): void {
    const [live, last] = [this.#live, this.#applied]
    if (live === undefined || last === undefined) return
    this.#leave(isIdle)
    const rejoin = async (): Promise<void> => {
      await this.#moving
      await pause(this.#settings.clock, rejoinPauseMs, this.#closed)
      if (this.#closed.aborted) return
      this.#member = this.#newMembership()
      // Otherwise a new process would start from its cache.
      await this.#join(
        live.inSync && live.error === undefined
          ? this.#member.start(live, this.#offered as Values, this.#closed)
          : this.#member.rolling.start(last, false, live.kept, this.#closed),
      )
    }
    void rejoin()
  }

  /** @param isIdle the process has finished its work, as opposed to being asked to stop */
  #leave(isIdle: boolean): void {
    const [member, applied, wasReady] = [this.#member, this.#applied, this.#trial === undefined]
    const { rolling } = member
    const when = this.#when()
    this.#lastWill = this.#will()
    this.#interrupt()
    this.#quiet.cancel()
    this.#applied = undefined
    const code = this.#settings.host.exitCode()
    const hasExited = applied !== undefined && (code === 0 ? isIdle : code <= maxFailingCode)
    if (hasExited && rolling.minds(code)) {
      rolling.failed(`the process exited with code ${code} ${when}`)
    } else if (hasExited && code === 0) {
      if (wasReady) rolling.finished()
      else this.#pass(applied)
    }
    // A start that is under way may still get a turn.
    this.#moving = applied ? member.close() : this.#moving.then(() => member.close())
  }

  #noteVerdict(snapshot: PrefixSnapshot, reason: string | undefined): void {
    const { clock, errorOf, onError } = this.#settings
    const known = this.#rejection
    if (reason === undefined) this.#rejection = undefined
    if (reason === undefined || (known && hasSameContents(known.snapshot, snapshot))) return
    const error = errorOf(snapshot, reason)
    const errors = this.#thrown === undefined ? [error] : [this.#thrown, error]
    this.#rejection = { snapshot, error }
    // A handler may close the configuration, and should see the values that it has returned to.
    clock.schedule(0, () => errors.forEach(onError))
  }

  #interrupt(): void {
    this.#leaveQueue()
    this.#trial?.abort()
    this.#trial = undefined
  }

  #leaveQueue(): void {
    this.#queued?.abort()
    this.#queued = undefined
  }
}
