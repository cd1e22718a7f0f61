import { describe, expect, test } from 'vitest'
import {
  ClusterService,
  HistoryService,
  MaintenanceService,
  TopicsService,
} from '../../src/wire/generated/services.js'
import { AlarmAction, AlarmType, RevisionKind } from '../../src/wire/index.js'
import { engineNames, startMember } from '../support/member-process.js'
import { bytes } from '../support/requests.js'
import { coreOnly } from '../support/scope.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { fixtureFlags, readExpected, unpackFixture } from './fixture.js'
import { FixtureClient } from './fixture-client.js'
import {
  type Contents,
  type Features,
  producerAppends,
  producerId,
  readContents,
  readRevisionInfo,
} from './fixture-contents.js'
import { formatFixtures, releases } from './releases.js'

describe.each([...releases.map(({ commit }) => commit), ...formatFixtures])(
  'fixture %s',
  (name) => {
    const isOlderRelease = releases.slice(0, -1).some(({ commit }) => commit === name)
    test.each(coreOnly && isOlderRelease ? (['level'] as const) : engineNames)(
      'its data opens, and survives writes and a crash (%s)',
      async (engine) => {
        const { features, revision, term, token, contents } = readExpected(name, engine)
        await using folder = await temporaryFolder('upgrade')
        unpackFixture(name, engine, folder.path)
        const start = () =>
          startMember({ engine, dataDirectory: folder.path, flags: fixtureFlags(features) })

        await using upgraded = await start()
        using client = new FixtureClient(upgraded.endpoint)
        if (token) expect(await client.acceptsToken(token.value)).toBe(token.accepted)
        expect(await readContents(client, features, revision)).toEqual(contents)
        const status = await client.send(MaintenanceService.status)
        expect(status.raftTerm).toBeGreaterThan(term)

        if (!features.revisionInfo) await expectUnknownRevisions(client, revision)

        const startedMs = Date.now()
        const written = await writeMore(client, features, contents)
        const newKey = { keys: [bytes('zz-new')] }
        const { infos } = await client.send(HistoryService.info, newKey)
        const author = features.auth ? 'root' : ''
        expect(infos).toMatchObject([{ author, address: '127.0.0.1', kind: RevisionKind.CLIENT }])
        expect(Math.abs(infos[0].timeMs - startedMs)).toBeLessThan(60_000)
        await upgraded.process.kill()

        await using restarted = await start()
        using next = new FixtureClient(restarted.endpoint)
        expect(await readContents(next, features, revision)).toEqual(written)
        expect((await next.send(HistoryService.info, newKey)).infos).toEqual(infos)
      },
    )
  },
)

async function expectUnknownRevisions(client: FixtureClient, revision: number): Promise<void> {
  const { revisions, compacted } = await readRevisionInfo(client, revision)
  const infos = [...revisions, ...compacted].map((info) => info.replace(/^[1-9]\d* /, ''))
  expect(revisions.length).toBeGreaterThan(10)
  expect(new Set(infos)).toEqual(new Set(['time=0 kind=0 author= address= reason=']))
}

/** Extends what the release stored, and returns the contents that should result. */
async function writeMore(
  client: FixtureClient,
  features: Features,
  contents: Contents,
): Promise<Contents> {
  const result = structuredClone(contents)
  if (features.alarms) {
    const { memberId } = (await client.send(ClusterService.memberList)).header
    const alarm = { action: AlarmAction.DEACTIVATE, memberId, alarm: AlarmType.NOSPACE }
    await client.send(MaintenanceService.alarm, alarm)
    result.alarms.active = []
  }

  const revision = await client.put('zz-new', 'value', 2n)
  result.keys.push(`zz-new=value create=${revision} mod=${revision} version=1 lease=2`)
  result.leases.find(({ id }) => id === '2').keys.push('zz-new')
  const updated = await client.put('a', 'third')
  result.keys = result.keys.map((key) =>
    key.replace(/^a=second (create=\d+) mod=\d+ version=3/, `a=third $1 mod=${updated} version=4`),
  )

  if (features.topics) {
    const records = [bytes('new')]
    const request = { topic: 'orders', producerId, sequence: producerAppends, records }
    await client.send(TopicsService.append, request)
    result.topics.topics[0].partitions[0].log.records.push('new')
  }
  return result
}
