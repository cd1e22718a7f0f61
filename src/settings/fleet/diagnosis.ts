// Gathers the evidence on a rejection, and says what to undo. It only reads. Reports and records
// are claims, so they are checked against the history. Also runs in the browser.

import { type ByteString, decodeUtf8, fromText } from '../../base/encoding/byte-string.js'
import { isRecordKey } from '../../domain/keys/client-keys.js'
import { blame, type Culprit, lastingChanges, revisionsOf } from './blame.js'
import { differsAt, hasSamePrefixes } from './fleets.js'
import {
  type InstanceReport,
  isSameState,
  parseReport,
  type SettingsState,
} from './instance-report.js'
import type { Rejected } from './rejections.js'
import {
  type PastEntry,
  type ReadPast,
  readChanges,
  type SettingChange,
  unknownValue,
} from './settings-changes.js'
import { scopesOf } from './survey.js'

/** How many earlier states of the report folder one search reads. */
const maxPastSurveys = 20
const maxCachedReads = 32

/** The keys that one revision has changed. */
export interface ChangeSummary {
  readonly revision: number
  readonly keys: readonly string[]
  /** The prefixes in which its keys cannot be read. The change may then be an earlier one. */
  readonly hidden: readonly string[]
}

export interface Diagnosis {
  /** An undo skips a `leased` key, a rollout `record` and a consumer's `offsets`. With `none`, the settings are stable. */
  readonly culprit: Culprit | { readonly kind: 'leased' | 'record' | 'offsets' | 'none' }
  /** Whether the culprit may be undone without asking anybody. */
  readonly isCertain: boolean
  /** A revision with the settings that worked. */
  readonly goodAt: number
  readonly suspects: readonly ChangeSummary[]
  /** The other changes that have not reached every instance. */
  readonly heldUp: readonly ChangeSummary[]
  /** Returns a rolling fleet to its stable values, if there are candidates in just one prefix. */
  readonly rollback?: { readonly prefix: string; readonly to: number } | undefined
}

/** A state whose marks may be unknown. */
type Point = Pick<SettingsState, 'revision'> & Partial<SettingsState>

interface Inquiry extends Rejected {
  readonly read: ReadPast
  readonly until: number
}

/** What is known about the states that worked and failed. */
interface Trials {
  readonly good: Point
  readonly failed: SettingsState
  readonly key?: string | undefined
  readonly cause?: number | undefined
  /** An instance has run with what another one rejects. */
  readonly isDisputed?: boolean
}

const unknown: Diagnosis = {
  culprit: { kind: 'unknown' },
  isCertain: false,
  goodAt: 0,
  suspects: [],
  heldUp: [],
}

/** @param until the revision of the survey */
export async function diagnose(
  rejected: Rejected,
  until: number,
  read: ReadPast,
): Promise<Diagnosis> {
  const { record, halt, rejection } = rejected
  const stable = record?.stable.state
  if (!halt && isSameState(rejection, stable)) return { ...unknown, culprit: { kind: 'none' } }
  const inquiry = { ...rejected, until, read: cached(read) }
  const trials: Trials | undefined = stable
    ? { good: stable, failed: rejection, key: rejection.key, cause: rejection.cause }
    : await reportedTrials(inquiry)
  if (trials === undefined) return unknown
  const { good, failed, cause } = trials
  const key = trials.key === undefined ? undefined : fromText(trials.key)
  const { changes, clientKeys } = await changesSince(inquiry, trials)
  const lasting = revisionsOf(lastingChanges(changes))
  const clientKey = clientKeys.find((each) => each.key === key || (halt && lasting.length === 0))
  if (clientKey && isRecordKey(clientKey.key)) return { ...unknown, culprit: { kind: 'record' } }
  if (clientKey) return { ...unknown, culprit: { kind: clientKey.isLeased ? 'leased' : 'offsets' } }
  if (stable && lasting.length === 0) return { ...unknown, culprit: { kind: 'none' } }
  if (cause !== undefined && changes.every(({ revision }) => revision < cause)) return unknown

  const emptied = rejected.prefixes.filter((_, at) => !halt && failed.marks[at]?.keys === 0)
  const { culprit, suspects } = blame({ changes, failedAt: failed.revision, key, cause, emptied })
  const oldest = runningStates(rejected.siblings.map(reportOf)).reduce<Point>(older, good)
  const pending = await changesSince(inquiry, { ...trials, good: oldest })
  const isSuspect = ({ revision }: ChangeSummary) => suspects.includes(revision)
  // A trial tries all revisions together.
  const isDisputed = stable ? lasting.length > 1 || !isConvicted(rejected) : trials.isDisputed
  const hasDoubt = isDisputed || good.marks === undefined || clientKeys.length > 0
  return {
    culprit,
    isCertain: culprit.kind === 'revision' && culprit.isSole && !hasDoubt,
    goodAt: good.revision,
    suspects: summariesOf(changes).filter(isSuspect),
    heldUp: summariesOf(lastingChanges(pending.changes)).filter((each) => !isSuspect(each)),
    rollback: stable && culprit.kind === 'candidates' ? rollbackOf(changes) : undefined,
  }
}

/** Whether a trial has failed conclusively, or the settings are invalid and no instance has tried them. */
function isConvicted({ halt, record, instances, siblings }: Rejected): boolean {
  if (halt !== undefined) return halt === 'failed'
  // The rejection of an instance that takes no part in trials can also be a failed start.
  const isInvalid = instances.some(({ report }) => report.member !== undefined)
  return isInvalid && !record?.trial && !siblings.some(({ state }) => state === 'current')
}

function rollbackOf(changes: readonly SettingChange[]): Diagnosis['rollback'] {
  const [first] = changes
  const isCovered = ({ prefix, before }: SettingChange) =>
    prefix === first?.prefix && before !== unknownValue
  return first && changes.every(isCovered)
    ? { prefix: first.prefix, to: first.revision - 1 }
    : undefined
}

/** Whether instances run with what failed first, so that this failure narrows nothing down. */
function outruns(running: readonly Point[], failed: Point, rejection: Point): boolean {
  return running.some(
    ({ revision }) => revision >= failed.revision && revision < rejection.revision,
  )
}

/** Without a record, earlier versions of the reports show what worked and what failed first. */
async function reportedTrials(inquiry: Inquiry): Promise<Trials | undefined> {
  const { rejection, instances, siblings } = inquiry
  const { key, cause } = rejection
  if (cause === undefined || cause < 2) return undefined
  if (key !== undefined && !scopesOf(inquiry).some((scope) => holds(scope, key))) return undefined
  const others = runningStates(siblings.filter(({ state }) => state !== 'current').map(reportOf))
  // An instance that is restarting, or has exited, runs with nothing, but the others show what worked.
  let good =
    newestBefore(rejection, runningStates(instances.map(reportOf))) ??
    newestBefore(rejection, others) ??
    (await goodBefore(inquiry, cause))
  let failed: SettingsState = rejection
  const { changes } = await changesSince(inquiry, { good, failed, key, cause })
  const worked = [...others]
  for (const revision of revisionsOf(changes).slice(1, maxPastSurveys + 1)) {
    const reports = await reportsAt(inquiry, revision - 1)
    const since = changes[0]?.revision ?? 0
    const failures = reports.flatMap(({ rejected }) => rejected ?? [])
    worked.push(...runningStates(reports))
    failed = failures.filter((each) => each.revision >= since).reduce(older, failed)
    if (failed !== rejection) break
  }
  good = newestBefore(failed, [good, ...worked]) ?? good
  if (outruns(others, failed, rejection)) return { good, failed: rejection, isDisputed: true }
  const isDisputed = siblings.some(({ state }) => state === 'current')
  return { good, failed, key, cause, isDisputed }
}

/** Follows the rejections back to a report of settings that worked. */
async function goodBefore(inquiry: Inquiry, cause: number): Promise<Point> {
  let revision = cause - 1
  for (let step = 0; step < maxPastSurveys; step++) {
    const reports = await reportsAt(inquiry, revision)
    const earliest = Math.min(...reports.map(({ rejected }) => rejected?.cause ?? Infinity))
    if (earliest < 2 || earliest > revision) {
      return newestBefore({ revision: revision + 1 }, runningStates(reports)) ?? { revision }
    }
    revision = earliest - 1
  }
  return { revision }
}

async function reportsAt(inquiry: Inquiry, revision: number): Promise<InstanceReport[]> {
  const entries = await inquiry.read({ prefix: inquiry.folder, exact: false }, revision)
  if (typeof entries === 'string') return []
  return entries.flatMap(({ value, isLeased }) => {
    const parsed = parseReport(textOf(value))
    return isLeased && 'report' in parsed && hasSamePrefixes(parsed.report, inquiry)
      ? parsed.report
      : []
  })
}

async function changesSince(
  inquiry: Inquiry,
  trials: Trials,
): Promise<{ changes: SettingChange[]; clientKeys: PastEntry[] }> {
  const { read, until } = inquiry
  const { revision: since, marks } = trials.good
  const histories = []
  for (const [at, scope] of scopesOf(inquiry).entries()) {
    const history = await readChanges(read, scope, { since, until, mark: marks?.[at] })
    histories.push(history ?? { changes: deniedChanges(inquiry, trials, at), clientKeys: [] })
  }
  return {
    changes: histories.flatMap(({ changes }) => changes).sort((a, b) => a.revision - b.revision),
    clientKeys: histories.flatMap(({ clientKeys }) => clientKeys),
  }
}

/** The marks show whether a prefix that may not be read has changed, and about when. */
function deniedChanges(
  { prefixes, exact = false, rejection }: Inquiry,
  { good, failed, key, cause }: Trials,
  index: number,
): SettingChange[] {
  const prefix = prefixes[index] ?? ''
  const denied = { prefix, before: unknownValue, after: undefined, isDenied: true } as const
  if (key !== undefined && cause !== undefined && holds({ prefix, exact }, key)) {
    return [{ ...denied, key: fromText(key), revision: cause }]
  }
  const steps: [Point, SettingsState][] = [
    [good, failed],
    [failed, rejection],
  ]
  return steps.flatMap(([{ revision: since, marks }, state]) => {
    const putAt = state.marks[index]?.modRevision ?? 0
    const hasChanged = marks ? differsAt(state, { revision: since, marks }, index) : putAt > since
    const revision = putAt > since ? putAt : state.revision
    return hasChanged ? { ...denied, key: undefined, revision } : []
  })
}

function summariesOf(changes: readonly SettingChange[]): ChangeSummary[] {
  return revisionsOf(changes).map((revision) => {
    const own = changes.filter((each) => each.revision === revision)
    const keys = own.flatMap(({ key }) => (key === undefined ? [] : textOf(key)))
    const hidden = own.flatMap(({ key, prefix }) => (key === undefined ? prefix : []))
    return { revision, keys: [...new Set(keys)], hidden }
  })
}

/** A state that is ahead of what fails is from before a restore. */
function newestBefore(limit: Point, states: readonly Point[]): Point | undefined {
  return states
    .filter(({ revision }) => revision < limit.revision)
    .sort((a, b) => b.revision - a.revision)[0]
}

function older<State extends Point>(a: State, b: State): State {
  return b.revision < a.revision ? b : a
}

function reportOf({ report }: { readonly report: InstanceReport }): InstanceReport {
  return report
}

function runningStates(reports: readonly InstanceReport[]): SettingsState[] {
  return reports.flatMap(({ running }) => running ?? [])
}

function holds({ prefix, exact }: { prefix: string; exact: boolean }, key: string): boolean {
  return exact ? key === prefix : key.startsWith(prefix)
}

/** The searches overlap, and a past revision never changes. */
function cached(read: ReadPast): ReadPast {
  const results = new Map<string, ReturnType<ReadPast>>()
  return (scope, revision) => {
    const id = JSON.stringify([scope, revision])
    const result = results.get(id) ?? read(scope, revision)
    if (results.size < maxCachedReads) results.set(id, result)
    return result
  }
}

function textOf(bytes: ByteString): string {
  return decodeUtf8(bytes) ?? bytes
}
