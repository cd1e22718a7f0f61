import { EventEmitter } from 'node:events'
import { Readable } from 'node:stream'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { runCommand } from '../../../../src/cli/command.js'
import type { Metastore } from '../../../../src/index.js'
import { AlarmAction, AlarmType } from '../../../../src/wire/index.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { serveMember } from '../../../support/served-member.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'
import { waitFor } from '../../../support/wait-for.js'

let server: Metastore
beforeAll(async () => {
  server = await createMetastore({ name: 'one' })
})
afterAll(() => server.close())

const binary = Buffer.from([0xff, 0, 0x1b, 0x0a])

interface Setup {
  readonly input?: Iterable<Buffer>
  readonly isTTY?: boolean
  readonly env?: Record<string, string>
}

function start(line: string, { input = [], isTTY = false, env = {} }: Setup = {}) {
  const chunks: Buffer[] = []
  let errors = ''
  const process = Object.assign(new EventEmitter(), {
    argv: ['node', 'metastore', ...line.split(' ')],
    env: { ETCDCTL_ENDPOINTS: server.endpoints.join(), ...env },
    stdin: Readable.from(input),
    stdout: { isTTY, write: (data: string | Buffer) => chunks.push(Buffer.from(data)) },
    stderr: { write: (text: string) => (errors += text) },
  })
  const output = () => Buffer.concat(chunks)
  return { process, output, errors: () => errors, code: runCommand(process as never) }
}

/** Returns the exit code, standard output and standard error. */
async function run(line: string, setup?: Setup): Promise<[number, string, string]> {
  const { code, output, errors } = start(line, setup)
  return [await code, output().toString(), errors()]
}

async function printed(line: string, setup?: Setup): Promise<string> {
  const [code, output, errors] = await run(line, setup)
  expect([code, errors]).toEqual([0, ''])
  return output
}

test('puts, gets, lists and deletes keys', async () => {
  const { revision } = JSON.parse(await printed('put app/a old --json'))
  expect(await printed('put app/a 1')).toBe('OK\n')
  await printed('put app/b -2')
  await printed('put app0 ')
  expect(await printed('get app/a')).toBe('1')
  expect(await printed('get app0')).toBe('')
  expect(await printed(`get app/a --rev ${revision} --print-value-only`)).toBe('old\n')
  expect(await printed('get --prefix app/')).toBe('app/a\n1\napp/b\n-2\n')
  expect(await printed('get --prefix app/ --print-value-only')).toBe('1\n-2\n')
  expect(await printed('ls app/')).toBe('app/a\napp/b\n')
  expect(await printed(`ls app/ --rev ${revision}`)).toBe('app/a\n')
  expect(JSON.parse(await printed('get app/a --json'))).toEqual({
    key: 'app/a',
    value: '1',
    revision: revision + 1,
    createRevision: revision,
    version: 2,
  })
  expect(await printed('del app/ --prefix')).toBe('2\n')
  expect(JSON.parse(await printed('del app/a --json'))).toMatchObject({ deleted: 0 })
  expect(await printed('ls app/ --json')).toBe('[]\n')
  expect(await run('get app/a')).toEqual([3, '', 'metastore: key "app/a" not found\n'])
})

test('binary data is exact in pipes and JSON, and escaped on a terminal', async () => {
  await printed('put bin/value', { input: [binary.subarray(0, 1), binary.subarray(1)] })
  await server.store.put({ key: Buffer.from('bin/\xff', 'latin1'), value: Buffer.from('\ufeffé') })
  const get = start('get bin/value')
  expect([await get.code, get.output()]).toEqual([0, binary])
  expect(JSON.parse(await printed('get bin/ --prefix --json'))).toMatchObject([
    { key: 'bin/value', valueBase64: binary.toString('base64') },
    { keyBase64: 'YmluL/8=', value: '\ufeffé' },
  ])
  const terminal = { isTTY: true }
  expect(await printed('get bin/value', terminal)).toBe('\\xff\\x00\\x1b\\x0a\n')
  const text = 'a\x1b[2J\n\x9bb\n'
  await server.client.put('text', text)
  expect(await printed('get text', terminal)).toBe('a\\u001b[2J\n\\u009bb\n')
  const json = await printed('get text --json', terminal)
  expect([json.includes('\x9b'), JSON.parse(json).value]).toEqual([false, text])
})

test('a prefix is read across pages, up to the limit', async () => {
  const keys = Array.from({ length: 70 }, (_, index) => `many/${100 + index}`)
  await Promise.all(keys.map((key) => server.client.put(key, '')))
  const listed = JSON.parse(await printed('ls many/ --json'))
  expect(listed.map(({ key }: { key: string }) => key)).toEqual(keys)
  expect(await printed('ls many/ --limit 40')).toBe(`${keys.slice(0, 40).join('\n')}\n`)
})

test('watch prints changes until interrupted', async () => {
  const revision = await server.client.put('seen/a', '1')
  const plain = start(`watch seen/a --rev ${revision}`)
  const json = start(`watch seen/ --prefix --json --rev ${revision + 1}`)
  await server.client.delete('seen/a')
  for (const watch of [plain, json]) {
    await waitFor('the deletion', () => /delete/i.test(watch.output().toString()))
    watch.process.emit('SIGINT')
    expect(await watch.code).toBe(0)
  }
  expect(plain.output().toString()).toBe('PUT\nseen/a\n1\nDELETE\nseen/a\n\n')
  expect(json.output().toString()).toBe(
    `{"type":"delete","key":"seen/a","revision":${revision + 1}}\n`,
  )
})

test.each([
  ['put kept', 'put: standard input is empty'],
  ['del  --prefix', 'del: an empty prefix selects every key'],
  ['del / --prefix', 'add --all'],
  ['del  --all', 'del: missing key'],
  ['get ', 'get: missing key'],
  ['put kept two words', 'put: unexpected argument words'],
  ['ls --limit 1e3', '--limit: must be a non-negative integer, not "1e3"'],
  ['get kept --print-value-only --json', '--print-value-only: cannot be combined'],
  ['get kept --command-timeout 5', '--command-timeout: must be a positive duration'],
  ['get kept --insecure-transport=maybe', '--insecure-transport: must be true or false'],
])('rejects %s', async (line, problem) => {
  await server.client.put('kept', 'value')
  expect(await run(line)).toEqual([2, '', expect.stringContaining(problem)])
  expect(await server.client.get('kept')).toBe('value')
})

test('put stops reading an endless input', async () => {
  const input = new Array(100).fill(Buffer.alloc(2 ** 20))
  expect(await run('put big', { input })).toEqual([2, '', expect.stringContaining('64 MiB')])
})

test('status prints a table, and fails while an alarm is active', async () => {
  const [header, row] = (await printed('status')).split('\n')
  expect(header?.split(/ +/).join()).toBe(
    'NAME,ID,ENDPOINT,ROLE,TERM,LEADER,COMMIT,APPLIED,SIZE,ALARMS',
  )
  expect(row).toMatch(/^one +[0-9a-f]+ +http:\S+ +leader +\d+ +one +\d+ +\d+ +\d+ KiB +-$/)
  const [{ id }] = JSON.parse(await printed('status --json')).members
  const alarm = { memberId: BigInt(`0x${id}`), alarm: AlarmType.NOSPACE }
  await server.store.alarm({ ...alarm, action: AlarmAction.ACTIVATE })
  expect(await run('status')).toEqual([
    1,
    expect.stringMatching(/ NOSPACE\n$/),
    expect.stringMatching(/\(quota-full\)\n.* alarm NOSPACE is active on member one\n.*compact/),
  ])
  await server.store.alarm({ ...alarm, action: AlarmAction.DEACTIVATE })
})

test('a self-signed server needs --insecure-skip-tls-verify', async () => {
  await using folder = await temporaryFolder('skip-verify')
  const flags = ['--listen-client-urls', 'https://127.0.0.1:0', '--auto-tls']
  await using served = await serveMember(...flags, '--data-dir', folder.path)
  const env = { ETCDCTL_ENDPOINTS: served.url, ETCDCTL_USER: '' }
  expect(await printed('--insecure-skip-tls-verify put a b', { env })).toBe('OK\n')
  const skipping = { ...env, ETCDCTL_INSECURE_SKIP_TLS_VERIFY: 'true' }
  expect(await printed('get a', { env: skipping })).toBe('b')
  expect(
    await run('get a --insecure-skip-tls-verify=false --dial-timeout 1ms', { env: skipping }),
  ).toEqual([1, '', expect.stringMatching(/self.signed/)])
})

const advice = (key: string) =>
  `metastore: "${key}" was read as one key; add --prefix for the keys that start with it\n`

test('get and del suggest --prefix for a folder', async () => {
  await server.client.put('shop/a', '1')
  const notFound = 'metastore: key "shop/" not found\n'
  expect(await run('get shop/')).toEqual([3, '', notFound + advice('shop/')])
  expect(await printed('get shop/ --prefix')).toBe('shop/a\n1\n')
  const preview = expect.stringContaining('would delete 0 keys')
  expect(await run('del shop/ --dry-run')).toEqual([0, preview, advice('shop/')])
  expect(await run('del shop/')).toEqual([0, '0\n', advice('shop/')])
  expect(await printed('del shop/ --prefix')).toBe('1\n')
  expect(await printed('del shop/ --prefix')).toBe('0\n')
})

test('watch suggests --prefix for a folder, and keeps watching the key', async () => {
  const revision = await server.client.put('stall/a', '1')
  const key = start(`watch stall/ --rev ${revision}`)
  const folder = start(`watch stall/ --rev ${revision} --prefix`)
  await waitFor('the advice', () => key.errors() !== '')
  await server.client.put('stall/', '2')
  for (const watch of [key, folder]) {
    await waitFor('the change', () => watch.output().includes('2'))
    watch.process.emit('SIGINT')
    expect(await watch.code).toBe(0)
  }
  expect([`${key.output()}`, key.errors()]).toEqual(['PUT\nstall/\n2\n', advice('stall/')])
  expect([`${folder.output()}`, folder.errors()]).toEqual(['PUT\nstall/a\n1\nPUT\nstall/\n2\n', ''])
})

test('an existing key that ends with a slash gets no advice', async () => {
  const revision = await server.client.put('marker/', '1')
  const watch = start(`watch marker/ --rev ${revision}`)
  await waitFor('the change', () => watch.output().length > 0)
  expect(await printed('get marker/')).toBe('1')
  await printed('del marker/ --dry-run')
  watch.process.emit('SIGINT')
  expect([await watch.code, watch.errors()]).toEqual([0, ''])
  expect(await printed('del marker/')).toBe('1\n')
})

test('the advice needs no permission beyond the key', async () => {
  const auth = {
    bcryptCost: 4,
    users: { root: { password: 'pw' }, ann: { password: 'pw', roles: ['one'] } },
    roles: { one: { read: ['shop/'], write: ['shop/'] } },
  }
  await using secured = await createMetastore({ auth })
  const env = { ETCDCTL_ENDPOINTS: secured.endpoints.join(), ETCDCTL_USER: 'ann:pw' }
  expect(await run('del shop/', { env })).toEqual([0, '0\n', advice('shop/')])
  const denied = expect.stringMatching(/^metastore: .*permission denied.*\n$/)
  expect(await run('watch other/', { env })).toEqual([1, '', denied])
})

test('ls --type lists keys by how their values are read, without the values', async () => {
  const values = { a: '"open', b: '"x"', c: 'null', d: '1.10', e: '{}', f: '""', g: binary }
  for (const [name, value] of Object.entries(values))
    await server.client.bytes().put(`types/${name}`, Buffer.from(value))
  expect(await printed('ls types/ --type quoted,null')).toBe('types/b\ntypes/c\ntypes/f\n')
  expect(await printed('ls types/ --type number,object --limit 1')).toBe('types/d\n')
  expect(await printed('ls types/ --type text,binary')).toBe('types/a\ntypes/g\n')
  expect(await printed('ls types/ --type quoted --json')).not.toContain('"value')
  expect(await run('ls --type string')).toEqual([2, '', expect.stringContaining('text, quoted')])
})

test('export accepts --prefix', async () => {
  await server.client.put('saved/a', '1')
  for (const line of ['export saved/ --prefix', 'export --prefix saved/']) {
    expect(await printed(`${line} --format env`)).toBe(await printed('export saved/ --format env'))
  }
  const [, , errors] = await run('export saved/a --format raw --prefix')
  expect(errors).toContain('--format raw cannot be used with --prefix')
})
