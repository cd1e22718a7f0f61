import { expect, test } from 'vitest'
import { reservedSpan } from '../../../../src/domain/keys/reserved-keys.js'
import type { BackupDatabase } from '../../../../src/topics/controller/index.js'
import { CreateTopicRequest, DeleteTopicRequest } from '../../../../src/wire/index.js'
import { SimulatedBrokers } from '../simulated-brokers.js'

test('the leader backs up topic metadata, and restarts after an error', async () => {
  const brokers = new SimulatedBrokers(1)
  const { clock } = brokers
  const copies = new Map<bigint, Map<string, string>>()
  let isBroken = false
  brokers.openBackup = async (id): Promise<BackupDatabase> => {
    const copy = new Map<string, string>()
    copies.set(id, copy)
    return {
      clear: async () => copy.clear(),
      write: async (changes) => {
        if (isBroken) throw new Error('the disk is broken')
        for (const { key, value } of changes) {
          if (value === undefined) copy.delete(`${key}`)
          else copy.set(`${key}`, `${value}`)
        }
      },
      close: async () => void copies.delete(id),
    }
  }
  for (const id of brokers.ids) brokers.start(id)
  const leaders = () =>
    brokers.running.filter(({ store }) => store.getRaftStatus().state === 'leader')
  const leader = () => {
    const [first] = leaders()
    if (first === undefined) throw new Error('nobody leads')
    return first
  }
  await clock.until(() => brokers.running.length === 3 && leaders().length === 1)
  const create = async (name: string) => {
    const request = CreateTopicRequest.create({ name, partitions: 2, replicationFactor: 3 })
    await clock.complete(leader().topics.create(request, {}))
  }
  const expectCopy = async () => {
    await clock.advance(20_000)
    const { start: key, end: rangeEnd } = reservedSpan
    const found = await clock.complete(leader().store.range({ key, rangeEnd }))
    const records = new Map(found.kvs.map((kv) => [`${kv.key}`, `${kv.value}`]))
    expect(copies).toEqual(new Map([[leader().id, records]]))
  }
  await create('one')
  await expectCopy()
  await create('two')
  await clock.complete(leader().topics.delete(DeleteTopicRequest.create({ name: 'one' }), {}))
  await expectCopy()

  isBroken = true
  await create('three')
  await clock.advance(20_000)
  expect(leader().counts.backupFailures).toBeGreaterThan(1)
  isBroken = false
  await expectCopy()

  const former = leader().id
  brokers.crash(former, false)
  copies.delete(former)
  await clock.until(() => leaders().length === 1)
  await expectCopy()
})
