import { type CancelSignal, CancelSource } from '../../../base/async/cancel-signal.js'
import type { Clock, Timer } from '../../../base/time/clock.js'
import type { Identity } from '../../../client/config/reporter.js'
import type { Fallbacks, Rollout, Turn } from '../../../client/config/rollout.js'
import type { PrefixSnapshot } from '../../../client/index.js'
import { stateOf } from '../../../domain/instances/instance-report.js'
import { isInDoubt, newestAndOldest } from '../../../domain/instances/rollout-machine.js'
import type { Attempt, RolloutRecord, Verdict } from '../../../domain/instances/rollout-record.js'
import { changedNames, type Environment, type RollingPolicy } from './supervisor.js'

/** For this long after a start, a failing exit is held against the values. */
const probationMs = 60_000
const maxFallbacks = 4

export interface RollingOptions {
  readonly clock: Clock
  readonly identity: Identity
  readonly rollout: Rollout
  readonly report: (message: string) => void
  sourceOf(environment: Environment): PrefixSnapshot
  /** Returns undefined if the snapshot is unusable. */
  fallbackOf(snapshot: PrefixSnapshot): Environment | undefined
  /** Caches what has worked last, and what to return to if that fails after all. */
  keep(newest: PrefixSnapshot, earlier: PrefixSnapshot | undefined): void
  /** The program has exited after it was ready. */
  onCrashed(): void
  /** The instance rejects the snapshot, and compares it with `good` to find the cause. */
  onRejected(snapshot: PrefixSnapshot, reason: string, good: PrefixSnapshot | undefined): void
  onLifted(): void
}

/** One start of the program. */
interface Run {
  environment: Environment
  /** It tries stored values, as opposed to a fallback. */
  readonly isTrial: boolean
  readonly isRetrial: boolean
  startedMs?: number
  readyAfterMs?: number
  probation?: Timer | undefined
  hasEnded?: boolean
}

/** What `--on-change rolling` starts, what it falls back on, and what it tells the fleet. */
export class Rolling implements RollingPolicy {
  readonly #options: RollingOptions
  /** What has worked here or in the fleet, newest first. */
  #fallbacks: Environment[] = []
  /** The newest that has run for a minute, or finished a job. */
  #good: Environment | undefined
  /** The stored values that a start has passed over, which a new program version may need. */
  #skipped: { readonly environment: Environment; readonly isRejected: boolean } | undefined
  #run: Run = { environment: new Map(), isTrial: false, isRetrial: false }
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
  #held: { readonly change: Environment; readonly wake: () => void } | undefined

  constructor(options: RollingOptions) {
    this.#options = options
  }

  /**
   * Chooses the first environment.
   * @param isStored false if `offered` stands in for the stored values
   * @param cached newest first
   */
  async start(
    offered: Environment,
    isStored: boolean,
    cached: readonly PrefixSnapshot[],
    signal: CancelSignal,
  ): Promise<Environment> {
    const { rollout, sourceOf, report, onRejected } = this.#options
    this.#run = { environment: offered, isTrial: isStored, isRetrial: false }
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
      this.#skipped = { environment: offered, isRejected: verdict !== undefined }
      this.#run = { environment: fallback, isTrial: false, isRetrial: false }
    } else if (verdict) {
      const { lostRevision } = known
      let lack = 'there are no last good values'
      if (fallback) lack = 'the last good values have failed on this host'
      else if (lostRevision) lack = `the last good revision, ${lostRevision}, has been compacted`
      report(`trying the stored values although they ${why}: ${lack}`)
      this.#run = { environment: offered, isTrial: true, isRetrial: true }
    }
    return this.#run.environment
  }

  async take(
    wanted: () => Environment,
    signal: CancelSignal,
    onTurn: (change: Environment) => void,
  ): Promise<void> {
    const { rollout, sourceOf } = this.#options
    const asked = new WeakMap<PrefixSnapshot, Environment>()
    const ask = (): PrefixSnapshot => {
      asked.set(sourceOf(wanted()), wanted())
      return sourceOf(wanted())
    }
    while (!signal.aborted) {
      const waiting = new CancelSource()
      const wake = (): void => waiting.abort(undefined)
      const onVerdict = (verdict: Verdict | undefined): void => this.#hold(wanted(), verdict, wake)
      signal.addEventListener('abort', wake)
      const running = sourceOf(this.#run.environment)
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
      const environment = asked.get(change) as Environment
      this.#replaceRun({ environment, isTrial: true, isRetrial: false })
      return onTurn(environment)
    }
  }

  reconsider(wanted: Environment): void {
    if (this.#held?.change !== wanted) this.#held?.wake()
  }

  started(): void {
    const { clock, rollout } = this.#options
    const run = this.#run
    if (this.#watch === undefined && this.#otherThan(run.environment).length > 1) {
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

  ready(environment: Environment): void {
    const { rollout, sourceOf } = this.#options
    const run = this.#run
    if (run.hasEnded) return
    const isFallback = !run.isTrial && environment === run.environment
    run.environment = environment
    run.readyAfterMs ??= this.#ageMs()
    const { readyAfterMs: afterMs, isRetrial } = run
    rollout.note(sourceOf(environment), { type: 'ready', afterMs, isRetrial, isFallback })
    if (this.#isStranded && this.#skipped)
      rollout.note(sourceOf(this.#skipped.environment), { type: 'stranded', host: undefined })
    this.#isStranded = false
    this.#turn?.end()
    this.#turn = undefined
    const earlier = isSame(environment, this.#good) ? [] : this.#otherThan(environment)
    this.#fallbacks = newestAndOldest([environment, ...earlier], maxFallbacks)
    if (run.probation === undefined) this.#settle()
    else this.#keep()
  }

  minds(code: number): boolean {
    const { environment, readyAfterMs, probation } = this.#run
    // A turn lasts until the program is ready. If an exit in it passed for a finished job, every
    // instance would follow.
    if (code === 0) return this.#hasTakenTurn && this.#turn !== undefined
    if (readyAfterMs === undefined) return true
    const other = this.#otherThan(environment)[0] ?? this.#skipped
    return probation !== undefined && (other !== undefined || this.#hasLostFallback)
  }

  finished(): void {
    // A job may never run for a minute, so any later failure would bring back the earlier values.
    this.#settle()
  }

  failed(reason: string): Environment | undefined {
    const { rollout, identity, sourceOf, report, onRejected } = this.#options
    const { environment, isTrial, readyAfterMs } = this.#run
    const source = sourceOf(environment)
    const hasCrashed = readyAfterMs !== undefined
    if (hasCrashed) this.#options.onCrashed()
    this.#run.hasEnded = true
    const rankOf = (each: Environment): number => Number(this.#isInDoubt(each))
    this.#fallbacks = this.#otherThan(environment).sort((a, b) => rankOf(a) - rankOf(b))
    const [fallback] = this.#fallbacks
    if (isTrial || (hasCrashed && fallback)) {
      report(`rejecting revision ${source.revision}: ${reason}`)
      onRejected(source, reason, fallback && sourceOf(fallback))
      if (hasCrashed) this.#keep()
    } else report(`the last good environment fails too: ${reason}`)
    // A start that fails with the only or the proven values is no news about them.
    const isSuspect = (isTrial && this.#hasTakenTurn) || !isSame(environment, this.#good)
    if ((isTrial || hasCrashed) && (fallback || this.#hasLostFallback) && isSuspect) {
      const { host, pid } = identity
      const verdict = { kind: hasCrashed ? 'crashed' : 'failed', reason, host, pid } as const
      rollout.note(source, { type: 'failed', verdict })
    }
    const skipped = this.#skipped
    if (skipped && !(fallback && hasCrashed)) {
      // The supervisor may not allow the time for a second start.
      rollout.note(sourceOf(skipped.environment), { type: 'stranded', host: identity.host })
      this.#isStranded = true
    }
    if (fallback) {
      report(`returning to the last good environment, of revision ${sourceOf(fallback).revision}`)
      return this.#replaceRun({ environment: fallback, isTrial: false, isRetrial: false })
    }
    if (skipped === undefined) return undefined
    report('trying the stored values')
    this.#skipped = undefined
    return this.#replaceRun({
      environment: skipped.environment,
      isTrial: true,
      isRetrial: skipped.isRejected,
    })
  }

  stop(): void {
    const { rollout, identity, sourceOf } = this.#options
    const { environment, isTrial, startedMs, readyAfterMs, hasEnded } = this.#run
    this.#run.hasEnded = true
    if (hasEnded || !isTrial || readyAfterMs !== undefined) return
    const { host, pid, nonce } = identity
    const attempt: Attempt = this.#turn?.attempt ?? { id: nonce, host, pid, phase: 'start' }
    if (startedMs === undefined) {
      if (this.#turn) rollout.note(sourceOf(environment), { type: 'withdrawn', id: attempt.id })
    } else if (this.#otherThan(environment).length > 0 && !isSame(environment, this.#good)) {
      rollout.note(sourceOf(environment), { type: 'stopped', attempt, afterMs: this.#ageMs() })
    }
  }

  end(): void {
    this.stop()
    this.#run.probation?.cancel()
    this.#turn?.abandon()
    this.#stopWatching()
  }

  #isInDoubt(fallback: Environment): boolean {
    if (this.#record === undefined || isSame(fallback, this.#good)) return false
    return isInDoubt(this.#record, stateOf(this.#options.sourceOf(fallback)))
  }

  #stopWatching(): void {
    this.#watch?.abort(undefined)
    this.#watch = undefined
    this.#record = undefined
  }

  #adopt({ snapshots, good }: Fallbacks): void {
    const { fallbackOf } = this.#options
    const environments = new Map(snapshots.map((each) => [each, fallbackOf(each)]))
    this.#fallbacks = [...environments.values()].flatMap((each) => each ?? [])
    this.#good = good && (environments.has(good) ? environments.get(good) : fallbackOf(good))
  }

  #hold(change: Environment, verdict: Verdict | undefined, wake: () => void): void {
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
      onRejected(sourceOf(change), verdict.reason, sourceOf(this.#run.environment))
    }
  }

  #settle(): void {
    const { rollout, sourceOf } = this.#options
    const { environment } = this.#run
    rollout.note(sourceOf(environment), { type: 'settled' })
    this.#good = environment
    this.#fallbacks = [environment]
    this.#skipped = undefined
    this.#stopWatching()
    this.#keep()
  }

  #keep(): void {
    const { keep, sourceOf } = this.#options
    const [newest, ...older] = this.#fallbacks
    if (newest === undefined) return
    // One failure may be an accident, so proven values stay in the cache until others are proven.
    const earlier = isSame(newest, this.#good)
      ? undefined
      : (older.find((each) => isSame(each, this.#good)) ?? older.at(-1) ?? this.#good)
    keep(sourceOf(newest), earlier && sourceOf(earlier))
  }

  #replaceRun(run: Run): Environment {
    this.#run.probation?.cancel()
    this.#run = run
    return run.environment
  }

  #otherThan(environment: Environment): Environment[] {
    return this.#fallbacks.filter((each) => !isSame(each, environment))
  }

  #ageMs(): number {
    const nowMs = this.#options.clock.nowMs()
    return nowMs - (this.#run.startedMs ?? nowMs)
  }
}

function isSame(a: Environment, b: Environment | undefined): boolean {
  return b !== undefined && changedNames(a, b).length === 0
}
