import { readdir } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { TestClock } from '../../src/embed/test-clock.js'
import { createMetastore } from '../support/embedded-server.js'
import { startMember } from '../support/member-process.js'
import { bytes } from '../support/requests.js'
import { snapshotCommand } from '../support/snapshot-command.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'

test('a scheduled backup restores revision info, whether or not the revision is bumped', async () => {
  await using folder = await temporaryFolder('stored-times')
  const [dataDirectory, backupDirectory] = [`${folder.path}/data`, `${folder.path}/backups`]
  const keys = [bytes('a'), bytes('b')]
  await using source = await createMetastore({ dataDirectory })
  for (const reason of ['first', 'second']) {
    for (const key of keys) await source.store.put({ key }, { reason: `${reason} ${key}` })
  }
  const { infos } = await source.store.history.info({ keys })
  expect(infos.map(({ reason }) => reason)).toEqual(['second a', 'second b'])
  const history = (await source.store.history.list({ key: keys[0] })).infos
  expect(history.map(({ reason }) => reason)).toEqual(['second a', 'first a'])
  await source.close()

  const schedule = ['--backup-directory', backupDirectory]
  await using _writer = await startMember({ engine: 'level', dataDirectory, flags: schedule })
  const backup = async () =>
    (await readdir(backupDirectory).catch(() => [])).find((name) => name.endsWith('.db'))
  await waitFor('a backup', async () => (await backup()) !== undefined)
  const file = `${backupDirectory}/${await backup()}`

  for (const [engine, bump] of [
    ['level', '1000'],
    ['memory', '0'],
  ] as const) {
    const target = `${folder.path}/${engine}`
    const flags = ['--data-dir', target, '--engine', engine, '--bump-revision', bump]
    expect((await snapshotCommand('restore', file, ...flags))[0]).toBe(0)
    await using server = await createMetastore({ dataDirectory: target, engine })
    const { store } = server
    expect((await store.history.info({ keys })).infos).toEqual(infos)
    expect((await store.history.list({ key: keys[0] })).infos).toEqual(
      bump === '0' ? history : history.slice(0, 1),
    )
    const { header } = await store.put({ key: keys[0] }, { reason: 'restored' })
    await store.compact({ revision: header.revision, physical: true })
    expect((await store.history.info({ keys })).infos).toMatchObject([
      { reason: 'restored' },
      infos[1],
    ])
  }
})

test('periodic compaction counts the time before a restart', async () => {
  await using folder = await temporaryFolder('stored-times')
  const options = { dataDirectory: folder.path, clock: new TestClock() }
  const key = bytes('a')
  await using first = await createMetastore(options)
  await first.store.put({ key })
  const expired = (await first.store.put({ key })).header.revision
  await options.clock.advance('1h')
  await first.store.put({ key })
  await first.close()

  await using second = await createMetastore({ ...options, autoCompactionRetention: '3s' })
  let compacted = -1
  await waitFor('a compaction', async () => {
    compacted = (await second.store.hashKv({})).compactRevision
    return compacted > 0
  })
  // Sampling alone would first compact to the newest revision.
  expect(compacted).toBe(expired)
})
