import { expect, test } from 'vitest'
import { bytes } from '../../support/requests.js'
import { collect } from '../backup/memory-file.js'
import { idOf, StoreCluster } from '../store-cluster.js'

test('stalled readers keep their snapshots until others wait, and never hold up compaction', async () => {
  await using cluster = await StoreCluster.start({}, 1)
  const store = await cluster.leader()
  await cluster.wait(store.put({ key: bytes('k') }))
  const stalled = Array.from({ length: 16 }, () => store.snapshot()[Symbol.asyncIterator]())
  await cluster.wait(Promise.all(stalled.map((snapshot) => snapshot.next())))
  await cluster.wait(store.put({ key: bytes('k') }))
  await cluster.wait(store.compact({ revision: 3, physical: true }), 1000)
  await cluster.clock.advance(11_000)
  expect(await cluster.wait(collect(store.snapshot()), 5000)).not.toEqual([])
  const rest = stalled.map((snapshot) =>
    collect({ [Symbol.asyncIterator]: () => snapshot }).then(
      () => 'complete',
      (error) => error.code,
    ),
  )
  const outcomes = await cluster.wait(Promise.all(rest))
  expect(outcomes.filter((outcome) => outcome !== 'complete')).toEqual(['too-many-requests'])
})

test('a member that is cut off returns a snapshot only with allowStale, and catches up first once it can', async () => {
  await using cluster = await StoreCluster.start()
  const [leader, follower] = [await cluster.leader(), await cluster.follower()]
  const hasWrite = async (options = {}) => {
    const responses = await cluster.wait(collect(follower.snapshot(options)))
    return Buffer.concat(responses.map(({ blob }) => blob)).includes('the latest write')
  }
  cluster.network.isolate(idOf(follower))
  await cluster.wait(leader.put({ key: bytes('k'), value: bytes('the latest write') }))
  await expect(hasWrite()).rejects.toMatchObject({ code: 'request-timed-out' })
  expect(await hasWrite({ allowStale: true })).toBe(false)
  cluster.network.heal()
  expect(await hasWrite()).toBe(true)
})
