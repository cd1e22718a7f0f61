import type { CancelSignal } from '../../base/async/cancel-signal.js'
import type { Clock } from '../../base/time/clock.js'
import { changeRevisionOf } from '../config/change-revision.js'
import type { PrefixSnapshot } from '../config/prefix-snapshot.js'
import { Checkup } from './checkup.js'
import { FallbackList, type FallbackOptions } from './fallback-list.js'
import { chooseFirstValues, type FirstValuesOptions } from './first-values.js'
import { FleetNotes, type NotesOptions } from './fleet-notes.js'
import { describeFailure, type Probe } from './readiness.js'
import { Retreat } from './retreat.js'
import type { Turn } from './rollout.js'
import { startSlackMs } from './state/rollout-machine.js'
import type { Candidate } from './state/rollout-record.js'
import { TurnWaiter, type WaiterOptions } from './turn-waiter.js'

export interface RollingOptions<Values>
  extends FallbackOptions<Values>,
    FirstValuesOptions<Values>,
    NotesOptions<Values>,
    WaiterOptions<Values> {
  readonly clock: Clock
  readonly probe: Probe<Values> | undefined
  /** See `patienceOf`. */
  readonly patienceMs: number
  /** Stops the program, and starts it with these values. Without any, the instance exits. */
  replace(next: Values | undefined): void
  /** {@link Rolling.interrupt} may now have an effect. */
  onStalled(): void
  /** The program has exited or become unhealthy after it was ready, or is healthy again. */
  onHealth(healthy: PrefixSnapshot | undefined): void
}

/** One start of the program. */
interface Run<Values> {
  values: Values
  /** It tries stored values, as opposed to a fallback. */
  readonly isTrial: boolean
  readonly isRetrial: boolean
  /** The values from which it has returned to a fallback. */
  readonly left?: Values
  /** The unproven fallbacks that have just failed to start, and why. If this one starts, they are at fault. */
  unfit?: Map<Values, string> | undefined
  /** The fallback whose failure has led to this trial. That may have been an accident. */
  readonly spare?: Values
  /** Set once the program has started. */
  checkup?: Checkup
  readyAfterMs?: number
  /** A return that is not ready in time is left running. */
  isStalled?: boolean
  /** Withdraws the attempt that stays open for its first minute. */
  withdraw?: (() => void) | undefined
  hasEnded?: boolean
}

/** Follows the starts of a rolling instance's program, and decides what comes after each. */
export class Rolling<Values extends object> {
  readonly #options: RollingOptions<Values>
  readonly #fallbacks: FallbackList<Values>
  readonly #notes: FleetNotes<Values>
  readonly #waiter: TurnWaiter<Values>
  /** The stored values that a start has passed over, which a new program version may need. */
  #skipped: { readonly values: Values; readonly isRejected: boolean } | undefined
  #run: Run<Values> = { values: {} as Values, isTrial: false, isRetrial: false }
  #hasTakenTurn = false
  #retreat: Retreat | undefined
  /** How long the program last took to pass its first probe with these values. */
  readonly #startTimes = new WeakMap<Values, number>()
  /** The probe that the readiness check must use. */
  readonly probe: Probe<Values> | undefined

  constructor(options: RollingOptions<Values>) {
    this.#options = options
    this.#fallbacks = new FallbackList(options)
    this.#notes = new FleetNotes(options)
    this.#waiter = new TurnWaiter(options)
    this.probe =
      options.probe &&
      (async (_values, signal) => {
        const run = this.#run
        signal.throwIfAborted()
        await run.checkup?.probe(signal)
        if (!run.hasEnded) this.#endRetreat('passed')
      })
  }

  /**
   * Chooses the first values.
   * @param isStored false if `offered` stands in for the stored values
   * @param cached newest first
   */
  async start(
    offered: Values,
    isStored: boolean,
    cached: readonly PrefixSnapshot[],
    signal: CancelSignal,
  ): Promise<Values> {
    this.#run = { values: offered, isTrial: isStored, isRetrial: false }
    if (!isStored) {
      await this.#fallbacks.adopt({ snapshots: cached, good: cached.at(-1) })
      return offered
    }
    const first = await chooseFirstValues(
      this.#options,
      this.#fallbacks,
      { offered, cached },
      signal,
    )
    const { fallback, isRejected, turn } = first
    this.#notes.turn = turn
    if (fallback) {
      this.#skipped = { values: offered, isRejected }
      this.#run = { values: fallback, isTrial: false, isRetrial: false }
    } else if (isRejected) this.#run = { values: offered, isTrial: true, isRetrial: true }
    return this.#run.values
  }

  /** Calls `onTurn` once the program may restart with what is `wanted`, unless `signal` aborts. */
  async take(
    wanted: () => Values,
    signal: CancelSignal,
    onTurn: (change: Values) => void,
  ): Promise<void> {
    const { checkup, readyAfterMs } = this.#run
    if (readyAfterMs === undefined) this.#notes.giveUpTurn(this.#run.values)
    signal.addEventListener('abort', () => checkup?.setQueued(false))
    const onRejected = (isRejected: boolean): void => {
      checkup?.setQueued(!isRejected)
      // The stored values now come in a turn, which records the attempt.
      if (!isRejected) this.#skipped = undefined
    }
    const onAdmitted = (values: Values, turn: Turn): void => {
      this.#endRetreat()
      this.#notes.turn = turn
      this.#hasTakenTurn = true
      this.#skipped = undefined
      onTurn(this.#replaceRun({ values, isTrial: true, isRetrial: false }))
    }
    const running = (): Values => this.#run.values
    await this.#waiter.wait({ wanted, running, onRejected, onAdmitted }, signal)
  }

  /** Another change may be wanted than when the wait for a turn began. */
  reconsider(wanted: Values): void {
    this.#waiter.reconsider(wanted)
  }

  /**
   * Interrupts a start that an outage has stalled, for a further change that may end the outage.
   * Returns whether to call {@link take} now, which gives up the turn.
   */
  interrupt(wanted: Values): boolean {
    const run = this.#run
    const { values, left, isStalled, checkup } = run
    if (this.#isSame(wanted, values) || this.#isSame(wanted, left)) return false
    if (!checkup?.isStalled) return isStalled === true
    const { turn } = this.#notes
    if (!turn?.isFirst || !this.#mayRetreat(run)) return true
    // These values may hang while a witness has a fault of its own, so the last good ones may serve.
    this.#options.report('abandoning this start: a further change is waiting')
    this.#notes.withdraw(values, turn)
    this.#options.replace(this.#returnTo(this.#leave(run) as Values, run))
    return false
  }

  started(): void {
    const run = this.#run
    this.#fallbacks.started(run.values)
    run.checkup = this.#checkupOf(run)
    if (this.#notes.turn && run.isTrial && run.checkup.isOnTrial) run.checkup.watchStart()
    this.#retreat?.started(this.#startTimes.get(run.values))
  }

  /** The program is not ready in time. */
  overdue(reason: string): void {
    const run = this.#run
    if (run.hasEnded) return
    if (run.left && this.#skipped === undefined) {
      this.#options.report(`the last good environment fails too: ${reason}; leaving it running`)
      run.isStalled = true
      this.#retreat?.fail()
      this.#options.onStalled()
    } else run.checkup?.overdue(reason)
  }

  /** Returns false if the program has become unhealthy since, and so must not be reported as running. */
  ready(values: Values): boolean {
    const { rollout, sourceOf } = this.#options
    const run = this.#run
    if (run.hasEnded) return true
    const isFallback = !run.isTrial && values === run.values
    run.values = values
    if (run.checkup?.hasLapsed) return false
    const isFirst = run.readyAfterMs === undefined
    const { checkup } = run
    run.readyAfterMs ??= checkup?.ageMs ?? 0
    if (checkup?.passedAfterMs !== undefined) this.#startTimes.set(values, checkup.passedAfterMs)
    const { readyAfterMs: afterMs, isRetrial } = run
    // They have been ready before, so it takes a healthy minute to clear them.
    for (const [each, reason] of run.unfit ?? [])
      this.#notes.failed(each, { reason, wasReady: true })
    run.unfit?.clear()
    this.#notes.ready(values, { afterMs, isRetrial, isFallback })
    this.#fallbacks.add(values, run.spare)
    checkup?.ready()
    this.#fallbacks.writeCache()
    if (isFirst && checkup?.isOnTrial) run.withdraw = rollout.keepOpen(sourceOf(values))
    return true
  }

  /** Whether an exit with this code is a failure of the values. */
  minds(code: number): boolean {
    const { values, readyAfterMs, checkup } = this.#run
    // A turn lasts until the program is ready. If an exit in it passed for a finished job, every
    // instance would follow.
    if (code === 0) return this.#hasTakenTurn && this.#notes.turn !== undefined
    if (readyAfterMs === undefined) return true
    const other = this.#otherThan(values)[0] ?? this.#skipped
    return checkup?.isOnProbation === true && (other !== undefined || this.#fallbacks.hasLost)
  }

  /** The program was ready, and has exited with 0 without being asked to stop. */
  finished(): void {
    // A job may never run for a minute, so any later failure would bring back the earlier values.
    this.#settle()
  }

  /** Returns what to start next, if anything. */
  failed(reason: string): Values | undefined {
    const { report } = this.#options
    const run = this.#run
    const hasCrashed = run.readyAfterMs !== undefined
    const fallback = this.#leave(run)
    if (run.isTrial || (hasCrashed && (fallback || this.#fallbacks.hasLost)))
      this.#reject(run, reason, fallback)
    else {
      report(`the last good environment fails too: ${reason}`)
      if (this.#isSuspect(run)) run.unfit = new Map(run.unfit).set(run.values, reason)
    }
    this.#retreat?.fail()
    const skipped = this.#skipped
    // The supervisor may not allow the time for a second start.
    if (skipped && !(fallback && hasCrashed)) this.#notes.stranded(skipped.values)
    if (fallback) return this.#returnTo(fallback, run)
    if (skipped === undefined) return undefined
    this.#endRetreat()
    report('trying the stored values')
    this.#skipped = undefined
    return this.#replaceRun({
      values: skipped.values,
      spare: run.values,
      isTrial: true,
      isRetrial: skipped.isRejected,
    })
  }

  /** What a failure would mean now, for a process that cannot outlive its program to say so. */
  ifCrashed(reason: string): Candidate | undefined {
    const { values, checkup, readyAfterMs, hasEnded } = this.#run
    if (checkup === undefined || hasEnded || !this.minds(1)) return undefined
    const wasReady = readyAfterMs !== undefined
    const lacksFallback = this.#fallbacks.hasLost && this.#isSuspect(this.#run)
    if (checkup.isOnTrial || lacksFallback)
      return this.#notes.ifFailed(values, { reason, wasReady })
    return this.#skipped && this.#notes.ifStranded(this.#skipped.values)
  }

  /** The values that have worked, other than those that the program has. */
  get alternatives(): Values[] {
    return this.#otherThan(this.#run.values)
  }

  /** The probe cannot be run, so this start says nothing about its values. */
  abandon(): void {
    this.#notes.giveUpTurn(this.#run.values)
    this.#end(this.#run)
  }

  /** This process has been asked to stop. That counts against the values only if they look bad. */
  stop(): void {
    const run = this.#run
    const { values, isTrial, checkup, readyAfterMs } = run
    this.#endRetreat('stopped')
    if (run.hasEnded) return
    const looksBad = this.#isUnproven(values) && checkup?.looksBad(this.#usualMs()) === true
    if (readyAfterMs !== undefined) {
      // A liveness probe may be quicker than the verdict.
      if (looksBad && checkup?.isOnTrial) this.#notes.lapsed(values)
    } else if (isTrial && looksBad) this.#notes.stopped(values, checkup.ageMs)
    else if (isTrial) this.#notes.withdraw(values, this.#notes.turn)
    this.#end(run)
  }

  end(): void {
    this.stop()
    this.#end(this.#run)
    this.#notes.turn?.abandon()
    this.#fallbacks.stopWatching()
  }

  #checkupOf(run: Run<Values>): Checkup {
    const { clock, rollout, probe, patienceMs, sourceOf, report, onHealth } = this.#options
    return new Checkup({
      clock,
      rollout,
      patienceMs,
      probe: probe && ((signal) => probe(run.values, signal)),
      source: () => sourceOf(run.values),
      isUnproven: () => this.#isUnproven(run.values),
      mayRetreat: () => this.#mayRetreat(run),
      onLapse: (error) => {
        report(`the program is unhealthy: ${describeFailure(error)}`)
        onHealth(undefined)
      },
      onRecovered: () => {
        report('the program is healthy again')
        onHealth(sourceOf(run.values))
      },
      onOutage: () => {
        report('the probes fail with the last good values too; leaving the program running')
        this.#options.onStalled()
      },
      onFailure: (cause, reason) => {
        const isCertain = cause !== 'unknown' && cause !== 'doubtful'
        const hasBeenReady = cause === 'doubtful' || run.readyAfterMs !== undefined
        const next = isCertain ? this.failed(reason) : this.#beginRetreat(run, reason, hasBeenReady)
        this.#options.replace(next)
      },
      onProven: () => this.#settle(),
    })
  }

  /** How long a start may take before it looks stuck, as far as this process has seen. */
  #usualMs(): number {
    const times = this.alternatives.flatMap((each) => this.#startTimes.get(each) ?? [])
    return times.length > 0 ? Math.min(...times) + startSlackMs : 0
  }

  #isUnproven(values: Values): boolean {
    return !this.#fallbacks.isGood(values) && this.#otherThan(values).length > 0
  }

  #mayRetreat(run: Run<Values>): boolean {
    return (
      (run.isTrial || run.readyAfterMs !== undefined) &&
      this.#isSuspect(run) &&
      this.#otherThan(run.values).length > 0
    )
  }

  /** A start that fails with the proven values is no news about them. */
  #isSuspect({ values, isTrial }: Run<Values>): boolean {
    return (isTrial && this.#hasTakenTurn) || !this.#fallbacks.isGood(values)
  }

  /** Gives up the values of a run that has failed, and returns the best of the others. */
  #leave(run: Run<Values>): Values | undefined {
    const wasReady = run.readyAfterMs !== undefined
    if (wasReady) this.#options.onHealth(undefined)
    run.hasEnded = true
    const fallback = this.#fallbacks.remove(run.values)
    if (wasReady) this.#fallbacks.writeCache()
    return fallback
  }

  #reject(run: Run<Values>, reason: string, fallback: Values | undefined): void {
    const { sourceOf, report, onRejected } = this.#options
    const source = sourceOf(run.values)
    report(`rejecting revision ${changeRevisionOf(source)}: ${reason}`)
    onRejected(source, reason, fallback && sourceOf(fallback))
    // Neither is a failure with the only values.
    if (!(fallback || this.#fallbacks.hasLost) || !this.#isSuspect(run)) return
    this.#notes.failed(run.values, { reason, wasReady: run.readyAfterMs !== undefined })
  }

  #returnTo(values: Values, from: Run<Values>): Values {
    const { report, sourceOf } = this.#options
    report(
      `returning to the last good environment, of revision ${changeRevisionOf(sourceOf(values))}`,
    )
    const left = from.left ?? from.values
    return this.#replaceRun({ values, left, unfit: from.unfit, isTrial: false, isRetrial: false })
  }

  #beginRetreat(run: Run<Values>, reason: string, hasBeenReady: boolean): Values {
    const { clock, rollout, report } = this.#options
    report(`${reason}; checking whether the last good values fail too`)
    // The attempts stay open, in case this process is killed meanwhile.
    const { withdraw } = run
    const { turn } = this.#notes
    run.withdraw = undefined
    this.#retreat = new Retreat({
      clock,
      rollout,
      // An outage may have just ended, so values that have been ready get a second attempt.
      onBlamed: () =>
        hasBeenReady ? this.#notes.lapsed(run.values) : this.#reject(run, reason, this.#run.values),
      onAnswered: () => {
        withdraw?.()
        this.#notes.withdraw(run.values, turn)
      },
    })
    const fallback = this.#leave(run) as Values
    // A new process has not timed those values, and would take any later recovery for their success.
    const usualMs = this.#startTimes.get(fallback) ?? run.checkup?.passedAfterMs
    if (usualMs !== undefined) this.#startTimes.set(fallback, usualMs)
    return this.#returnTo(fallback, run)
  }

  #endRetreat(outcome?: 'passed' | 'stopped'): void {
    const retreat = this.#retreat
    this.#retreat = undefined
    retreat?.end(outcome)
  }

  #withdraw(run: Run<Values>): void {
    run.withdraw?.()
    run.withdraw = undefined
  }

  #end(run: Run<Values>): void {
    run.hasEnded = true
    run.checkup?.close()
    this.#withdraw(run)
  }

  #settle(): void {
    const { values } = this.#run
    this.#notes.settled(values)
    this.#fallbacks.settle(values)
    this.#fallbacks.writeCache()
    this.#skipped = undefined
    this.#withdraw(this.#run)
  }

  #replaceRun(run: Run<Values>): Values {
    this.#end(this.#run)
    this.#run = run
    return run.values
  }

  #otherThan(values: Values): Values[] {
    return this.#fallbacks.otherThan(values)
  }

  #isSame(a: Values, b: Values | undefined): boolean {
    return b !== undefined && this.#options.isSame(a, b)
  }
}
