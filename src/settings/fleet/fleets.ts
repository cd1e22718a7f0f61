// What the rollout state adds to the reports. It does no I/O. Also runs in the browser.

import { type InstanceReport, isSameMark, type SettingsState } from './instance-report.js'
import { type Instance, isUpToDate, type StoredPrefix } from './instance-state.js'
import { isRunning, type RolloutRecord } from './rollout-record.js'

export interface StoredRecord {
  readonly key: string
  readonly record: RolloutRecord
  readonly writtenAt: number
}

/**
 * How a record relates to the stored settings, as far as the reader may read them.
 * - `stable`: they are the stable ones.
 * - `pending`: they have changed, and their trial has yet to begin. An earlier one may be running.
 * - `trial`: they are on trial, which may be paused.
 * - `halted`: their trial has halted.
 * - `idle`: no instance keeps the record up to date, so it neither delays nor fails a wait.
 */
export type Standing = 'stable' | 'pending' | 'trial' | 'halted' | 'idle'

export interface Fleet extends StoredRecord {
  readonly members: readonly Instance[]
  readonly standing: Standing
  /** One per prefix, or undefined for one that has not been read. */
  readonly stored: readonly (StoredPrefix | undefined)[]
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

/** Whether the record shows that an instance is behind, although its report does not. */
export function isOvertaken(
  {
    report: { prefixes, running, rejected, exited, member },
    writtenAt,
    state,
    unreadable,
  }: Instance,
  { stable, trial }: RolloutRecord,
): boolean {
  // An instance that takes no part in trials cannot know of a retry, so its earlier verdict stays.
  if (state === 'rejecting' && !member && trial && isRunning(trial) && writtenAt < trial.id)
    return true
  const newest = (trial?.version ?? stable).state
  // An instance that has exited cannot report that the settings have changed since its rejection.
  const seen = state === 'current' ? running : state === 'rejecting' && exited && rejected
  if (!seen || seen.revision >= newest.revision) return false
  // The record reveals a change that the reader cannot see.
  return prefixes.some((prefix, at) => unreadable.includes(prefix) && differsAt(newest, seen, at))
}

/** @param stored one per prefix of the record, or undefined for one that may not be read */
export function standingOf(
  fleet: StoredRecord,
  instances: readonly Instance[],
  stored: readonly (StoredPrefix | undefined)[],
): Standing {
  const { stable, trial } = fleet.record
  const isStored = (state: SettingsState): boolean => isUpToDate(state, fleet.writtenAt, stored)
  const isHalted = trial?.stage.name === 'halted' && isStored(trial.version.state)
  const folder = reportFolderOf(fleet.key)
  const live = instances.filter(
    ({ key, report }) => !report.exited && reportFolderOf(key) === folder,
  )
  const members = live.filter((each) => isMember(each, fleet))
  if (!members.some(({ report }) => report.member)) {
    // A record outlives its fleet when the service changes its prefixes, or no longer rolls.
    const isSuccessor = ({ report }: Instance): boolean =>
      report.prefixes.some((prefix) => fleet.record.prefixes.includes(prefix))
    const isReplaced = live.some(isSuccessor) && members.every(({ state }) => state === 'current')
    if (isHalted && !isReplaced) return 'halted'
    return !trial && stored.some(Boolean) && isStored(stable.state) ? 'stable' : 'idle'
  }
  if (trial === undefined) return isStored(stable.state) ? 'stable' : 'pending'
  if (isHalted) return 'halted'
  // Leased keys can begin one trial after another, and those do not count.
  const isSettled = stored.every((each, at) =>
    each
      ? stable.state.revision >= each.settledAt
      : !differsAt(stable.state, trial.version.state, at),
  )
  if (isSettled && stored.some(Boolean)) return 'stable'
  return isStored(trial.version.state) ? 'trial' : 'pending'
}

/** The key of the report of the instance that has failed in the trial, if the record names one. */
export function failedKeyOf({ key, record: { trial } }: StoredRecord): string | undefined {
  const name = trial && 'failure' in trial.stage ? trial.stage.failure.instance : undefined
  return name === undefined ? undefined : reportFolderOf(key) + name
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
    'only instances with the same --prefix list and the same --report prefix form a fleet'
  )
}

function countsOf(names: readonly string[]): Map<string, number> {
  const counts = new Map<string, number>()
  for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1)
  return counts
}
