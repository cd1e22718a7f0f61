import { type CancelSignal, CancelSource } from '../../base/async/cancel-signal.js'
import type { Clock, Timer } from '../../base/time/clock.js'
import type { PrefixSnapshot } from '../config/prefix-snapshot.js'
import type { Identity } from './reporter.js'
import type { Fallbacks, Rollout, Turn } from './rollout.js'
import { stateOf } from './state/instance-report.js'
import { isInDoubt, newestAndOldest } from './state/rollout-machine.js'
import type { Attempt, RolloutRecord, Verdict } from './state/rollout-record.js'

/** For this long after a start, a failing exit is held against the values. */
const probationMs = 60_000
const maxFallbacks = 4

export interface RollingOptions<Values> {
  readonly clock: Clock
  readonly identity: Identity
  readonly rollout: Rollout
  readonly report: (message: string) => void
  isSame(a: Values, b: Values): boolean
  sourceOf(values: Values): PrefixSnapshot
  /** Returns undefined if the snapshot is unusable. */
  fallbackOf(snapshot: PrefixSnapshot): Values | undefined
  /** Caches what has worked last, and what to return to if that fails after all. */
  keep(newest: PrefixSnapshot, earlier: PrefixSnapshot | undefined): void
  /** The program has exited after it was ready. */
  onCrashed(): void
  /** The instance rejects the snapshot, and compares it with `good` to find the cause. */
  onRejected(snapshot: PrefixSnapshot, reason: string, good: PrefixSnapshot | undefined): void
  onLifted(): void
}

/** One start of the program. */
interface Run<Values> {
  values: Values
  /** It tries stored values, as opposed to a fallback. */
  readonly isTrial: boolean
  readonly isRetrial: boolean
  startedMs?: number
  readyAfterMs?: number
  probation?: Timer | undefined
  hasEnded?: boolean
}

/** What `--on-change rolling` starts, what it falls back on, and what it tells the fleet. */
export class Rolling<Values> {
  readonly #options: RollingOptions<Values>
  /** What has worked here or in the fleet, newest first. */
  #fallbacks: Values[] = []
  /** The newest that has run for a minute, or finished a job. */
  #good: Values | undefined
  /** The stored values that a start has passed over, which a new program version may need. */
  #skipped: { readonly values: Values; readonly isRejected: boolean } | undefined
  #run: Run<Values> = { values: undefined as Values, isTrial: false, isRetrial: false }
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

  constructor(options: RollingOptions<Values>) {
    this.#options = options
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
      this.#adopt({ snapshots: cached, good: cached.at(-1) })
      return offered
    }
    const stored = sourceOf(offered)
    const known = await rollout.fallbacks(stored, cached, signal)
    this.#adopt(known)
    this.#hasLostFallback = known.lostRevision !== undefined
    const [fallback] = this.#otherThan(offered)
    const { defers, verdict, turn } = await rollout.start(stored, fallback !== undefined, signal)
    this.#turn = turn
    const why = verdict ? `are rejected (${verdict.reason})` : 'are being tried on another instance'
    if (defers && fallback) {
      report(`starting with revision ${sourceOf(fallback).revision}: the stored values ${why}`)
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
    const asked = new WeakMap<PrefixSnapshot, Values>()
    const ask = (): PrefixSnapshot => {
      asked.set(sourceOf(wanted()), wanted())
      return sourceOf(wanted())
    }
    while (!signal.aborted) {
      const waiting = new CancelSource()
      const wake = (): void => waiting.abort(undefined)
      const onVerdict = (verdict: Verdict | undefined): void => this.#hold(wanted(), verdict, wake)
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
    run.probation = clock.schedule(probationMs, () => {
      run.probation = undefined
      if (run.readyAfterMs !== undefined && !run.hasEnded) this.#settle()
    })
  }

  ready(values: Values): void {
    const { rollout, sourceOf } = this.#options
    const run = this.#run
    if (run.hasEnded) return
    const isFallback = !run.isTrial && values === run.values
    run.values = values
    run.readyAfterMs ??= this.#ageMs()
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
    const { rollout, identity, sourceOf, report, onRejected } = this.#options
    const { values, isTrial, readyAfterMs } = this.#run
    const source = sourceOf(values)
    const hasCrashed = readyAfterMs !== undefined
    if (hasCrashed) this.#options.onCrashed()
    this.#run.hasEnded = true
    const rankOf = (each: Values): number => Number(this.#isInDoubt(each))
    this.#fallbacks = this.#otherThan(values).sort((a, b) => rankOf(a) - rankOf(b))
    const [fallback] = this.#fallbacks
    if (isTrial || (hasCrashed && fallback)) {
      report(`rejecting revision ${source.revision}: ${reason}`)
      onRejected(source, reason, fallback && sourceOf(fallback))
      if (hasCrashed) this.#keep()
    } else report(`the last good environment fails too: ${reason}`)
    // A start that fails with the only or the proven values is no news about them.
    const isSuspect = (isTrial && this.#hasTakenTurn) || !this.#isSame(values, this.#good)
    if ((isTrial || hasCrashed) && (fallback || this.#hasLostFallback) && isSuspect) {
      const { host, pid } = identity
      const verdict = { kind: hasCrashed ? 'crashed' : 'failed', reason, host, pid } as const
      rollout.note(source, { type: 'failed', verdict })
    }
    const skipped = this.#skipped
    if (skipped && !(fallback && hasCrashed)) {
      // The supervisor may not allow the time for a second start.
      rollout.note(sourceOf(skipped.values), { type: 'stranded', host: identity.host })
      this.#isStranded = true
    }
    if (fallback) {
      report(`returning to the last good environment, of revision ${sourceOf(fallback).revision}`)
      return this.#replaceRun({ values: fallback, isTrial: false, isRetrial: false })
    }
    if (skipped === undefined) return undefined
    report('trying the stored values')
    this.#skipped = undefined
    return this.#replaceRun({
      values: skipped.values,
      isTrial: true,
      isRetrial: skipped.isRejected,
    })
  }

  /** This process has been asked to stop. */
  stop(): void {
    const { rollout, identity, sourceOf } = this.#options
    const { values, isTrial, startedMs, readyAfterMs, hasEnded } = this.#run
    this.#run.hasEnded = true
    if (hasEnded || !isTrial || readyAfterMs !== undefined) return
    const { host, pid, nonce } = identity
    const attempt: Attempt = this.#turn?.attempt ?? { id: nonce, host, pid, phase: 'start' }
    if (startedMs === undefined) {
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

  #isInDoubt(fallback: Values): boolean {
    if (this.#record === undefined || this.#isSame(fallback, this.#good)) return false
    return isInDoubt(this.#record, stateOf(this.#options.sourceOf(fallback)))
  }

  #stopWatching(): void {
    this.#watch?.abort(undefined)
    this.#watch = undefined
    this.#record = undefined
  }

  #adopt({ snapshots, good }: Fallbacks): void {
    const { fallbackOf } = this.#options
    const usable = new Map(snapshots.map((each) => [each, fallbackOf(each)]))
    this.#fallbacks = [...usable.values()].flatMap((each) => each ?? [])
    this.#good = good && (usable.has(good) ? usable.get(good) : fallbackOf(good))
  }

  #hold(change: Values, verdict: Verdict | undefined, wake: () => void): void {
    const { sourceOf, report, onRejected, onLifted } = this.#options
    const wasHeld = this.#held?.change === change
    this.#held = verdict && { change, wake }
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
