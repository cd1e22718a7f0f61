import { expect, test } from 'vitest'
import { createMetastore } from '../support/embedded-server.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { unpackFixture } from './fixture.js'

test('a recorded rollback that skipped consumer offsets replays the same way', async () => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture('offset-rollback', 'memory', folder.path)
  await using server = await createMetastore({ dataDirectory: folder.path, engine: 'memory' })
  expect(await server.client.get('app/size')).toBe('10')
  expect(await server.client.get('app/__consumers/t/c')).toContain('{"0":7}')
})
