// The results name a rejection by the revision at which an instance read the settings, which may be
// long after their change.

import { hasCode } from '../../../base/errors/errors.js'
import {
  findChangeRevision,
  type InstancesStore,
  lastPutOf,
  type Rejected,
  rangeOfScope,
  scopesOf,
} from '../../../settings/index.js'

/** Names the change behind each rejection, if its revision is another. */
export async function changeNotesOf(
  store: InstancesStore,
  rejections: readonly Rejected[],
): Promise<string[]> {
  const notes = new Set<string>()
  // The reason of a rejection with a cause names it already.
  for (const rejected of rejections.filter(({ rejection }) => rejection.cause === undefined)) {
    const { revision } = rejected.rejection
    const changedAt = await dateChange(store, rejected)
    if (changedAt === revision) continue
    notes.add(`the rejection at revision ${revision} is of the change at revision ${changedAt}`)
  }
  return [...notes]
}

async function dateChange(store: InstancesStore, rejected: Rejected): Promise<number> {
  const { rejection: state, record, instances } = rejected
  const ranges = scopesOf(rejected).map(rangeOfScope)
  const found = await findChangeRevision(state, {
    ranges,
    isThorough: true,
    earlier: record?.stable.state ?? instances[0]?.report.running,
    read: (request) =>
      store.range(request).catch((error: unknown) => {
        if (!hasCode(error, 'permission-denied')) throw error
        return { count: state.marks[ranges.findIndex(({ key }) => key === request.key)]?.keys ?? 0 }
      }),
  })
  return found ?? lastPutOf(state)
}
