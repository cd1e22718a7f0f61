import { execFileSync, spawnSync } from 'node:child_process'
import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { clusterIdOf, initialMemberId } from '../../../src/base/ids.js'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import { chooseDefaultDirectory } from '../../../src/system/default-directory.js'
import { invoke } from '../../member/configuration/invoke.js'
import { filesIn } from '../../storage/file-kinds.js'
import { createMetastore } from '../../support/embedded-server.js'
import { entryPoint, startEtcd, startMember } from '../../support/member-process.js'
import { bytes } from '../../support/requests.js'
import { type ServedMember, serveMember } from '../../support/served-member.js'
import { type TemporaryFolder, temporaryFolder } from '../../support/temporary-folder.js'

let folder: TemporaryFolder
let data: string
const at = (name: string) => join(folder.path, name)

beforeEach(async () => {
  folder = await temporaryFolder('import')
  data = at('data')
  await using server = await createMetastore()
  await server.store.put({ key: bytes('key'), value: bytes('saved') })
  const pieces: Buffer[] = []
  for await (const { blob } of server.store.snapshot()) pieces.push(blob)
  writeFileSync(at('backup.db'), Buffer.concat(pieces))
})

afterEach(() => folder.remove())

function restore(directory: string, ...flags: string[]): void {
  const words = ['snapshot', 'restore', at('backup.db'), '--data-dir', directory, ...flags]
  execFileSync('etcdctl', words, { stdio: 'pipe', env: { ...process.env, ETCDCTL_API: '3' } })
}

function start(directory: string, ...flags: string[]): Promise<ServedMember> {
  const listen = ['--listen-client-urls', 'http://127.0.0.1:0']
  return serveMember('--engine', 'level', '--data-dir', directory, ...listen, ...flags)
}

async function valueIn({ member }: ServedMember): Promise<string> {
  return String((await member.store.range({ key: bytes('key') })).kvs[0]?.value)
}

/** Starts the member, writes `value`, and returns the previous one. */
async function exchange(value: string, directory: string, ...flags: string[]): Promise<string> {
  await using served = await start(directory, ...flags)
  const previous = await valueIn(served)
  await served.member.store.put({ key: bytes('key'), value: bytes(value) })
  return previous
}

async function expectEtcdToExit(...flags: string[]): Promise<void> {
  const running = startEtcd({ dataDirectory: data, flags }).then(({ process }) => process.stop())
  await expect(running).rejects.toThrow(
    /proxy directories exist|not a directory|proxy has already been deprecated/,
  )
}

test.each(['level', 'memory'])(
  'imports once into engine %s, leaving etcd intact',
  async (engine) => {
    restore(data)
    writeFileSync(join(data, 'config'), 'a file of the installer')
    const member = join(data, 'member')
    const contents = () =>
      filesIn(member).map((name) => [
        name,
        readFileSync(join(member, name)).toString('hex', 0, 1e5),
      ])
    const before = contents()
    expect(await exchange('first', data, '--engine', engine)).toBe('saved')
    expect(await exchange('second', data, '--engine', engine)).toBe('first')
    expect(contents()).toEqual(before)
    await expectEtcdToExit()
    rmSync(member, { recursive: true })
    await expectEtcdToExit()
    expect(await exchange('third', data, '--engine', engine)).toBe('second')
  },
)

test('three members keep the identity of the restore, without the initial flags', async () => {
  const urls = (await freePorts(3)).map((port) => `http://127.0.0.1:${port}`)
  const cluster = urls.map((url, index) => `m${index}=${url}`).join()
  const starting = urls.map((url, index) => {
    const own = ['--name', `m${index}`, '--wal-dir', at(`wal${index}`)]
    const initial = ['--initial-cluster', cluster, '--initial-advertise-peer-urls', url]
    restore(at(`m${index}`), ...own, ...initial, '--initial-cluster-token', 'restored')
    return start(at(`m${index}`), ...own, '--listen-peer-urls', url)
  })
  const members = await Promise.all(starting)
  try {
    const ids = urls.map((url) => initialMemberId([url], 'restored'))
    expect(members.map(({ member }) => member.store.header())).toMatchObject(
      ids.map((memberId) => ({ memberId, clusterId: clusterIdOf(ids) })),
    )
    expect(await Promise.all(members.map(valueIn))).toEqual(['saved', 'saved', 'saved'])
  } finally {
    await Promise.all(members.map(({ member }) => member.close()))
  }
})

test.each(['wal', 'data/wal', 'data/member/wal'])('imports with --wal-dir %s', async (name) => {
  const flags = ['--wal-dir', at(name)]
  restore(data, ...flags)
  expect(await exchange('first', data, ...flags)).toBe('saved')
  await expectEtcdToExit(...flags)
  expect(await exchange('second', data, ...flags)).toBe('first')
})

test.each([
  ['before the member record was moved', ['member.json', 'level']],
  ['before it was marked complete', []],
])('recovers from a crash %s', async (_when, missing) => {
  const flags = ['--wal-dir', at('wal')]
  restore(data, ...flags)
  await (await start(data, ...flags)).member.close()
  for (const directory of [data, at('wal')]) {
    const path = join(directory, 'etcd-import.json')
    writeFileSync(path, readFileSync(path, 'utf8').replace('true', 'false'))
    for (const name of readdirSync(directory)) {
      if (/^(min-version|reserve-|proxy)/.test(name)) rmSync(join(directory, name))
    }
  }
  for (const name of missing) rmSync(join(data, name), { recursive: true })
  expect(await exchange('first', data, ...flags)).toBe('saved')
  expect(await exchange('second', data, ...flags)).toBe('first')
})

test('does not import again when the imported data is lost', async () => {
  restore(data)
  await exchange('first', data)
  rmSync(join(data, 'member.json'))
  await expect(start(data)).rejects.toMatchObject({ code: 'data-lost' })
})

test('rejects a second restore of the same snapshot, also in a copy of the directory', async () => {
  restore(data)
  await exchange('first', data)
  const copy = at('copy')
  cpSync(data, copy, { recursive: true })
  expect(await exchange('second', copy)).toBe('first')
  restore(at('again'))
  rmSync(join(copy, 'member'), { recursive: true })
  renameSync(at('again/member'), join(copy, 'member'))
  await expect(start(copy)).rejects.toThrow('etcd data that was not imported')
  for (const name of readdirSync(copy)) {
    if (name !== 'member') rmSync(join(copy, name), { recursive: true })
  }
  expect(await exchange('third', copy)).toBe('saved')
})

test('rejects a directory that etcd has run on since the import', async () => {
  restore(data)
  await exchange('first', data)
  rmSync(join(data, 'proxy'))
  await (await startEtcd({ dataDirectory: data })).process.stop()
  await expect(start(data)).rejects.toThrow('etcd data that was not imported')
})

test('names the flag for a directory that etcd has run on', async () => {
  // The restore leaves the snapshot's member in the database.
  restore(data)
  await (await startEtcd({ dataDirectory: data })).process.stop()
  await expect(start(data)).rejects.toThrow(' and --migrate-from-etcd')
  expect(readdirSync(data)).toEqual(['member'])
  expect(await exchange('first', data, '--migrate-from-etcd')).toBe('saved')
  expect(await exchange('second', data, '--migrate-from-etcd')).toBe('first')
  rmSync(join(data, 'member.json'))
  await expect(start(data, '--migrate-from-etcd')).rejects.toMatchObject({ code: 'data-lost' })
})

test('migrates a fresh restore with --wal-dir', async () => {
  const flags = ['--wal-dir', at('wal')]
  restore(data, ...flags)
  await expect(start(data, '--migrate-from-etcd')).rejects.toThrow('correct --wal-dir')
  expect(await exchange('first', data, ...flags, '--migrate-from-etcd')).toBe('saved')
  expect(await exchange('second', data, ...flags)).toBe('first')
})

test('does not migrate a running etcd, or a directory without its data', async () => {
  await expect(start(data, '--migrate-from-etcd')).rejects.toThrow('contains no etcd data')
  await using _etcd = await startEtcd({ dataDirectory: data })
  await expect(start(data, '--migrate-from-etcd')).rejects.toThrow('is in use by etcd')
  expect(readdirSync(data)).toEqual(['member'])
})

test('reports a directory without the guard, as 0.5.0 left it, until the remedy is applied', async () => {
  const status = async () => {
    await using server = await startMember({ engine: 'level', dataDirectory: data })
    const words = [entryPoint, 'status', '--check', '--endpoints', server.endpoint]
    return spawnSync(process.execPath, words, { encoding: 'utf8' }).stdout
  }
  restore(data)
  expect(await status()).not.toContain('touch proxy')
  rmSync(join(data, 'proxy'))
  expect(await status()).toContain('touch proxy')
  execFileSync('touch', ['proxy'], { cwd: data })
  expect(await status()).not.toContain('touch proxy')
  await expectEtcdToExit()
})

test("a restore of a stopped member's database continues above its term", async () => {
  const etcd = await startEtcd({ dataDirectory: data })
  const put = ['--endpoints', etcd.endpoint, 'put', 'key', 'last', '-w', 'json']
  const { header } = JSON.parse(String(execFileSync('etcdctl', put)))
  await etcd.process.stop()
  const words = ['restore', join(data, 'member/snap/db'), '--data-dir', `${data}.metastore`]
  execFileSync(process.execPath, [entryPoint, 'snapshot', ...words])
  await using served = await start(`${data}.metastore`)
  expect(await valueIn(served)).toBe('last')
  expect(served.member.store.header().raftTerm).toBeGreaterThan(header.raft_term)
})

/** The directory of a member without `--data-dir` that starts in the test's folder. */
async function defaultDirectory(warnings: string[] = [], ...words: string[]): Promise<string> {
  const invocation = invoke({ words })
  if (invocation.kind !== 'serve') throw new Error('nothing to serve')
  return chooseDefaultDirectory(
    { ...invocation.configuration, dataDirectory: at('default.metastore') },
    { ...silentLogger, warn: (message) => void warnings.push(message) },
  )
}

test.each([
  [[], true],
  [['--data-dir='], true],
  [['--data-dir=default.metastore'], false],
])('with %j, the choice of a default directory is %s', (words, hasDefaultDataDirectory) => {
  expect(invoke({ words })).toMatchObject({ hasDefaultDataDirectory })
})

test('uses a restored or imported NAME.etcd, unless NAME.metastore exists', async () => {
  const [own, etcd] = [at('default.metastore'), at('default.etcd')]
  expect(await defaultDirectory()).toBe(own)
  restore(etcd)
  expect(await exchange('first', await defaultDirectory())).toBe('saved')
  expect(await defaultDirectory()).toBe(etcd)
  rmSync(join(etcd, 'member'), { recursive: true })
  expect(await exchange('second', await defaultDirectory())).toBe('first')
  mkdirSync(own)
  const warnings: string[] = []
  expect(await defaultDirectory(warnings)).toBe(own)
  expect(warnings).toEqual([expect.stringContaining('pass it as --data-dir')])
})

test('uses a NAME.etcd that etcd has run on only with --migrate-from-etcd', async () => {
  const [own, etcd] = [at('default.metastore'), at('default.etcd')]
  await (await startEtcd({ dataDirectory: etcd })).process.stop()
  await expect(defaultDirectory()).rejects.toMatchObject({
    code: 'data-directory-unusable',
    message: expect.stringContaining('--migrate-from-etcd'),
  })
  expect(await defaultDirectory([], '--migrate-from-etcd')).toBe(etcd)
  mkdirSync(own)
  const warnings: string[] = []
  expect(await defaultDirectory(warnings)).toBe(own)
  expect(warnings).toEqual([expect.stringContaining('--migrate-from-etcd')])
  await expect(defaultDirectory([], '--migrate-from-etcd')).rejects.toThrow(`move ${own} away`)
})
