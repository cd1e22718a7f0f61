// What rollout records add to the reports. It does no I/O. Also runs in the browser.

import type { InstanceReport, SettingsState } from './instance-report.js'
import {
  type Instance,
  type InstanceState,
  isSameMark,
  type StoredPrefix,
} from './instance-state.js'
import { verdictOn } from './rollout-machine.js'
import type { RolloutRecord } from './rollout-record.js'

export interface StoredRecord {
  readonly key: string
  readonly record: RolloutRecord
  readonly writtenAt: number
}

/**
 * `blocked` means that the stored settings are rejected. `rewritten` means that keys were written
 * after a rejection, which still holds if their values are the same.
 */
export type Standing = 'open' | 'blocked' | 'rewritten'

export interface Fleet extends StoredRecord {
  readonly members: readonly Instance[]
  readonly standing: Standing
}

interface Reported {
  readonly key: string
  readonly report: InstanceReport
}

/** The report prefix of a report or a record. */
export function reportFolderOf(key: string): string {
  return key.replace(/(\.rollout\/[\da-f]{16}\/)?[^/]*$/, '')
}

export function isMember({ key, report }: Reported, stored: StoredRecord): boolean {
  return (
    hasSamePrefixes(report, stored.record) && reportFolderOf(key) === reportFolderOf(stored.key)
  )
}

export function hasSamePrefixes(
  { prefixes: a }: Pick<InstanceReport, 'prefixes'>,
  { prefixes: b }: Pick<InstanceReport, 'prefixes'>,
): boolean {
  return a.length === b.length && a.every((prefix, at) => prefix === b[at])
}

/** Corrects the state that follows from an instance's report alone. */
export function judgeMember(
  { report: { prefixes, running, rejected, exited }, state, unreadable }: Instance,
  writtenAt: number,
  { candidate }: RolloutRecord,
): InstanceState {
  if (candidate === undefined) return state
  const { liftedAt = 0, verdict, readyMs } = candidate
  // An instance that is returning to its last good values learns of the lift only afterward, and a
  // new failure would be in the record.
  const isUntried = liftedAt > 0 && verdict === undefined && readyMs === undefined && !exited
  const isLifted =
    (isUntried || writtenAt <= liftedAt) &&
    (rejected?.cause ?? rejected?.revision ?? 0) <= candidate.state.revision
  if (state === 'rejecting' && isLifted) return 'behind'
  // An instance that has exited cannot report that the settings have changed since its rejection.
  const seen = state === 'current' ? running : rejected
  const isComparable = state === 'current' || (state === 'rejecting' && exited)
  if (!isComparable || (seen?.revision ?? 0) >= candidate.state.revision) return state
  // The candidate reveals a change that the reader cannot see.
  const lacksChange = prefixes.some(
    (prefix, at) => unreadable.includes(prefix) && differsAt(candidate.state, seen, at),
  )
  return lacksChange ? 'behind' : state
}

/** @param stored one per prefix of the record, or undefined for one that may not be read */
export function standingOf(
  fleet: StoredRecord,
  instances: readonly Instance[],
  stored: readonly (StoredPrefix | undefined)[],
): Standing {
  const { record } = fleet
  const { candidate } = record
  if (candidate?.verdict === undefined || stored.every((each) => each === undefined)) return 'open'
  const members = instances.filter((instance) => isMember(instance, fleet))
  if (members.length === 0 && instances.some((each) => replaces(each, fleet))) return 'open'
  // A failed start is disproved once every instance is ready, but a late crash is not.
  const isReady = members.length > 0 && members.every(({ state }) => state === 'current')
  if (isReady && candidate.verdict.kind !== 'crashed') return 'open'
  // For a prefix that may not be read, the newest report is believed.
  const newest = members
    .flatMap(({ report }) => [report.running ?? [], report.rejected ?? []].flat())
    .reduce((a, b) => (b.revision > a.revision ? b : a), candidate.state)
  if (stored.some((each, at) => !each && differsAt(newest, candidate.state, at))) return 'open'
  const marks = candidate.state.marks.map((mark, at) => stored[at]?.mark ?? mark)
  return verdictOn(record, { ...newest, marks }) ? 'blocked' : 'rewritten'
}

/** A record outlives its fleet when a new version of the service follows other prefixes. */
function replaces({ key, report, state }: Instance, fleet: StoredRecord): boolean {
  return (
    state === 'current' &&
    reportFolderOf(key) === reportFolderOf(fleet.key) &&
    report.prefixes.some((prefix) => fleet.record.prefixes.includes(prefix))
  )
}

export function differsAt(a: SettingsState, b: SettingsState | undefined, index: number): boolean {
  const mark = a.marks[index]
  return mark !== undefined && !isSameMark(mark, b?.marks[index])
}

/**
 * Returns the instances that restart at once for a change to a prefix that they share, because
 * each is alone in its fleet.
 */
export function loneInstances<Each extends Reported>(instances: readonly Each[]): Each[] {
  const fleetOf = ({ key, report }: Reported) =>
    JSON.stringify([reportFolderOf(key), report.prefixes])
  const live = instances.filter(({ report }) => !report.exited)
  const sizes = countsOf(live.map(fleetOf))
  const lone = live.filter((each) => sizes.get(fleetOf(each)) === 1)
  const followers = countsOf(lone.flatMap(({ report }) => [...new Set(report.prefixes)]))
  return lone.filter(({ report }) => report.prefixes.some((each) => followers.get(each) !== 1))
}

/** Explains a result of {@link loneInstances}. */
export function loneWarning(count: number): string {
  return (
    `${count} instances share a prefix, but each is in a fleet of its own, so they all restart at once; ` +
    'only instances with the same --prefix list and the same --report prefix take turns'
  )
}

function countsOf(names: readonly string[]): Map<string, number> {
  const counts = new Map<string, number>()
  for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1)
  return counts
}
