import { readFile, writeFile } from 'node:fs/promises'
import { brotliDecompressSync } from 'node:zlib'
import { expect, onTestFinished, test, vi } from 'vitest'
import { generateBackupKey, openRawTarget, openTarget } from '../../src/archive/target/index.js'
import { createMetastore } from '../support/embedded-server.js'
import { startMember } from '../support/member-process.js'
import { snapshotCommand } from '../support/snapshot-command.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { newS3Url } from './s3-url.js'

/** One topic with two records. */
const fixture = `${import.meta.dirname}/../topics/backup/fixtures/format-1.db`
const succeeds = (text: string) => [0, expect.stringContaining(text)]

async function restoreFixture(dataDirectory: string) {
  const url = newS3Url()
  const target = await openRawTarget(url)
  await target.put('a.db', brotliDecompressSync(await readFile(`${fixture}.br`)))
  await target.put('a.db.records', await readFile(`${fixture}.records`))
  expect(await snapshotCommand('restore', `${url}/a.db`, '--data-dir', dataDirectory)).toEqual(
    succeeds(`restored 2 records in 1 topic from ${url}/a.db.records`),
  )
  return { url, target, [Symbol.dispose]: () => target.close() }
}

test('save, status and restore accept URLs, and a failed save changes nothing', async () => {
  await using folder = await temporaryFolder('s3')
  using bucket = await restoreFixture(folder.path)
  const { url, target } = bucket
  await using server = await createMetastore({ dataDirectory: folder.path })
  await server.store.put({ key: 'k', value: 'v' })
  const save = (...flags: string[]) =>
    snapshotCommand('save', `${url}/a.db`, '--endpoints', server.endpoints.join(), ...flags)
  const status = (name: string) => snapshotCommand('status', `${url}/${name}`)
  const objects = () => Promise.all([target.get('a.db'), target.get('a.db.records')])

  const before = await objects()
  const prototype = Object.getPrototypeOf(target)
  const { put } = prototype
  const failing = vi.spyOn(prototype, 'put').mockImplementation(function (name, ...rest) {
    return name === 'a.db' ? Promise.reject(new Error('cut off')) : put.call(this, name, ...rest)
  })
  const failed = await save().finally(() => failing.mockRestore())
  expect(failed).toEqual([1, expect.stringContaining('cut off')])
  expect(await objects()).toEqual(before)

  expect(await save()).toEqual(succeeds(`1 topic to ${url}/a.db.records`))
  expect(await status('a.db')).toEqual(succeeds(`2 in ${url}/a.db.records (checksum valid)`))
  const complete = await objects()
  expect(await save('--include-records=false')).toEqual([1, expect.stringContaining('be lost')])
  expect(await objects()).toEqual(complete)
  await server.client.topics.delete('orders')
  expect(await save()).toEqual(succeeds(`removed ${url}/a.db.records`))
  expect(await target.size('a.db.records')).toBeUndefined()

  await target.put('bad.db', Buffer.from('not a snapshot'))
  expect(await status('bad.db')).toEqual([1, expect.stringContaining(`${url}/bad.db: damaged`)])
  expect(await status('no.db')).toEqual([1, expect.stringContaining(`${url}/no.db does not exist`)])
})

test('an encrypted snapshot is saved with its records, and read only with its key', async () => {
  vi.stubEnv('METASTORE_TEST_KEY_FILE', undefined)
  onTestFinished(() => void vi.unstubAllEnvs())
  await using folder = await temporaryFolder('s3')
  using bucket = await restoreFixture(`${folder.path}/old`)
  await using server = await createMetastore({ dataDirectory: `${folder.path}/old` })
  const [object, keyFile] = [`${bucket.url}/a.db`, `${folder.path}/key`]
  await writeFile(keyFile, await generateBackupKey())
  const key = `--backup-key-file=${keyFile}`
  const save = (...words: string[]) =>
    snapshotCommand('save', ...words, '--endpoints', server.endpoints.join())
  expect(await save(object, key)).toEqual(succeeds('encrypted with key'))
  const needsKey = [1, expect.stringContaining('is encrypted; give its key')]
  expect(await snapshotCommand('status', object)).toEqual(needsKey)
  expect(await snapshotCommand('restore', object, key, `--data-dir=${folder.path}/new`)).toEqual(
    succeeds('restored 2 records'),
  )
  await server.client.topics.delete('orders')
  expect(await save(object)).toEqual(succeeds(`removed ${object}.records`))

  const archive = await openTarget(`${bucket.url}/archive`, { keyFile })
  await archive.put('continuous/current', Buffer.from('x')).finally(() => archive.close())
  expect(await save(archive.locate('b.db'))).toEqual(needsKey)
  expect(await save(archive.locate('b.db'), key)).toEqual(succeeds('encrypted with key'))
})

test("scheduled backups have their records, and leave another cluster's alone", async () => {
  await using folder = await temporaryFolder('s3')
  using bucket = await restoreFixture(`${folder.path}/a`)
  const { url } = bucket
  const target = await openTarget(url)
  onTestFinished(() => target.close())
  const start = (name: string, ...flags: string[]) =>
    startMember({
      engine: 'level',
      dataDirectory: `${folder.path}/${name}`,
      flags: ['--backup-directory', url, '--backup-continuous=false', '--backup-keep=1', ...flags],
    })
  const verified = async () => {
    const markers = await target.list('owners')
    return markers.flatMap((name) => /^(.*\.db)\.\w+$/.exec(name)?.[1] ?? [])
  }
  await using _other = await start('b')
  await waitFor('a backup is verified', async () => (await verified()).length === 1)
  const [foreign] = await verified()
  {
    await using _member = await start('a', '--backup-every=200ms')
    await waitFor('a second backup is verified', async () => (await verified()).length > 1)
    const [, first] = await verified()
    await waitFor('it is deleted with its records and marker', async () => {
      const names = [...(await target.list('')), ...(await verified())]
      return !names.some((name) => name.startsWith(first))
    })
  }
  expect(await snapshotCommand('status', `${url}/${foreign}`)).toEqual(succeeds('revision: 1\n'))
  const newest = `${url}/${(await verified()).at(-1)}`
  expect(await snapshotCommand('status', newest)).toEqual(succeeds('records: 2 in'))
})
