import { expect, test } from 'vitest'
import {
  AlarmAction,
  AlarmType,
  AlterTopicConfigRequest,
  AppendRequest,
  CreateTopicRequest,
  ListBrokersRequest,
  ReadRequest,
} from '../../../src/wire/index.js'
import { type RunningBroker, SimulatedBrokers } from './simulated-brokers.js'

test('reads and retention work after a restart under the NOSPACE alarm', async () => {
  const brokers = new SimulatedBrokers(1)
  const { clock } = brokers
  const start = async (ids: readonly bigint[]) => {
    for (const id of ids) brokers.start(id)
    await clock.until(() => brokers.running.length === ids.length)
    return brokers.running[0] as RunningBroker
  }
  const name = 'orders'
  const spec = { name, partitions: 1, replicationFactor: 3 }
  const records = [Buffer.from('old')]
  const before = await start(brokers.ids)
  const { topic } = await clock.complete(before.topics.create(CreateTopicRequest.create(spec), {}))
  await clock.complete(before.topics.append(AppendRequest.create({ topic: name, records }), {}))
  const alarm = { action: AlarmAction.ACTIVATE, alarm: AlarmType.NOSPACE, memberId: 1n }
  await clock.complete(before.store.alarm(alarm))

  // The partition's leader stays down, so its successor must be recorded.
  for (const id of brokers.ids) brokers.crash(id, false)
  const survivors = brokers.ids.filter((id) => id !== topic?.partitions[0]?.leaderId)
  expect(survivors).toHaveLength(2)
  const { topics } = await start(survivors)
  await clock.advance(20_000)
  const read = () =>
    clock.complete(topics.read(ReadRequest.create({ topic: name, earliest: true }), {}))
  expect(await read()).toMatchObject({ records })
  const listed = await clock.complete(topics.brokers.list(ListBrokersRequest.create(), {}))
  const online = listed.brokers.filter(({ isOnline }) => isOnline)
  expect(online.map(({ brokerId }) => brokerId)).toEqual(survivors)

  const config = [{ name: 'retention.ms', value: '1000' }]
  await clock.complete(topics.alterConfig(AlterTopicConfigRequest.create({ name, config }), {}))
  await clock.advance(12_000)
  expect(await read()).toMatchObject({ records: [], firstOffset: 1 })

  const other = CreateTopicRequest.create({ name: 'other', partitions: 1, replicationFactor: 1 })
  const noSpace = { code: 'no-space' }
  await expect(clock.complete(topics.create(other, {}))).rejects.toMatchObject(noSpace)
  expect(brokers.fatal).toEqual([])
})
