import { join } from 'node:path'
import { Etcd3 } from 'etcd3'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { type Metastore, MetastoreCluster, TestClock } from '../../../src/index.js'
import { StartedProcess } from '../../support/started-process.js'
import { waitFor } from '../../support/wait-for.js'

let clock: TestClock
let cluster: MetastoreCluster
let client: Etcd3

beforeEach(async () => {
  clock = new TestClock()
  cluster = await MetastoreCluster.create(3, { clock, seed: { seeded: 'yes' } })
  client = new Etcd3({ hosts: [...cluster.endpoints] })
})

afterEach(async () => {
  client.close()
  await cluster.close()
})

function namesOf(members: readonly Metastore[]): string[] {
  return members.map(({ name }) => name)
}

async function others(member: Metastore): Promise<string[]> {
  return namesOf(cluster.members.filter((other) => other !== member))
}

/** Reads a value from the local state of a member. */
async function ownValue(name: string, key: string): Promise<string | undefined> {
  const { store } = cluster.member(name)
  const { kvs } = await store.range({ key: Buffer.from(key), serializable: true })
  return kvs[0]?.value.toString()
}

describe('a cluster', () => {
  test('starts with reachable members, a leader and the seed data', async () => {
    expect(namesOf(cluster.members)).toEqual(['a', 'b', 'c'])
    expect(cluster.members.flatMap(({ endpoints }) => endpoints)).toEqual(cluster.endpoints)
    expect(cluster.members).toContain(await cluster.leader())
    await client.put('key').value('value')
    for (const { client: own } of cluster.members) {
      expect([await own.get('seeded'), await own.get('key')]).toEqual(['yes', 'value'])
    }
  })

  test('survives a leader failure, and the restarted member keeps its data and catches up', async () => {
    await client.put('before').value('1')
    const leader = await cluster.leader()
    await cluster.kill(leader.name)
    const next = await cluster.leader()
    expect(next.name).not.toBe(leader.name)
    expect(() => cluster.member(leader.name)).toThrow(`member "${leader.name}" is not running`)
    await next.client.put('after', '2')
    await cluster.restart(leader.name)
    expect(cluster.member(leader.name).endpoints).toEqual(leader.endpoints)
    expect([await ownValue(leader.name, 'before'), await ownValue(leader.name, 'after')]).toEqual([
      '1',
      '2',
    ])
  })

  test('loses no data when all members are killed', async () => {
    await client.put('key').value('value')
    await cluster.kill('a', 'b', 'c')
    await cluster.restart('a')
    await cluster.restart('b')
    const leader = await cluster.leader()
    expect(await leader.client.get('key')).toBe('value')
    expect(namesOf(cluster.members)).toEqual(['a', 'b'])
  })

  test('keeps serving with an isolated leader, which catches up after healing', async () => {
    const leader = await cluster.leader()
    const majority = await others(leader)
    cluster.partition([leader.name], majority)
    const lost = leader.client.put('key', 'lost').catch((error: unknown) => error)
    await waitFor('another leader', async () => (await cluster.leader()) !== leader)
    await (await cluster.leader()).client.put('key', 'kept')
    expect(await ownValue(leader.name, 'key')).toBeUndefined()
    cluster.heal()
    await waitFor('the same value', async () => (await ownValue(leader.name, 'key')) === 'kept')
    await lost
  })

  test('reset heals the network, restarts all members and keeps only the seed data', async () => {
    await client.put('key').value('value')
    const leader = await cluster.leader()
    const [first = '', second = ''] = await others(leader)
    cluster.partition([first])
    await cluster.kill(second)
    await cluster.reset()
    expect(namesOf(cluster.members)).toEqual(['a', 'b', 'c'])
    for (const { client: own } of cluster.members) {
      expect([await own.get('seeded'), await own.get('key')]).toEqual(['yes', undefined])
    }
  })

  test('rejects unknown member names', () => {
    const message = 'unknown member "d"; members are a, b, c'
    expect(() => cluster.partition(['d'])).toThrow(message)
    expect(() => cluster.member('d')).toThrow(message)
  })
})

describe('the cluster clock', () => {
  test('expires leases on all members', async () => {
    const { store } = cluster.member('b')
    const { id } = await store.leaseGrant({ ttl: 60 })
    await store.put({ key: Buffer.from('leased'), lease: id })
    await clock.advance('59s')
    expect(await Promise.all(['a', 'b', 'c'].map((name) => ownValue(name, 'leased')))).toEqual([
      '',
      '',
      '',
    ])
    await clock.advance('1s')
    expect(await Promise.all(['a', 'b', 'c'].map((name) => ownValue(name, 'leased')))).toEqual([
      undefined,
      undefined,
      undefined,
    ])
  })

  test('does not extend leases after an election', async () => {
    const before = await cluster.leader()
    const { id } = await before.store.leaseGrant({ ttl: 60 })
    await before.store.put({ key: Buffer.from('leased'), lease: id })
    await cluster.kill(before.name)
    const { name } = await cluster.leader()
    await clock.advance('60s')
    expect(await ownValue(name, 'leased')).toBeUndefined()
  })

  test('advances members that can reach the leader while one is isolated', async () => {
    const leader = await cluster.leader()
    const [cutOff = '', reached = ''] = await others(leader)
    const { id } = await leader.store.leaseGrant({ ttl: 60 })
    await leader.store.put({ key: Buffer.from('leased'), lease: id })
    await waitFor('the key everywhere', async () => (await ownValue(cutOff, 'leased')) === '')
    cluster.partition([cutOff])
    await clock.advance('60s')
    expect([await ownValue(reached, 'leased'), await ownValue(cutOff, 'leased')]).toEqual([
      undefined,
      '',
    ])
  })
})

test('an unclosed cluster lets the process exit once pending requests finish', async () => {
  const program = join(import.meta.dirname, 'use-and-forget.js')
  const args = [program]
  const { code, output } = await StartedProcess.run({ command: process.execPath, args })
  expect({ code, output }).toEqual({ code: 0, output: 'value, then undefined\n' })
})

test.each([0, 2.5, 10])('a cluster size of %d is rejected', async (size) => {
  await expect(MetastoreCluster.create(size)).rejects.toThrow(
    `cluster size must be between 1 and 9, not ${size}`,
  )
})
