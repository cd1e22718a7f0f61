import { execFileSync } from 'node:child_process'
import * as v from 'valibot'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import * as client from '../../../../src/client/index.js'
import { RemoteStore } from '../../../../src/client/transport/remote-store.js'
import { MetastoreCluster } from '../../../../src/embed/testing/metastore-cluster.js'
import {
  AdminService,
  AuthService,
  ClusterService,
} from '../../../../src/wire/generated/services.js'
import { methodRows } from '../../../../src/wire/methods.js'
import { remedyIn } from '../../../remedies/printed.js'
import { Authority, writeIdentity } from '../../../support/certificates.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { entryPoint, startMember } from '../../../support/member-process.js'
import { runLine } from '../../../support/run-command.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'
import { waitFor } from '../../../support/wait-for.js'

afterEach(() => void vi.restoreAllMocks())

async function start(options = {}) {
  const server = await createMetastore(options)
  const store = client.connectStore(server.endpoints, {})
  onTestFinished(async () => {
    store.close()
    await server.close()
  })
  const env = { ETCDCTL_ENDPOINTS: server.endpoints.join() }
  const run = (line, input = '', isTTY = false) => runLine(line, env, input, isTTY)
  const users = async (flags = '') => JSON.parse((await run(`user list --json${flags}`)).out)
  return { server, store, run, users }
}

test('a slip in the arguments changes nothing', async () => {
  const { run, users } = await start()
  for (const [line, input, text] of [
    ['user add a --cert-only --write shop', '', 'use "shop/", or add --force'],
    ['user add a --cert-only --read shop/*', '', 'is not a pattern; use "shop/"'],
    ['user add a --cert-only --force --write=', '', 'add --all'],
    ['user add a --cert-only --write /', '', 'add --all'],
    ['user add a --write a/', '', '--password-stdin, or pass --cert-only'],
    ['user add a:hidden --password-stdin', 'x', 'a name with ":"'],
    ['user add a --password hidden', '', '--password belongs to --user'],
    ['user add a --password-stdin', '\n', 'one line of 1 to 72 bytes'],
    ['user add a --password-stdin', 'hidden\nmore\n', 'one line'],
    ['user add a --cert-only --admin --read a/', '', 'every key'],
    ['user add root --cert-only --read a/', '', 'every key'],
    ['user remove root', '', 'cannot be removed'],
    ['auth enable', '', 'needs a new password'],
    ['auth enable --password-stdin', 'x'.repeat(73), '72 bytes'],
    ['member add b=10.0.0.4', '', 'pass the address in --peer-urls'],
    ['member add b --peer-urls 10.0.0.4', '', 'URLs with a port'],
    ['compact 1y --yes', '', 'invalid time'],
    ['compact now', '', 'add --yes'],
  ]) {
    const result = await run(line, input)
    expect(result).toEqual({ code: 2, out: '', err: expect.stringContaining(text) })
    expect(result.err).not.toContain('hidden')
  }
  expect(await users()).toEqual([])
})

test('a terminal is asked for the password twice', async () => {
  const { run, users } = await start()
  expect((await run('auth enable', 'one\rtwo\r', true)).err).toContain('the passwords differ')
  const { code, err } = await run('auth enable', 'hidden\rhidden\r', true)
  expect([code, err.includes('hidden')]).toEqual([0, false])
  expect(await users(' --user root:hidden')).toMatchObject([{ name: 'root' }])
})

const access = [
  { access: 'write', prefix: 'a/' },
  { access: 'read', prefix: 'b/' },
]

test.each([
  [
    'user add new --write a/ --read b/ --cert-only',
    4,
    [{ name: 'new', permissions: access }, {}, {}],
  ],
  ['user add new --admin --cert-only', 2, [{ name: 'new', roles: ['root'] }, {}, {}]],
  ['user remove old', 1, [{ name: 'root' }]],
  ['auth enable --password-stdin', 4, [{ name: 'old' }, { name: 'root', roles: ['root'] }]],
])('%s finishes after an interruption at any write', async (line, lastWrite, expected) => {
  const { call } = RemoteStore.prototype
  for (let failing = 0; failing <= lastWrite; failing++) {
    const { run, users } = await start()
    for (const each of ['old --read c/', 'root']) await run(`user add ${each} --cert-only`)
    let writes = 0
    const spy = vi.spyOn(RemoteStore.prototype, 'call')
    spy.mockImplementation(async function (this: RemoteStore, method, ...rest) {
      const isWrite = methodRows.get(method.path)?.effect === 'write'
      if (isWrite && writes++ === failing) throw new Error('interrupted')
      return call.call(this, method, ...rest)
    })
    expect((await run(line, 'secret')).err).toContain('interrupted')
    spy.mockRestore()
    expect(await run(line, 'secret')).toMatchObject({ code: 0 })
    expect(await users(' --user root:secret')).toMatchObject(expected)
  }
})

test("a role is not changed while it is shared, and does not pass to a new user of its owner's name", async () => {
  const { run, store, users } = await start()
  for (const name of ['a', 'b']) await run(`user add ${name} --write ${name}/ --cert-only`)
  await store.call(AuthService.userGrantRole, { user: 'b', role: 'user:a' })
  const before = await users()
  for (const line of ['user add a --write c/', 'user remove a --write a/']) {
    expect((await run(line)).err).toContain('would also change the access of "b"')
  }
  expect((await run('user remove b --write=')).err).toContain('does not grant write all keys')
  expect((await run('user remove a')).err).toContain('keeping role "user:a"')
  expect(await users()).toEqual(before.slice(1))
  await store.call(AuthService.userDelete, { name: 'b' })
  await run('user add b --read c/ --cert-only')
  expect(await users()).toMatchObject([{ permissions: [{ access: 'read', prefix: 'c/' }] }])
})

const topic = '__metastore/topics/t'

test.each([
  ['--write a/', '--write a/b/', '--write a/b/', 'user remove u --write a/'],
  ['--write a/b/ --write a/c/', '--write a/', '--write a/', 'u --write a/b/ --write a/c/'],
  ['--write=', '--read a/', '--read a/', "user remove u --write ''"],
  ['--write a/', '', '--read a/', 'user remove u --write a/'],
  [`--read ${topic}`, '--read __metastore/', '--read __metastore/', `u --read ${topic}`],
  [
    '--read __metastore/topics/',
    `--read ${topic}`,
    `--read ${topic}`,
    '--read __metastore/topics/',
  ],
  [
    '--admin',
    '--write a/',
    '--write a/',
    'role gives this user, run: etcdctl user revoke-role u root',
  ],
])('after %s and %s, removing %s fails', async (other, own, removed, remedy) => {
  const { run, users } = await start()
  for (const flags of [other, own]) await run(`user add u --cert-only --all ${flags}`.trim())
  const before = await users()
  for (const flag of [' --dry-run', ' --json']) {
    expect(await users()).toEqual(before)
    const result = await run(`user remove u ${removed}${flag}`)
    expect(result).toEqual({ code: 1, out: '', err: expect.stringContaining(`${remedy}\n`) })
  }
  expect((await users())[0].permissions).toHaveLength(other.split('--').length - 1)
})

test.each([
  ['--write a0/ --write a-b/', '--write a/', ''],
  ['--read=', '--write a/', 'keeps read all keys through role "user:u"'],
  [`--read ${topic}2`, `--read ${topic}`, ''],
])('beside %s, removing %s succeeds', async (other, own, note) => {
  const { run } = await start()
  await run(`user add u --cert-only --all ${other} ${own}`)
  for (const flag of [' --dry-run', '']) {
    const { code, err } = await run(`user remove u ${own}${flag}`)
    expect([code, err.includes('keeps')]).toEqual([0, note !== ''])
    expect(err).toContain(note)
  }
})

test('a certificate user can use config, run, watches and locks under its prefix', async () => {
  await using folder = await temporaryFolder('admin')
  const authority = await Authority.create()
  const ca = writeIdentity(folder.path, 'ca', authority.identity).cert
  const issue = async (commonName) =>
    writeIdentity(folder.path, commonName, await authority.issue({ commonName }))
  await using server = await startMember({
    engine: 'memory',
    dataDirectory: `${folder.path}/data`,
    identity: await issue('server'),
    flags: ['--client-cert-auth', '--trusted-ca-file', ca],
  })
  const [root, shop] = [await issue('root'), await issue('shop')]
  const env = { ETCDCTL_ENDPOINTS: server.endpoint, ETCDCTL_CACERT: ca }
  const run = ({ cert, key }, line) =>
    runLine(line, { ...env, ETCDCTL_CERT: cert, ETCDCTL_KEY: key }, 'secret')
  expect(await run(root, 'auth enable --password-stdin')).toMatchObject({ code: 0 })
  expect(await run(root, 'user add shop --write shop/ --cert-only')).toMatchObject({ err: '' })
  const tls = { caFile: ca, certFile: shop.cert, keyFile: shop.key }
  await using service = await client.connect(server.endpoint, { tls })
  await service.put('shop/env/port', '1')
  await using config = await service.config('shop/env/', v.object({ port: v.unknown() }))
  await service.put('shop/env/port', '2')
  await waitFor('the watched change', () => `${config.value.port}` === '2')
  await (await service.lock('shop/job')).release()
  const words = ['run', '--cert', shop.cert, '--key', shop.key, '--prefix', 'shop/env/', '--']
  const program = [process.execPath, '-p', 'process.env.PORT']
  expect(`${execFileSync(process.execPath, [entryPoint, ...words, ...program], { env })}`).toBe(
    '2\n',
  )
  expect((await run(shop, 'user add shop --write other/')).err).toContain('permission denied')

  expect((await run(root, 'user passwd shop --password-stdin')).err).toContain(
    'add a user with a new name',
  )
  expect(await run(root, 'user add shop2 --read shop/ --password-stdin')).toMatchObject({ err: '' })
  expect((await run(shop, 'get shop/env/port --user shop2:secret')).out).toBe('2')
  expect(await run(root, 'user remove shop2')).toMatchObject({ code: 0, err: '' })
  // A certificate also logs in as a user that has a password.
  expect(await run(root, 'user add shop2 --password-stdin')).toEqual({
    code: 1,
    out: '',
    err: expect.stringContaining('--reuse-name'),
  })
})

test('a name is reused without a flag where no certificate logs in', async () => {
  const { run } = await start()
  for (const line of ['add a --cert-only', 'remove a', 'add a --cert-only']) {
    expect(await run(`user ${line}`)).toMatchObject({
      code: 0,
      err: expect.not.stringContaining('certificate'),
    })
  }
})

test('a removal may not cost the quorum', async () => {
  await using cluster = await MetastoreCluster.create(3)
  const run = (line) => runLine(line, { ETCDCTL_ENDPOINTS: cluster.endpoints.join() })
  await cluster.kill('c')
  await cluster.leader()
  const { err } = await run('member remove b')
  expect(err).toMatch(/would cost the quorum.*member "c"/)
  const force = remedyIn(err, 'force-removal').command('--force')
  const { id } = JSON.parse((await run('member list --json')).out)[2]
  expect(await run(`member remove ${id} ${force}`)).toMatchObject({ code: 0 })
  // This is the member that the command is connected to.
  expect(await run('member remove a')).toMatchObject({ code: 0 })
})

test.each([
  ['succeeds once the member list has caught up', 2, { code: 0 }],
  ['fails if the member stays', Infinity, { code: 1, err: expect.stringContaining('stopped') }],
])('a removal without a response %s', async (_, staleLists, expected) => {
  const { run } = await start()
  const [a, b] = ['a', 'b'].map((name, index) => ({ id: BigInt(index + 1), name, peerUrls: [] }))
  let lists = 0
  vi.spyOn(RemoteStore.prototype, 'call').mockImplementation(async (method) => {
    if (method === ClusterService.memberRemove) throw new MetastoreError('server-stopped')
    return { members: lists++ > staleLists ? [a] : [a, b] }
  })
  expect(await run('member remove b --force')).toMatchObject(expected)
})

test('an ambiguous or unknown member is not removed', async () => {
  const { run } = await start()
  const members = [1n, 2n, 10n].map((id) => ({ id, name: id > 2n ? 'b' : 'a', peerUrls: [] }))
  const spy = vi.spyOn(RemoteStore.prototype, 'call').mockResolvedValue({ members })
  expect((await run('member remove a')).err).toMatch(/ambiguous.*\n.*01 a.*\n.*02 a.*\n.*0a b/)
  expect((await run('member remove c')).err).toContain('no member has the name')
  const reads = [ClusterService.memberList, AdminService.getClusterStatus]
  expect(spy.mock.calls.every(([method]) => reads.includes(method))).toBe(true)
})

test('compact asks, and keeps history that a failing backup lacks', async () => {
  const { server, run } = await start()
  for (const value of ['1', '2', '3']) await server.client.put('k', value)
  expect(await run('compact 3', 'n\n', true)).toMatchObject({
    code: 1,
    err: expect.stringContaining('before revision 3, keeping 1 later revision?'),
  })
  expect(await run('compact 2', 'y\n', true)).toMatchObject({ code: 0 })
  expect((await run('compact 7d --yes')).out).toContain('Nothing to compact')
  const findings = [{ id: 'backup-failing', detail: 'no such bucket' }]
  vi.spyOn(client, 'readStatus').mockResolvedValue({ findings } as never)
  const { err } = await run('compact 3 --yes')
  expect(err).toContain('no other copy: no such bucket')
  expect((await run('get k --rev 2')).out).toBe('1')
  const force = remedyIn(err, 'force-compaction').command('--force')
  expect(await run(`compact 3 --yes ${force}`)).toMatchObject({ code: 0 })
})
