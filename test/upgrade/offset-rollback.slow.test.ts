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

test.each([
  ['0.8.0', undefined],
  ['0.9.0', expect.stringContaining('{"0":1}')],
])('a rollback of absent offsets replays as %s applied it', async (version, absent) => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture(`lost-offsets-${version}`, 'memory', folder.path)
  await using server = await createMetastore({ dataDirectory: folder.path, engine: 'memory' })
  const keys = ['size', ...['absent', 'stale', 'existing'].map((name) => `__consumers/t/${name}`)]
  expect(await Promise.all(keys.map((key) => server.client.get(`app/${key}`)))).toEqual([
    '10',
    absent,
    undefined,
    expect.stringContaining('{"0":7}'),
  ])
})
