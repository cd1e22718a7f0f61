import { expect, test } from 'vitest'
import { CancelSource } from '../../../../src/base/async/cancel-signal.js'
import { updateOffsets } from '../../../../src/topics/controller/metadata/consumer-keys.js'
import { put, setQuota, setSchema, startWithRules } from '../../../store/rules/rules-cluster.js'
import { unbound } from '../../../support/bound-store.js'
import { bytes, rejection } from '../../../support/requests.js'

const key = 'a/__consumers/t/x'
const offsetsAt = (offset: number) =>
  JSON.stringify({ topicId: 4, owner: 'o', offsets: { 0: offset } })

test("the server's update of offsets skips both limits of a quota, but its bytes count", async () => {
  await using started = await startWithRules(1)
  const { cluster, leader: store, wait } = started
  await wait(put(store, key, offsetsAt(9)))
  await wait(setQuota(store, 'a/', { bytes: 400, writesPerSecond: 1 }))
  expect(await rejection(wait(put(store, key, offsetsAt(2))))).toBe('prefix-quota-exceeded')
  const usedBefore = store.rules.quotas()[0]?.usedBytes ?? Number.NaN
  const startMs = cluster.clock.nowMs()
  const parts = { store: unbound(store), clock: cluster.clock }
  await wait(updateOffsets(parts, bytes(key), () => offsetsAt(2), new CancelSource()))
  expect(cluster.clock.nowMs() - startMs).toBeLessThan(100)
  expect(`${(await wait(store.range({ key: bytes(key) }))).kvs[0]?.value}`).toBe(offsetsAt(2))
  expect(store.rules.quotas()).toMatchObject([{ usedBytes: 2 * usedBefore }])
})

test('a setting that only resembles offsets is left alone, so its schema blocks nothing', async () => {
  await using started = await startWithRules(1)
  const { cluster, leader: store, wait } = started
  const ownerless = JSON.stringify({ topicId: 4, offsets: { 0: 9 } })
  await wait(put(store, key, ownerless))
  await wait(setSchema(store, 'a/', { required: ['__consumers'] }))
  const parts = { store: unbound(store), clock: cluster.clock }
  await wait(updateOffsets(parts, bytes(key), () => offsetsAt(2), new CancelSource()))
  expect(`${(await wait(store.range({ key: bytes(key) }))).kvs[0]?.value}`).toBe(ownerless)
})
