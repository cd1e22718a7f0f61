import { writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { freePort } from '../../../src/embed/testing/free-ports.js'
import { connect, MetastoreCluster } from '../../../src/index.js'
import { createMetastore } from '../../support/embedded-server.js'
import { snapshotCommand } from '../../support/snapshot-command.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'

test('live follows a restore that keeps the cluster ID and has passed the old revision', async () => {
  await using folder = await temporaryFolder('live')
  const [file, dataDirectory] = [`${folder.path}/snapshot.db`, `${folder.path}/data`]
  const port = await freePort()
  await using original = await createMetastore({ port })
  await using client = connect(original.endpoints)
  await client.put('kept', '1')
  const pieces = []
  for await (const { blob } of original.store.snapshot()) pieces.push(blob)
  await writeFile(file, Buffer.concat(pieces))
  await client.put('changed', 'before')
  await client.put('lost', '1')
  await using map = await client.live('')
  const changes = []
  map.on('change', (batch) => changes.push(batch.map(({ key, value }) => `${key}=${value}`)))
  const { clusterId } = (await original.store.range({ key: Buffer.from('kept') })).header

  await original.close()
  await waitFor('the disconnect', () => !map.inSync)
  await snapshotCommand('restore', file, '--data-dir', dataDirectory, '--bump-revision', '0')
  {
    await using hidden = await createMetastore({ dataDirectory })
    expect(await hidden.client.put('changed', 'after')).toBe(map.getEntry('changed').revision)
    for (const value of ['1', '2']) await hidden.client.put('new', value)
  }
  await using restored = await createMetastore({ port, dataDirectory })
  const { header } = await restored.store.range({ key: Buffer.from('kept') })
  expect(header.clusterId).toBe(clusterId)
  await waitFor('the reload', () => map.inSync)
  expect(changes).toEqual([['changed=after', 'new=2', 'lost=undefined']])
  await client.put('next', '1')
  await waitFor('the next change', () => map.has('next'))
})

test('live notices a partitioned member, and catches up', async () => {
  await using cluster = await MetastoreCluster.create(3)
  const leader = await cluster.leader()
  const follower = cluster.members.find((member) => member !== leader)
  await using client = connect([...follower.endpoints, ...leader.endpoints])
  await using remote = await client.live('')
  await using embedded = await follower.client.live('')
  const others = cluster.members.filter((member) => member !== follower)
  cluster.partition(
    [follower.name],
    others.map(({ name }) => name),
  )
  await leader.client.put('a', '1')
  await waitFor('the failover', () => remote.get('a') === '1' && remote.inSync)
  await waitFor('the partition to be noticed', () => !embedded.inSync)
  cluster.heal()
  await waitFor('the member to catch up', () => embedded.inSync)
  expect(embedded.get('a')).toBe('1')
})
