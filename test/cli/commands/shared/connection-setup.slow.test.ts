import { EventEmitter } from 'node:events'
import { PassThrough } from 'node:stream'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { runCommand } from '../../../../src/cli/command.js'
import { ClientFlags } from '../../../../src/cli/commands/shared/client-flags.js'
import { completeConnection } from '../../../../src/cli/commands/shared/connection-setup.js'
import { connect, connectStore } from '../../../../src/client/index.js'
import type { Metastore } from '../../../../src/index.js'
import {
  AuthenticateRequest,
  AuthenticateResponse,
  PutRequest,
  RequestOp,
} from '../../../../src/wire/index.js'
import { invoke } from '../../../member/configuration/invoke.js'
import { createMetastore } from '../../../support/embedded-server.js'

let server: Metastore
let address: string
let closedPort: string
beforeAll(async () => {
  const users = {
    root: { password: 'secret' },
    ann: { password: 'a:b', roles: ['app'] },
    'team:bob': { password: 'his', roles: ['app'] },
  }
  const roles = { app: { read: ['app/'], write: ['app/'] } }
  server = await createMetastore({ auth: { users, roles, bcryptCost: 4 } })
  address = server.endpoints.join()
  await server.client.put('app/k', 'v')
  await using closed = await createMetastore()
  closedPort = closed.endpoints.join().replace(/.*:/, '')
})
afterAll(() => server.close())

/** Returns the exit code and all output. With `typed`, standard input is a terminal. */
async function run(line: string, env: Record<string, string> = {}, typed?: string) {
  let output = ''
  const stream = { write: (data: string | Buffer) => (output += data) }
  const filledIn = line.replace('ADDRESS', address).replace('CLOSED', `127.0.0.1:${closedPort}`)
  const process = Object.assign(new EventEmitter(), {
    argv: ['node', 'metastore', ...filledIn.split(' ')],
    env: { ETCDCTL_ENDPOINTS: address, ...env },
    stdin: Object.assign(new PassThrough().end(typed), { isTTY: typed !== undefined }),
    stdout: stream,
    stderr: stream,
  })
  return `${await runCommand(process as never)} ${output}`
}

test.each([
  '--user ann:a:b',
  '--user ann --password a:b',
  '--user ann:a:b --password=',
  '--user ann:a:b --password other',
  '--user team:bob --password his',
  '--user ann:a:b --endpoints CLOSED --endpoints ADDRESS',
  '--user ann:a:b --endpoints HTTP://ADDRESS/v3 --cacert package.json',
  '--user ann:a:b --dial-timeout 0 --command-timeout 10000h',
  '--user ann:a:b --dial-timeout -1s --insecure-transport=T --debug --max-recv-bytes 0',
])('connects with %s', async (flags) => {
  expect(await run(`${flags} get app/k`)).toBe('0 v')
})

const overridden = '--user root:secret --dial-timeout 300ms --endpoints ADDRESS --endpoints CLOSED'

test.each(['del app/ --prefix', 'put app/k w', 'topic create t', 'del app/k --dry-run'])(
  '%s does not fall back to an overridden cluster',
  async (line) => {
    expect(await run(`${line} ${overridden}`)).toMatch(/^1 .*ignoring the earlier.*cannot reach/s)
    expect(await run('get app/k --user root:secret')).toBe('0 v')
  },
)

test('a read falls back to an earlier --endpoints with a warning', async () => {
  expect(await run(`get app/k ${overridden}`)).toMatch(/^0 .*may be another cluster.*\nv$/)
})

test('a watch cannot fail over to an overridden cluster', async () => {
  await using other = await createMetastore()
  const last = other.endpoints.join()
  const command = { name: 'watch', flags: { endpoints: [address, last] } }
  const { flags } = await completeConnection(command as never, { env: {} } as never)
  expect(flags).toEqual({ endpoints: [last] })
})

test.each([
  ['get k --user ann:a:b', '(user "ann", key "k")'],
  ['put k v --user team:bob --password his', '(user "team:bob", key "k")'],
  ['del k/ --prefix --user ann:a:b', '(user "ann", prefix "k/")'],
  ['ls --user ann:a:b', '(user "ann", all keys)'],
  ['watch k --user ann:a:b', '(user "ann", key "k")'],
  ['history k --user ann:a:b', '(user "ann", key "k")'],
])('%s names who was denied what', async (line, context) => {
  const result = await run(line)
  expect(result).toMatch(/^1 /)
  expect(result).toContain(`etcdserver: permission denied ${context}`)
})

test.each(['get k', 'watch k', 'get k --password p', 'get k --user='])(
  '%s says how to pass credentials',
  async (line) => {
    expect(await run(line)).toMatch(/^1 .*user name is empty\n.*--user NAME:PASSWORD/)
  },
)

test.each([
  ['ETCDCTL_COMMAND_TIMEOUT', '0s', /^0 v$/],
  ['ETCDCTL_DIAL_TIMEOUT', '0', /^0 v$/],
  ['ETCDCTL_COMMAND_TIMEOUT', '5', /^0 .*ignoring ETCDCTL_COMMAND_TIMEOUT: .*\nv$/],
  ['ETCDCTL_DIAL_TIMEOUT', '5', /^0 .*ignoring ETCDCTL_DIAL_TIMEOUT: .*\nv$/],
  ['ETCDCTL_INSECURE_SKIP_TLS_VERIFY', 'no', /^0 .*must be true or false.*\nv$/],
])('%s=%s does not stop a command', async (variable, text, expected) => {
  expect(await run('get app/k --user ann:a:b', { [variable]: text })).toMatch(expected)
})

test('history reads a name as the folder that the user may read', async () => {
  expect(await run('history app --user ann:a:b')).toMatch(/^0 .*put app\/k/s)
})

test('a missing password is asked for on a terminal, and is an error elsewhere', async () => {
  const env = { ETCDCTL_USER: 'ann', ETCDCTL_PASSWORD: '' }
  expect(await run('get app/k', env, 'a:b\r')).toBe('0 Password for "ann": \nv')
  expect(await run('get app/k', env, '\x03')).toMatch(/^1 .*no password entered/s)
  expect(await run('get app/k', env)).toMatch(/^2 .*missing password.*ETCDCTL_PASSWORD/)
})

test('a token replaces the login', async () => {
  const store = connectStore([address], {})
  const path = '/etcdserverpb.Auth/Authenticate'
  const method = { path, request: AuthenticateRequest, response: AuthenticateResponse }
  const { token } = await store.call(method, { name: 'ann', password: 'a:b' })
  store.close()
  expect(await run('get app/k', { ETCDCTL_AUTH_JWT_TOKEN: token })).toBe('0 v')
})

test.each(['get k', 'watch k', 'topic list'])('%s says how to start a server', async (line) => {
  const result = await run(`${line} --endpoints CLOSED --dial-timeout 200ms`)
  expect(result).toMatch(new RegExp(`^1 .*start one with .metastore --port ${closedPort}`, 's'))
})

test('status names every endpoint when all are down, and suggests no new server', async () => {
  const other = `localhost:${closedPort}`
  const result = await run(`status --endpoints ${other},CLOSED --dial-timeout 200ms`)
  expect(result).toMatch(/^1 .*restart any stopped members/s)
  expect(result).toContain(`cannot reach ${other}`)
  expect(result).toContain(`cannot reach 127.0.0.1:${closedPort}`)
  expect(result).not.toContain('start one')
  await using client = connect([other, `127.0.0.1:${closedPort}`], { dialTimeoutMs: 1 })
  const { code, message } = await client.status().catch((error) => error)
  expect([code, message.match(/cannot reach/g).length]).toEqual(['unreachable', 2])
  expect(message).not.toContain('start one')
})

test('the client adds context to errors and keeps their codes', async () => {
  await using ann = connect(address, { user: 'ann', password: 'a:b' })
  await expect(ann.put('a\nb', 'v')).rejects.toMatchObject({
    code: 'permission-denied',
    message: 'etcdserver: permission denied (user "ann", key "a\\nb")',
  })
  await using nobody = connect(address)
  await expect(nobody.get('k')).rejects.toMatchObject({
    code: 'user-name-empty',
    message: expect.stringContaining('pass { user, password }'),
  })
  await using lost = connect(`127.0.0.1:${closedPort}`, { dialTimeoutMs: 1 })
  await expect(lost.get('k')).rejects.toThrow('start one with `metastore --port')
})

test('a denied transaction names its first keys', async () => {
  const store = connectStore([address], { user: 'ann', password: 'a:b' })
  const success = [...'abcde'].map((key) =>
    RequestOp.create({ requestPut: PutRequest.create({ key: Buffer.from(key) }) }),
  )
  const denied = store.txn({ success }).finally(() => store.close())
  await expect(denied).rejects.toThrow('(user "ann", key "a", key "b", key "c", and 2 more)')
})

test('endpoints are spelled as in etcdctl', () => {
  const env = { ETCDCTL_ENDPOINTS: '"a:1", :2,unix://s', ETCDCTL_INSECURE_TRANSPORT: '0' }
  expect(new ClientFlags({}, env).endpoints()).toEqual(['a:1', 'localhost:2', 'unixs://s'])
})

test('--discovery-srv takes the endpoints from SRV records', async () => {
  const command = invoke({ words: ['get', 'k', '-d', 'x.test', '--discovery-srv-name', 'n'] })
  const complete = (known: string) =>
    completeConnection(command, { env: {} } as never, {
      servicesOf: async (name) => {
        if (name !== known) throw new Error('no such name')
        return [{ host: 'a.x.test', port: 1 }]
      },
    })
  const found = await complete('_etcd-client-ssl-n._tcp.x.test')
  expect(found.flags.endpoints).toEqual(['https://a.x.test:1'])
  await expect(complete('')).rejects.toThrow('found no SRV records for "x.test"')
})
