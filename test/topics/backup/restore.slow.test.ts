import { rm } from 'node:fs/promises'
import { expect, onTestFinished, test } from 'vitest'
import { connectStore } from '../../../src/client/index.js'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import { TopicsService } from '../../../src/wire/generated/services.js'
import { DescribeQuorumRequest, ExportRecordsRequest } from '../../../src/wire/index.js'
import { createMetastore } from '../../support/embedded-server.js'
import { snapshotCommand } from '../../support/snapshot-command.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'
import { TopicsClient, TopicsCluster } from '../controller/topics-cluster.js'

/** Restores and starts a new cluster. Returns a client for its first member. */
async function restore(file: string, names: string, ...flags: string[]) {
  const ports = await freePorts(names.length)
  const members = [...names].map((name, at) => [name, `http://127.0.0.1:${ports[at]}`] as const)
  const dataOf = (name: string) => `${file}.${names}.${name}`
  for (const [name, url] of members) {
    const [code] = await snapshotCommand(
      'restore',
      file,
      '--name',
      name,
      '--data-dir',
      dataOf(name),
      ...flags,
      '--initial-advertise-peer-urls',
      url,
      '--initial-cluster',
      members.map((member) => member.join('=')).join(),
    )
    expect(code).toBe(0)
  }
  const options = {
    initialCluster: Object.fromEntries(members),
    heartbeatIntervalMs: 20,
    electionTimeoutMs: 200,
  }
  const start = (name: string) => createMetastore({ ...options, name, dataDirectory: dataOf(name) })
  const servers = await Promise.all([...names].map(start))
  const client = new TopicsClient(servers[0]?.endpoints[0] ?? '')
  const close = async () => {
    client.raw.close()
    await Promise.all(servers.map((server) => server.close()))
  }
  return { client, [Symbol.asyncDispose]: close }
}

test('records from every broker are restored into clusters of other sizes', async () => {
  await using folder = await temporaryFolder('records')
  const file = `${folder.path}/backup.db`
  const large = ['a', 'b', 'c'].map((letter) => letter.repeat(600_000))
  {
    await using cluster = await TopicsCluster.create()
    const client = cluster.at('a')
    await client.create('single', 3, 1)
    await client.create('triple', 1, 3)
    for (const partition of [0, 1, 2]) await client.append('single', partition, `p${partition}`)
    for (const record of large) await client.append('triple', 0, record)
    const flags = ['--endpoints', cluster.members.endpoints[1] ?? '']
    expect(await snapshotCommand('save', file, ...flags)).toEqual([
      0,
      expect.stringContaining('saved 6 records in 2 topics'),
    ])
  }
  for (const [names, bump, replicas] of [
    ['x', '0', 1],
    ['wxyb', '1000', 3],
  ] as const) {
    await using restored = await restore(file, names, '--bump-revision', bump)
    const { client } = restored
    for (const partition of [0, 1, 2]) {
      expect(await client.read('single', partition)).toEqual([`p${partition}`])
    }
    for (const [at, record] of large.entries()) {
      expect((await client.read('triple', 0, at))[0] === record).toBe(true)
    }
    expect(await client.append('triple', 0, 'next')).toBe(3)
    const request = DescribeQuorumRequest.create({ name: 'triple' })
    await waitFor('all replicas agree', async () => {
      const quorum = await client.raw.call(TopicsService.describeQuorum, request)
      return quorum.replicas.filter(({ endOffset }) => endOffset === 4).length === replicas
    })
    expect([...names]).toEqual(expect.arrayContaining(Object.keys(await client.brokers())))
  }
})

test('a member that is restored without records under its old ID has lost nothing', async () => {
  await using folder = await temporaryFolder('records')
  const [file, dataDirectory] = [`${folder.path}/backup.db`, `${folder.path}/data`]
  {
    await using server = await createMetastore({ dataDirectory })
    using client = new TopicsClient(server.endpoints[0] ?? '')
    await client.create('orders', 1, 1)
    await client.append('orders', 0, 'left out')
    await snapshotCommand(
      'save',
      file,
      `--endpoints=${server.endpoints}`,
      '--include-records=false',
    )
  }
  await rm(dataDirectory, { recursive: true })
  await snapshotCommand('restore', file, '--data-dir', dataDirectory)
  await using server = await createMetastore({ dataDirectory })
  using client = new TopicsClient(server.endpoints[0] ?? '')
  expect(await client.append('orders', 0, 'first')).toBe(0)
})

test('exporting records requires the root role', async () => {
  await using folder = await temporaryFolder('records')
  const users = { root: { password: 'secret' }, ann: { password: 'hers' } }
  await using server = await createMetastore({ auth: { users, bcryptCost: 4 } })
  const ann = connectStore(server.endpoints, { user: 'ann', password: 'hers' })
  const root = connectStore(server.endpoints, { user: 'root', password: 'secret' })
  onTestFinished(() => {
    for (const store of [ann, root]) store.close()
  })
  await root.call(TopicsService.createTopic, {
    name: 'orders',
    partitions: 1,
    replicationFactor: 1,
  })
  const request = ExportRecordsRequest.create({ topic: 'orders' })
  await expect(ann.call(TopicsService.exportRecords, request)).rejects.toThrow('permission denied')
  const flags = ['--endpoints', server.endpoints.join(), '--user', 'root:secret']
  expect(await snapshotCommand('save', `${folder.path}/backup.db`, ...flags)).toEqual([
    0,
    expect.stringContaining('saved 0 records in 1 topic'),
  ])
})
