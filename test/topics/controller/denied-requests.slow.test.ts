import { readdirSync } from 'node:fs'
import { expect, test } from 'vitest'
import { TopicsService } from '../../../src/wire/generated/services.js'
import { createMetastore } from '../../support/embedded-server.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { FixtureClient, passwordOf } from '../../upgrade/fixture-client.js'

const orders = { name: 'orders', topic: 'orders', partitions: 1, replicationFactor: 1 }
const wait = { partitions: [{ topic: 'orders', topicId: 0, partition: 0, offset: 0 }] }

test('no denied request opens topic storage or writes metadata', async () => {
  await using folder = await temporaryFolder('denied-requests')
  const users = { root: { password: passwordOf('root') }, ann: { password: passwordOf('ann') } }
  await using server = await createMetastore({
    dataDirectory: folder.path,
    auth: { bcryptCost: 4, users },
  })
  using client = new FixtureClient(server.endpoints[0])
  const storage = () =>
    readdirSync(folder.path, { recursive: true }).filter((name) => /partitions|topics/.test(name))
  const expectNoEffect = async (statusOf) => {
    for (const [name, method] of Object.entries(TopicsService)) {
      const status = await client.statusOf(method, name === 'wait' ? wait : orders)
      expect([status, storage()], name).toEqual([statusOf(name), []])
    }
  }

  await expectNoEffect(() => 'INVALID_ARGUMENT')
  await client.logIn('ann')
  // Any user may list brokers, and Wait reports a forbidden topic as ready.
  await expectNoEffect((name) => (/^(listBrokers|wait)$/.test(name) ? 'OK' : 'PERMISSION_DENIED'))
  expect((await client.send(TopicsService.listBrokers)).header.revision).toBe(1)

  await client.logIn('root')
  expect(await client.statusOf(TopicsService.alterReplicas, orders)).toBe('NOT_FOUND')
  expect(storage()).toEqual([])
  await client.send(TopicsService.createTopic, orders)
  expect(storage()).not.toEqual([])
})
