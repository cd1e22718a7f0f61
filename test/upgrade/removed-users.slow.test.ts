import { expect, test } from 'vitest'
import { createMetastore } from '../support/embedded-server.js'
import { runLine } from '../support/run-command.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { unpackFixture } from './fixture.js'

test.each([
  ['removed-users', true],
  ['b60abb0', false],
])('the data of %s opens, and remembers a removed user: %s', async (fixture, wasRemoved) => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture(fixture, 'level', folder.path)
  await using server = await createMetastore({ dataDirectory: folder.path, engine: 'level' })
  expect(server.replicatedStore.auth.checkUserName('gone')).toMatchObject({ wasRemoved })
})

test('a restored snapshot remembers a removed user', async () => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture('removed-users', 'snapshot', folder.path)
  const dataDirectory = `${folder.path}/data`
  const restore = `snapshot restore ${folder.path}/saved.db --data-dir ${dataDirectory}`
  expect(await runLine(restore, {})).toMatchObject({ code: 0 })
  await using server = await createMetastore({ dataDirectory })
  expect(server.replicatedStore.auth.checkUserName('gone')).toMatchObject({ wasRemoved: true })
})
