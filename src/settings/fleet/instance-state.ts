// Compares an instance's report with the stored settings. Also runs in the browser.

import {
  type InstanceReport,
  isSameMark,
  type PrefixMark,
  type SettingsState,
} from './instance-report.js'

/** `unknown` means that the reader may read none of the instance's prefixes. */
export type InstanceState = 'current' | 'behind' | 'rejecting' | 'unknown'

export interface Instance {
  /** The key of its report. */
  readonly key: string
  readonly report: InstanceReport
  /** The revision at which that was stored. */
  readonly writtenAt: number
  readonly state: InstanceState
  /** Those of its prefixes that the reader may not read. */
  readonly unreadable: readonly string[]
  /** One per prefix, or undefined for one of those. */
  readonly stored: readonly (StoredPrefix | undefined)[]
}

/** One of an instance's prefixes, as it is stored now. */
export interface StoredPrefix {
  readonly mark: PrefixMark
  /** Only leased keys have changed since this revision, which is not before the reader's first read. */
  readonly settledAt: number
}

/**
 * Leased keys can change faster than instances report. So for them, it is enough that an instance
 * has reached the reader's first read.
 * @param writtenAt the revision at which the report was stored
 * @param stored one per prefix of the report, read at the same revision as the report, or
 * undefined for one that may not be read, about which the report is believed
 */
export function judgeInstance(
  { running, rejected }: InstanceReport,
  writtenAt: number,
  stored: readonly (StoredPrefix | undefined)[],
): InstanceState {
  const readable = stored.flatMap((each, at) => (each ? { ...each, at } : []))
  if (readable.length === 0) return 'unknown'
  // The rejection of an earlier state is about to be withdrawn or renewed.
  if (rejected && readable.every(({ mark, at }) => hasMark(rejected, at, mark))) return 'rejecting'
  return running && isUpToDate(running, writtenAt, stored) ? 'current' : 'behind'
}

/** Whether a state in a report or a record has the stored settings. See {@link judgeInstance}. */
export function isUpToDate(
  state: SettingsState,
  writtenAt: number,
  stored: readonly (StoredPrefix | undefined)[],
): boolean {
  // A revision that the cluster had not reached yet is from before a restore.
  const hasReached = (revision: number) => state.revision >= revision && state.revision < writtenAt
  return stored.every(
    (each, at) => each === undefined || hasMark(state, at, each.mark) || hasReached(each.settledAt),
  )
}

function hasMark({ marks }: SettingsState, index: number, mark: PrefixMark): boolean {
  return isSameMark(mark, marks[index])
}
