import { describe, expect, test } from 'vitest'
import { peerUrlOf, SimulatedCluster } from '../simulated-cluster.js'
import { expectEqualData, put, read, replaced } from './requests.js'

const autoReplace = ['--auto-replace', '--auto-replace-after=5s']

async function add(cluster: SimulatedCluster, name: string, isLearner: boolean): Promise<void> {
  const request = { peerUrls: [peerUrlOf(name)], isLearner }
  await cluster.complete(cluster.store('a').cluster.addMember(request))
}

/** Starts the voters and a learner named `standby`. */
async function startWithStandby(names: readonly string[]): Promise<SimulatedCluster> {
  const cluster = await SimulatedCluster.start({ names })
  await add(cluster, 'standby', true)
  await cluster.start('standby')
  await cluster.converged()
  return cluster
}

/** Returns the member's ID, once the others have noticed that it is down. */
async function loseVolume(cluster: SimulatedCluster, name: string): Promise<bigint> {
  const id = cluster.idOf(name)
  cluster.wipeDisk(name)
  await cluster.advance(3000)
  return id
}

/** Leaves time for automatic promotions first. */
async function roles(cluster: SimulatedCluster): Promise<string[]> {
  await cluster.advance(3000)
  const members = await cluster.complete(cluster.store('a').members({ linearizable: true }))
  return members.map(({ name, isLearner }) => (isLearner ? `${name} (learner)` : name)).sort()
}

describe('a replaced learner stays a learner', () => {
  test.each([[['--replace=standby']], [autoReplace]])('twice in a row, with %j', async (flags) => {
    const cluster = await startWithStandby(['a'])
    for (let round = 0; round < 2; round++) {
      await loseVolume(cluster, 'standby')
      await cluster.start('standby', flags)
      expect(await roles(cluster)).toEqual(['a', 'standby (learner)'])
    }
    await cluster.stop('standby')
    await put(cluster, 'a', 'key', 'value')
  })

  test.each(['restarted', 'overtaken by a removal'])('if the replacement is %s', async (how) => {
    const cluster = await startWithStandby(['a'])
    const id = await loseVolume(cluster, 'standby')
    const service = cluster.store('a').cluster
    await cluster.complete(service.replaceMember('standby', [peerUrlOf('standby')]))
    if (how !== 'restarted') await cluster.complete(service.removeMember({ id }))
    await cluster.start('standby', ['--replace=standby'])
    expect(await roles(cluster)).toEqual(['a', 'standby (learner)'])
  })
})

describe('the learner limit does not block a repair', () => {
  test.each(['running', 'stopped', 'unreachable'])('beside a standby that is %s', async (state) => {
    const cluster = await startWithStandby(['a', 'b', 'c'])
    if (state === 'stopped') await cluster.stop('standby')
    if (state === 'unreachable') cluster.partition('standby')
    await loseVolume(cluster, 'c')
    await cluster.start('c', autoReplace)
    expect(await roles(cluster)).toEqual(['a', 'b', 'c', 'standby (learner)'])
  })

  test('of two voters and the standby at once', async () => {
    const cluster = await startWithStandby(['a', 'b', 'c', 'd', 'e'])
    const lost = ['d', 'e', 'standby']
    for (const name of lost) await loseVolume(cluster, name)
    for (const name of lost) cluster.launch(name, autoReplace)
    await expectEqualData(cluster)
    expect(await roles(cluster)).toEqual(['a', 'b', 'c', 'd', 'e', 'standby (learner)'])
  })

  test('with --max-learners=0', async () => {
    const cluster = await SimulatedCluster.start({ flags: ['--max-learners=0'] })
    const id = await loseVolume(cluster, 'c')
    await cluster.start('c', ['--replace=c'])
    await replaced(cluster, 'c', id)
  })
})

test.each(['voter', 'learner'])(
  'after --force-new-cluster, a member with --auto-replace rejoins once it is added as a %s',
  async (role) => {
    const cluster = await SimulatedCluster.start({ flags: autoReplace })
    await put(cluster, 'a', 'key', 'value')
    for (const name of ['b', 'c']) cluster.wipeDisk(name)
    cluster.kill('a')
    await cluster.start('a', ['--force-new-cluster'])
    for (const name of ['b', 'c']) {
      const advice = `metastore member add ${name} --peer-urls=${peerUrlOf(name)}`
      await expect(cluster.start(name)).rejects.toThrow(advice)
      await add(cluster, name, role === 'learner')
      await cluster.start(name)
      if (role === 'voter') continue
      expect(await roles(cluster)).toContain(`${name} (learner)`)
      await cluster.complete(cluster.store('a').cluster.promoteMember({ id: cluster.idOf(name) }))
    }
    expect(await roles(cluster)).toEqual(['a', 'b', 'c'])
    await cluster.stop('b')
    await cluster.start('b')
    await cluster.stop('a')
    expect(await read(cluster, 'b', 'key')).toBe('value')
  },
)
