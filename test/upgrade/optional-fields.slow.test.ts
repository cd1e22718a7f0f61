// What 0.11.0 has added to rows and archive files that 0.10.0 also reads.

import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import {
  decodeRun,
  readCurrent,
  readLineage,
  timelineLineageKey,
} from '../../src/archive/format/index.js'
import { openTarget } from '../../src/archive/target/index.js'
import { placeIdOf, placeOf } from '../../src/extras/backup/place.js'
import { startDateMs } from '../sim/world/environment.js'
import { clusterFlags, configurationOf } from '../sim/world/machine.js'
import { createMetastore } from '../support/embedded-server.js'
import { engineNames } from '../support/member-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { unpackFixture } from './fixture.js'

function placesIn(archive: string) {
  return readdirSync(archive, { recursive: true, encoding: 'utf8' })
    .filter((key) => key.endsWith('/run') && !key.includes('-records-'))
    .map((key) => decodeRun(key, readFileSync(`${archive}/${key}`)).place)
}

test.each(engineNames)(
  'the %s engine has bootstrap record 3, and knows the removed machines',
  async (engine) => {
    await using folder = await temporaryFolder('upgrade')
    unpackFixture('member-rows-0.11.0', engine, folder.path)
    await using server = await createMetastore({ dataDirectory: folder.path, engine })
    expect(await server.client.get('key')).toBe('value')
    const { status, cluster } = server.replicatedStore
    expect(status.recorded.bootstrap?.compactsEarly).toBe('always')
    expect(cluster.members.listRemoved()).toEqual([
      { name: 'former', peerUrls: ['http://127.0.0.1:2'] },
    ])
  },
)

test('a member that 0.10.0 has removed is an unknown machine', async () => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture('4d2bd06', 'level', folder.path)
  await using server = await createMetastore({ dataDirectory: folder.path, engine: 'level' })
  const { status, cluster } = server.replicatedStore
  expect(status.recorded.bootstrap?.compactsEarly).not.toBe('always')
  expect(cluster.members.listRemoved()).toEqual([])
  expect(await cluster.members.hasNamelessRemoval()).toBe(true)
})

test.each(['open', 'declined'])('a recorded handover is still %s', async (handover) => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture('archive-fields-0.11.0', 'level', folder.path)
  const current = await readCurrent(await openTarget(`${folder.path}/${handover}`))
  expect(current).toMatchObject({ timeline: expect.any(String), handover })
})

// With another hash, a member would take its own runs for those of a copy.
test("a recorded run still has its member's place", async () => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture('archive-fields-0.11.0', 'level', folder.path)
  const place = placeOf(configurationOf(clusterFlags('a', ['a'])))
  expect(placesIn(`${folder.path}/open`)).toEqual([placeIdOf(place)])
})

test('a recorded lineage still dates its restore before its first writer', async () => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture('archive-fields-0.11.0', 'level', folder.path)
  const target = await openTarget(`${folder.path}/restored`)
  const { timeline } = await readCurrent(target)
  const { recoveredMs, startMs } = await readLineage(target, timelineLineageKey(timeline))
  expect(recoveredMs).toBeGreaterThan(startDateMs)
  expect(recoveredMs).toBeLessThanOrEqual(startMs)
})

test('an earlier archive has neither field', async () => {
  await using folder = await temporaryFolder('upgrade')
  unpackFixture('archived-records-1', 'level', folder.path)
  expect(new Set(placesIn(folder.path))).toEqual(new Set([undefined]))
  const current = await readCurrent(await openTarget(folder.path))
  expect([typeof current?.timeline, current?.handover]).toEqual(['string', undefined])
})
