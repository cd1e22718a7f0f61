import { expect, test } from 'vitest'
import { createMetastore } from '../support/embedded-server.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { unpackFixture } from './fixture.js'

test('data with skipped revisions opens', async () => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture('revision-gaps', 'level', folder.path)
  await using server = await createMetastore({ dataDirectory: folder.path, engine: 'level' })
  const read = (revision) => server.store.range({ key: Buffer.from('key'), revision })
  expect(await read(2)).toMatchObject({ header: { revision: 2e12 }, count: 1 })
  await expect(read(3)).rejects.toMatchObject({ code: 'compacted' })
})
