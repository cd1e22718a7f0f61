import { expect, test } from 'vitest'
import { claimKey } from '../../../../src/archive/format/files/claim.js'
import { currentKey } from '../../../../src/archive/format/files/current.js'
import { readCatalogue, timelineLineageKey } from '../../../../src/archive/format/index.js'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import { planRecords } from '../../../../src/extras/backup/restore/records-plan.js'
import { savedHistoriesOf } from '../../../../src/extras/backup/restore/restore-records.js'
import { id, SampleArchive } from '../sample-archive.js'

const denied = { code: 'backup-denied' }

/** The last base is ahead of the segments. */
async function sample() {
  const archive = new SampleArchive()
  await archive.run('a', [1, 2, 3])
  const [oldest, , newest] = [1, 2, 4].map((index) => archive.base('a', index).key)
  const deny = (key: string, times = Infinity) => {
    const get = archive.get.bind(archive)
    archive.get = async (name, options) => {
      if (name === key && times-- > 0) throw new MetastoreError('backup-denied')
      return get(name, options)
    }
  }
  const planPartition = async (lineage?: object) => {
    const catalogue = await readCatalogue(archive)
    const histories = savedHistoriesOf(catalogue, catalogue.timelines[0])
    return planRecords({ target: archive, histories, wanted: new Map([[1n, { lineage }]]) })
  }
  return { archive, oldest, newest, deny, planPartition }
}

test('a denied newest base fails only the restores that it could change', async () => {
  const { archive, newest, deny, planPartition } = await sample()
  deny(newest)
  await expect(archive.restore()).rejects.toMatchObject(denied)
  await expect(archive.restore(4)).rejects.toMatchObject(denied)
  await expect(planPartition()).rejects.toMatchObject(denied)
  expect(await archive.restore(3)).toBe('[2] 3')
})

test('a denied older base, as in cold storage, fails no restore of the latest state', async () => {
  const { archive, oldest, deny, planPartition } = await sample()
  deny(oldest)
  expect(await archive.restore()).toBe('[4]')
  expect((await planPartition()).failures).toEqual([])
})

test('a denied lineage fails the search for records that only an earlier timeline can have', async () => {
  const { archive, deny, planPartition } = await sample()
  const key = timelineLineageKey(id('1'))
  archive.files.set(key, Buffer.alloc(1))
  deny(key)
  expect((await planPartition()).failures).toEqual([])
  await expect(planPartition({})).rejects.toMatchObject(denied)
})

test('a denial is forgotten once the file has been read', async () => {
  const { archive, newest, deny } = await sample()
  deny(newest, 1)
  expect(await readCatalogue(archive)).toMatchObject({
    timelines: [{ unreadable: undefined }],
    problems: [],
  })
})

test.for([currentKey, claimKey])('a denied %s is neither damaged nor absent', async (key) => {
  const { archive, deny } = await sample()
  archive.files.set(key, Buffer.alloc(1))
  deny(key)
  await expect(readCatalogue(archive)).rejects.toMatchObject(denied)
})
