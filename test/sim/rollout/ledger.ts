// What happened, as seen from outside. Of the product's bookkeeping, it has only what the guarantee is
// stated in: what the record called stable, whom it admitted, and when each report existed.

import type { RolloutRecord, Version } from '../../../src/settings/fleet/rollout-record.js'
import { Lock } from './lock.js'
import type { Setup } from './setup.js'
import { idOf, type Kind, type Values } from './values.js'

/** A revision that changed the settings. */
export interface Change {
  readonly revision: number
  readonly atMs: number
  /** All settings after it. */
  readonly values: Values
  readonly id: string
}

/** A time is infinite until it has come. */
export interface Period {
  readonly fromMs: number
  toMs: number
}

export interface PodRecord extends Period {
  readonly name: string
  readonly version: number
  readonly runs: Run[]
}

/** One process of `run`, or of a Node service. */
export interface Life extends Period {
  /** That of its report. */
  readonly name: string
  readonly pod: PodRecord
  readonly runs: Run[]
  readonly log: string[]
  readonly signals: { readonly signal: string; readonly atMs: number }[]
  /** When its report existed. */
  readonly reports: Period[]
}

/** One start of the program. */
export interface Run {
  readonly life: Life
  readonly values: Values
  readonly id: string
  readonly behaviour: Kind
  readonly startMs: number
  readyMs: number
  /** When it first passed a probe. */
  passedMs?: number
  /** When it failed a probe, although it had started up. */
  readonly failedProbes: number[]
  /** When its values made it stop serving, although it kept running. */
  sickMs: number
  endMs: number
  /**
   * `exited` is by its values, `starved` for lack of the database, and `finished` a declared job. `stopped` is by
   * the rollout, `killed` is any other end of only the program, and `probed`, `fault` and `oom` hit the whole process.
   */
  ending?: 'exited' | 'starved' | 'finished' | 'stopped' | 'killed' | 'probed' | 'fault' | 'oom'
}

export interface Disturbance extends Period {
  /** `database` fails all probes, and `ailment` those of one program. */
  readonly kind: 'network' | 'database' | 'ailment' | 'jobs' | 'lease' | 'changes'
  /** After a password change, the values with which the database still works. */
  readonly spares?: (values: Values) => boolean
  /** Absent if it concerns all. */
  readonly pod?: PodRecord
}

export interface Trial extends Period {
  readonly id: number
  readonly change: Change
  readonly repeats: number
  /** When each process was first admitted. */
  readonly admitted: Map<Life, number>
  stage: string
  halt?: { readonly atMs: number; readonly cause: string; readonly by: Life | undefined }
}

/** One write of the record. */
interface Decision {
  readonly atMs: number
  readonly stable: Change
  readonly trial: Trial | undefined
}

export class Ledger {
  readonly changes: Change[] = []
  readonly pods: PodRecord[] = []
  readonly lives = new Map<string, Life>()
  readonly runs: Run[] = []
  readonly disturbances: Disturbance[] = []
  readonly compactions: { readonly atMs: number; readonly revision: number }[] = []
  readonly decisions: Decision[] = []
  readonly trials: Trial[] = []
  /** When the operator's commands ran. */
  readonly retries: Period[] = []
  readonly promotions: Period[] = []
  readonly lock = new Lock()
  /** The first of each kind. */
  readonly violations = new Map<string, string>()

  constructor(
    readonly setup: Setup,
    readonly nowMs: () => number,
  ) {}

  get stored(): Change {
    return this.changes.at(-1)
  }

  get record(): Decision | undefined {
    return this.decisions.at(-1)
  }

  get stable(): Change {
    return this.record?.stable ?? this.changes[0]
  }

  violate(kind: string, detail: string): void {
    if (!this.violations.has(kind)) this.violations.set(kind, detail)
  }

  change(revision: number, key: string, value: string | undefined): void {
    const values = { ...this.stored?.values, [key]: value }
    if (this.stored?.revision === revision) this.changes.pop()
    this.changes.push({ revision, atMs: this.nowMs(), values, id: idOf(values) })
  }

  addLife(name: string, pod: PodRecord): Life {
    const lists = { runs: [], log: [], signals: [], reports: [] }
    this.lives.set(name, { name, pod, fromMs: this.nowMs(), toMs: Infinity, ...lists })
    return this.lives.get(name)
  }

  report(name: string, exists: boolean): void {
    const reports = this.lives.get(name)?.reports ?? []
    const isOpen = reports.at(-1)?.toMs === Infinity
    if (exists && !isOpen) reports.push({ fromMs: this.nowMs(), toMs: Infinity })
    else if (!exists && isOpen) reports.at(-1).toMs = this.nowMs()
  }

  decide({ stable, trial, wave }: RolloutRecord): void {
    const atMs = this.nowMs()
    const changeOf = ({ state }: Version) =>
      this.changes.findLast(({ revision }) => revision <= state.revision)
    let current = this.record?.trial
    if (current?.id !== trial?.id) {
      if (current) current.toMs = atMs
      const period = { fromMs: atMs, toMs: Infinity, admitted: new Map(), stage: '' }
      current = trial && {
        id: trial.id,
        change: changeOf(trial.version),
        repeats: trial.repeats,
        ...period,
      }
      if (current) this.trials.push(current)
    }
    this.decisions.push({ atMs, stable: changeOf(stable), trial: current })
    if (trial === undefined) return
    const { stage } = trial
    current.stage = stage.name
    if (stage.name === 'halted')
      current.halt ??= { atMs, cause: stage.cause, by: this.lives.get(stage.failure.instance) }
    if (stage.name !== 'baking' && stage.name !== 'spreading') return
    for (const life of wave.map((name) => this.lives.get(name)))
      if (!current.admitted.has(life)) current.admitted.set(life, atMs)
  }

  disturb(
    kind: Disturbance['kind'],
    pod?: PodRecord,
    durationMs = 0,
    spares?: Disturbance['spares'],
  ): void {
    this.disturbances.push({
      kind,
      pod,
      spares,
      fromMs: this.nowMs(),
      toMs: this.nowMs() + durationMs,
    })
  }

  disturbancesIn(fromMs: number, toMs: number): Disturbance[] {
    return this.disturbances.filter((each) => overlaps(each, fromMs, toMs))
  }

  /** Allows 2 s for reconnecting. */
  wasOffline(pod: PodRecord, fromMs: number, toMs: number): boolean {
    return this.disturbancesIn(fromMs - 2000, toMs).some(
      (each) => each.kind === 'network' && (each.pod ?? pod) === pod,
    )
  }

  /** Returns what keeps a program with these values from its database now. */
  outageFor(values: Values): Disturbance | undefined {
    const nowMs = this.nowMs()
    return this.disturbances.find(
      (each) => each.kind === 'database' && overlaps(each, nowMs) && !each.spares?.(values),
    )
  }

  /** Whether it has good values, and has been ready for long enough that `run` must have seen it. */
  hasWorked(run: Run): boolean {
    const { setup } = this
    const seenMs = setup.has('ready') ? (run.passedMs ?? Infinity) : run.startMs + 3000
    const sinceMs = Math.max(run.readyMs, seenMs) + setup.probingMs + 500
    return run.behaviour === 'good' && sinceMs < Math.min(run.endMs, this.nowMs())
  }

  /** Whether a program had stayed healthy with these values for the bake time by then, or finished a job. */
  isProven(id: string, byMs: number): boolean {
    return this.runs.some((run) => {
      if (run.id !== id) return false
      if (run.ending === 'finished' && run.endMs <= byMs) return true
      const sinceMs = this.setup.has('ready') ? (run.passedMs ?? Infinity) : run.startMs
      return Math.min(servedUntil(run), byMs) - sinceMs >= this.setup.bakeMs
    })
  }

  /** Whether the history no longer had the stable values at some time in this period. */
  wasStableCompacted(fromMs: number, toMs: number): boolean {
    return this.decisionsIn(fromMs, toMs).some(({ stable }) => {
      const next = this.changes.find(({ revision }) => revision > stable.revision)
      return this.compactions.some(
        ({ atMs, revision }) => atMs <= toMs && revision >= next?.revision,
      )
    })
  }

  /** Those that were in force at some time in this period. */
  decisionsIn(fromMs: number, toMs: number): Decision[] {
    return inForce(this.decisions, fromMs, toMs)
  }

  storedIn(fromMs: number, toMs: number): Change[] {
    return inForce(this.changes, fromMs, toMs)
  }
}

function inForce<T extends { readonly atMs: number }>(
  list: T[],
  fromMs: number,
  toMs: number,
): T[] {
  return list.filter(({ atMs }, at) => atMs <= toMs && (list[at + 1]?.atMs ?? Infinity) >= fromMs)
}

export function overlaps(period: Period, fromMs: number, toMs = fromMs): boolean {
  return period.fromMs <= toMs && period.toMs >= fromMs
}

export function servedUntil({ sickMs, endMs }: Run): number {
  return Math.min(sickMs, endMs)
}

export const seconds = (ms: number) => `${(ms / 1000).toFixed(1)} s`

export function describe({ life, id, startMs }: Run): string {
  return `${life.pod.name} starts with "${id}" at ${seconds(startMs)}`
}
