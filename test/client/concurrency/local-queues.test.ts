import { expect, test } from 'vitest'
import { type CancelSignal, CancelSource } from '../../../src/base/async/cancel-signal.js'
import { LocalQueues } from '../../../src/client/concurrency/index.js'
import { SortTarget } from '../../../src/wire/index.js'
import { openMemberStore } from '../../support/member-store.js'
import { bytes, rejection } from '../../support/requests.js'
import { grant, logIn, turnOnAuth } from '../../support/users.js'
import { waitFor } from '../../support/wait-for.js'

const name = bytes('jobs')
const queue = { key: bytes('jobs/'), rangeEnd: bytes('jobs0'), sortTarget: SortTarget.CREATE }

test('serves a queue in order when it exceeds the key cache', async () => {
  const store = await openMemberStore()
  const queues = new LocalQueues(store, 2)
  const keys = async () => (await store.range(queue)).kvs.map(({ key }) => key.toString())
  const order: string[] = []
  const untilCount = (count: number) =>
    waitFor(`${count} keys are queued`, async () => (await keys()).length === count)
  const work = async (lease: bigint, signal?: CancelSignal): Promise<void> => {
    const { own } = await queues.acquire({ name, lease, value: undefined }, { signal })
    order.push(own.key.toString())
    await store.deleteRange({ key: own.key })
  }

  for (let id = 1n; id <= 9n; id++) await store.leaseGrant({ id, ttl: 600 })
  const { own: first } = await queues.acquire({ name, lease: 1n, value: undefined })
  const canceled = new CancelSource()
  const waiting: Promise<void>[] = []
  for (let lease = 2n; lease <= 9n; lease++) {
    waiting.push(work(lease, lease === 8n ? canceled : undefined))
    await untilCount(Number(lease))
  }
  await waitFor('the queue is watched', () => store.watchStatus().watchers === 1)
  const ends = Promise.allSettled(waiting)
  await store.leaseRevoke({ id: 7n })
  canceled.abort(undefined)
  await untilCount(7)
  await store.deleteRange({ key: first.key })
  expect((await ends).map(({ status }) => status).join()).toBe(
    'fulfilled,fulfilled,fulfilled,fulfilled,fulfilled,rejected,rejected,fulfilled',
  )
  expect(order).toEqual(['jobs/2', 'jobs/3', 'jobs/4', 'jobs/5', 'jobs/6', 'jobs/9'])
  expect(store.watchStatus().streams).toBe(0)
  await store.close()
})

test('rejects a waiter without read permission on the queue', async () => {
  const store = await openMemberStore()
  try {
    const queues = new LocalQueues(store)
    for (const id of [1n, 2n]) await store.leaseGrant({ id, ttl: 600 })
    await turnOnAuth(store)
    await grant(store, 'a', 'jobs/2')
    await queues.acquire({ name, lease: 1n, value: undefined })
    const caller = await logIn(store, 'ann', 'hers')
    await store.put({ key: bytes('jobs/2') }, { caller })
    await store.deleteRange({ key: bytes('jobs/2') }, { caller })
    const waiting = queues.acquire({ name, lease: 2n, value: undefined }, { caller })
    expect(await rejection(waiting)).toBe('permission-denied')
    expect((await store.range(queue)).count).toBe(1)
  } finally {
    await store.close()
  }
})
