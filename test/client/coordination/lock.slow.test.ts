import { Etcd3 } from 'etcd3'
import { describe, expect, test } from 'vitest'
import { type Client, connect } from '../../../src/index.js'
import { ServedClient, take, ways } from '../client-fixture.js'

async function keysOf(client: Client, name: string): Promise<string[]> {
  return (await client.list(`${name}/`)).map(({ key }) => key)
}

async function queueLength(client: Client, name: string, length: number): Promise<void> {
  await expect.poll(() => keysOf(client, name)).toHaveLength(length)
}

describe.each(ways)('a lock (%s)', (way) => {
  test('is exclusive, granted in order and released at the end of its block', async () => {
    await using served = await ServedClient.create(way)
    const { client } = served
    const order: string[] = []
    let holders = 0
    const work = async (name: string): Promise<void> => {
      await using lock = await client.lock('jobs')
      expect(++holders).toBe(1)
      expect(lock.lost.aborted).toBe(false)
      expect((await keysOf(client, 'jobs')).includes(lock.key)).toBe(true)
      order.push(name)
      holders--
    }
    const first = await client.lock('jobs')
    const others: Promise<void>[] = []
    for (const name of ['a', 'b', 'c', 'd']) {
      others.push(work(name))
      await queueLength(client, 'jobs', 1 + others.length)
    }
    expect(order).toEqual([])
    await first.release()
    await first.release()
    await Promise.all(others)
    expect(order).toEqual(['a', 'b', 'c', 'd'])
    expect(await keysOf(client, 'jobs')).toEqual([])
    expect((await served.server.store.leaseLeases()).leases).toEqual([])
    expect(served.server.store.watchStatus().watchers).toBe(0)
  })

  test('is lost with its lease or key', async () => {
    await using served = await ServedClient.create(way)
    const { client, server } = served
    const [kept, revoked, deleted] = await Promise.all(
      ['kept', 'revoked', 'deleted'].map((name) => client.lock(name)),
    )
    const lease = BigInt(`0x${revoked?.key.split('/')[1]}`)
    await server.store.leaseRevoke({ id: lease })
    await client.delete(deleted?.key ?? '')
    await expect.poll(() => revoked?.lost.aborted).toBe(true)
    await expect.poll(() => deleted?.lost.aborted).toBe(true)
    expect(deleted?.lost.reason).toMatchObject({ code: 'session-expired' })
    expect(kept?.lost.aborted).toBe(false)
    expect(await client.get(kept?.key ?? '')).toBe('')
    await Promise.all([kept?.release(), revoked?.release(), deleted?.release()])
    expect((await server.store.leaseLeases()).leases).toEqual([])
  })

  test('is never granted to a waiter whose lease expired', async () => {
    await using served = await ServedClient.create(way)
    const { client, server } = served
    const first = await client.lock('jobs')
    const outcome = client.lock('jobs').catch((error: unknown) => error)
    await queueLength(client, 'jobs', 2)
    const waiting = (await keysOf(client, 'jobs')).find((key) => key !== first.key)
    await server.store.leaseRevoke({ id: BigInt(`0x${waiting?.split('/')[1]}`) })
    await first.release()
    expect(await outcome).toMatchObject({ code: 'session-expired' })
  })

  test('leaves the queue when the wait is aborted', async () => {
    await using served = await ServedClient.create(way)
    const { client } = served
    await using first = await client.lock('jobs')
    const control = new AbortController()
    const waiting = client.lock('jobs', { signal: control.signal }).catch((error: unknown) => error)
    await queueLength(client, 'jobs', 2)
    control.abort(new Error('too late'))
    expect(await waiting).toMatchObject({
      code: 'context-canceled',
      message: 'gave up waiting for "jobs": too late',
    })
    expect(await keysOf(client, 'jobs')).toEqual([first.key])
  })
})

describe.each(ways)('an election (%s)', (way) => {
  test('has one leader at a time, visible to all', async () => {
    await using served = await ServedClient.create(way)
    const { client } = served
    expect(await client.leader('scheduler')).toBeUndefined()
    const heard = take(client.leaders('scheduler'), 4)
    const one = await client.elect('scheduler', 'one')
    await expect.poll(() => client.leader('scheduler')).toBe('one')
    const other = client.elect('scheduler', 'two')
    await queueLength(client, 'scheduler', 2)
    await expect.poll(() => served.server.store.watchStatus().watchers).toBe(3)
    await one.proclaim('one, busy')
    await one.proclaim('one, tired')
    await one.resign()
    await using two = await other
    expect(await client.leader('scheduler')).toBe('two')
    expect(await heard).toEqual(['one', 'one, busy', 'one, tired', 'two'])
    await expect(one.proclaim('again')).rejects.toMatchObject({ code: 'not-elected' })
    expect(two.lost.aborted).toBe(false)
  })

  test('interoperates with etcd3 candidates', async () => {
    await using served = await ServedClient.create(way)
    const { client, server } = served
    const etcd3 = new Etcd3({ hosts: [...server.endpoints] })
    const name = 'election/scheduler'
    const election = etcd3.election('scheduler')
    const first = election.campaign('etcd3, first')
    await first.wait()
    expect(await client.leader(name)).toBe('etcd3, first')
    const ours = client.elect(name, 'ours')
    await queueLength(client, name, 2)
    const last = election.campaign('etcd3, last')
    await queueLength(client, name, 3)
    await first.resign()
    const lead = await ours
    expect((await election.leader())?.toString()).toBe('ours')
    await lead.resign()
    await last.wait()
    expect(await client.leader(name)).toBe('etcd3, last')
    await last.resign()
    etcd3.close()
  })
})

test('embedded and network clients share locks', async () => {
  await using served = await ServedClient.create('embedded')
  await using remote = connect(served.server.endpoints)
  let holders = 0
  const work = async (client: Client): Promise<void> => {
    await using lock = await client.lock('jobs')
    expect(++holders).toBe(1)
    await client.put('last', lock.key)
    holders--
  }
  const clients = Array.from({ length: 20 }, (_, at) => (at % 2 === 0 ? remote : served.client))
  await Promise.all(clients.map(work))
  expect(await keysOf(remote, 'jobs')).toEqual([])
})
