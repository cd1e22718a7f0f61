import { expect, test } from 'vitest'
import { clusterStatusOf } from '../../src/client/cluster-status.js'
import { Member, StatusResponse } from '../../src/wire/index.js'
import { ServedClient, ways } from './client-fixture.js'

test.each(ways)('reports a healthy member (%s)', async (way) => {
  await using served = await ServedClient.create(way, { name: 'one' })
  const { client } = served
  const revision = await client.put('a', 'b')
  const { healthy, problems, members } = await client.status()
  expect([healthy, problems]).toEqual([true, []])
  expect(members).toMatchObject([
    { name: 'one', role: 'leader', leader: members[0]?.id, revision, alarms: [] },
  ])
  await expect(client.status({ signal: AbortSignal.abort() })).rejects.toMatchObject({
    name: 'MetastoreError',
  })
  await expect(client.status({ timeoutMs: 0 })).rejects.toThrow(TypeError)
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
