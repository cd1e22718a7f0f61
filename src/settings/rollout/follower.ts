import { abortable, type CancelSignal, CancelSource } from '../../base/async/cancel-signal.js'
import { configurationError, invariant } from '../../base/errors/errors.js'
import { invalidValuesReason, isServing, type MemberStatus } from '../fleet/member-status.js'
import { isRunning, type RolloutRecord } from '../fleet/rollout-record.js'
import { changeRevisionOf, unusableValuesWarning } from '../source/change-revision.js'
import type { LivePrefixes } from '../source/live-prefixes.js'
import { hasSameContents, type PrefixSnapshot } from '../source/prefix-snapshot.js'
import type { Departure, Reporter } from '../source/reporter.js'
import { BakeProgress } from './bake-progress.js'
import { Checkup, type HealthRules } from './checkup.js'
import { ControlRun } from './control-run.js'
import { decideStart, type Knowledge } from './first-values.js'
import type { FleetOptions } from './fleet-keys.js'
import { FleetLink } from './fleet-link.js'
import { loneFleetCheck } from './lone-fleet.js'
import type { Probe } from './readiness.js'
import { type Choice, choiceOf, type RecordView } from './versions.js'

/** How long a start waits for the record, and for an admission if a change is pending. */
const patienceMs = 5000
const unaskedExitReason =
  'the program exited with code 0 without being told to stop; if it is a job, pass --job'

export interface FollowerOptions<Values> extends FleetOptions, HealthRules {
  readonly reporter: Reporter
  readonly probe: Probe<Values> | undefined
  /** The program ends when its work is done, so an exit with 0 proves its values. */
  readonly isJob?: boolean | undefined
  /** Throws if the snapshot is unusable. */
  valuesOf(snapshot: PrefixSnapshot): Values | Promise<Values>
  isSame(a: Values, b: Values): boolean
  /** Stops the program and starts it with these values. The owner then calls {@link Follower.started}. */
  replace(next: Choice<Values>): void
  /** Asked when the program is down. Returns true if the probe is at fault, and the owner is exiting. */
  blamesProbe?(): boolean
  /** Receives the stored values while they are rejected, here or by the fleet, and otherwise nothing. */
  onRejection?(rejection: { snapshot: PrefixSnapshot; reason: string } | undefined): void
  /** Receives whether the process would count as lost if it vanished now. */
  onExposure?(isExposed: boolean): void
  onWarning(message: string): void
}

/** One start of the program. */
interface Run<Values> {
  readonly choice: Choice<Values>
  readonly checkup: Checkup
  /** It has replaced a program that was running. */
  readonly isSwitch: boolean
  /** As of the last update. */
  seen: 'starting' | 'serving' | 'down'
  /** It is ending without an error or a stop signal, and is not a job. */
  hasQuit?: boolean
}

type Presence =
  | { readonly kind: 'present' }
  /** The process has run out of work or got a stop signal, and will most likely exit. */
  | { readonly kind: 'idle' }
  /** A job has stopped using its values, and its outcome is not known yet. */
  | { readonly kind: 'withdrawn' }
  | { readonly kind: 'stopping'; readonly departure: Departure }

/**
 * One instance's part in its fleet. It starts with the stable values, switches when it is admitted,
 * returns to them after a failure, and reports its health. It never asks why a program failed.
 */
export class Follower<Values> {
  readonly #options: FollowerOptions<Values>
  readonly #link: FleetLink<Values>
  readonly #control = new ControlRun()
  readonly #bakes: BakeProgress
  readonly #checkFleets: () => void
  /** Aborts once the first values are chosen. */
  readonly #chosen = new CancelSource()
  #live: LivePrefixes | undefined
  #offered: Choice<Values> | undefined
  #cached: Choice<Values> | undefined
  #knowledge: Knowledge<Values> = { kind: 'unread' }
  #isOverdue = false
  #waitWarning: string | undefined
  #run: Run<Values> | undefined
  /** The invitation that this instance has accepted. */
  #accepts: number | undefined
  #recoveredIn: number | undefined
  #presence: Presence = { kind: 'present' }
  #closing: Promise<void> | undefined

  constructor(options: FollowerOptions<Values>) {
    const { calls, under, prefixes, reporter, onWarning } = options
    this.#options = options
    this.#bakes = new BakeProgress({
      ...options,
      name: reporter.name,
      onChange: () => this.#update(),
    })
    this.#checkFleets = loneFleetCheck(calls, under, prefixes, onWarning)
    this.#link = new FleetLink({
      ...options,
      name: reporter.name,
      atHand: () => [this.#live?.snapshot, this.#run?.choice.snapshot, this.#live?.kept],
      valuesOf: (snapshot) => this.#valuesOf(snapshot),
      running: () => (this.#run?.choice ?? this.#cached)?.snapshot,
      onKnowledge: (knowledge) => this.#learn(knowledge),
      onDenied: () => this.#losePatience(),
    })
  }

  /** The stable values, or the last ones that were. */
  get stable(): Choice<Values> | undefined {
    return choiceOf(this.#view?.stable) ?? this.#cached
  }

  /** For a start whose stored keys are rejected. */
  standIn(): Promise<PrefixSnapshot | undefined> {
    return this.#link.readStable()
  }

  /** Takes each snapshot that the instance accepts, with its values. */
  offer(offered: Choice<Values>): void {
    this.#offered = offered
  }

  /** Call when `LivePrefixes` has a new current snapshot, or has rejected one. */
  refresh(): void {
    const live = this.#live
    if (live === undefined || (live.snapshot.fromCache && live.error === undefined)) return
    this.#link.setStored(live.error === undefined ? live.snapshot : undefined)
    this.#update()
  }

  /**
   * Resolves with the first values. Call it after an offer.
   * @throws MetastoreError `configuration-invalid` if there are none, or the reason of `signal`
   */
  async start(live: LivePrefixes, signal: CancelSignal): Promise<Choice<Values>> {
    const { kept } = live
    const values = kept && (await this.#valuesOf(kept, live))
    if (kept && values !== undefined) this.#cached = { snapshot: kept, values }
    this.#live = live
    const chosen = new Promise<void>((resolve) => this.#chosen.addEventListener('abort', resolve))
    this.refresh()
    // A start from the cache has already waited for the cluster.
    if (live.snapshot.fromCache && live.error === undefined) this.#losePatience()
    const timer = this.#options.clock.schedule(patienceMs, () => this.#losePatience())
    await abortable(chosen, signal).finally(() => timer.cancel())
    if (this.#run === undefined) throw this.#chosen.reason
    return this.#run.choice
  }

  /** The program has started with the values that were last chosen. */
  started(): void {
    this.#active?.checkup.start(this.#control.expectedMs)
  }

  /** The program has failed. Returns the values to start it with, if there are better ones. */
  failed(reason: string): Choice<Values> | undefined {
    const run = this.#active
    if (run === undefined) return undefined
    run.checkup.fail(reason)
    const next = this.#leave(run, reason)
    this.#update()
    return next
  }

  /** The process is exiting after a failure, and so cannot return. In a trial, it counts as lost. */
  crashed(reason: string): void {
    const run = this.#active
    if (run === undefined) return
    run.checkup.fail(reason)
    this.#observe(run)
    void this.close()
  }

  /** The program has exited with 0 without being told to. Returns the values to start it with, if any. */
  completed(): Choice<Values> | undefined {
    const run = this.#active
    if (run === undefined) return undefined
    if (this.#options.isJob) {
      run.checkup.finish()
      this.#update()
    } else if (run.isSwitch) {
      if (this.#control.isRunning || !this.#isStable(run)) return this.failed(unaskedExitReason)
    } else if (this.isOnTrial) {
      // It may be an undeclared job, whose work a start with the stable values would repeat.
      this.#options.report(`the trial counts this as a failure: ${unaskedExitReason}`)
      this.crashed(unaskedExitReason)
    }
    this.quit()
    return undefined
  }

  /** The program is ending unasked, without an error. Unless it is a job, a trial treats it as down. */
  quit(): void {
    const run = this.#active
    if (run !== undefined) run.hasQuit = !this.#options.isJob
  }

  /** Whether the program has the values of a trial that is running. */
  get isOnTrial(): boolean {
    const run = this.#active
    return run !== undefined && this.#isOnTrial(run) && isRunning(this.#view?.record.trial)
  }

  /** Whether a stop would count as a loss. A liveness probe may be the cause if the program is unhealthy. */
  get isSuspect(): boolean {
    const run = this.#active
    const isUnhealthy = run !== undefined && this.#isOnTrial(run) && !run.checkup.isHealthy
    return isUnhealthy && !this.#control.failureIn(this.#view?.record.trial)
  }

  /** Stops probing and takes no further values, but keeps the instance's place in the trial. */
  withdraw(): void {
    if (this.#presence.kind === 'stopping') return
    this.#presence = { kind: 'withdrawn' }
    this.#run?.checkup.end()
  }

  /** The process is about to exit. Resolves once the fleet knows, or it has taken too long. */
  async idle(): Promise<void> {
    if (this.#presence.kind !== 'present') return
    this.#presence = { kind: 'idle' }
    this.#update()
    if (this.#view?.record.trial === undefined) return
    await this.#options.reporter.flushed()
    await this.#link.finish()
  }

  /** The process has not exited after all. */
  resume(): void {
    if (this.#presence.kind !== 'idle') return
    this.#presence = { kind: 'present' }
    if (this.#run !== undefined) this.#run.hasQuit = false
    this.#update()
  }

  /**
   * Takes no further values, because the instance is stopping.
   * @param isBlameless says that an unhealthy program is no sign of bad values
   */
  stop(isBlameless = false): void {
    if (this.#presence.kind === 'stopping') return
    this.#presence = { kind: 'stopping', departure: this.#departureOf(isBlameless) }
    this.#accepts = undefined
    this.#chosen.abort(undefined)
    this.#run?.checkup.end()
    if (this.#live !== undefined) this.#publish()
  }

  /** Leaves the fleet and closes the reporter. Idempotent. */
  close(): Promise<void> {
    this.stop()
    this.#link.close()
    this.#bakes.end()
    const presence = this.#presence
    invariant(presence.kind === 'stopping', 'an instance must stop before it leaves')
    const leave = async (): Promise<void> => {
      await this.#options.reporter.close(presence.departure)
      if (this.#view?.record.trial !== undefined) await this.#link.finish()
    }
    this.#closing ??= leave()
    return this.#closing
  }

  #departureOf(isBlameless: boolean): Departure {
    const record = this.#view?.record
    if (this.isSuspect && !isBlameless) return 'expire'
    return record && (record.trial || this.#isAdmitted(record)) ? 'linger' : 'announce'
  }

  /** The program's run, unless the instance is stopping. */
  get #active(): Run<Values> | undefined {
    return this.#presence.kind === 'stopping' ? undefined : this.#run
  }

  get #view(): RecordView<Values> | undefined {
    return this.#knowledge.kind === 'read' ? this.#knowledge.view : undefined
  }

  #learn(knowledge: Knowledge<Values>): void {
    // The last record still holds while it cannot be read.
    if (knowledge.kind === 'unreadable' && this.#view !== undefined) return
    const isFirst = this.#knowledge.kind === 'unread'
    this.#knowledge = knowledge
    const stable = choiceOf(this.#view?.stable)
    if (stable !== undefined) {
      this.#cached = stable
      this.#live?.keep(stable.snapshot)
    }
    this.#update()
    if (isFirst && !this.#chosen.aborted) this.#link.assist(this.#chosen)
  }

  #losePatience(): void {
    this.#isOverdue = true
    this.#update()
  }

  /** Acts on the record and the program's health, and reports the result. */
  #update(): void {
    if (this.#live === undefined || this.#presence.kind === 'stopping') return
    const view = this.#view
    if (this.#run !== undefined) this.#observe(this.#run)
    if (view !== undefined && this.#presence.kind === 'present') this.#obey(view)
    if (!this.#chosen.aborted) this.#chooseFirst(this.#live)
    this.#publish()
  }

  #observe(run: Run<Values>): void {
    const { reporter, blamesProbe } = this.#options
    const { checkup, choice, seen } = run
    const { problem } = checkup
    if (problem !== undefined && seen !== 'down') {
      if (blamesProbe?.()) return
      // It reaches the report only if these are the stored values, as after a first start.
      if (seen === 'starting' && !this.#isOnTrial(run))
        reporter.fail(choice.snapshot, { reason: problem })
      run.seen = 'down'
      this.#recoveredIn = undefined
    }
    if (this.#isStable(run)) this.#control.observe(checkup)
    else this.#control.end(true)
    if (!isServing(checkup) || seen === 'serving') return
    run.seen = 'serving'
    const trial = this.#view?.record.trial
    if (trial && (!isRunning(trial) || this.#control.failureIn(trial))) this.#recoveredIn = trial.id
    // In an outage, the request would keep a finished job alive.
    if (this.#view !== undefined) this.#checkFleets()
  }

  /** Answers an invitation, and switches values if the record admits this instance. */
  #obey(view: RecordView<Values>): void {
    const { reporter, replace } = this.#options
    const { record } = view
    const trial = isRunning(record.trial) ? record.trial : undefined
    const known = trial ? view.trial : view.stable
    const invitation = record.invited.find(({ instance }) => instance === reporter.name)
    if (trial && invitation && known?.kind === 'invalid' && !this.#control.failureIn(trial)) {
      const reason = invalidValuesReason
      this.#control.skip({ trial: trial.id, reason, stableFailsToo: this.stable === undefined })
    }
    // An instance that has failed in the trial waits for the coordinator to notice.
    const target = this.#control.failureIn(trial) ? undefined : choiceOf(known)
    const hasAccepted = this.#accepts !== undefined
    this.#accepts = target && invitation?.id
    if (!this.#isAdmitted(record)) return
    const run = this.#run
    if (hasAccepted && target && !(run && this.#has(run, target))) {
      const revision = `revision ${changeRevisionOf(target.snapshot)}`
      this.#options.report(
        trial ? `trying ${revision}` : `taking the stable values, of ${revision}`,
      )
      this.#begin(target)
      if (run !== undefined) replace(target)
    } else if (run?.checkup.problem !== undefined) {
      const next = this.#leave(run, run.checkup.problem)
      if (next !== undefined) replace(next)
    }
  }

  #chooseFirst(live: LivePrefixes): void {
    const { under, report, onWarning } = this.#options
    invariant(this.#offered !== undefined, 'a start needs an offer')
    const isStored = !live.snapshot.fromCache && live.error === undefined
    const offered = { ...this.#offered, snapshot: live.newest(this.#offered.snapshot) }
    const knowledge = this.#knowledge
    const cached = this.#cached
    const isOverdue = this.#isOverdue
    const decision = decideStart({ knowledge, offered, isStored, cached, isOverdue, under })
    if (decision.kind === 'fail') this.#chosen.abort(configurationError(decision.problem))
    if (decision.kind === 'wait' && decision.warning && decision.warning !== this.#waitWarning) {
      this.#waitWarning = decision.warning
      onWarning(decision.warning)
    }
    if (decision.kind !== 'start') return
    const { choice } = decision
    if (!hasSameContents(choice.snapshot, offered.snapshot)) {
      report(`starting with the stable values, of revision ${changeRevisionOf(choice.snapshot)}`)
    }
    this.#begin(choice)
  }

  /** Gives up the values of a run that has failed, and returns the stable ones unless it had those. */
  #leave(run: Run<Values>, reason: string): Choice<Values> | undefined {
    const { report } = this.#options
    const { stable } = this
    const trial = this.#view?.record.trial
    const revision = changeRevisionOf(run.choice.snapshot)
    if (trial && isRunning(trial) && this.#isOnTrial(run) && !this.#control.failureIn(trial)) {
      if (stable === undefined)
        this.#control.skip({ trial: trial.id, reason, stableFailsToo: true })
      else this.#control.begin(trial.id, reason, run.checkup.livedMs)
    }
    if (stable === undefined || this.#has(run, stable)) return undefined
    report(`revision ${revision} has failed: ${reason}`)
    report(`returning to the stable values, of revision ${changeRevisionOf(stable.snapshot)}`)
    this.#begin(stable)
    return stable
  }

  #begin(choice: Choice<Values>): void {
    invariant(this.#presence.kind !== 'stopping', 'a stopping instance must not start a program')
    const { probe } = this.#options
    this.#run?.checkup.end()
    const checkup = new Checkup({
      ...this.#options,
      probe: probe && ((signal) => probe(choice.values, signal)),
      isWatched: () => {
        // A program that is shutting down fails its probes.
        if (this.#presence.kind === 'idle') return false
        const trial = this.#view?.record.trial
        return trial !== undefined && (trial.stage.name !== 'halted' || !this.#isStable(run))
      },
      onChange: () => this.#update(),
    })
    const run: Run<Values> = {
      choice,
      checkup,
      isSwitch: this.#run !== undefined,
      seen: 'starting',
    }
    this.#run = run
    this.#chosen.abort(undefined)
  }

  #publish(): void {
    const { reporter, onRejection, onExposure } = this.#options
    const run = this.#run
    const view = this.#view
    if (run && isServing(run.checkup)) reporter.run(this.#snapshotOf(run))
    else reporter.stop()
    reporter.setMember(this.#statusOf(run, view), this.#presence.kind === 'idle')
    const trial = view?.record.trial
    const failure =
      trial?.stage.name === 'halted' ? trial.stage.failure : this.#control.failureIn(trial)
    const snapshot = view?.trial?.snapshot
    const isTrying = this.#accepts !== undefined || this.isOnTrial
    onExposure?.(isRunning(trial) && (isTrying || this.#presence.kind === 'stopping'))
    onRejection?.(snapshot && failure && { snapshot, reason: failure.reason })
  }

  #statusOf(run: Run<Values> | undefined, view: RecordView<Values> | undefined): MemberStatus {
    const { stable, trial } = view?.record ?? {}
    const runs = [
      run && this.#has(run, choiceOf(view?.stable)) && stable?.id,
      run && this.#has(run, choiceOf(view?.trial)) && trial?.version.id,
    ].filter((id) => typeof id === 'number')
    const isOnTrial = run !== undefined && this.#isOnTrial(run)
    const health = run?.hasQuit && isRunning(trial) ? 'down' : (run?.checkup.health ?? 'waiting')
    const hasTrial = trial && run && runs.includes(trial.version.id)
    const lost = isRunning(trial) && view?.trial?.kind === 'lost' ? trial?.version : undefined
    return {
      health: health === 'proven' && !isOnTrial ? 'ready' : health,
      runs,
      accepts: this.#accepts,
      refuses: (lost ?? (view?.stable.kind === 'usable' ? undefined : stable))?.id,
      failure: this.#control.failure,
      recoveredIn: this.#recoveredIn,
      isFaltering: (isOnTrial && isServing(run.checkup) && !run.checkup.isHealthy) || undefined,
      ...(hasTrial && this.#bakes.statusOf(trial, run.checkup)),
    }
  }

  /** The newest keys that give the program's values. */
  #snapshotOf(run: Run<Values>): PrefixSnapshot {
    const same = [this.#offered, choiceOf(this.#view?.trial), this.stable]
    const { snapshot } = same.find((each) => this.#has(run, each)) ?? run.choice
    return this.#live?.newest(snapshot) ?? snapshot
  }

  #has({ choice }: Run<Values>, other: Choice<Values> | undefined): boolean {
    if (other === undefined) return false
    return choice.values === other.values || this.#options.isSame(choice.values, other.values)
  }

  #isAdmitted({ wave }: RolloutRecord): boolean {
    return wave.includes(this.#options.reporter.name)
  }

  #isStable(run: Run<Values>): boolean {
    return this.#has(run, this.stable)
  }

  /** As the coordinator sees it, so cached values that stand in for the stable ones do not count. */
  #isOnTrial(run: Run<Values>): boolean {
    const view = this.#view
    return this.#has(run, choiceOf(view?.trial)) && !this.#has(run, choiceOf(view?.stable))
  }

  async #valuesOf(snapshot: PrefixSnapshot, live = this.#live): Promise<Values | undefined> {
    const { valuesOf, onWarning } = this.#options
    const known = [this.#offered, this.#cached].find(
      (each) => each && hasSameContents(each.snapshot, snapshot),
    )
    if (known !== undefined) return known.values
    try {
      live?.requireKeys(snapshot)
      return await valuesOf(snapshot)
    } catch (error) {
      onWarning(unusableValuesWarning(snapshot, error))
      return undefined
    }
  }
}
