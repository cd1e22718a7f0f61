import { execFileSync, spawn } from 'node:child_process'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { ClientFlags } from '../../../src/cli/commands/shared/client-flags.js'
import { connectStore, TlsSource } from '../../../src/client/index.js'
import { connect, isTemporaryError } from '../../../src/index.js'
import { AuthService } from '../../../src/wire/generated/services.js'
import { Authority, writeIdentity } from '../../support/certificates.js'
import { createMetastore } from '../../support/embedded-server.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { take } from '../client-fixture.js'
import { listen, proxyTo } from './scripted-servers.js'

describe('a password', () => {
  const ann = { user: 'ann', password: 'first' }

  async function start(password: string | (() => string) = ann.password) {
    const server = await createMetastore({
      auth: {
        users: { root: { password: 'root' }, ann: { password: ann.password, roles: ['app'] } },
        roles: { app: { read: ['app/'], write: ['app/'] } },
        bcryptCost: 4,
      },
    })
    onTestFinished(() => server.close())
    const connected = vi.fn()
    const proxy = proxyTo(server.endpoints[0]).on('connection', connected)
    const client = connect(await listen(proxy), { ...ann, password })
    const root = connectStore(server.endpoints, { user: 'root', password: 'root' })
    onTestFinished(() => root.close())
    onTestFinished(() => client.close())
    /** Invalidates the user's tokens, even if the password is the same. */
    const setPassword = (password: string) =>
      root.call(AuthService.userChangePassword, { name: 'ann', password })
    return { server, client, connected, setPassword }
  }

  test('logging in again keeps the connection, and does not reload a live map', async () => {
    const { client, connected, setPassword } = await start()
    await using map = await client.live('app/')
    const onSync = vi.fn()
    map.on('sync', onSync)
    await setPassword(ann.password)
    await Promise.all([client.get('app/a'), client.get('app/b')])
    const newer = client.watch('app/')
    await client.put('app/a', 'one')
    expect(await take(newer, 1)).toMatchObject([{ value: 'one' }])
    await expect.poll(() => map.get('app/a')).toBe('one')
    expect([connected.mock.calls.length, onSync.mock.calls]).toEqual([1, []])
  })

  test('a failed login ends the request or new watch, but no running watch', async () => {
    const { server, client, setPassword } = await start()
    const running = client.watch('app/')
    await client.get('app/a')
    await setPassword('second')
    await expect(client.get('app/a')).rejects.toMatchObject({ code: 'login-failed' })
    await expect(client.watch('app/').next()).rejects.toMatchObject({ code: 'login-failed' })
    await server.client.put('app/a', 'one')
    expect(await take(running, 1)).toMatchObject([{ value: 'one' }])
  })

  test('a function that is renewed late keeps the connection and a new watch', async () => {
    const warning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
    onTestFinished(() => warning.mockRestore())
    const read = vi.fn(() => ann.password)
    const { client, connected, setPassword } = await start(read)
    await Promise.all([client.get('app/a'), client.get('app/b')])
    expect(read).toHaveBeenCalledOnce()
    await setPassword('second')
    const failed = { code: 'login-failed', detail: 'password-not-renewed' }
    await expect(client.get('app/a')).rejects.toMatchObject(failed)
    const events = take(client.watch('app/'), 1)
    // A request waits for new watches, and must not take that for a timeout.
    await expect(client.put('app/a', 'unsent')).rejects.toMatchObject(failed)
    read.mockReturnValue('second')
    await client.put('app/a', 'one')
    expect(await events).toMatchObject([{ value: 'one' }])
    expect([connected.mock.calls.length, warning.mock.calls.length]).toEqual([1, 1])
  })

  test('the streams of old tokens are limited, and close with their last watch', async () => {
    const { server, client, setPassword } = await start()
    const before = server.store.watchStatus()
    const watches = []
    for (let count = 0; count < 12; count++) {
      await setPassword(ann.password)
      watches.push(take(client.watch('app/'), 1))
      await client.get('app/a')
    }
    await expect
      .poll(() => server.store.watchStatus().streams)
      .toBeLessThanOrEqual(before.streams + 9)
    await client.put('app/a', 'one')
    expect((await Promise.all(watches)).flat()).toHaveLength(12)
    await expect.poll(() => server.store.watchStatus()).toEqual(before)
  })

  test('a denied watch keeps its code, and is final', async () => {
    const { client } = await start()
    const error = await client
      .watch('other/')
      .next()
      .catch((error) => error)
    expect(error).toMatchObject({ code: 'watch-canceled', detail: 'permission-denied' })
    expect(isTemporaryError(error)).toBe(false)
  })
})

describe('certificate files', () => {
  async function createFiles() {
    const warning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
    onTestFinished(() => warning.mockRestore())
    const temporary = await temporaryFolder('client-tls')
    onTestFinished(() => temporary[Symbol.asyncDispose]())
    const folder = temporary.path
    const authority = await Authority.create()
    const caFile = join(folder, 'ca.crt')
    writeFileSync(caFile, authority.identity.cert)
    const { cert: certFile, key: keyFile } = writeIdentity(folder, 'app', await authority.issue())
    return { folder, authority, warning, tls: { caFile, certFile, keyFile } }
  }

  test('a client and a command connect with the files as they are now', async () => {
    const { folder, authority, tls } = await createFiles()
    const { cert, key } = writeIdentity(folder, 'server', await authority.issue())
    await using server = await createMetastore({
      tls: { certFile: cert, keyFile: key, trustedCaFile: tls.caFile },
    })
    writeIdentity(folder, 'app', await (await Authority.create('unknown')).issue())
    await using client = connect(server.endpoints, { tls })
    const flags = new ClientFlags({ cacert: tls.caFile, cert: tls.certFile, key: tls.keyFile }, {})
    const store = connectStore(server.endpoints, flags.connectOptions())
    onTestFinished(() => store.close())
    writeIdentity(folder, 'app', await authority.issue())
    await client.put('k', 'v')
    expect((await store.range({ key: Buffer.from('k') })).count).toBe(1)
  })

  test.each([
    ['a missing key', ({ keyFile }) => rmSync(keyFile)],
    ['an empty CA file', ({ caFile }) => writeFileSync(caFile, '')],
    [
      'half a certificate',
      ({ certFile }) => writeFileSync(certFile, readFileSync(certFile).subarray(0, 200)),
    ],
    [
      'the old key',
      async ({ certFile }) =>
        writeFileSync(certFile, (await (await Authority.create()).issue()).cert),
    ],
  ])('%s keeps the previous set in use, with one warning', async (_name, damage) => {
    const { folder, authority, warning, tls } = await createFiles()
    const source = new TlsSource(tls)
    const first = source.current()
    await damage(tls)
    expect(source.current()).toBe(first)
    expect(source.current()).toBe(first)
    expect(warning).toHaveBeenCalledOnce()
    writeFileSync(tls.caFile, authority.identity.cert)
    writeIdentity(folder, 'app', await authority.issue())
    expect(source.current()).not.toBe(first)
  })

  test('a pipe is read once, and the files beside it are still renewed', async () => {
    const { folder, warning, tls } = await createFiles()
    const keyFile = join(folder, 'pipe')
    execFileSync('mkfifo', [keyFile])
    spawn('cp', [tls.keyFile, keyFile])
    const source = new TlsSource({ ...tls, keyFile })
    // A second read then warns, instead of blocking forever.
    rmSync(keyFile)
    const first = source.current()
    writeFileSync(tls.caFile, (await Authority.create()).identity.cert)
    expect(source.current()).not.toBe(first)
    expect(warning).not.toHaveBeenCalled()
  })

  test('invalid options are rejected at once', async () => {
    const { tls } = await createFiles()
    const open = (options) => () => connect('127.0.0.1:1', { tls: { ...tls, ...options } })
    expect(open({ caFile: `${tls.caFile}.missing` })).toThrow('tls.caFile: ENOENT')
    expect(open({ cert: 'x' })).toThrow('either cert or certFile')
    expect(open({ keyFile: readFileSync(tls.keyFile, 'utf8') })).toThrow(/not its contents$/)
  })
})
