import { readdir, readFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { MetastoreCluster } from '../../../../src/index.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { snapshotCommand } from '../../../support/snapshot-command.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'
import { TopicsClient } from '../../../topics/controller/topics-cluster.js'

const prints = (code: number, text: string) => [code, expect.stringContaining(text)]

test('a save has a records file if there are topics, unless told otherwise', async () => {
  await using folder = await temporaryFolder('save')
  await using server = await createMetastore()
  using client = new TopicsClient(server.endpoints[0] ?? '')
  const save = (name: string, ...flags: string[]) =>
    snapshotCommand('save', ...flags, `${folder.path}/${name}`, `--endpoints=${server.endpoints}`)
  expect(await save('none.db')).toEqual([0, expect.not.stringContaining('record')])
  await client.create('orders', 1, 1)
  await client.append('orders', 0, 'one')
  expect(await save('a.db')).toEqual(prints(0, 'saved 1 record in 1 topic'))
  expect(await save('a.db', '--include-records')).toEqual(prints(0, 'saved 1 record in 1 topic'))
  expect(await save('a.db', '--include-records=no')).toEqual(prints(2, 'must be true or false'))
  expect(await save('a.db', '--include-records=false')).toEqual(prints(1, 'another file name'))
  expect(await snapshotCommand('status', `${folder.path}/a.db`)).toEqual(prints(0, 'records: 1 in'))
  expect(await save('keys.db', '--include-records=false')).toEqual(prints(0, 'saved revision'))
  expect(await readdir(folder.path)).toEqual(['a.db', 'a.db.records', 'keys.db', 'none.db'])
})

test('a save that cannot read a partition keeps the keys, and never replaces records', async () => {
  await using folder = await temporaryFolder('save')
  await using cluster = await MetastoreCluster.create()
  const [endpoint = ''] = cluster.member('a').endpoints
  using client = new TopicsClient(endpoint)
  await client.create('orders', 3, 1)
  const at = (name: string) => `${folder.path}/${name}`
  const save = (name: string, ...flags: string[]) =>
    snapshotCommand('save', at(name), `--endpoints=${endpoint}`, ...flags)
  const files = () => Promise.all([readFile(at('full.db')), readFile(at('full.db.records'))])
  expect(await save('full.db')).toEqual(prints(0, 'in 1 topic'))
  const before = await files()

  cluster.partition(['a', 'b'], ['c'])
  await cluster.member('a').client.put('k', 'v')
  const timeout = '--command-timeout=2s'
  const [refused, partial] = await Promise.all([save('full.db', timeout), save('keys.db', timeout)])
  expect(refused).toEqual([1, expect.stringMatching(/of topic orders.*another file name/)])
  expect(await files()).toEqual(before)
  expect(partial).toEqual([1, expect.stringMatching(/of topic orders.*has the keys/)])
  expect(await snapshotCommand('status', at('keys.db'))).toEqual(prints(0, 'records: left out'))

  cluster.partition(['a'], ['b', 'c'])
  expect(await save('stale.db', timeout, '--allow-stale')).toEqual(prints(0, 'no topic records'))
  expect(await readdir(folder.path)).toEqual(['full.db', 'full.db.records', 'keys.db', 'stale.db'])
})
