import { expect, test } from 'vitest'
import { partitionsDirectory } from './simulated-brokers.js'
import { SimulatedTopic } from './simulated-topic.js'

/** Three brokers, and the members that have reported damage. */
async function start() {
  const damaged = new Set<bigint>()
  const topic = await SimulatedTopic.start((groups, id) => {
    groups.onConditionChange(() => damaged.add(id))
    return groups
  })
  const restart = async () => {
    await topic.startAll()
    await topic.clock.until(() => topic.status(3n)?.endOffset === 1)
  }
  return { topic, damaged, restart }
}

test('a member that was down whenever a topic was created has lost nothing', async () => {
  const { topic, damaged, restart } = await start()
  await topic.clock.advance(1_000)
  topic.crash(3n, true)
  await topic.create(2)
  await topic.startAll()
  await topic.clock.advance(1_000)
  await topic.delete()
  topic.crash(3n, true)
  await topic.create(3)
  await topic.append('one')
  await restart()
  expect(damaged).toEqual(new Set())
})

test('a member that lost its partitions and their inventory is rebuilt', async () => {
  const { topic, damaged, restart } = await start()
  await topic.create(3)
  await topic.append('one')
  await topic.clock.advance(500)
  topic.crash(3n, true)
  topic.disk(3n).erase(partitionsDirectory)
  topic.disk(3n).erase(`${partitionsDirectory}.inventory`)
  await restart()
  expect(damaged).toEqual(new Set([3n]))
})
