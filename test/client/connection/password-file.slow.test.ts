import { execFileSync, spawn } from 'node:child_process'
import { rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { ClientFlags, withoutCredentials } from '../../../src/cli/commands/shared/client-flags.js'
import { connect, connectFrom } from '../../../src/index.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

async function fileWith(text: string) {
  const folder = await temporaryFolder('password-file')
  onTestFinished(() => folder[Symbol.asyncDispose]())
  const path = join(folder.path, 'token')
  writeFileSync(path, text)
  return path
}

function loginOf(flags, env = {}, side: '' | 'from-' = '') {
  const { user, password } = new ClientFlags(flags, env).connectOptions(side)
  return [user, typeof password === 'function' ? password() : password]
}

test('flags override variables, and with a file the user is only a name', async () => {
  const path = await fileWith(' filed \r\n')
  const env = { ETCDCTL_USER: 'ann', ETCDCTL_PASSWORD_FILE: path }
  const filed = { user: 'a:b', 'password-file': path }
  expect(loginOf({}, env)).toEqual(['ann', ' filed '])
  expect(loginOf({ user: 'bob' }, env)).toEqual(['bob', ' filed '])
  expect(loginOf(filed, { ETCDCTL_PASSWORD: 'other' })).toEqual(['a:b', ' filed '])
  expect(loginOf({ password: 'typed' }, env)).toEqual(['ann', 'typed'])
  expect(loginOf({ user: 'root:typed' }, env)).toEqual(['root', 'typed'])
  expect(loginOf({ user: '' }, env)).toEqual([undefined, undefined])
  const source = { ETCDCTL_FROM_USER: 'bob', ETCDCTL_FROM_PASSWORD_FILE: path }
  expect(loginOf({}, source, 'from-')).toEqual(['bob', ' filed '])
  expect(new ClientFlags({}, env).lacksPassword('')).toBe(false)
  expect(withoutCredentials({ ...env, ...source })).toEqual({})
})

test('mistakes are reported at once, without the secret', async () => {
  const path = await fileWith('hidden')
  const withFile = (file: string) => ({ user: 'ann', 'password-file': file })
  const both = { ETCDCTL_USER: 'ann', ETCDCTL_PASSWORD: 'hidden', ETCDCTL_PASSWORD_FILE: path }
  for (const [flags, text, env] of [
    [{ 'password-file': path }, '--password-file needs --user'],
    [{ ...withFile(path), password: 'hidden' }, 'cannot be combined with --password'],
    [{}, 'ETCDCTL_PASSWORD_FILE cannot be combined with ETCDCTL_PASSWORD', both],
    [withFile(''), 'not empty'],
    [withFile('eyJhbGc.hidden.c2ln'), 'not its contents'],
    [withFile(`${path}.missing`), 'ENOENT'],
    [withFile(await fileWith('\n')), 'the file is empty'],
    [withFile(await fileWith('hidden'.repeat(11_000))), '65536 bytes'],
  ] as const) {
    const open = () => new ClientFlags(flags as never, env ?? {}).connectOptions()
    expect(open).toThrow(text)
    expect(open).toThrow(expect.objectContaining({ code: 'configuration-invalid' }))
    expect(open).toThrow(/^(?!.*hidden)/)
  }
  const password = Promise.resolve('hidden') as never
  expect(() => connect('127.0.0.1:1', { user: 'ann', password })).toThrow('or a function')
})

test("connectFrom's options override the variable", async () => {
  const env = { ETCDCTL_ENDPOINTS: '127.0.0.1:1', ETCDCTL_PASSWORD_FILE: await fileWith('') }
  await using client = connectFrom(env, { user: 'ann', password: () => 'own' })
  expect(client).toBeDefined()
})

test('a replaced symbolic link is followed', async () => {
  const link = `${await fileWith('')}.link`
  symlinkSync(await fileWith('first'), link)
  const { password } = new ClientFlags({ user: 'ann', 'password-file': link }, {}).connectOptions()
  rmSync(link)
  expect(password).toThrow('ENOENT')
  symlinkSync(await fileWith('second'), link)
  expect((password as () => string)()).toBe('second')
})

test('a pipe is read once, however often the command connects', async () => {
  const source = await fileWith('piped\n')
  const flags = { user: 'ann', 'password-file': `${source}.pipe` }
  execFileSync('mkfifo', [flags['password-file']])
  spawn('cp', [source, flags['password-file']])
  const { password } = new ClientFlags(flags, {}).connectOptions()
  // A second read then fails, instead of blocking forever.
  rmSync(flags['password-file'])
  expect([password, loginOf(flags)[1]]).toEqual(['piped', 'piped'])
})
