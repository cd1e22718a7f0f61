import { expect, test } from 'vitest'
import { TopicsService } from '../../../src/api/grpc/generated/services.js'
import { UnregisterBrokerRequest } from '../../../src/wire/index.js'
import { waitFor } from '../../support/wait-for.js'
import { TopicsCluster } from './topics-cluster.js'

async function seen(cluster: TopicsCluster, name: string, brokers: Record<string, boolean>) {
  await waitFor(`${name} sees ${JSON.stringify(brokers)}`, async () => {
    return JSON.stringify(await cluster.at(name).brokers()) === JSON.stringify(brokers)
  })
}

test('a running broker stays online across leader changes', async () => {
  await using cluster = await TopicsCluster.create()
  const { members } = cluster
  const leader = await members.leader()
  const [other] = members.members.filter((member) => member !== leader)
  if (other === undefined) throw new Error('there are three')
  expect(await cluster.at('a').brokers()).toEqual({})
  for (const member of members.members) await cluster.at(member.name).register()
  const all = await cluster.at(other.name).brokers({ linearizable: true })
  expect(Object.keys(all).sort()).toEqual(['a', 'b', 'c'])
  const names = Object.keys(all)
  await seen(cluster, other.name, Object.fromEntries(names.map((name) => [name, true])))

  await members.kill(leader.name)
  const left = Object.fromEntries(names.map((name) => [name, name !== leader.name]))
  await seen(cluster, other.name, left)
  await members.restart(leader.name)
  await seen(cluster, leader.name, Object.fromEntries(names.map((name) => [name, true])))
})

test('an unregistered broker is not listed', async () => {
  await using cluster = await TopicsCluster.create(1)
  const [member] = cluster.members.members
  if (member === undefined) throw new Error('there is one')
  await cluster.at(member.name).register()
  await seen(cluster, 'a', { a: true })
  await cluster.at('a').raw.call(TopicsService.unregisterBroker, UnregisterBrokerRequest.create())
  expect(await cluster.at('a').brokers()).toEqual({})
  const { leases } = await member.store.leaseLeases()
  expect(leases.length).toBeLessThan(2)
  await waitFor('its heartbeat has ended', async () => {
    return (await member.store.leaseLeases()).leases.length === 0
  })
})
