import { generateKeyPairSync } from 'node:crypto'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { CancelSource } from '../../src/base/async/cancel-signal.js'
import { type AuthOptions, type Client, connect } from '../../src/index.js'
import { boundStore } from '../support/bound-store.js'
import { createMetastore } from '../support/embedded-server.js'
import { type Line, recordingLogger } from '../support/recording-logger.js'
import { rejection } from '../support/requests.js'
import { serveMember } from '../support/served-member.js'
import { type TemporaryFolder, temporaryFolder } from '../support/temporary-folder.js'

const annsPassword = 'the password of ann'
const rootsPassword = 'the password of root'
const auth: AuthOptions = {
  users: {
    root: { password: rootsPassword },
    ann: { password: annsPassword, roles: ['app'] },
    guest: {},
  },
  roles: { app: { read: ['app/', 'config/'], write: ['app/', 'log/'] } },
  // The minimum bcrypt cost.
  bcryptCost: 4,
}
const ann = { user: 'ann', password: annsPassword }
const root = { user: 'root', password: rootsPassword }

let folder: TemporaryFolder

beforeAll(async () => {
  folder = await temporaryFolder('users')
})

afterAll(() => folder.remove())

async function expectRights(client: Client): Promise<void> {
  await client.put('app/port', '8080')
  expect(await client.get('app/port')).toBe('8080')
  expect(await client.get('config/port')).toBeUndefined()
  await client.put('log/1', 'started')
  expect(await rejection(client.put('config/port', '1'))).toBe('permission-denied')
  expect(await rejection(client.get('log/1'))).toBe('permission-denied')
  expect(await rejection(client.put('b', '1'))).toBe('permission-denied')
}

test('declared users and roles apply from the first start', async () => {
  const dataDirectory = join(folder.path, 'declared')
  for (const start of ['first', 'second']) {
    await using server = await createMetastore({ dataDirectory, auth })
    await using client = connect(server.endpoints, ann)
    await expectRights(client)
    await using admin = connect(server.endpoints, root)
    await admin.put(start, 'done')
    await using nobody = connect(server.endpoints)
    expect(await rejection(nobody.get('app/port'))).toBe('user-name-empty')
    await using wrong = connect(server.endpoints, { ...ann, password: 'hers' })
    expect(await rejection(wrong.get('app/port'))).toBe('login-failed')
    // The embedding program has all permissions.
    expect(await server.client.get('log/1')).toBe('started')
  }
})

test('the next start completes user setup that a crash interrupted', async () => {
  const dataDirectory = join(folder.path, 'crashed')
  await using before = await createMetastore({ dataDirectory })
  const { auth: ofStore } = boundStore(before.replicatedStore)
  await ofStore.change({ roleAdd: { name: 'app' } })
  await ofStore.change({
    userAdd: { name: 'root', password: rootsPassword, hashedPassword: '', options: undefined },
  })
  await before.close()
  await using server = await createMetastore({ dataDirectory, auth })
  await using client = connect(server.endpoints, ann)
  await expectRights(client)
})

test('rejects an undeclared role by name', async () => {
  const users = { ann: { password: 'hers', roles: ['ap'] } }
  await expect(createMetastore({ auth: { ...auth, users } })).rejects.toThrow(
    'auth.users.ann: role "ap" is not defined in auth.roles',
  )
  expect(() => connect('127.0.0.1', { user: 'ann' })).toThrow('must be set together')
})

test('a client logs in again when its token is invalidated, and resumes its watches', async () => {
  await using server = await createMetastore({ auth })
  await using client = connect(server.endpoints, ann)
  await client.put('app/1', 'one')
  const { auth: ofStore } = boundStore(server.replicatedStore)
  // This invalidates all tokens.
  await ofStore.change({ disable: {} })
  await ofStore.change({ enable: {} })
  const changes = client.watch('app/')[Symbol.asyncIterator]()
  const next = changes.next()
  await client.put('app/2', 'two')
  expect((await next).value).toMatchObject({ key: 'app/2', value: 'two' })
  await changes.return?.()
})

test('10,000 wrong passwords hold up neither writes nor other logins', async () => {
  await using server = await createMetastore({ auth })
  await using client = connect(server.endpoints, ann)
  await client.put('app/1', 'before')
  const { auth: ofStore } = boundStore(server.replicatedStore)
  const flooder = new CancelSource()
  const flood = { client: 'flooder', signal: flooder }
  const guesses = Array.from({ length: 10_000 }, (_, number) =>
    rejection(ofStore.authenticate({ name: 'ann', password: `guess ${number}` }, flood)),
  )
  for (let number = 0; number < 100; number++) await client.put('app/1', `${number}`)
  await using late = connect(server.endpoints, { user: 'root', password: rootsPassword })
  expect(await late.get('app/1')).toBe('99')
  flooder.abort(undefined)
  expect(new Set(await Promise.all(guesses))).toEqual(new Set(['login-failed', 'context-canceled']))
})

test('never logs a password, token or hash', async () => {
  const { privateKey } = generateKeyPairSync('ed25519')
  const keyFile = join(folder.path, 'jwt.key')
  writeFileSync(keyFile, privateKey.export({ type: 'pkcs8', format: 'pem' }))
  const dataDirectory = join(folder.path, 'secrets')
  const lines: Line[] = []
  const tokens: string[] = []
  {
    await using server = await createMetastore({
      dataDirectory,
      auth,
      logger: recordingLogger(lines),
    })
    const { auth: ofStore } = boundStore(server.replicatedStore)
    const logIn = () => ofStore.authenticate({ name: 'ann', password: annsPassword })
    tokens.push((await logIn()).token)
    await using client = connect(server.endpoints, ann)
    await client.put('app/1', '1')
    const change = { name: 'ann', password: 'another password', hashedPassword: '' }
    await ofStore.change({ userChangePassword: change })
    expect(await rejection(logIn())).toBe('login-failed')
    expect(await rejection(client.get('app/1'))).toBe('login-failed')
  }
  const flags = ['--data-dir', dataDirectory, '--listen-client-urls', 'http://127.0.0.1:0']
  const jwt = `jwt,sign-method=EdDSA,priv-key=${keyFile}`
  {
    await using member = await serveMember(...flags, '--engine', 'level', '--auth-token', jwt)
    await using client = connect(member.url, { ...ann, password: 'another password' })
    expect(await client.get('app/1')).toBe('1')
    lines.push(...member.lines)
  }
  const logged = JSON.stringify(lines)
  expect(logged).toContain('starting member')
  const writeAheadLog = join(dataDirectory, 'log')
  const written = readdirSync(writeAheadLog).map((name) =>
    readFileSync(join(writeAheadLog, name), 'latin1'),
  )
  expect(written.join()).toContain('app/1')
  for (const secret of [annsPassword, rootsPassword, 'another password']) {
    expect(logged).not.toContain(secret)
    expect(written.join()).not.toContain(secret)
  }
  for (const secret of [...tokens, 'eyJ', '$2a$', '$2b$', 'PRIVATE KEY']) {
    expect(logged).not.toContain(secret)
  }
})
