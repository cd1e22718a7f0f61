import * as v from 'valibot'
import { expect } from 'vitest'
import { type Client, MetastoreError } from '../../src/client.js'
import { take } from '../client/client-fixture.js'
import { waitFor } from '../support/wait-for.js'

/** A scenario's view of the cluster. */
export interface LeaderKill {
  /** Unique to this run. The scenario's client has the namespace `${id}/`. */
  readonly id: string
  /** The same client without a namespace. */
  readonly root: Client
  /** Resolves with the leader's name once it is dead, usually before the election. */
  killLeader(): Promise<string>
  /** Resolves with the name of the next leader. */
  newLeader(): Promise<string>
  remainingTtl(lease: bigint): Promise<number>
  revokeLeaseOf(storedKey: string): Promise<void>
}

type Scenario = (client: Client, kill: LeaderKill) => Promise<void>
type Step = () => Promise<unknown>

const numbers = (count: number) => Array.from({ length: count }, (_, index) => index)

async function failOver(kill: LeaderKill): Promise<void> {
  await kill.killLeader()
  await kill.newLeader()
}

/**
 * Repeats the steps side by side, from before the kill until each has succeeded three times under
 * the new leader. Returns their total counts. A scenario calls this once, because it allows the kill.
 */
async function throughout(kill: LeaderKill, ...steps: Step[]) {
  await Promise.all(steps.map((step) => step()))
  const counts = { succeeded: steps.length, unknown: 0 }
  let hasNewLeader = false
  const failedOver = failOver(kill).then(() => {
    hasNewLeader = true
  })
  const repeat = (step: Step) => {
    let remaining = 3
    return waitFor('steps succeed under the new leader', async () => {
      try {
        await step()
        counts.succeeded++
        if (hasNewLeader) remaining--
      } catch (error) {
        if (!(error instanceof MetastoreError && error.status === 'Unavailable')) throw error
        counts.unknown++
      }
      return remaining === 0
    })
  }
  await Promise.all([failedOver, ...steps.map(repeat)])
  return counts
}

export const scenarios: Record<string, Scenario> = {
  async 'scan stays at one revision'(client, kill) {
    await client.transact((tx) => {
      for (const index of numbers(9)) tx.put(`users/${index}`, 'old')
    })
    const seen: string[] = []
    for await (const { key, value } of client.scan('users/', { pageSize: 2 })) {
      if (seen.push(`${key} ${value}`) > 1) continue
      await client.put('users/7', 'new')
      await client.delete('users/8')
      await kill.killLeader()
    }
    expect(seen).toEqual(numbers(9).map((index) => `users/${index} old`))
  },

  async 'range and reads at a revision see the same history'(client, kill) {
    await client.put('a', 'first')
    const revision = await client.put('b', 'first')
    await client.deletePrefix('')
    await kill.killLeader()
    expect(await client.get('a', { revision })).toBe('first')
    const page = await client.range('', { revision, limit: 1 })
    expect(page).toMatchObject({ entries: [{ key: 'a' }], revision, count: 2, more: true })
    expect(await client.list('')).toEqual([])
  },

  async 'transact is atomic and commits at most once'(client, kill) {
    let orders = 0
    const order = () => {
      const key = `orders/${orders++}`
      return client.transact(async (tx) => {
        const sold = Number((await tx.get('sold')) ?? 0)
        tx.put('sold', String(sold + 1))
        tx.put(key, 'placed')
      })
    }
    const { succeeded } = await throughout(kill, order, order)
    const { count, revision } = await client.range('orders/')
    expect(await client.get('sold', { revision })).toBe(String(count))
    expect(count).toBeGreaterThanOrEqual(succeeded)
    expect(count).toBeLessThanOrEqual(orders)
  },

  async 'a lease is renewed at the new leader'(client, kill) {
    await using lease = await client.lease({ ttlSeconds: 9 })
    await client.put('key', 'attached', { lease })
    await failOver(kill)
    let lowest = Number.POSITIVE_INFINITY
    await waitFor('the remaining TTL rises', async () => {
      const ttl = await kill.remainingTtl(lease.id)
      lowest = Math.min(lowest, ttl)
      return ttl > lowest
    })
    expect([lease.lost.aborted, await client.get('key')]).toEqual([false, 'attached'])
    await lease.revoke()
    expect(await client.get('key')).toBeUndefined()
  },

  async 'a registration stays, and returns after its lease is revoked'(client, kill) {
    await using registration = await client.register('web', 'first')
    const before = await client.getEntry('web')
    await failOver(kill)
    expect(await client.getEntry('web')).toEqual(before)
    await using changes = client.watchKey('web')
    await registration.update('second')
    await kill.revokeLeaseOf(`${kill.id}/web`)
    const values = (await take(changes, 3)).map(({ value }) => value)
    expect(values).toEqual(['second', undefined, 'second'])
    await registration.close()
    expect(await client.get('web')).toBeUndefined()
  },

  async 'an election keeps its leader and its queue'(client, kill) {
    const first = await client.elect('job', 'first')
    const second = client.elect('job', 'second')
    await waitFor('both campaign', async () => (await client.list('job/')).length === 2)
    await failOver(kill)
    expect([first.lost.aborted, await client.leader('job')]).toEqual([false, 'first'])
    await first.resign()
    await using _leadership = await second
    expect(await client.leader('job')).toBe('second')
  },

  async 'live applies whole revisions and catches up'(client, kill) {
    await using pair = await client.live('pair/')
    const seen: (string | undefined)[][] = []
    pair.on('change', () => seen.push([pair.get('pair/a'), pair.get('pair/b')]))
    let count = 0
    await throughout(kill, () =>
      client.transact((tx) => {
        count++
        for (const key of ['pair/a', 'pair/b']) tx.put(key, String(count))
      }),
    )
    await waitFor('it is current', () => pair.inSync && pair.get('pair/a') === String(count))
    expect(seen.at(-1)).toEqual([String(count), String(count)])
    expect(seen.filter(([a, b]) => a !== b)).toEqual([])
  },

  async 'a watch with a schema misses nothing and outlives a malformed value'(client, kill) {
    const errors: Error[] = []
    const ports = client.json(v.number())
    const onError = (error: Error) => errors.push(error)
    const changes = take(ports.watch('port', { previous: true, onError }), 3)
    await ports.put('port', 1)
    await client.put('port-bad', '"text"')
    await failOver(kill)
    await ports.put('port', 2)
    await client.put('port-worse', '{')
    await ports.put('port', 3)
    const steps = (await changes).map(({ previous, value }) => `${previous?.value} to ${value}`)
    expect(steps).toEqual(['undefined to 1', '1 to 2', '2 to 3'])
    expect(errors).toMatchObject([{ key: 'port-bad' }, { key: 'port-worse' }])
  },

  async 'a namespace keeps its prefix'(client, kill) {
    const inner = client.namespace('inner/')
    const changes = take(inner.watch(''), 2)
    await inner.put('before', '')
    await failOver(kill)
    await client.put('outside', '')
    await inner.put('after', '')
    expect((await changes).map(({ key }) => key)).toEqual(['before', 'after'])
    const stored = await kill.root.list(`${kill.id}/inner/`)
    expect(stored.map(({ key }) => key.split('/')[2])).toEqual(['after', 'before'])
  },

  async 'status reports the dead member and the new leader'(client, kill) {
    const before = await client.status()
    expect(before.healthy).toBe(true)
    const dead = await kill.killLeader()
    const elected = await kill.newLeader()
    const { healthy, members } = await client.status()
    const member = (name: string) => members.find((each) => each.name === name)
    expect([healthy, members.length, member(dead)?.role]).toEqual([false, 3, 'unreachable'])
    expect(member(elected)).toMatchObject({ role: 'leader', leader: member(elected)?.id })
  },

  async 'a producer and a consumer deliver each record once, in order per key'(client, kill) {
    const { topics } = client.json<number>()
    await topics.create(kill.id, { partitions: 3, replicas: 3 })
    const received: number[] = []
    const consumer = topics.consumer(kill.id, { name: 'reader', autoCommit: true })
    const reading = (async () => {
      for await (const { value } of consumer) received.push(value)
    })()
    await using producer = topics.producer(kill.id)
    let count = 0
    const send = () => {
      const value = count++
      return producer.send(value, { key: `key ${value % 10}` })
    }
    const { unknown } = await throughout(kill, () => Promise.all(numbers(10).map(send)))
    expect(unknown).toBe(0)
    await Promise.race([reading, waitFor('all are received', () => received.length >= count)])
    await consumer.close()
    const byKey = (values: number[]) => values.toSorted((a, b) => (a % 10) - (b % 10))
    expect(byKey(received)).toEqual(byKey(numbers(count)))

    await send()
    const resumed = await take(topics.consumer(kill.id, { name: 'reader', autoCommit: true }), 1)
    expect(resumed).toMatchObject([{ value: count - 1 }])
    expect(await topics.delete(kill.id)).toBe(true)
  },
}
