import { copyFile, mkdir, readdir, rm, writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { readCatalogue } from '../../../src/archive/format/index.js'
import { openTarget } from '../../../src/archive/target/index.js'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import { decodeTopic, topicKey } from '../../../src/topics/controller/index.js'
import { PutRequest, RangeRequest } from '../../../src/wire/index.js'
import { createMetastore } from '../../support/embedded-server.js'
import { restoreArchive } from '../../support/restore-archive.js'
import { serveMember } from '../../support/served-member.js'
import { snapshotCommand } from '../../support/snapshot-command.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'
import { TopicsClient } from '../../topics/controller/topics-cluster.js'

const consumerKey = 'app/__consumers/jobs/worker'

/** Archives three records in several snapshots, and a consumer that is ahead of them. */
async function archiveTopic(folder: string): Promise<string[]> {
  const archive = `${folder}/archive`
  const [port] = await freePorts(1)
  const flags = [
    '--data-dir',
    `${folder}/old`,
    `--listen-client-urls=http://127.0.0.1:${port}`,
    '--listen-peer-urls=http://127.0.0.1:0',
  ]
  {
    await using served = await serveMember(...flags)
    using client = new TopicsClient(new URL(served.url).host)
    await client.create('jobs', 2, 1)
    for (const partition of [0, 0, 1]) await client.append('jobs', partition, 'saved')
    const { kvs } = await served.member.store.range(RangeRequest.create({ key: topicKey('jobs') }))
    const stored = { topicId: decodeTopic(kvs[0]).id, owner: 'w', offsets: { 0: 7, 1: 0 } }
    const put = { key: Buffer.from(consumerKey), value: Buffer.from(JSON.stringify(stored)) }
    await served.member.store.put(PutRequest.create(put))
  }
  const backup = ['--backup-continuous', '--backup-include-records', '--backup-every=1s']
  const target = await openTarget(archive)
  const bases = async () => (await readCatalogue(target)).timelines[0]?.periods[0]?.bases ?? []
  {
    await using _ = await serveMember(...flags, `--backup-directory=${archive}`, ...backup)
    await waitFor('three bases', async () => (await bases()).length >= 3)
  }
  return (await bases()).map(({ snapshot }) => snapshot)
}

test('the newest usable records are restored, and no consumer is left ahead of them', async () => {
  await using folder = await temporaryFolder('archive-records')
  const archive = `${folder.path}/archive`
  const [oldest, older, ...newer] = await archiveTopic(folder.path)
  const restore = (name: string) => restoreArchive(archive, `${folder.path}/${name}`)
  const threeFrom = (name: string) => ({ records: 3, path: `${archive}/${name}.records` })
  const offsetsIn = async (name: string) => {
    await using server = await createMetastore({ dataDirectory: `${folder.path}/${name}` })
    const { kvs } = await server.store.range({ key: Buffer.from(consumerKey) })
    return JSON.parse(kvs[0].value.toString()).offsets
  }

  for (const name of newer) await rm(`${archive}/${name}.records`, { force: true })
  expect((await restore('missing')).records).toMatchObject(threeFrom(older))
  expect(await offsetsIn('missing')).toEqual({ 0: 2, 1: 0 })

  const words = [`${archive}/${newer[0]}`, `--data-dir=${folder.path}/file`]
  expect((await snapshotCommand('restore', ...words))[1]).toContain('offsets of 1 consumer')
  expect(await offsetsIn('file')).toEqual({ 0: 0, 1: 0 })

  // As retention leaves the last snapshot with records.
  const manifests = await readdir(`${archive}/continuous`)
  await rm(`${archive}/continuous/${manifests.find((name) => name.includes(oldest))}`)
  await writeFile(`${archive}/${older}.records`, 'damaged')
  const { records, warnings } = await restore('plain')
  expect(records).toMatchObject(threeFrom(oldest))
  expect(warnings.join()).toContain(`used older topic records: ${archive}/${older}`)

  await rm((await openTarget(archive)).locate('owners'), { recursive: true })
  expect((await restore('damaged')).warnings.join()).toContain(`${older}.records`)
  for (const name of manifests.filter((each) => each.includes('-records-')))
    await rm(`${archive}/continuous/${name}`, { recursive: true })
  await rm(`${archive}/${older}.records`)
  expect((await restore('unowned')).warnings.join()).toContain(
    `${oldest} has topic records, but is not known`,
  )
})

test('a file is not restored while an unreadable backup could hide used revisions', async () => {
  await using folder = await temporaryFolder('archive-beside')
  const archive = `${folder.path}/archive`
  const [oldest, older] = await archiveTopic(folder.path)
  let count = 0
  const restore = (path: string, ...flags: string[]) =>
    snapshotCommand('restore', path, `--data-dir=${folder.path}/${count++}`, ...flags)
  const makeUnreadable = async (name: string) => {
    await rm(`${archive}/${name}`, { force: true })
    await mkdir(`${archive}/${name}/entry`, { recursive: true })
  }
  const file = `${archive}/${older}`
  const unread = expect.stringContaining('cannot read the backups beside this snapshot')
  const manifests = await readdir(`${archive}/continuous`)
  const manifest = manifests.find((name) => name.includes(oldest)) as string

  // Another timeline, of which nothing is known.
  const other = `continuous/${manifest.startsWith('0') ? '1' : '0'}${manifest.slice(1)}`
  await makeUnreadable(other)
  expect(await restore(file)).toEqual([1, unread])
  await rm(`${archive}/${other}`, { recursive: true })

  // As in cold storage.
  await makeUnreadable(`continuous/${manifest}`)
  expect((await restore(file))[0]).toBe(0)

  await makeUnreadable('metastore-2999-01-01T00-00-00.000Z.db')
  expect(await restore(file)).toEqual([1, unread])
  expect(await restore(file, '--bump-revision=0')).toEqual([0, unread])
  const peers = '--initial-cluster=default=http://localhost:2380,b=http://127.0.0.1:2381'
  expect(await restore(file, peers)).toEqual([0, unread])
  await mkdir(`${folder.path}/empty`)
  const copy = `${folder.path}/empty/${older}`
  for (const suffix of ['', '.records']) await copyFile(file + suffix, copy + suffix)
  expect(await restore(copy)).toEqual([0, expect.stringContaining('3 records')])
})
