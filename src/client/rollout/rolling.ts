import { type CancelSignal, CancelSource } from '../../base/async/cancel-signal.js'
import type { Clock, Timer } from '../../base/time/clock.js'
import { changeRevisionOf } from '../config/change-revision.js'
import type { PrefixSnapshot } from '../config/prefix-snapshot.js'
import { Checkup } from './checkup.js'
import type { Probe } from './readiness.js'
import type { Identity } from './reporter.js'
import type { Fallbacks, Rollout, Turn } from './rollout.js'
import { stateOf } from './state/instance-report.js'
import { isInDoubt, newestAndOldest } from './state/rollout-machine.js'
import {
  type Attempt,
  type RolloutRecord,
  readyPrefix,
  type Verdict,
} from './state/rollout-record.js'

/** For this long after a start, a failure is held against the values. */
const probationMs = 60_000
const maxFallbacks = 4
/** By how much the last good values may start more slowly than before, and still show that they work. */
const retreatSlackMs = 3000

export interface RollingOptions<Values> {
  readonly clock: Clock
  readonly identity: Identity
  readonly rollout: Rollout
  readonly report: (message: string) => void
  readonly probe: Probe<Values> | undefined
  /** See `patienceOf`. */
  readonly patienceMs: number
  /** Stops the program, and starts it with these values. Without any, the instance exits. */
  replace(next: Values | undefined): void
  /** {@link Rolling.mayInterrupt} may have changed. */
  onStalled(): void
  isSame(a: Values, b: Values): boolean
  sourceOf(values: Values): PrefixSnapshot
  /** Returns undefined if the snapshot is unusable. */
  fallbackOf(snapshot: PrefixSnapshot): Values | undefined | Promise<Values | undefined>
  /** Caches what has worked last, and what to return to if that fails after all. */
  keep(newest: PrefixSnapshot, earlier: PrefixSnapshot | undefined): void
  /** The program has exited or become unhealthy after it was ready, or is healthy again. */
  onHealth(healthy: PrefixSnapshot | undefined): void
  /** The instance rejects the snapshot, and compares it with `good` to find the cause. */
  onRejected(snapshot: PrefixSnapshot, reason: string, good: PrefixSnapshot | undefined): void
  onLifted(): void
  /** Receives the reason why the fleet rejects a wanted change, and undefined if it does not. */
  onVerdict?(snapshot: PrefixSnapshot, reason: string | undefined): void
}

/** One start of the program. */
interface Run<Values> {
  values: Values
  /** It tries stored values, as opposed to a fallback. */
  readonly isTrial: boolean
  readonly isRetrial: boolean
  /** The values from which it has returned to a fallback. */
  readonly left?: Values
  startedMs?: number
  /** When its first probe succeeded. */
  passedAfterMs?: number
  readyAfterMs?: number
  probation?: Timer | undefined
  /** Its minute is over, but its last probe has failed. */
  isDue?: boolean
  /** A return that is not ready in time is left running. */
  isStalled?: boolean
  checkup?: Checkup<Values>
  /** Withdraws the attempt that stays open for its first minute. */
  withdraw?: (() => void) | undefined
  hasEnded?: boolean
}

/** A return to the last good values without a verdict. If they are healthy at once, the change was at fault. */
interface Retreat<Values> {
  readonly from: Run<Values>
  readonly reason: string
  timer?: Timer
  /** Set once they have failed too, which the fleet is told until it aborts. */
  outage?: CancelSource
}

/** What a rolling instance starts, what it falls back on, and what it tells the fleet. */
export class Rolling<Values extends object> {
  readonly #options: RollingOptions<Values>
  /** What has worked here or in the fleet, newest first. */
  #fallbacks: Values[] = []
  /** The newest that has run for a minute, or finished a job. */
  #good: Values | undefined
  /** The stored values that a start has passed over, which a new program version may need. */
  #skipped: { readonly values: Values; readonly isRejected: boolean } | undefined
  #run: Run<Values> = { values: {} as Values, isTrial: false, isRetrial: false }
  /** Watches the record while there is a choice of fallbacks. */
  #watch: CancelSource | undefined
  #record: RolloutRecord | undefined
  #turn: Turn | undefined
  #hasTakenTurn = false
  /** The record says that the last good values fail on this host. */
  #isStranded = false
  /** Other values have worked in the fleet, but cannot be read. */
  #hasLostFallback = false
  /** Set while a rejection keeps the instance out of the queue. */
  #held: { readonly change: Values; readonly wake: () => void } | undefined
  #retreat: Retreat<Values> | undefined
  /** How long the program last took to pass its first probe with these values. */
  readonly #startTimes = new WeakMap<Values, number>()
  #probeMs = 0
  #lapses = 0
  /** The probe that the readiness check must use. */
  readonly probe: Probe<Values> | undefined

  constructor(options: RollingOptions<Values>) {
    const { probe, clock } = options
    this.#options = options
    this.probe =
      probe &&
      (async (values, signal) => {
        const [run, startMs] = [this.#run, clock.nowMs()]
        await probe(values, signal)
        this.#probeMs = clock.nowMs() - startMs
        if (run !== this.#run || run.hasEnded || run.startedMs === undefined) return
        run.passedAfterMs ??= this.#ageMs()
        this.#endRetreat(true)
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
    const { rollout, sourceOf, report, onRejected } = this.#options
    this.#run = { values: offered, isTrial: isStored, isRetrial: false }
    if (!isStored) {
      await this.#adopt({ snapshots: cached, good: cached.at(-1) })
      return offered
    }
    const stored = sourceOf(offered)
    const known = await rollout.fallbacks(stored, cached, signal)
    await this.#adopt(known)
    this.#hasLostFallback = known.lostRevision !== undefined
    const [fallback] = this.#otherThan(offered)
    const { defers, verdict, turn } = await rollout.start(stored, fallback !== undefined, signal)
    this.#turn = turn
    const why = verdict ? `are rejected (${verdict.reason})` : 'are being tried on another instance'
    if (defers && fallback) {
      report(
        `starting with revision ${changeRevisionOf(sourceOf(fallback))}: the stored values ${why}`,
      )
      if (verdict) onRejected(stored, verdict.reason, sourceOf(fallback))
      this.#fallbacks = this.#otherThan(offered)
      this.#skipped = { values: offered, isRejected: verdict !== undefined }
      this.#run = { values: fallback, isTrial: false, isRetrial: false }
    } else if (verdict) {
      const { lostRevision } = known
      let lack = 'there are no last good values'
      if (fallback) lack = 'the last good values have failed on this host'
      else if (lostRevision) lack = `the last good revision, ${lostRevision}, has been compacted`
      report(`trying the stored values although they ${why}: ${lack}`)
      this.#run = { values: offered, isTrial: true, isRetrial: true }
    }
    return this.#run.values
  }

  /** Calls `onTurn` once the program may restart with what is `wanted`, unless `signal` aborts. */
  async take(
    wanted: () => Values,
    signal: CancelSignal,
    onTurn: (change: Values) => void,
  ): Promise<void> {
    const { rollout, sourceOf } = this.#options
    const { checkup, readyAfterMs } = this.#run
    if (readyAfterMs === undefined) this.#giveUpTurn()
    signal.addEventListener('abort', () => checkup?.setQueued(false))
    const asked = new WeakMap<PrefixSnapshot, Values>()
    const ask = (): PrefixSnapshot => {
      asked.set(sourceOf(wanted()), wanted())
      return sourceOf(wanted())
    }
    while (!signal.aborted) {
      const waiting = new CancelSource()
      const wake = (): void => waiting.abort(undefined)
      const onVerdict = (verdict: Verdict | undefined): void => {
        checkup?.setQueued(verdict === undefined)
        this.#hold(wanted(), verdict, wake)
      }
      signal.addEventListener('abort', wake)
      const running = sourceOf(this.#run.values)
      const admission = await rollout.take({ wanted: ask, running, onVerdict }, waiting)
      signal.removeEventListener('abort', wake)
      if (this.#held?.wake === wake) this.#held = undefined
      if (admission === undefined) continue
      const { change, turn } = admission
      if (signal.aborted) {
        rollout.note(change, { type: 'withdrawn', id: turn.attempt.id })
        return turn.end()
      }
      this.#endRetreat(false)
      this.#turn = turn
      this.#hasTakenTurn = true
      this.#skipped = undefined
      const values = asked.get(change) as Values
      this.#replaceRun({ values, isTrial: true, isRetrial: false })
      return onTurn(values)
    }
  }

  /** Another change may be wanted than when the wait for a turn began. */
  reconsider(wanted: Values): void {
    if (this.#held?.change !== wanted) this.#held?.wake()
  }

  /** Whether a start that an outage has stalled should yield to this change, which may end it. */
  mayInterrupt(wanted: Values): boolean {
    const { values, left, isStalled, checkup } = this.#run
    const isNew = !this.#isSame(wanted, values) && !this.#isSame(wanted, left)
    return isNew && (isStalled === true || checkup?.isOutage === true)
  }

  started(): void {
    const { clock, rollout } = this.#options
    const run = this.#run
    if (this.#watch === undefined && this.#otherThan(run.values).length > 1) {
      this.#watch = new CancelSource()
      rollout.watch((record) => {
        this.#record = record
      }, this.#watch)
    }
    run.startedMs = clock.nowMs()
    run.checkup = this.#checkupOf(run)
    run.probation = clock.schedule(probationMs, () => {
      run.isDue = true
      if (!run.checkup?.isFailing || !this.#isOnTrial(run)) this.#endProbation(run)
    })
    const usualMs = this.#startTimes.get(run.values)
    if (this.#retreat === undefined || usualMs === undefined) return
    this.#retreat.timer?.cancel()
    this.#retreat.timer = clock.schedule(usualMs + retreatSlackMs, () => this.#retreatFails())
  }

  /** The program is not ready in time. */
  overdue(reason: string): void {
    const run = this.#run
    if (run.hasEnded) return
    const [fallback] = this.#otherThan(run.values)
    if (run.isTrial && fallback && this.#isSuspect(run)) run.checkup?.overdue(reason)
    else if (run.left && this.#skipped === undefined) {
      this.#options.report(`the last good environment fails too: ${reason}; leaving it running`)
      run.isStalled = true
      this.#retreatFails()
      this.#options.onStalled()
    } else this.#options.replace(this.failed(reason))
  }

  ready(values: Values): void {
    const { rollout, sourceOf } = this.#options
    const run = this.#run
    if (run.hasEnded) return
    const isFallback = !run.isTrial && values === run.values
    run.values = values
    const isFirst = run.readyAfterMs === undefined
    run.readyAfterMs ??= this.#ageMs()
    if (run.passedAfterMs !== undefined) this.#startTimes.set(values, run.passedAfterMs)
    const { readyAfterMs: afterMs, isRetrial } = run
    rollout.note(sourceOf(values), { type: 'ready', afterMs, isRetrial, isFallback })
    if (this.#isStranded && this.#skipped)
      rollout.note(sourceOf(this.#skipped.values), { type: 'stranded', host: undefined })
    this.#isStranded = false
    this.#turn?.end()
    this.#turn = undefined
    const earlier = this.#isSame(values, this.#good) ? [] : this.#otherThan(values)
    this.#fallbacks = newestAndOldest([values, ...earlier], maxFallbacks)
    if (run.probation === undefined) this.#settle()
    else this.#keep()
    if (isFirst && this.#isOnTrial(run)) run.withdraw = rollout.keepOpen(sourceOf(values))
    run.checkup?.ready()
  }

  /** Whether an exit with this code is a failure of the values. */
  minds(code: number): boolean {
    const { values, readyAfterMs, probation } = this.#run
    // A turn lasts until the program is ready. If an exit in it passed for a finished job, every
    // instance would follow.
    if (code === 0) return this.#hasTakenTurn && this.#turn !== undefined
    if (readyAfterMs === undefined) return true
    const other = this.#otherThan(values)[0] ?? this.#skipped
    return probation !== undefined && (other !== undefined || this.#hasLostFallback)
  }

  /** The program was ready, and has exited with 0 without being asked to stop. */
  finished(): void {
    // A job may never run for a minute, so any later failure would bring back the earlier values.
    this.#settle()
  }

  /** Returns what to start next, if anything. */
  failed(reason: string): Values | undefined {
    const { rollout, identity, sourceOf, report } = this.#options
    const run = this.#run
    const hasCrashed = run.readyAfterMs !== undefined
    const fallback = this.#leave(run)
    if (run.isTrial || (hasCrashed && fallback)) this.#reject(run, reason, fallback)
    else report(`the last good environment fails too: ${reason}`)
    this.#retreatFails()
    const skipped = this.#skipped
    if (skipped && !(fallback && hasCrashed)) {
      // The supervisor may not allow the time for a second start.
      rollout.note(sourceOf(skipped.values), { type: 'stranded', host: identity.host })
      this.#isStranded = true
    }
    if (fallback) return this.#returnTo(fallback, run)
    if (skipped === undefined) return undefined
    this.#endRetreat(false)
    report('trying the stored values')
    this.#skipped = undefined
    return this.#replaceRun({
      values: skipped.values,
      isTrial: true,
      isRetrial: skipped.isRejected,
    })
  }

  /** The values that have worked, other than those that the program has. */
  get alternatives(): Values[] {
    return this.#otherThan(this.#run.values)
  }

  /** The probe cannot be run, so this start says nothing about its values. */
  abandon(): void {
    this.#giveUpTurn()
    this.#end(this.#run)
  }

  /** This process has been asked to stop. */
  stop(): void {
    const { rollout, identity, sourceOf } = this.#options
    const run = this.#run
    const { values, isTrial, startedMs, readyAfterMs, hasEnded } = run
    // A liveness probe may be quicker than the verdict.
    if (!hasEnded && this.#isOnTrial(run) && run.checkup?.isSuspect) this.#noteLapse(run)
    if (this.#retreat?.outage === undefined && this.#retreat?.from.readyAfterMs !== undefined)
      this.#noteLapse(this.#retreat.from)
    const isOutage = run.checkup?.isOutage
    this.#endRetreat(false)
    this.#end(run)
    if (hasEnded || !isTrial || readyAfterMs !== undefined) return
    const { host, pid, nonce } = identity
    const attempt: Attempt = this.#turn?.attempt ?? { id: nonce, host, pid, phase: 'start' }
    if (startedMs === undefined || isOutage) {
      if (this.#turn) rollout.note(sourceOf(values), { type: 'withdrawn', id: attempt.id })
    } else if (this.#otherThan(values).length > 0 && !this.#isSame(values, this.#good)) {
      rollout.note(sourceOf(values), { type: 'stopped', attempt, afterMs: this.#ageMs() })
    }
  }

  end(): void {
    this.stop()
    this.#run.probation?.cancel()
    this.#turn?.abandon()
    this.#stopWatching()
  }

  #checkupOf(run: Run<Values>): Checkup<Values> {
    const { clock, rollout, patienceMs, sourceOf, report, onHealth } = this.#options
    return new Checkup({
      clock,
      rollout,
      patienceMs,
      probe: this.probe,
      values: run.values,
      source: () => sourceOf(run.values),
      probeMs: () => this.#probeMs,
      isOnTrial: () => this.#isOnTrial(run),
      holdsLock: () => this.#turn?.holdsLock === true,
      onLapse: (error) => {
        // The output may quote a value, so it goes only to the log.
        report(
          ['the program is unhealthy', error?.message, error?.output].filter(Boolean).join(': '),
        )
        onHealth(undefined)
      },
      onHealthy: (hadLapse) => {
        if (hadLapse) report('the program is healthy again')
        if (hadLapse) onHealth(sourceOf(run.values))
        if (run.isDue) this.#endProbation(run)
      },
      onOutage: () => {
        report('the probes fail with the last good values too; leaving the program running')
        this.#options.onStalled()
      },
      onFailure: (cause, reason) => {
        const next = cause === 'unknown' ? this.#beginRetreat(run, reason) : this.failed(reason)
        this.#options.replace(next)
      },
    })
  }

  /** Whether the program has been given values that have yet to prove themselves, and could return. */
  #isOnTrial({ values, probation, hasEnded }: Run<Values>): boolean {
    if (probation === undefined || hasEnded || this.#isSame(values, this.#good)) return false
    return this.#otherThan(values).length > 0
  }

  /** A start that fails with the proven values is no news about them. */
  #isSuspect({ values, isTrial }: Run<Values>): boolean {
    return (isTrial && this.#hasTakenTurn) || !this.#isSame(values, this.#good)
  }

  #endProbation(run: Run<Values>): void {
    run.probation = undefined
    if (run.readyAfterMs !== undefined && !run.hasEnded) this.#settle()
  }

  /** Gives up the values of a run that has failed, and returns the best of the others. */
  #leave(run: Run<Values>): Values | undefined {
    const wasReady = run.readyAfterMs !== undefined
    if (wasReady) this.#options.onHealth(undefined)
    run.hasEnded = true
    const rankOf = (each: Values): number => Number(this.#isInDoubt(each))
    this.#fallbacks = this.#otherThan(run.values).sort((a, b) => rankOf(a) - rankOf(b))
    if (wasReady) this.#keep()
    return this.#fallbacks[0]
  }

  #reject(run: Run<Values>, reason: string, fallback: Values | undefined): void {
    const { rollout, identity, sourceOf, report, onRejected } = this.#options
    const source = sourceOf(run.values)
    report(`rejecting revision ${changeRevisionOf(source)}: ${reason}`)
    onRejected(source, reason, fallback && sourceOf(fallback))
    // Neither is a failure with the only values.
    if (!(fallback || this.#hasLostFallback) || !this.#isSuspect(run)) return
    const kind = run.readyAfterMs === undefined ? 'failed' : 'crashed'
    const { host, pid } = identity
    rollout.note(source, { type: 'failed', verdict: { kind, reason, host, pid } })
  }

  #returnTo(values: Values, from: Run<Values>): Values {
    const { report, sourceOf } = this.#options
    report(
      `returning to the last good environment, of revision ${changeRevisionOf(sourceOf(values))}`,
    )
    const left = from.left ?? from.values
    return this.#replaceRun({ values, left, isTrial: false, isRetrial: false })
  }

  #beginRetreat(run: Run<Values>, reason: string): Values {
    this.#options.report(`${reason}; checking whether the last good values fail too`)
    // The attempt stays open, in case this process is killed meanwhile.
    this.#retreat = { from: { ...run }, reason }
    run.withdraw = undefined
    return this.#returnTo(this.#leave(run) as Values, run)
  }

  /** The last good values fail too, so the change is not to blame. */
  #retreatFails(): void {
    const { rollout, sourceOf } = this.#options
    const retreat = this.#retreat
    if (retreat === undefined || retreat.outage) return
    retreat.outage = new CancelSource()
    rollout.mark('down', retreat.outage)
    this.#withdraw(retreat.from)
    if (this.#turn)
      rollout.note(sourceOf(retreat.from.values), { type: 'withdrawn', id: this.#turn.attempt.id })
  }

  #endRetreat(isHealthy: boolean): void {
    const retreat = this.#retreat
    this.#retreat = undefined
    if (retreat && isHealthy && retreat.outage === undefined) {
      // An outage may have just ended. A second attempt costs little, unless it has to time out.
      if (retreat.from.readyAfterMs !== undefined) this.#noteLapse(retreat.from)
      else this.#reject(retreat.from, retreat.reason, this.#run.values)
    }
    retreat?.timer?.cancel()
    retreat?.outage?.abort(undefined)
    if (retreat) this.#withdraw(retreat.from)
    this.#options.rollout.endRetreat()
  }

  /** Records an unfinished attempt for a program that was ready. */
  #noteLapse({ values, readyAfterMs: afterMs = 0 }: Run<Values>): void {
    const { rollout, identity, sourceOf } = this.#options
    const { host, pid, nonce } = identity
    const id = `${readyPrefix}${nonce}-${++this.#lapses}`
    const attempt = { id, host, pid, phase: 'start' } as const
    rollout.note(sourceOf(values), { type: 'stopped', attempt, afterMs })
  }

  #giveUpTurn(): void {
    const { rollout, sourceOf } = this.#options
    const turn = this.#turn
    this.#turn = undefined
    if (turn) rollout.note(sourceOf(this.#run.values), { type: 'withdrawn', id: turn.attempt.id })
    turn?.end()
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

  #isInDoubt(fallback: Values): boolean {
    if (this.#record === undefined || this.#isSame(fallback, this.#good)) return false
    return isInDoubt(this.#record, stateOf(this.#options.sourceOf(fallback)))
  }

  #stopWatching(): void {
    this.#watch?.abort(undefined)
    this.#watch = undefined
    this.#record = undefined
  }

  async #adopt({ snapshots, good }: Fallbacks): Promise<void> {
    const { fallbackOf } = this.#options
    const usable = new Map<PrefixSnapshot, Values | undefined>()
    for (const each of snapshots) usable.set(each, await fallbackOf(each))
    this.#fallbacks = [...usable.values()].flatMap((each) => each ?? [])
    this.#good = good && (usable.has(good) ? usable.get(good) : await fallbackOf(good))
  }

  #hold(change: Values, verdict: Verdict | undefined, wake: () => void): void {
    const { sourceOf, report, onRejected, onLifted } = this.#options
    const wasHeld = this.#held?.change === change
    this.#held = verdict && { change, wake }
    this.#options.onVerdict?.(sourceOf(change), verdict?.reason)
    if (verdict === undefined) {
      // The stored values now come in a turn, which records the attempt.
      this.#skipped = undefined
      onLifted()
    }
    if (verdict === undefined || wasHeld) return
    report(`keeping the current environment: the change is rejected (${verdict.reason})`)
    // The instances of those attempts are gone, and have left no report of it.
    if (verdict.kind === 'unfinished') {
      onRejected(sourceOf(change), verdict.reason, sourceOf(this.#run.values))
    }
  }

  #settle(): void {
    const { rollout, sourceOf } = this.#options
    const { values } = this.#run
    rollout.note(sourceOf(values), { type: 'settled' })
    this.#good = values
    this.#fallbacks = [values]
    this.#skipped = undefined
    this.#stopWatching()
    this.#keep()
    this.#withdraw(this.#run)
    this.#run.checkup?.update()
  }

  #keep(): void {
    const { keep, sourceOf } = this.#options
    const [newest, ...older] = this.#fallbacks
    if (newest === undefined) return
    // One failure may be an accident, so proven values stay in the cache until others are proven.
    const earlier = this.#isSame(newest, this.#good)
      ? undefined
      : (older.find((each) => this.#isSame(each, this.#good)) ?? older.at(-1) ?? this.#good)
    keep(sourceOf(newest), earlier && sourceOf(earlier))
  }

  #replaceRun(run: Run<Values>): Values {
    this.#run.probation?.cancel()
    this.#end(this.#run)
    this.#run = run
    return run.values
  }

  #otherThan(values: Values): Values[] {
    return this.#fallbacks.filter((each) => !this.#isSame(each, values))
  }

  #isSame(a: Values, b: Values | undefined): boolean {
    return b !== undefined && this.#options.isSame(a, b)
  }

  #ageMs(): number {
    const nowMs = this.#options.clock.nowMs()
    return nowMs - (this.#run.startedMs ?? nowMs)
  }
}
