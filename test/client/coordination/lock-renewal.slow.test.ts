import { expect, test } from 'vitest'
import { ServedClient, take, ways } from '../client-fixture.js'

test.concurrent.each(ways)('a lock outlives its TTL (%s)', async (way) => {
  await using served = await ServedClient.create(way)
  const { client } = served
  const lock = await client.lock('kept', { ttlSeconds: 4 })
  const brief = client.watchKey('brief')
  await client.put('brief', 'x', { ttlSeconds: 5 })
  await take(brief, 2)
  expect(lock.lost.aborted).toBe(false)
  expect(await client.get(lock.key)).toBe('')
  await lock.release()
})
