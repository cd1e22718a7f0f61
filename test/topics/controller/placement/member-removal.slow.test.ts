import { expect, test } from 'vitest'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import { SimulatedTopic } from '../simulated-topic.js'

/** Stops the member as soon as the request returns, as an operator may. */
async function remove(topic: SimulatedTopic, id: bigint, via: bigint): Promise<void> {
  await topic.clock.complete(topic.at(via).store.cluster.removeMember({ id }))
  topic.crash(id, true)
}

async function replicasOf(topic: SimulatedTopic, via: bigint): Promise<bigint[] | undefined> {
  return (await topic.describe(via))?.partitions[0]?.replicas.map(({ brokerId }) => brokerId)
}

/** A topic with one record, whose moves wait while `disk.isSlow`. */
async function withSlowMoves(replicas: number) {
  const disk = { isSlow: true }
  const topic = await SimulatedTopic.withReplicas(replicas, (groups) => ({
    ...groups,
    changeReplicas: async (...args) => {
      if (disk.isSlow) throw new MetastoreError('request-timed-out')
      await groups.changeReplicas(...args)
    },
  }))
  await topic.append('one')
  return { topic, disk }
}

function rejection(text: string) {
  return { code: 'broker-in-use', message: expect.stringContaining(text) }
}

test.each([1, 2, 3].flatMap((replicas) => [1n, 2n, 3n].map((last) => ({ replicas, last }))))(
  'a topic with $replicas replicas survives shrinking to member $last',
  async ({ replicas, last }) => {
    const topic = await SimulatedTopic.start()
    await topic.create(replicas, 3)
    const written: string[] = []
    for (const id of topic.ids.filter((each) => each !== last)) {
      written.push(`before ${id}`)
      for (const partition of [0, 1, 2]) await topic.append(`before ${id}`, last, { partition })
      await remove(topic, id, last)
    }
    for (const partition of [0, 1, 2]) {
      expect(await topic.read(last, { partition })).toEqual(written)
      expect(await topic.append('after', last, { partition })).toBe(2)
    }
  },
)

test('concurrent removals do not each count on the other member', async () => {
  const topic = await SimulatedTopic.withReplicas(3)
  await topic.append('one')
  const removals = [1n, 2n].map(async (id) => {
    await topic.at(3n).store.cluster.removeMember({ id })
    topic.crash(id, true)
  })
  await topic.clock.complete(Promise.all(removals))
  expect(await topic.read(3n)).toEqual(['one'])
})

test('a removal is rejected while partitions move, and succeeds afterwards', async () => {
  const { topic, disk } = await withSlowMoves(1)
  for (const via of [2n, 3n])
    await expect(remove(topic, 1n, via)).rejects.toMatchObject(rejection('still moving'))
  disk.isSlow = false
  await remove(topic, 1n, 2n)
  expect(await topic.read(2n)).toEqual(['one'])
})

test('a member gets its replicas back if its removal is not retried', async () => {
  const { topic, disk } = await withSlowMoves(2)
  await remove(topic, 3n, 1n)
  await expect(remove(topic, 2n, 1n)).rejects.toMatchObject(rejection('still moving'))
  disk.isSlow = false
  await topic.clock.advance(10_000)
  expect(await replicasOf(topic, 1n)).toEqual([1n])
  await topic.clock.advance(120_000)
  expect(await replicasOf(topic, 1n)).toEqual([1n, 2n])
  expect(topic.status(2n)?.endOffset).toBe(1)
})

test('a dead member can be removed, but a copy that cannot move yet cannot', async () => {
  const topic = await SimulatedTopic.withReplicas(2)
  await topic.append('one')
  topic.at(1n).groups?.reportDamage(topic.groupId, { file: 'log', reason: 'a test' })
  topic.crash(2n, true)
  await topic.clock.advance(3_000)
  await remove(topic, 2n, 3n)
  expect(await replicasOf(topic, 3n)).toContain(1n)
  await expect(remove(topic, 1n, 3n)).rejects.toMatchObject(rejection('too few working replicas'))
  await topic.delete()
  await remove(topic, 1n, 3n)
})

test('a removal that would cost the quorum moves nothing', async () => {
  const topic = await SimulatedTopic.withReplicas(1)
  topic.crash(3n, true)
  await topic.clock.advance(10_000)
  await expect(remove(topic, 1n, 2n)).rejects.toMatchObject({ code: 'unhealthy-cluster' })
  expect([await replicasOf(topic, 2n), await topic.moves()]).toEqual([[1n], []])
})

test('voters become brokers when the only broker is removed', async () => {
  const topic = await SimulatedTopic.start()
  await topic.clock.complete(topic.at(1n).topics.brokers.register({ brokerId: 1n }))
  await topic.create(1)
  await topic.append('one')
  await remove(topic, 1n, 2n)
  expect(await topic.read(2n)).toEqual(['one'])
})
