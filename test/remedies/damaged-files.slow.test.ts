import { rename, rm, writeFile } from 'node:fs/promises'
import { ClassicLevel } from 'classic-level'
import { expect, test } from 'vitest'
import { formatName, internalPrefix } from '../../src/store/engine/level/batch-writer.js'
import { createCluster } from '../support/init-cluster.js'
import { runLine } from '../support/run-command.js'
import { serveMember } from '../support/served-member.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { remedyIn } from './printed.js'

const manual = '--auto-replace=false'

async function withDamagedDatabase(names: string[], hasBackup = false) {
  const cluster = await createCluster(names, hasBackup ? {} : undefined)
  await Promise.all(names.map((name) => cluster.start(name)))
  await cluster.as('admin', 'put key kept')
  const isBackedUp = async () => /up to date, revision 2/.test(await cluster.as('admin', 'status'))
  if (hasBackup) await waitFor('the backup', isBackedUp)
  await cluster.stop('a')
  const database = new ClassicLevel(cluster.path('a/data/level'))
  await database.del(internalPrefix + formatName)
  await database.close()
  const { message } = await cluster.start('a', manual).catch((error) => error)
  const remedy = remedyIn(message, 'replace-damaged-database')
  await rename(cluster.path('a/data'), cluster.path('a/old'))
  return { cluster, remedy }
}

test('a member with a damaged database is replaced', async () => {
  const { cluster, remedy } = await withDamagedDatabase(['a', 'b', 'c'])
  const { store } = await cluster.start('a', manual, ...remedy.flag('--replace', { NAME: 'a' }))
  expect(String((await store.range({ key: Buffer.from('key') })).kvs[0].value)).toBe('kept')
  const listed = async () => (await store.members()).map(({ name }) => name).sort()
  await expect.poll(listed).toEqual(['a', 'b', 'c'])
})

test('the only member is restored instead', async () => {
  const { cluster, remedy } = await withDamagedDatabase(['a'], true)
  const command = remedy.command('recover', { FILE: cluster.path('a/metastore.yaml') })
  expect(await runLine(`${command} --yes`, {})).toMatchObject({ code: 0 })
  await cluster.start('a', manual)
  expect(await cluster.as('admin', 'get key')).toBe('kept')
})

test('a member does not need the partition data that it set aside', async () => {
  await using folder = await temporaryFolder('set-aside')
  const start = () =>
    serveMember('--listen-client-urls=http://127.0.0.1:0', '--data-dir', folder.path)
  const run = async ({ url }, line: string) => (await runLine(line, { ETCDCTL_ENDPOINTS: url })).out
  {
    await using served = await start()
    await run(served, 'topic create orders')
    await run(served, 'topic append orders gone')
  }
  await writeFile(`${folder.path}/partitions/log/0000000000000001.log`, 'x'.repeat(4096))
  {
    await using served = await start()
    const status = () => runLine('status', { ETCDCTL_ENDPOINTS: served.url })
    await waitFor('the loss', async () => (await status()).err.includes('partitions-lost'))
    const hints = () =>
      served.lines.flatMap(({ level, fields }) => (level === 'error' && fields.hint) || [])
    await waitFor('the hint', () => hints().length > 0)
    await run(served, remedyIn(hints()[0], 'start-replicas-or-accept-loss').command('topic'))
    const logged = () => served.lines.find(({ message }) => message.includes('aside'))
    await waitFor('the warning', () => logged() !== undefined)
    remedyIn(logged().message, 'delete-set-aside-data')
    await rm(logged().fields.path, { recursive: true })
  }
  await using served = await start()
  await run(served, 'topic create later')
  await run(served, 'topic append later kept')
  expect(await run(served, 'topic read later')).toBe('kept\n')
})
