// Turns snapshots of the reports and the settings into a list of instances. It does no I/O.
// Also runs in the browser.

import { isRecordKey } from '../../domain/keys/client-keys.js'
import {
  type Fleet,
  failedKeyOf,
  hasSamePrefixes,
  isMember,
  isOvertaken,
  type StoredRecord,
  standingOf,
} from './fleets.js'
import {
  type InstanceReport,
  isSameMark,
  markOf,
  type ParsedReport,
  type PrefixMark,
  parseReport,
} from './instance-report.js'
import { type Instance, judgeInstance, type StoredPrefix } from './instance-state.js'
import { isRolloutKey } from './rollout-keys.js'
import { type ParsedRecord, parseRecord } from './rollout-record.js'

export type { Instance }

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

/** The instances at one revision. */
export interface InstanceSurvey {
  readonly revision: number
  readonly instances: readonly Instance[]
  /** The last reports of instances that have stopped, unless they are among `instances`. */
  readonly departed: readonly Instance[]
  /** Those that have a rollout state key. */
  readonly fleets: readonly Fleet[]
  readonly skipped: Reports['skipped']
}

/** A prefix that an instance follows, or with `exact` one key. */
export interface Scope {
  readonly prefix: string
  readonly exact: boolean
}

export interface Reports {
  /** What the reports and the records of trials name, by ID. */
  readonly scopes: ReadonlyMap<string, Scope>
  readonly found: readonly { key: string; report: InstanceReport; writtenAt: number }[]
  readonly records: readonly StoredRecord[]
  readonly skipped: readonly { key: string; problem: string }[]
}

/** Snapshots share the entries of unchanged keys. */
const parsedEntries = new WeakMap<ReportEntry, ParsedReport | ParsedRecord>()

export function readReports(entries: readonly ReportEntry[]): Reports {
  const found: Reports['found'][number][] = []
  const skipped: Reports['skipped'][number][] = []
  const records: StoredRecord[] = []
  for (const entry of entries) {
    const key = entry.key.toString()
    const writtenAt = entry.modRevision
    if (isRolloutKey(key) && !isRecordKey(key)) continue
    const parsed = parsedEntries.get(entry) ?? parseEntry(entry)
    parsedEntries.set(entry, parsed)
    if ('problem' in parsed) skipped.push({ key, problem: parsed.problem })
    else if ('report' in parsed) found.push({ key, report: parsed.report, writtenAt })
    else if (parsed.record) records.push({ key, record: parsed.record, writtenAt })
  }
  const tried = records.map(({ record }) => record).filter(({ trial }) => trial)
  const scopes = [...found.map(({ report }) => report), ...tried].flatMap(scopesOf)
  return { found, records, skipped, scopes: new Map(scopes.map((scope) => [idOf(scope), scope])) }
}

/** @throws if there are too many to follow */
export function checkScopeCount({ size }: Reports['scopes']): void {
  if (size <= maxPrefixes) return
  throw new Error(
    `the instances follow ${size} different prefixes, and the limit is ${maxPrefixes}; select fewer instances with a longer prefix`,
  )
}

/** The part of a report or a record that says which keys it is about. */
export type Followed = Pick<InstanceReport, 'prefixes' | 'exact'>

export function scopesOf({ prefixes, exact = false }: Followed): Scope[] {
  return prefixes.map((prefix) => ({ prefix, exact }))
}

function idOf({ prefix, exact }: Scope): string {
  return `${exact ? 'key' : 'prefix'} ${prefix}`
}

function parseEntry({
  key,
  value,
  modRevision,
  isLeased,
}: ReportEntry): ParsedReport | ParsedRecord {
  if (isRecordKey(key.toString())) return parseRecord(value.toString(), modRevision)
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
    { found, records, skipped }: Reports,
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
    const storedOf = (followed: Followed) =>
      scopesOf(followed).map((each) => observed.get(idOf(each)))
    const judged = found.map((each): Instance => {
      const { report, writtenAt } = each
      const stored = storedOf(report)
      const unreadable = report.prefixes.filter((_, at) => stored[at] === undefined)
      const state = judgeInstance(report, writtenAt, stored)
      const instance = { ...each, state, unreadable, stored }
      const { record } = records.find((fleet) => isMember(instance, fleet)) ?? {}
      return record && isOvertaken(instance, record) ? { ...instance, state: 'behind' } : instance
    })
    this.#previous = observed
    const present = withoutPastFailures(judged)
    const standings = records.map((each) => {
      const stored = storedOf(each.record)
      return { ...each, stored, standing: standingOf(each, present, stored) }
    })
    const failed = standings.filter(({ standing }) => standing === 'halted').map(failedKeyOf)
    const instances = present.map(
      (each): Instance => (failed.includes(each.key) ? { ...each, state: 'rejecting' } : each),
    )
    const fleets = standings.map((each) => ({
      ...each,
      members: instances.filter((instance) => isMember(instance, each)),
    }))
    const listed = new Set(present)
    const departed = judged.filter((each) => !listed.has(each))
    return { revision, instances, departed, fleets, skipped }
  }
}

/**
 * An instance that has exited counts until the settings change, or until they work for an instance
 * that loaded them after the exit, which shows that they were not at fault.
 */
function withoutPastFailures(judged: readonly Instance[]): Instance[] {
  const worksSince = (failed: Instance): boolean =>
    judged.some(
      ({ state, report }) =>
        state === 'current' &&
        (report.running?.revision ?? 0) >= failed.writtenAt &&
        hasSamePrefixes(report, failed.report),
    )
  return judged.filter(
    (each) => !each.report.exited || (each.state === 'rejecting' && !worksSince(each)),
  )
}
