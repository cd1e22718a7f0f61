import { expect, test } from 'vitest'
import { trustedFrom } from '../../../../src/extras/backup/restore/kept-history.js'

/** Revisions 2 to 20, each written at its number times 1000. */
const source = {
  compactedRevision: 3,
  async *revisionInfos() {
    yield Array.from({ length: 19 }, (_, at) => ({ revision: at + 2, timeMs: (at + 2) * 1000 }))
  },
}

test.for([
  ['an earlier state of the source', { revision: 10, timeMs: 10_000 }, 3],
  ['a later state of the source', { revision: 30, timeMs: 30_000 }, 3],
  ['a copy whose time is unknown', { revision: 10, timeMs: 0 }, 3],
  ['an empty cluster', { revision: 1, timeMs: 0, isUnrelated: true }, 3],
  ['a copy that wrote a revision at another time', { revision: 10, timeMs: 99_000 }, 12],
  [
    'a copy whose uncommitted write was overruled',
    { revision: 10, timeMs: 99_000, committed: { revision: 8, timeMs: 8000 } },
    3,
  ],
  [
    'a copy that seems overruled, but committed another write',
    { revision: 10, timeMs: 99_000, committed: { revision: 8, timeMs: 98_000 } },
    12,
  ],
  ['another cluster', { revision: 10, timeMs: 0, isUnrelated: true }, 12],
  ['another cluster that went further', { revision: 30, timeMs: 0, isUnrelated: true }, undefined],
])('the history that is kept beside %s', async ([, copy, first]) => {
  expect(await trustedFrom(source, 20, [{ isUnrelated: false, ...copy }])).toBe(first)
})
