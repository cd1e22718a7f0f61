import {
  appendFileSync,
  existsSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { connect } from '../../../../src/client.js'
import { createCluster } from '../../../support/init-cluster.js'
import { restoreArchive } from '../../../support/restore-archive.js'
import { runLine } from '../../../support/run-command.js'
import { waitFor } from '../../../support/wait-for.js'

test.each([false, true])(
  'a total loss keeps every record, and the offsets of consumers (encrypted: %s)',
  async (isEncrypted) => {
    const cluster = await createCluster(['a'], { isEncrypted })
    const run = (line: string) => cluster.as('admin', line)
    const consume = async (count: number) => {
      const [caFile, certFile, keyFile] = ['ca.crt', 'root.crt', 'root.key'].map((name) =>
        cluster.path(`admin/${name}`),
      )
      await using client = connect(`https://${cluster.host('a')}:${cluster.port}`, {
        tls: { caFile, certFile, keyFile },
      })
      const consumer = client.topics.consumer('orders', {
        name: 'billing',
        autoCommit: true,
        start: 'earliest',
      })
      const values: unknown[] = []
      for await (const record of consumer) {
        await consumer.commit(record)
        if (values.push(record.value) === count) break
      }
      return values
    }
    const log = () =>
      JSON.stringify(cluster.lines, (_, each) => (typeof each === 'bigint' ? 0 : each))
    await cluster.start('a', '--backup-every=500ms')
    await run('topic create orders --partitions 1')
    await run('topic append orders one two')
    await waitFor('a snapshot with the records', () => log().includes('"records":2'))
    await cluster.stop('a')
    await cluster.start('a')
    await run('topic append orders newer')
    await run('topic create later')
    expect(await consume(3)).toEqual(['one', 'two', 'newer'])
    await run('put __consumers/note 1')
    expect(await run('rollback __consumers/ --to 1 --yes --force')).toContain(
      '1 consumer offset key skipped',
    )
    await waitFor('the backup', async () => /up to date/.test(await run('status')))
    await cluster.stop('a')

    const notice = /came back/
    const keyFile = isEncrypted ? cluster.path('admin/backup.key') : undefined
    expect(
      await restoreArchive(cluster.backupUrl, cluster.path('copy'), { keyFile }),
    ).toMatchObject({
      topics: 2,
      records: { records: 3 },
    })
    cluster.wipe('a')
    await cluster.start('a')
    expect(log()).not.toMatch(notice)
    await run('topic append orders three four')
    expect(await consume(2)).toEqual(['three', 'four'])
    await run('del __consumers/orders/billing')
    expect(await consume(4)).toEqual(['one', 'two', 'newer', 'three'])

    await waitFor('a snapshot', () => /restored the cluster.*saved backup/.test(log()))
    await run('topic create last')
    await waitFor('the backup', async () => /up to date/.test(await run('status')))
    await cluster.stop('a')
    cluster.wipe('a')
    expect(
      await run(`recover --config-file ${cluster.path('a/metastore.yaml')} --yes`),
    ).not.toMatch(notice)
    await cluster.start('a')
    expect(await consume(1)).toEqual(['four'])
  },
  60_000,
)

test('a new member includes records unless its siblings leave them out', async () => {
  const cluster = await createCluster(['a'], {})
  const line = 'backup-include-records: false\n'
  const issue = async () => {
    await cluster.setUp(`cert member b=${cluster.host('b')}:${cluster.port}`)
    const text = readFileSync(cluster.path('b/metastore.yaml'), 'utf8')
    rmSync(cluster.path('b'), { recursive: true })
    return text
  }
  expect(await issue()).not.toContain('include-records')
  appendFileSync(cluster.path('a/metastore.yaml'), line)
  expect(await issue()).toContain(line)
  rmSync(cluster.path('a'), { recursive: true })
  expect(await issue()).not.toContain('include-records')
})

test('a new folder gets the edits that the others share, but none for one member or start', async () => {
  const cluster = await createCluster(['a', 'b'], {})
  const fileOf = (name) => cluster.path(`${name}/metastore.yaml`)
  for (const name of 'ab') {
    const text = readFileSync(fileOf(name), 'utf8')
      .replace('auto-compaction-retention: 168h\n', '')
      .replace(/backup-directory: .*/, 'backup-directory: s3://bucket/new')
      .replace('  key-file: peer.key\n', '$&  crl-file: /etc/peers.crl\n')
    writeFileSync(fileOf(name), `${text}backup-retention: 1h\nbackup-retention: 2160h\n`)
    appendFileSync(fileOf(name), 'anonymous-client-urls: true\n')
  }
  // Earlier releases wrote the second line, which repeats the default.
  appendFileSync(fileOf('a'), 'force-new-cluster: true\nbackup-include-records: true\n')
  const { code, out, err } = await runLine(
    `cert member c=127.0.0.23 --dir ${cluster.path('.')}`,
    {},
  )
  expect([code, err]).toEqual([0, ''])
  expect(out).toContain('backup-retention')
  const text = readFileSync(fileOf('c'), 'utf8')
  expect(text).not.toMatch(/auto-compaction-retention|force-new-cluster/)
  expect(parse(text)).toMatchObject({
    name: 'c',
    'anonymous-client-urls': true,
    'backup-retention': '2160h',
    'backup-directory': 's3://bucket/new',
    'peer-transport-security': { 'key-file': 'peer.key', 'crl-file': '/etc/peers.crl' },
  })
})

test('a new folder gets a retention of a week, which backup-keep would otherwise extend', async () => {
  const cluster = await createCluster(['a'], {})
  const line = 'backup-retention: 168h'
  appendFileSync(cluster.path('a/metastore.yaml'), `backup-keep: 30\n${line}\n`)
  await runLine(`cert member b=127.0.0.22 --dir ${cluster.path('.')}`, {})
  expect(readFileSync(cluster.path('b/metastore.yaml'), 'utf8')).toContain(line)
})

test('a misspelled key of another folder is reported, and not copied', async () => {
  const cluster = await createCluster(['a', 'b'], {})
  for (const name of 'ab')
    appendFileSync(cluster.path(`${name}/metastore.yaml`), 'log-levle: debug\nmax-txn-ops: 500\n')
  appendFileSync(cluster.path('b/metastore.yaml'), 'socket-options:\n  reuse-prot: true\n')
  const { code, err } = await runLine(`cert member c=127.0.0.23 --dir ${cluster.path('.')}`, {})
  expect([code, err]).toEqual([0, expect.stringMatching(/log-levle in .*did you mean log-level/)])
  const text = readFileSync(cluster.path('c/metastore.yaml'), 'utf8')
  expect(text).toContain('max-txn-ops: 500')
  expect(text).not.toMatch(/levle|prot:/)
})

test('no folder is written while the others differ, unless one is named', async () => {
  const cluster = await createCluster(['a', 'b'], {})
  const issue = (words) => runLine(`cert member ${words} --dir ${cluster.path('.')}`, {})
  appendFileSync(cluster.path('a/metastore.yaml'), 'backup-retention: 2160h\n')
  renameSync(cluster.path('a'), cluster.path('a.old'))
  const { code, err } = await issue('a=127.0.0.21')
  expect([code, existsSync(cluster.path('a'))]).toEqual([1, false])
  expect(err).toMatch(/a.old.* differ in backup-retention; .* --like/)
  expect(await issue('a=127.0.0.21 --like a.old')).toMatchObject({ code: 0, err: '' })
  expect(readFileSync(cluster.path('a/metastore.yaml'), 'utf8')).toContain('retention: 2160h')
  // The folder for the earlier address no longer counts.
  for (const name of 'ab')
    appendFileSync(cluster.path(`${name}/metastore.yaml`), 'backup-retention: 9h\n')
  expect(await issue('c=127.0.0.23')).toMatchObject({ code: 0, err: '' })
})
