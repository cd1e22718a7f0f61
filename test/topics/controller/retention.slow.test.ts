import { expect, test } from 'vitest'
import {
  AlterTopicConfigRequest,
  AppendRequest,
  CreateTopicRequest,
  ReadRequest,
  TopicConfig,
} from '../../../src/wire/index.js'
import { SimulatedBrokers } from './simulated-brokers.js'

test('records older than the retention period are removed', async () => {
  const brokers = new SimulatedBrokers(1)
  const { clock } = brokers
  for (const id of brokers.ids) brokers.start(id)
  await clock.until(() => brokers.running.length === 3)
  const [{ topics }] = brokers.running as [(typeof brokers.running)[0]]
  const create = CreateTopicRequest.create({ name: 'short', partitions: 1, replicationFactor: 3 })
  await clock.complete(topics.create(create, {}))
  const configure = async (name: string, value: string) => {
    const config = [TopicConfig.create({ name, value })]
    const request = AlterTopicConfigRequest.create({ name: 'short', config })
    return (await clock.complete(topics.alterConfig(request, {}))).topic?.config
  }
  const append = async (text: string) => {
    const request = AppendRequest.create({ topic: 'short', records: [Buffer.from(text)] })
    return (await clock.complete(topics.append(request, {}))).baseOffset
  }
  const read = async (earliest: boolean) => {
    const request = ReadRequest.create({ topic: 'short', earliest })
    return clock.complete(topics.read(request, {}))
  }
  await append('old')
  await clock.advance(120_000)
  expect((await read(false)).records.map(String)).toEqual(['old'])

  expect(await configure('retention.ms', '60000')).toEqual([
    { name: 'retention.ms', value: '60000' },
  ])
  await append('new')
  await clock.advance(20_000)
  await expect(read(false)).rejects.toThrow('the partition starts at offset 1')
  expect(await read(true)).toMatchObject({ records: [Buffer.from('new')], firstOffset: 1 })
  expect(await configure('retention.ms', '')).toEqual([])
  await clock.advance(120_000)
  expect((await read(true)).records.map(String)).toEqual(['new'])

  await expect(configure('retention.ms', '1.5')).rejects.toThrow('non-negative integer or -1')
  await expect(configure('retention', '1')).rejects.toThrow('expected retention.ms or')
})
