// Every change of a rollout record, and every decision that follows from one. It does no I/O.
// README.md has the rules. Also runs in the browser.

import type { SettingsState } from './instance-report.js'
import { isSameMark } from './instance-state.js'
import type { RolloutRecord, Verdict } from './rollout-record.js'

export function isSameState(a: SettingsState, b: SettingsState | undefined): boolean {
  return a.marks.every((mark, at) => isSameMark(mark, b?.marks[at]))
}

/** The rejection of this state, if it is the candidate. */
export function verdictOn({ candidate }: RolloutRecord, state: SettingsState): Verdict | undefined {
  return isSameState(state, candidate?.state) ? candidate?.verdict : undefined
}

/**
 * Lifts the rejection, so that one instance tries the candidate again. Returns the same record if
 * there is none. Write the result only if the key is unchanged.
 * @param revision the cluster's revision when the record was read
 */
export function retried(record: RolloutRecord, revision: number): RolloutRecord {
  const { candidate } = record
  if (candidate?.verdict === undefined) return record
  return { ...record, candidate: { state: candidate.state, attempts: [], liftedAt: revision } }
}
