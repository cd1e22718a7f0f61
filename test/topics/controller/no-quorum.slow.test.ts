import { expect, test } from 'vitest'
import { CreateTopicRequest, ListTopicsRequest } from '../../../src/wire/index.js'
import { SimulatedBrokers } from './simulated-brokers.js'

/** The maximum wait for leaders during topic creation, plus one final write. */
const limitMs = 45_000

test('an isolated leader responds in time and starts no uncommitted partitions', async () => {
  const brokers = new SimulatedBrokers(1)
  const { clock } = brokers
  for (const id of brokers.ids) brokers.start(id)
  const leaders = () =>
    brokers.running.filter(({ store }) => store.getRaftStatus().state === 'leader')
  await clock.until(() => brokers.running.length === 3 && leaders().length === 1)
  const outcomes = new Set<boolean>()
  for (let at = 0; at < 12; at++) {
    const [leader] = leaders()
    const name = `topic${at}`
    const request = CreateTopicRequest.create({ name, partitions: 1, replicationFactor: 3 })
    const running = leader?.groups?.list().length ?? 0
    const startMs = clock.nowMs()
    const creating = leader?.topics.create(request, {}).catch(() => undefined)
    await clock.advance(at)
    brokers.isolate(leader?.id ?? 0n)
    await clock.complete(Promise.resolve(creating))
    expect(clock.nowMs() - startMs).toBeLessThan(limitMs)
    const other = brokers.running.find(({ id }) => id !== leader?.id)
    const list = ListTopicsRequest.create({ linearizable: true })
    const { topics = [] } =
      (await clock.complete(Promise.resolve(other?.topics.catalog.list(list, {})))) ?? {}
    const isCommitted = topics.some((topic) => topic.name === name)
    outcomes.add(isCommitted)
    if (!isCommitted) expect(leader?.groups?.list().length ?? 0).toBe(running)
    brokers.heal()
    await clock.until(() => leaders().length === 1)
    await clock.advance(10_000)
  }
  expect(outcomes).toEqual(new Set([true, false]))
})
