import { expect, test } from 'vitest'
import { rivalProblem } from '../../../src/extras/backup/monitor/problems.js'

test.each([
  [0, 12, 13, 'at most 2 revisions of this cluster, .* at most 3 revisions of the backup'],
  [1e9 + 10, 1e9 + 11, 13, "this cluster's restore and at most 1 revision since, .* at most 3 "],
  [0, 2e12, 13, 'an unknown number of revisions of this cluster'],
  [0, 12, 2e12, 'an unknown number of revisions of the backup'],
])(
  'skipped revisions are no lost writes: restored at %i, at %i, backup at %i',
  (restoredRevision, revision, end, costs) => {
    const timeline = { id: 'other', end: { revision: end } }
    const rival = { timeline, sharedRevision: 10, restoredRevision, isUnused: false }
    expect(rivalProblem(rival, { location: '/backups', revision }).detail).toMatch(
      new RegExp(costs),
    )
  },
)
