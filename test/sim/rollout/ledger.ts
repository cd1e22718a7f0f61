// What happened, as seen from outside. Nothing here comes from a report, a record or a cache file.

import type { Setup } from './setup.js'
import { behaviourOf, idOf, type Kind, type Values } from './values.js'

/** A program that lasts this long has outlived the minute in which an exit counts. */
export const provenMs = 75_000
/** How long the report or the turn of a killed process may last. */
export const leaseMs = 17_000
/** The most that it takes to see two probes fail, and to tell the fleet. */
export const lapseMs = 4500

/** A revision that changed the settings. */
export interface Change {
  readonly revision: number
  readonly atMs: number
  readonly keys: readonly string[]
  /** All settings after it. */
  readonly values: Values
  readonly id: string
}

export interface PodRecord {
  readonly name: string
  readonly version: number
  readonly fromMs: number
  toMs: number
  readonly runs: Run[]
}

/** One start of the program. A time is infinite until it has come. */
export interface Run {
  readonly pod: PodRecord
  readonly values: Values
  readonly id: string
  readonly behaviour: Kind
  /** When its `run` process started, and what that printed. */
  readonly life: { readonly fromMs: number; readonly log: string[] }
  readonly startMs: number
  readyMs: number
  hasPassedProbe?: boolean
  /** When its values made it stop serving, although it kept running. */
  sickMs: number
  endMs: number
  /** `finished` is an exit with 0. `stopped` is by `run`, `killed` hits only the program, and `fault` and `oom` hit `run`. */
  ending?: 'exited' | 'finished' | 'stopped' | 'probed' | 'killed' | 'fault' | 'oom'
}

export interface Disturbance {
  /** `drain` is SIGTERM for a healthy instance. `database` fails all probes, and `ailment` those of one proven program. */
  readonly kind:
    | 'network'
    | 'signal'
    | 'drain'
    | 'probe'
    | 'crash'
    | 'arrival'
    | 'database'
    | 'ailment'
  /** Absent if it concerns all. */
  readonly pod?: PodRecord
  readonly fromMs: number
  readonly toMs: number
}

export class Ledger {
  readonly changes: Change[] = []
  readonly pods: PodRecord[] = []
  readonly runs: Run[] = []
  readonly disturbances: Disturbance[] = []
  readonly compactions: number[] = []
  readonly retries: number[] = []
  /** The first of each kind. */
  readonly violations = new Map<string, string>()

  constructor(
    readonly setup: Setup,
    readonly nowMs: () => number,
  ) {}

  get stored(): Change {
    return this.changes.at(-1)
  }

  violate(kind: string, detail: string): void {
    if (!this.violations.has(kind)) this.violations.set(kind, detail)
  }

  change(revision: number, key: string, value: string | undefined): void {
    const values = { ...this.stored?.values, [key]: value }
    const others = this.stored?.revision === revision ? this.changes.pop().keys : []
    const keys = [...others, key]
    this.changes.push({ revision, atMs: this.nowMs(), keys, values, id: idOf(values) })
  }

  disturb(kind: Disturbance['kind'], pod?: PodRecord, durationMs = 0): void {
    this.disturbances.push({ kind, pod, fromMs: this.nowMs(), toMs: this.nowMs() + durationMs })
  }

  disturbancesIn(fromMs: number, toMs: number): Disturbance[] {
    return this.disturbances.filter((each) => each.fromMs <= toMs && each.toMs >= fromMs)
  }

  /** Allows 5 s for reconnecting. Without a pod, any cut counts. */
  wasOffline(pod: PodRecord | undefined, fromMs: number, toMs: number): boolean {
    return this.disturbancesIn(fromMs - 5000, toMs).some(
      (each) => each.kind === 'network' && (!pod || (each.pod ?? pod) === pod),
    )
  }

  lacksDatabase(fromMs: number, toMs = fromMs): boolean {
    return this.disturbancesIn(fromMs, toMs).some(({ kind }) => kind === 'database')
  }

  /** Whether the database was down before the first program of that process was ready. */
  startsInOutage({ fromMs }: Run['life']): boolean {
    return this.lacksDatabase(fromMs, fromMs + this.setup.turnMs)
  }

  podsAt(atMs: number): PodRecord[] {
    return this.pods.filter(({ fromMs, toMs }) => fromMs <= atMs && atMs < toMs)
  }

  storedAt(atMs: number): Change {
    return this.changes.findLast((change) => change.atMs <= atMs) ?? this.changes[0]
  }

  /** How long a run had served by then. */
  servedMs(run: Run, byMs = this.nowMs()): number {
    const outages = this.disturbances.filter(
      ({ kind, fromMs }) => kind === 'database' && fromMs < run.endMs,
    )
    // Its minute starts over after each outage that interrupts it.
    const sinceMs = outages.reduce(
      (sinceMs, { fromMs, toMs }) =>
        fromMs < Math.min(sinceMs + provenMs, byMs) ? Math.max(sinceMs, toMs + 5000) : sinceMs,
      run.readyMs,
    )
    return Math.min(servedUntil(run), byMs) - sinceMs
  }

  /** Whether `run` must have seen it become ready by then. */
  hasWorked(run: Run, byMs?: number): boolean {
    return run.behaviour === 'good' && this.servedMs(run, byMs) > this.setup.probingMs + 4000
  }

  /** Whether its values were good beyond doubt by then. */
  isProven(run: Run, byMs: number): boolean {
    const hasFinished = run.ending === 'finished' && run.endMs + 2000 < byMs
    return (
      this.servedMs(run, byMs) >= provenMs ||
      (hasFinished && !this.wasOffline(run.pod, run.life.fromMs, run.endMs + 2000))
    )
  }

  hasCache(pod: PodRecord, atMs: number): boolean {
    // Beside the newest values, a cache has the last that lasted a minute. Those may predate version 3.
    const isKept = (run: Run) =>
      pod.version === 3 ? this.isProven(run, atMs) : this.hasWorked(run, atMs)
    return !this.setup.has('uncached') && pod.runs.some(isKept)
  }

  /** The index of the last change that was good beyond doubt by then. */
  lastProven(atMs: number): number {
    const proven = this.runs.filter((run) => this.isProven(run, atMs))
    return this.changes.findLastIndex(
      ({ id, atMs: writtenMs }, index) =>
        index === 0 || proven.some((run) => run.id === id && run.startMs >= writtenMs),
    )
  }

  /** Whether the history still has those values, and they suit this pod. */
  hasHistory({ version }: PodRecord, atMs: number): boolean {
    const at = this.lastProven(atMs)
    const replacedMs = this.changes[at + 1]?.atMs ?? Infinity
    return (
      behaviourOf(this.changes[at].values, version) === 'good' &&
      !this.compactions.some((each) => each >= replacedMs && each <= atMs)
    )
  }

  /** Whether a pod could have found good values other than the stored ones. */
  hasFallback(pod: PodRecord, atMs: number): boolean {
    if (this.hasCache(pod, atMs)) return true
    return this.hasHistory(pod, atMs) && !this.wasOffline(pod, atMs - 10_000, atMs)
  }

  canServe(pod: PodRecord, atMs: number): boolean {
    const isStoredGood = behaviourOf(this.storedAt(atMs).values, pod.version) === 'good'
    return isStoredGood || this.hasFallback(pod, atMs)
  }

  /** Whether faults since then could pass for a failure: a crash, or two unfinished attempts. */
  mayLookBad(sinceMs: number, untilMs = this.nowMs()): boolean {
    const faults = this.disturbancesIn(sinceMs, untilMs).filter(
      ({ kind }) => !['arrival', 'drain', 'ailment'].includes(kind),
    )
    const [first] = faults
    if (first?.kind === 'database' && this.endsInRetreat(first)) return true
    return faults.length > 1 || first?.kind === 'crash'
  }

  /** Whether a start failed in this outage, and the return to earlier values got past its end. */
  private endsInRetreat({ fromMs, toMs }: Disturbance): boolean {
    return this.runs.some(
      ({ id, ending, startMs, endMs }) =>
        ending === 'stopped' &&
        id === this.storedAt(endMs).id &&
        fromMs < startMs + this.setup.turnMs &&
        fromMs < endMs &&
        Math.abs(toMs - endMs) < this.setup.startMs + 5000,
    )
  }
}

/** Whether the values ended it, or made something end it. */
export function hasFailed({ ending, behaviour, sickMs }: Run): boolean {
  const isStuck = behaviour === 'hang' || sickMs < Infinity
  return ['exited', 'oom'].includes(ending) || (isStuck && ['stopped', 'probed'].includes(ending))
}

export function servedUntil({ sickMs, endMs }: Run): number {
  return Math.min(sickMs, endMs)
}

export const seconds = (ms: number) => `${(ms / 1000).toFixed(1)} s`

export function describe({ pod, id, startMs }: Run): string {
  return `${pod.name} starts with "${id}" at ${seconds(startMs)}`
}
