import { expect, test } from 'vitest'
import { createMetastore } from '../support/embedded-server.js'
import { bytes } from '../support/requests.js'
import { restoreArchive } from '../support/restore-archive.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { unpackFixture } from './fixture.js'

test.each(['data', 'restored'])('the %s directory has the effects of its entries', async (name) => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture('charged-entries-1', 'memory', folder.path)
  const dataDirectory = `${folder.path}/${name}`
  if (name === 'restored') await restoreArchive(`${folder.path}/archive`, dataDirectory)
  const engine = name === 'data' ? 'memory' : 'level'
  await using server = await createMetastore({ dataDirectory, engine })
  const { kvs } = await server.store.range({ key: bytes('a'), rangeEnd: bytes('z') })
  expect(kvs.map(({ key, value, version }) => `${key}=${value} v${version}`)).toEqual([
    'data/a=good v3',
    'kept/0=kept v2',
    'last=1 v1',
    'taken=1 v1',
  ])
  expect(server.replicatedStore.rules.quotas()).toMatchObject([
    { bytes: 600, writesPerSecond: 100 },
  ])
})
