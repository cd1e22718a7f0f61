import { readFile, writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { freePorts } from '../../../../src/embed/testing/free-ports.js'
import { ClusterService } from '../../../../src/wire/generated/services.js'
import { MemberAddRequest } from '../../../../src/wire/index.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { RawClient } from '../../../support/raw-client.js'
import { bytes } from '../../../support/requests.js'
import { snapshotCommand } from '../../../support/snapshot-command.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'

const names = ['a', 'b', 'c']

/** Three members, and backups named `one` and `two`, at one revision, in which `key` has that value. */
async function setUp(folder: string) {
  for (const value of ['one', 'two']) {
    await using source = await createMetastore()
    await source.client.put('key', value)
    const pieces: Buffer[] = []
    for await (const { blob } of source.store.snapshot()) pieces.push(blob)
    await writeFile(`${folder}/${value}`, Buffer.concat(pieces))
  }
  const ports = await freePorts(names.length)
  const initialCluster = Object.fromEntries(
    names.map((name, at) => [name, `http://127.0.0.1:${ports[at]}`]),
  )
  const restore = async (name: string, backup: string, directory = name, members = names) => {
    const [code] = await snapshotCommand(
      'restore',
      `${folder}/${backup}`,
      `--data-dir=${folder}/${directory}`,
      `--name=${name}`,
      `--initial-advertise-peer-urls=${initialCluster[name]}`,
      `--initial-cluster=${members.map((each) => `${each}=${initialCluster[each]}`)}`,
    )
    expect(code).toBe(0)
  }
  const start = (name: string, directory = name, members = names, settings = {}) =>
    createMetastore({
      name,
      settings,
      initialCluster: Object.fromEntries(members.map((each) => [each, initialCluster[each]])),
      dataDirectory: `${folder}/${directory}`,
    })
  const startAll = async (started: readonly string[], settings = {}) => {
    const servers = await Promise.all(started.map((name) => start(name, name, names, settings)))
    const close = async () => void (await Promise.all(servers.map((server) => server.close())))
    return { servers, [Symbol.asyncDispose]: close }
  }
  return { restore, start, startAll, initialCluster }
}

const mismatch = { code: 'bootstrap-mismatch' }

test('a member restored from another backup does not join', async () => {
  await using folder = await temporaryFolder('restored')
  const { restore, start, startAll } = await setUp(folder.path)
  for (const name of names) await restore(name, name === 'c' ? 'two' : 'one')
  await using _running = await startAll(['a', 'b'])
  await expect(start('c')).rejects.toMatchObject(mismatch)
  await restore('c', 'one', 'again')
  await using c = await start('c', 'again')
  expect((await c.store.range({ key: bytes('key') })).kvs[0]?.value).toEqual(bytes('one'))
})

test('a restored member completes the quorum at its first start', async () => {
  await using folder = await temporaryFolder('restored')
  const { restore, startAll } = await setUp(folder.path)
  for (const name of names) await restore(name, 'one')
  await using first = await startAll(['a', 'b'])
  await first.servers[1].close()
  await using last = await startAll(['c'])
  expect(await last.servers[0].client.get('key')).toBe('one')
})

test('a restored member does not join a cluster that started empty', async () => {
  await using folder = await temporaryFolder('restored')
  const { restore, start, startAll } = await setUp(folder.path)
  await restore('c', 'one')
  await using _running = await startAll(['a', 'b'], { 'confirm-first-start': true })
  await expect(start('c')).rejects.toMatchObject(mismatch)
})

test.each(names)('an empty member gets the data of restored member %s', async (restored) => {
  await using folder = await temporaryFolder('restored')
  const { restore, start, startAll } = await setUp(folder.path)
  await restore(restored, 'one')
  const [empty = '', late = ''] = names.filter((name) => name !== restored)
  await using running = await startAll([restored, empty])
  await using last = await start(late)
  for (const { store } of [...running.servers, last]) {
    expect((await store.range({ key: bytes('key') })).kvs[0]?.value).toEqual(bytes('one'))
  }
})

test('a member that was restored alone gives its data to an added member', async () => {
  await using folder = await temporaryFolder('restored')
  const { restore, start, initialCluster } = await setUp(folder.path)
  await restore('a', 'one', 'a', ['a'])
  // Its backup is not hashed, so only the cluster ID keeps out a member with other data.
  await restore('b', 'two', 'restored', ['a', 'b'])
  const clusterIdIn = async (directory: string) =>
    JSON.parse(await readFile(`${folder.path}/${directory}/member.json`, 'utf8')).clusterId
  expect(await clusterIdIn('restored')).not.toBe(await clusterIdIn('a'))
  await using a = await start('a', 'a', ['a'])
  const client = new RawClient(a.endpoints[0])
  const request = MemberAddRequest.create({ peerUrls: [initialCluster.b] })
  await client.call(ClusterService.memberAdd, request).finally(() => client.close())
  await using b = await start('b', 'b', ['a', 'b'])
  expect(await b.client.get('key')).toBe('one')
})
