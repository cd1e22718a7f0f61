// Turns snapshots of the reports and the settings into a list of instances. It does no I/O.
// Also runs in the browser.

import {
  type InstanceReport,
  markOf,
  type ParsedReport,
  type PrefixMark,
  parseReport,
} from './instance-report.js'
import {
  type InstanceState,
  isSameMark,
  judgeInstance,
  type StoredPrefix,
} from './instance-state.js'
import { isRolloutKey } from './rollout-keys.js'

/** The distinct prefixes of all instances together. A reader follows each of them. */
const maxPrefixes = 500

export interface SettingEntry {
  readonly modRevision: number
  readonly isLeased?: boolean
}

/** A key in the folder of the reports. */
export interface ReportEntry extends SettingEntry {
  readonly key: { toString(): string }
  readonly value: { toString(): string }
}

export interface Instance {
  /** The key of its report. */
  readonly key: string
  readonly report: InstanceReport
  readonly state: InstanceState
  /** Those of its prefixes that the reader may not read. */
  readonly unreadable: readonly string[]
}

/** The instances at one revision. */
export interface InstanceSurvey {
  readonly revision: number
  readonly instances: readonly Instance[]
  readonly skipped: Reports['skipped']
}

/** A prefix that an instance follows, or with `exact` one key. */
export interface Scope {
  readonly prefix: string
  readonly exact: boolean
}

export interface Reports {
  /** What the reports name, by ID. */
  readonly scopes: ReadonlyMap<string, Scope>
  readonly found: readonly { key: string; report: InstanceReport; writtenAt: number }[]
  readonly skipped: readonly { key: string; problem: string }[]
}

/** Snapshots share the entries of unchanged keys. */
const parsedEntries = new WeakMap<ReportEntry, ParsedReport>()

export function readReports(entries: readonly ReportEntry[]): Reports {
  const found: Reports['found'][number][] = []
  const skipped: Reports['skipped'][number][] = []
  for (const entry of entries) {
    const parsed = parsedEntries.get(entry) ?? parseEntry(entry)
    parsedEntries.set(entry, parsed)
    const key = entry.key.toString()
    if (isRolloutKey(key)) continue
    if ('problem' in parsed) skipped.push({ key, problem: parsed.problem })
    else found.push({ key, report: parsed.report, writtenAt: entry.modRevision })
  }
  const scopes = found.flatMap(({ report }) => scopesOf(report))
  return { found, skipped, scopes: new Map(scopes.map((scope) => [idOf(scope), scope])) }
}

/** @throws if there are too many to follow */
export function checkScopeCount({ size }: Reports['scopes']): void {
  if (size <= maxPrefixes) return
  throw new Error(
    `the instances follow ${size} different prefixes, and the limit is ${maxPrefixes}; select fewer instances with a longer prefix`,
  )
}

function scopesOf({ prefixes, exact = false }: InstanceReport): Scope[] {
  return prefixes.map((prefix) => ({ prefix, exact }))
}

function idOf({ prefix, exact }: Scope): string {
  return `${exact ? 'key' : 'prefix'} ${prefix}`
}

function parseEntry({ value, isLeased }: ReportEntry): ParsedReport {
  const parsed = parseReport(value.toString())
  // An import or a mirror can leave a copy, which no instance would ever update.
  return 'report' in parsed && !isLeased ? { problem: 'not attached to a lease' } : parsed
}

interface Observed extends StoredPrefix {
  readonly unleased: PrefixMark
}

/** Judges successive snapshots. They must come from one history, so a reload needs a new one. */
export class Surveyor {
  #previous = new Map<string, Observed>()

  /** `settings` has the keys of each scope that may be read, by ID. */
  survey(
    revision: number,
    { found, skipped }: Reports,
    settings: ReadonlyMap<string, readonly SettingEntry[]>,
  ): InstanceSurvey {
    const observed = new Map<string, Observed>()
    for (const [id, entries] of settings) {
      const unleased = markOf(entries.filter(({ isLeased }) => !isLeased))
      const before = this.#previous.get(id)
      const settledAt =
        before && isSameMark(unleased, before.unleased) ? before.settledAt : revision
      observed.set(id, { mark: markOf(entries), unleased, settledAt })
    }
    const judged = found.map(({ key, report, writtenAt }) => {
      const stored = scopesOf(report).map((scope) => observed.get(idOf(scope)))
      const unreadable = report.prefixes.filter((_, at) => stored[at] === undefined)
      const state = judgeInstance(report, writtenAt, stored)
      return { instance: { key, report, state, unreadable }, writtenAt }
    })
    this.#previous = observed
    return { revision, instances: withoutPastFailures(judged), skipped }
  }
}

/**
 * An instance that has exited counts until the settings change, or until they work for an instance
 * that loaded them after the exit, which shows that they were not at fault.
 */
function withoutPastFailures(
  judged: readonly { readonly instance: Instance; readonly writtenAt: number }[],
): Instance[] {
  const worksSince = ({ prefixes }: InstanceReport, revision: number): boolean =>
    judged.some(
      ({ instance: { state, report } }) =>
        state === 'current' &&
        (report.running?.revision ?? 0) >= revision &&
        JSON.stringify(report.prefixes) === JSON.stringify(prefixes),
    )
  return judged
    .filter(
      ({ instance: { state, report }, writtenAt }) =>
        !report.exited || (state === 'rejecting' && !worksSince(report, writtenAt)),
    )
    .map(({ instance }) => instance)
}
