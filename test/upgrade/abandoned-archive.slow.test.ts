import { expect, test } from 'vitest'
import { findAbandonment, readCatalogue } from '../../src/archive/format/index.js'
import { openTarget } from '../../src/archive/target/index.js'
import { systemFileSystem } from '../../src/base/disk/file-system.js'
import { nextUrls, readUrls } from '../../src/extras/backup/backup-urls.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { unpackFixture } from './fixture.js'

const url = 's3://simulation/new'

test('the recorded mark applies, except in the archive that it names', async () => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture('abandoned-archive', 'level', folder.path)
  const target = await openTarget(`${folder.path}/archive`)
  const [timeline] = (await readCatalogue(target)).timelines
  expect(await findAbandonment(target, timeline)).toEqual({ url, isEncrypted: false })
  expect(await findAbandonment({ ...target, locate: () => url }, timeline)).toBeUndefined()
})

test('the recorded `backup-urls.json` has the earlier URL for 30 days, and only for its holder', async () => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture('abandoned-archive', 'level', folder.path)
  const urls = await readUrls(systemFileSystem, folder.path)
  const { holder, sinceMs } = urls
  const earlierAfter = (days: number, change = {}) =>
    nextUrls(urls, { holder: { ...holder, ...change }, url }, sinceMs + days * 86_400_000).earlier
  expect(earlierAfter(30)).toEqual([
    { url: 's3://simulation/archive', markedIndex: expect.any(Number) },
  ])
  expect(earlierAfter(31)).toEqual([])
  expect(earlierAfter(0, { dataDirectory: '/copy' })).toEqual([])
})
