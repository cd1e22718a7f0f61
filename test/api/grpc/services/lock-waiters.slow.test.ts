import { expect, test, vi } from 'vitest'
import { LockService } from '../../../../src/wire/generated/services.js'
import { LockRequest } from '../../../../src/wire/index.js'
import { testHost } from '../../../support/hosts.js'
import { RawClient } from '../../../support/raw-client.js'
import { bytes } from '../../../support/requests.js'
import { waitFor } from '../../../support/wait-for.js'
import { serveStore } from '../served-store.js'

const waiterCount = 10_000
const callsPerConnection = 1000
const releases = 1000
const name = bytes('jobs')
const queue = { key: bytes('jobs/'), rangeEnd: bytes('jobs0'), countOnly: true }

test('releasing a lock wakes one of 10,000 waiters', async () => {
  await using served = await serveStore({ host: testHost })
  const { store, endpoint } = served
  const untilQueued = (count: number) =>
    waitFor(
      `${count} keys are queued`,
      async () => (await store.range(queue)).count === count,
      120_000,
    )
  const clients = Array.from(
    { length: waiterCount / callsPerConnection },
    () => new RawClient(endpoint),
  )
  const owners: string[] = []
  let onOwner = (): void => {}
  const lock = async (client: RawClient, id: number): Promise<() => void> => {
    const { id: lease } = await store.leaseGrant({ id: BigInt(id), ttl: 6000 })
    const call = client.open(LockService.lock)
    call.send(LockRequest.create({ name, lease }))
    void call
      .until(() => call.received.length > 0, 600_000)
      .then(() => {
        const [response] = call.received
        if (response === undefined) return
        owners.push(response.key.toString())
        onOwner()
      })
    return () => call.cancel()
  }

  await lock(served.client, 1)
  await untilQueued(1)
  const cancels: (() => void)[] = []
  for (let id = 2; id <= waiterCount + 1; id++) {
    cancels.push(await lock(clients[id % clients.length] as RawClient, id))
  }
  await untilQueued(waiterCount + 1)
  expect(store.watchStatus()).toMatchObject({ streams: 1, watchers: 1 })

  const range = vi.spyOn(store, 'range')
  for (let released = 0; released < releases; released++) {
    const next = new Promise<void>((resolve) => {
      onOwner = resolve
    })
    await store.deleteRange({ key: bytes(owners[released] as string) })
    await next
    expect(owners).toHaveLength(released + 2)
  }
  // Each new owner reads its own key. Looking up a predecessor would scan the whole queue.
  const responses = await Promise.all(range.mock.results.map(({ value }) => value))
  range.mockRestore()
  expect(responses.map(({ count }) => count)).toEqual(Array(releases).fill(1))

  for (const cancel of cancels) cancel()
  await untilQueued(1)
  await waitFor('nobody waits', () => store.watchStatus().streams === 0)
  for (const client of clients) client.close()
}, 300_000)
