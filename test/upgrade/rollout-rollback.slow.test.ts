import { expect, test } from 'vitest'
import { createMetastore } from '../support/embedded-server.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { unpackFixture } from './fixture.js'

test.each([
  ['0.9.0', undefined],
  ['0.10.0', '{}'],
])('a rollback over a rollout state key replays as %s applied it', async (version, record) => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture(`rollout-rollback-${version}`, 'memory', folder.path)
  await using server = await createMetastore({ dataDirectory: folder.path, engine: 'memory' })
  expect(await server.client.get('app/size')).toBe('10')
  expect(await server.client.get('app/.rollout/0123456789abcdef/record')).toBe(record)
})
