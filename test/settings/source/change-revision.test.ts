import { expect, test } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { findChangeRevision } from '../../../src/settings/source/change-revision.js'

/** The last put is at 14, and the read at 1000. */
async function search({
  deletedAt = 0,
  compactedAt = 0,
  isThorough = false,
  failsAt = 0,
  addedAt = 0,
}) {
  let reads = 0
  const read = async ({ revision }) => {
    if (++reads === failsAt) throw new MetastoreError('permission-denied', 'denied')
    if (revision < compactedAt) throw new MetastoreError('compacted', 'compacted')
    return { count: revision >= addedAt && revision < deletedAt ? 3 : 2 }
  }
  const state = { revision: 1000, marks: [{ keys: 2, modRevision: 14 }] }
  const earlier = addedAt
    ? { revision: addedAt, marks: [{ keys: 3, modRevision: addedAt }] }
    : undefined
  const found = await findChangeRevision(state, { ranges: [{}], read, isThorough, earlier })
  return { found, reads }
}

test.each([
  ['a put', {}, 14, 1],
  ['a deletion', { deletedAt: 27 }, 27, 11],
  ['a deletion right after the put', { deletedAt: 15 }, 15, 11],
  ['a deletion at the read', { deletedAt: 1000 }, 1000, 11],
  ['nothing after a compaction', { deletedAt: 27, compactedAt: 20 }, undefined, 1],
  ['a deletion after a compaction', { deletedAt: 27, compactedAt: 20, isThorough: true }, 27, 11],
  ['no compacted deletion', { deletedAt: 27, compactedAt: 40, isThorough: true }, undefined, 11],
  ['the deletion of a later key', { addedAt: 20, deletedAt: 27 }, 27, 10],
  ['the read if that is compacted', { addedAt: 20, deletedAt: 27, compactedAt: 40 }, 1000, 10],
  ['nothing if a read fails', { deletedAt: 27, failsAt: 3 }, undefined, 3],
])('finds %s', async (_, history, revision, maxReads) => {
  const { found, reads } = await search(history)
  expect(found).toBe(revision)
  expect(reads).toBeLessThanOrEqual(maxReads)
})
