// The results name a rejection by the revision at which an instance read the settings, which may be
// long after their change.

import { hasCode } from '../../../base/errors/errors.js'
import { findChangeRevision, lastPutOf } from '../../../client/config/change-revision.js'
import { type InstancesStore, rangeOfScope } from '../../../client/rollout/follow-instances.js'
import type { SettingsState } from '../../../client/rollout/state/instance-report.js'
import type { Rejected } from '../../../client/rollout/state/rejections.js'
import type { RolloutRecord } from '../../../client/rollout/state/rollout-record.js'
import { type Followed, scopesOf } from '../../../client/rollout/state/survey.js'

/** Names the change behind each rejection, and each lifted one, if its revision is another. */
export async function changeNotesOf(
  store: InstancesStore,
  rejections: readonly Rejected[],
  lifted: readonly RolloutRecord[],
): Promise<string[]> {
  const notes = new Set<string>()
  const note = ({ revision }: SettingsState, changedAt: number): void => {
    if (changedAt === revision) return
    notes.add(`the rejection at revision ${revision} is of the change at revision ${changedAt}`)
  }
  for (const record of lifted) {
    const state = record.trial?.version.state
    if (state) note(state, await dateChange(store, record, state, record.stable.state))
  }
  // The reason of a rejection with a cause names it already.
  for (const rejected of rejections.filter(({ rejection }) => rejection.cause === undefined)) {
    const { rejection, record, instances } = rejected
    const good = record?.stable.state ?? instances[0]?.report.running
    note(rejection, await dateChange(store, rejected, rejection, good))
  }
  return [...notes]
}

/**
 * Returns the revision of the change that led to a state of a report or a record.
 * @param good an earlier state, which may reveal a deletion that the history does not
 */
async function dateChange(
  store: InstancesStore,
  followed: Followed,
  state: SettingsState,
  good: SettingsState | undefined,
): Promise<number> {
  const ranges = scopesOf(followed).map(rangeOfScope)
  const found = await findChangeRevision(state, {
    ranges,
    isThorough: true,
    earlier: good,
    read: (request) =>
      store.range(request).catch((error: unknown) => {
        if (!hasCode(error, 'permission-denied')) throw error
        return { count: state.marks[ranges.findIndex(({ key }) => key === request.key)]?.keys ?? 0 }
      }),
  })
  return found ?? lastPutOf(state)
}
