import { expect, test } from 'vitest'
import { findSharedRevision, readCatalogue } from '../../../../src/archive/format/index.js'
import { hourMs, position, SampleArchive } from '../sample-archive.js'

/** The index of the last entry that a cluster had applied at each hour. */
const clusters = {
  'stopped after entry 6': [(hour) => Math.min(hour, 6), 6],
  'wrote its own revisions sooner after entry 4': [(hour) => (hour > 4 ? 20 : hour), 4],
  'has compacted all before entry 7': [(hour) => (hour < 7 ? 0 : Math.min(hour, 8)), 8],
}

test.each(Object.keys(clusters))('finds what is shared with a cluster that %s', async (name) => {
  const [indexAt, shared] = clusters[name]
  const archive = new SampleArchive()
  archive.base('a', 2)
  await archive.run('a', [2, 3, 4, 5, 6, 7, 8, 9])
  const [timeline] = (await readCatalogue(archive)).timelines
  const revisionAt = async (timeMs: number) => {
    const index = indexAt(timeMs / hourMs)
    return index && position(Math.floor(index)).revision
  }
  expect(await findSharedRevision(archive, timeline, revisionAt)).toBe(position(shared).revision)
})
