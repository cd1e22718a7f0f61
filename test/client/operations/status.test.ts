import { expect, test } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { systemClock } from '../../../src/base/time/clock.js'
import { clusterStatusOf } from '../../../src/client/operations/cluster-status.js'
import { readStatus } from '../../../src/client/operations/status.js'
import { describeArchive, summarizeArchive } from '../../../src/domain/problems/archive-summary.js'
import { ArchiveStatus, Member, StatusResponse } from '../../../src/wire/index.js'
import { ServedClient, ways } from '../client-fixture.js'

test.each(ways)('reports a healthy member (%s)', async (way) => {
  await using served = await ServedClient.create(way, { name: 'one' })
  const { client } = served
  const revision = await client.put('a', 'b')
  const { healthy, problems, members, archive } = await client.status()
  expect([healthy, problems, archive]).toEqual([true, [], undefined])
  expect(members).toMatchObject([
    { name: 'one', role: 'leader', leader: members[0]?.id, revision, alarms: [] },
  ])
  await expect(client.status({ signal: AbortSignal.abort() })).rejects.toMatchObject({
    name: 'MetastoreError',
  })
  await expect(client.status({ timeoutMs: 0 })).rejects.toThrow(TypeError)
})

test('a TLS client does not follow a plaintext URL that a member advertises', async () => {
  const header = { clusterId: 1n, memberId: 1n }
  const members = [
    Member.create({ id: 1n, name: 'a' }),
    Member.create({ id: 2n, name: 'b', clientUrls: ['http://b'] }),
  ]
  const contacted: string[] = []
  const at = (endpoint: string) => {
    contacted.push(endpoint)
    return { call: async () => ({ header, members, leader: 1n, errors: [] }), close: () => {} }
  }
  const rpc = { endpoints: ['https://a'], at } as never
  expect((await readStatus({ rpc, clock: systemClock })).problems).toEqual([
    'member b is unreachable: http://b does not use TLS, but this client does',
  ])
  expect(contacted).toEqual(['https://a'])
})

test.each([
  ['unimplemented', []],
  ['deadline-exceeded', ['member-unreachable']],
] as const)('a request for problems that fails with %s finds %j', async (code, expected) => {
  const header = { clusterId: 1n, memberId: 1n }
  const call = async ({ path }: { path: string }) => {
    if (path.endsWith('GetClusterStatus')) throw new MetastoreError(code)
    return { header, members: [Member.create({ id: 1n })], leader: 1n, errors: [] }
  }
  const rpc = { endpoints: ['http://a'], at: () => ({ call, close: () => {} }) } as never
  const { healthy, findings } = await readStatus({ rpc, clock: systemClock })
  expect([healthy, findings.map(({ id }) => id)]).toEqual([true, expected])
})

test('lists every reason why a cluster is unhealthy', () => {
  const report = (id: bigint, name: string, status?: Partial<StatusResponse>) => ({
    member: Member.create({ id, name }),
    ...(status ? { status: StatusResponse.create(status) } : { error: 'refused' }),
  })
  const errors = ['memberID:10 alarm:CORRUPT ']
  const { healthy, problems, members } = clusterStatusOf(1n, [
    report(10n, 'd'),
    report(1n, 'a', { leader: 1n, errors }),
    report(2n, 'b', { leader: 10n, errors }),
    report(3n, 'c', { isLearner: true, errors: ['etcdserver: no leader'] }),
  ])
  expect(healthy).toBe(false)
  expect(members.map(({ role }) => role)).toEqual(['leader', 'follower', 'learner', 'unreachable'])
  expect(members.map(({ alarms }) => alarms)).toEqual([[], [], [], ['CORRUPT']])
  expect(problems).toEqual([
    'member c has no leader',
    'member d is unreachable: refused',
    'members disagree on the leader: a, d',
    'alarm CORRUPT is active on member d',
  ])
})

test('failing members are listed in order', () => {
  const report = { ...ArchiveStatus.create({ failing: true }), hasLeader: true }
  const summary = summarizeArchive(['m1', 'm10', 'm2'].map((name) => ({ ...report, name })))
  expect(summary && describeArchive(summary)).toContain('failing on m1, m2 and m10')
})

test.each([
  ['up to date, revision 7, writer: b', { lagMs: 900 }, { writing: true, archivedRevision: 7 }],
  [
    '1 min 30 s behind, revision 5, no writer, failing on b, 3 failures, 1 gap',
    { lagMs: 90_000, archivedRevision: 5, failures: 1 },
    { lagMs: 80_000, failing: true, failures: 2, gaps: 1 },
  ],
  // The writer is cut off, and knows of no new changes.
  [
    '9 s behind, revision 5, no writer',
    { lagMs: 9000 },
    { writing: true, archivedRevision: 5, leader: 0n },
  ],
  ['no archived revision known, no writer', {}, {}],
])('continuous backup beside an older member: %s', async (expected, ...archives) => {
  const members = ['a', 'b', 'old'].map((name, at) =>
    Member.create({ id: BigInt(at), name, clientUrls: [`http://${name}`] }),
  )
  const at = (endpoint: string) => {
    const own = members.findIndex(({ clientUrls }) => clientUrls[0] === endpoint)
    const header = { clusterId: 1n, memberId: BigInt(own) }
    const call = async ({ path }: { path: string }) => {
      const archive = archives[own]
      if (!path.endsWith('GetClusterStatus')) {
        return { header, members, leader: 1n, errors: [], ...archive }
      }
      return { members: [{ ...header, archive: archive && ArchiveStatus.create(archive) }] }
    }
    return { call, close: () => {} }
  }
  const rpc = { endpoints: ['http://old'], at } as never
  const { archive } = await readStatus({ rpc, clock: systemClock })
  expect(archive && describeArchive(archive).join(', ')).toBe(expected)
})
