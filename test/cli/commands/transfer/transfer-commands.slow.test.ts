import { EventEmitter } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { describe, expect, onTestFinished, test } from 'vitest'
import { runCommand } from '../../../../src/cli/command.js'
import { applyImport } from '../../../../src/cli/commands/transfer/apply-import.js'
import { describeChange } from '../../../../src/cli/output/diff-printing.js'
import { connectStore } from '../../../../src/client/index.js'
import { readAtomicLimits, readPrefix } from '../../../../src/client/stored-entries.js'
import {
  defaultTransactionLimits,
  planImport,
  readImportFile,
} from '../../../../src/transfer/index.js'
import { KeysService } from '../../../../src/wire/generated/services.js'
import { KeyChange, PutRequest, RequestOp } from '../../../../src/wire/index.js'
import { remedyIn } from '../../../remedies/printed.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { runLine } from '../../../support/run-command.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'

async function start(options = {}) {
  const server = await createMetastore(options)
  const store = connectStore(server.endpoints, {})
  onTestFinished(async () => {
    store.close()
    await server[Symbol.asyncDispose]()
  })
  const run = async (words: string, input = '', isTTY = false) => {
    const result = { code: 0, out: '', err: '' }
    const process = Object.assign(new EventEmitter(), {
      argv: ['node', 'metastore', ...words.split(' '), '--endpoints', server.endpoints.join()],
      env: {},
      stdin: Readable.from([Buffer.from(input)]),
      stdout: { write: (text: string) => (result.out += text) },
      stderr: { write: (text: string) => (result.err += text), isTTY },
    })
    result.code = await runCommand(process as never)
    return result
  }
  const put = (key: string, value: string, lease = 0n) =>
    store.put({ key: Buffer.from(key, 'latin1'), value: Buffer.from(value, 'latin1'), lease })
  const stored = async (prefix = '') => {
    const all = []
    for await (const { entries } of readPrefix(store, prefix)) all.push(...entries)
    return all
  }
  const values = async (prefix = '') =>
    Object.fromEntries((await stored(prefix)).map(({ key, value }) => [key, value]))
  return { store, run, put, stored, values, env: { ETCDCTL_ENDPOINTS: server.endpoints.join() } }
}

test('copies a prefix through an export in either format', async () => {
  const { run, put, values } = await start()
  await put('a/\xff', '\0\xfe')
  await put('a/text', 'x\r\n')
  for (const format of ['json', 'yaml']) {
    const { out } = await run(`export a/ --format ${format}`)
    expect((await run('import - --prune', out)).out).toContain('0 deleted, 2 unchanged\n')
    await run(`import - --prefix ${format}/`, out)
    expect(await values(format)).toEqual({
      [`${format}/\xff`]: '\0\xfe',
      [`${format}/text`]: 'x\r\n',
    })
  }
})

test('exports a configuration file whole or not at all, also from the past', async () => {
  const { run, put } = await start()
  const { header } = await put('a/db/port', '80')
  await put('a/db', "it's $5")
  const past = await run(`export a/ --format toml --typed --at ${header?.revision}`)
  expect(past).toEqual({ code: 0, out: '[db]\nport = 80\n', err: '' })
  const conflict = expect.stringContaining('"a/db", "a/db/port"')
  expect(await run('export a/ --format toml')).toEqual({ code: 1, out: '', err: conflict })
  const misread = expect.stringMatching(/"a\/db": Node .*--reader sh/)
  expect(await run('export a/ --format env')).toEqual({ code: 1, out: '', err: misread })
  expect(await run('export a/ --format env --reader sh')).toMatchObject({ code: 0, err: '' })
  expect(await run('export a/ --format env --reader zsh')).toMatchObject({ code: 2, out: '' })
  expect(await run('export a/ --reader sh')).toMatchObject({ code: 2, out: '' })
  expect(await run('export a/ --typed')).toMatchObject({ code: 2, out: '' })
  expect(await run('export a/ --format env --yaml')).toMatchObject({ code: 2, out: '' })
})

test('previews, then applies one transaction that detaches leases and keeps unchanged keys', async () => {
  const { store, run, put, stored } = await start()
  await store.leaseGrant({ id: 7n, ttl: 100 })
  await put('a/same', '1')
  await put('a/leased', '1', 7n)
  await put('a/old', '1')
  await put('b', '1')
  const file = 'same=1\nleased=2\nnew=3'
  const preview = await run('import - --prefix a/ --prune --dry-run', file)
  expect(preview.out.replace(/^! .* was edited .*\n/gm, '')).toBe(
    '~ a/leased = "1" -> "2" (leased)\n+ a/new = "3"\n- a/old = "1"\n' +
      '1 added, 1 changed, 1 deleted, 1 unchanged (dry run: nothing was written)\n',
  )
  expect(await run('import - --prefix a/ --prune', file)).toEqual({
    code: 0,
    out: expect.stringContaining('\n1 added, 1 changed, 1 deleted, 1 unchanged (revision 6)\n'),
    err: '',
  })
  expect(await stored()).toMatchObject([
    { key: 'a/leased', value: '2', modRevision: 6, isLeased: false },
    { key: 'a/new', modRevision: 6 },
    { key: 'a/same', modRevision: 2 },
    { key: 'b' },
  ])
})

test('changes nothing if the file is bad, empty or too large for the server', async () => {
  const { run, put, values } = await start({ maxRequestBytes: 2000 })
  await put('a/x', '1')
  const large = `A=1\nB=${'x'.repeat(3000)}`
  const partial = '{"header":{"revision":1},"kvs":[{"key":"eA==","value":"eA=="}],"more":true}'
  for (const [flags, file, problem] of [
    ['--prefix a/', 'A=1\nB', 'standard input: line 2, column 1: expected NAME=value'],
    ['--prefix a/ --prune', '', 'the file is empty'],
    ['--prefix a/ --prune', '{}', 'pruning would delete everything under "a/"'],
    ['--prefix a/ --prune', partial, 'only part of its range'],
    ['--prune', 'A=1', '--prune needs --prefix'],
    ['--prefix=', 'A=1', 'add --all'],
    ['--prune --prefix /', 'A=1', 'add --all'],
    ['--max-request-bytes 2000', large, 'line 2: "B" needs a request of'],
    ['--max-txn-ops 1', large, "set --max-request-bytes to the server's limit"],
  ] as const) {
    const { code, err } = await run(`import - ${flags}`, file)
    expect([code > 0, err]).toEqual([true, expect.stringContaining(problem)])
  }
  expect(await values()).toEqual({ 'a/x': '1' })
})

test('warns before it uses several transactions, and shows progress on a terminal', async () => {
  const { run, stored } = await start({ maxRequestBytes: 200_000 })
  const file = Array.from({ length: 130 }, (_, n) => `K${n}=${'x'.repeat(n > 127 ? 99_000 : 1)}`)
  const { err } = await run('import - --max-request-bytes 200000', file.join('\n'), true)
  expect(err).toMatch(/not atomic: 130 changes need 2 transactions.*importing: 35 of 130/s)
  expect(await stored()).toHaveLength(130)
  expect((await run('export  --all', '', true)).err).toContain('exporting: 130 keys')
})

test.each([
  ['changes', 'a/K0', ''],
  ['deletes', 'a/old', ' --prune'],
])('an import in parts that %s a stored key needs --no-atomic', async (_, key, flags) => {
  const { run, put, values } = await start({ maxRequestBytes: 200_000 })
  await put(key, 'old')
  const file = ['K0', 'K1', 'K2'].map((name) => `${name}=${'x'.repeat(90_000)}`).join('\n')
  const line = `import - --format env --prefix a/ --max-request-bytes 200000${flags}`
  const rejected = { code: 1, out: '', err: expect.stringContaining('add --no-atomic') }
  expect(await run(line, file)).toEqual(rejected)
  expect(await run(`${line} --dry-run`, file)).toEqual(rejected)
  expect(await values()).toEqual({ [key]: 'old' })
  expect(await run(`${line} --no-atomic`, file)).toMatchObject({ code: 0, err: '' })
  expect(Object.keys(await values())).toEqual(['a/K0', 'a/K1', 'a/K2'])
  // Unchanged keys do not count, so an interrupted load can be finished.
  expect((await run(line, `${file}\n${file.replaceAll('K', 'L')}`)).code).toBe(0)
})

test('applies a large import in one revision, and keeps the limit of a transaction', async () => {
  const { store, run, put, stored } = await start()
  await store.leaseGrant({ id: 7n, ttl: 100 })
  await put('a/K0', 'old', 7n)
  await put('a/pruned', '1')
  const file = Array.from({ length: 10_000 }, (_, n) => `K${n}=${'x'.repeat(n && 128)}`).join('\n')
  expect(await run('import - --format env --prefix a/ --prune', file)).toEqual({
    code: 0,
    out: expect.stringContaining('\n9999 added, 1 changed, 1 deleted, 0 unchanged (revision 4)\n'),
    err: '',
  })
  const entries = await stored()
  expect(entries.filter(({ modRevision }) => modRevision === 4)).toHaveLength(10_000)
  expect(entries[0]).toMatchObject({ key: 'a/K0', value: '', isLeased: false })
  const keys = Array.from({ length: 20_001 }, (_, n) => Buffer.from(`b${n}`))
  const success = keys
    .slice(0, 129)
    .map((key) => RequestOp.create({ requestPut: PutRequest.create({ key }) }))
  const tooMany = { code: 'too-many-operations' }
  await expect(store.txn({ success })).rejects.toMatchObject(tooMany)
  const changes = keys.map((key) => KeyChange.create({ key }))
  await expect(store.call(KeysService.import, { changes })).rejects.toMatchObject(tooMany)
})

test('keeps types by default, and takes stored text with --typed=false', async () => {
  const { run, values } = await start()
  const file = '{"pin": "4711", "port": 80, "host": "db"}'
  const json = async (words: string) => JSON.parse((await run(`export ${words}`)).out)
  await run('import - --prefix a/', file)
  await run('import --typed - --prefix b/', file)
  await run('import - --prefix c/ --typed=false', file)
  expect(Object.values(await values()).join(' ')).toBe('db "4711" 80 "db" "4711" 80 db 4711 80')
  for (const prefix of ['a/', 'b/']) {
    expect(await json(`${prefix} --format nested-json`)).toEqual(JSON.parse(file))
    expect((await run(`import - --prefix ${prefix} --dry-run --exit-code`, file)).code).toBe(0)
  }
  const stored = { pin: '"4711"', port: '80', host: 'db' }
  expect(await json('a/ --format nested-json --typed=false')).toEqual(stored)
  expect((await run('export a/pin --format raw --typed=false')).out).toBe('"4711"')
  expect((await run('export a/ --format env --typed=maybe')).code).toBe(2)
})

test('a file without types corrects a stored type that the schema forbids', async () => {
  const { run, put, values, schema } = await startWithLease()
  const load = () => run(`import - --format env --prefix a/ --schema ${schema}`, 'port=80')
  expect((await load()).code).toBe(0)
  await put('a/port', '"80"')
  expect((await load()).code).toBe(0)
  expect(await values()).toMatchObject({ 'a/port': '80' })
})

test('rejects keys that a service could not nest', async () => {
  const { run, values } = await start()
  const load = async (file: string, flags = '') =>
    (await run(`import - --format yaml --prefix a/ ${flags}`.trim(), file)).err
  expect(await load('empty: {}\ndb: {port: 1}')).toBe('')
  const conflicting = 'empty: {cpu: 2}\ndb: none'
  expect(await load(conflicting, '--prune --dry-run')).toBe('')
  expect(await load(conflicting)).toMatch(/"a\/db\/port", "a\/empty": .*--prune/)
  expect(await values()).toEqual({ 'a/db/port': '1', 'a/empty': '{}' })
  expect(await load(conflicting, '--prune')).toBe('')
})

test('neither exports nor prunes topic metadata', async () => {
  const { run, put, values } = await start()
  await put('__metastore/x', '1')
  await put('_a', '1')
  const { out, err } = await run('export _')
  expect(JSON.parse(out).entries).toEqual([{ key: '_a', value: '1' }])
  expect(err).toContain('skipped 1 key under __metastore/')
  await run('import - --prune', out)
  expect(await values()).toEqual({ '__metastore/x': '1', _a: '1' })
})

test.each([
  ['a/changed', false, 'a/changed'],
  ['a/same', false, 'a key'],
  ['a/new', true, 'a key'],
])('applies nothing after a concurrent write to %s', async (key, prune, named) => {
  const { store, put, stored, values } = await start()
  await put('a/same', '1')
  const file = await readImportFile(Buffer.from('same=1\nchanged=2\nmore=3'), { prefix: 'a/' })
  const plan = planImport(file, await stored(), { prune })
  await put(key, 'theirs')
  for (const atomicLimits of [undefined, await readAtomicLimits(store)]) {
    const applying = applyImport(store, plan, {
      limits: defaultTransactionLimits,
      atomicLimits,
      pruned: prune ? { prefix: 'a/', revision: 2 } : undefined,
      signal: new AbortController().signal,
      onProgress() {},
    })
    await expect(applying).rejects.toThrow(
      `changed ${named} during the import\nnothing was imported`,
    )
  }
  expect(await values()).toEqual({ 'a/same': '1', [key]: 'theirs' })
})

test('validates the file with the keys that stay, and reports drift', async () => {
  const { run, put, values } = await start()
  const folder = await temporaryFolder('schema')
  onTestFinished(() => folder.remove())
  const schema = join(folder.path, 'schema.yaml')
  writeFileSync(schema, 'required: [host]\nadditionalProperties: {type: string}')
  const load = (flags: string, file = 'pin: "1"') =>
    run(`import - --format yaml --prefix a/ --schema ${schema} ${flags}`, file)
  await put('a/host', '1')
  expect((await load('--typed')).err).toContain('stored key "a/host" must be string')
  await put('a/host', 'db')
  expect((await load('--json', 'pin: 1')).err).toContain('line 1: "a/pin" must be string')
  expect((await load('--format env --dry-run', 'pin=1')).code).toBe(0)
  expect((await load('--format env --typed --dry-run', 'pin=1')).code).toBe(0)
  expect((await load('--typed --prune')).err).toContain('"a/host" is required')
  expect((await load('--typed --dry-run --exit-code', 'pin: 1')).code).toBe(1)
  expect((await load('--typed --exit-code')).code).toBe(2)
  expect((await load('--typed --dry-run --exit-code')).code).toBe(3)
  expect(await values()).toEqual({ 'a/host': 'db' })
  expect((await load('--typed')).code).toBe(0)
  expect((await load('--typed --dry-run --exit-code')).code).toBe(0)
  expect(await values()).toEqual({ 'a/host': 'db', 'a/pin': '"1"' })
})

test.each([
  ['put', 1],
  ['delete', 128],
])('writes nothing after a concurrent %s in a validated prefix', async (change, maxOperations) => {
  const { store, put, stored, values } = await start()
  await put('a/kept', '1')
  const kept = await stored()
  const limits = { ...defaultTransactionLimits, maxOperations }
  const file = await readImportFile(Buffer.from('x=1\ny=2'), { prefix: 'a/' })
  if (change === 'put') await put('a/other', '1')
  else await store.deleteRange({ key: Buffer.from('a/kept') })
  const applying = applyImport(store, planImport(file, kept, { limits }), {
    limits,
    validated: { prefix: 'a/', revision: 2, kept },
    signal: new AbortController().signal,
    onProgress() {},
  })
  await expect(applying).rejects.toThrow('changed a key during the import\nnothing was imported')
  expect(await values('a/x')).toEqual({})
})

/** Starts a server with a lease, and a schema that allows only `port`, which it requires. */
async function startWithLease() {
  const started = await start()
  const folder = await temporaryFolder('schema')
  onTestFinished(() => folder.remove())
  const schema = join(folder.path, 'schema.yaml')
  writeFileSync(
    schema,
    'required: [port]\nproperties: {port: {type: integer}}\nadditionalProperties: false',
  )
  await started.store.leaseGrant({ id: 7n, ttl: 100 })
  return { ...started, schema }
}

test('pruning, the drift check and a schema leave a lock alone', async () => {
  const { run, put, values, schema } = await startWithLease()
  const load = (flags: string, file = 'port: 1') =>
    run(`import - --format yaml --prefix a/ --schema ${schema} ${flags}`, file)
  await put('a/lock/7', '', 7n)
  await put('a/old', '')
  expect(await load('--prune')).toEqual({
    code: 0,
    out: expect.stringContaining('\n1 added, 0 changed, 1 deleted, 0 unchanged (revision 4)\n'),
    err: expect.stringContaining('skipped 1 leased key\n'),
  })
  expect(await load('--prune --dry-run --exit-code')).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^! a\/lock\/7 is skipped: attached to a lease\n0 added/),
  })
  for (const flags of ['--prune --json', '--prune --json --dry-run']) {
    const result = { deleted: 0, skipped: [{ key: 'a/lock/7' }] }
    expect(JSON.parse((await load(flags)).out)).toMatchObject(result)
  }
  expect(await load('--typed', 'port: 2')).toMatchObject({ code: 0, err: '' })
  expect(await values()).toEqual({ 'a/lock/7': '', 'a/port': '2' })

  await put('a/port', '2', 7n)
  expect((await load('--prune', 'port: x')).err).toContain('"a/port" must be integer')
  expect((await load('--prune', 'port: 3')).code).toBe(0)
  await put('a/lock/7', '')
  expect((await load('--prune --dry-run --exit-code', 'port: 3')).code).toBe(3)
})

test('an import neither restores nor deletes a key that was exported with a lease', async () => {
  const { store, run, put, values, schema } = await startWithLease()
  await put('a/port', '1')
  for (const key of ['a/released', 'a/rewritten']) await put(key, 'old', 7n)
  const { out: file } = await run('export a/')
  await store.deleteRange({ key: Buffer.from('a/released') })
  await put('a/rewritten', 'new', 7n)
  expect((await run('import - --prune --dry-run --exit-code', file)).code).toBe(0)
  await put('a/port', '2')
  expect((await run('import -', file)).err).toContain('skipped 2 leased keys')
  expect(await values()).toEqual({ 'a/port': '1', 'a/rewritten': 'new' })
  expect((await run(`import - --prune --schema ${schema}`, file)).code).toBe(0)
  expect(await values()).toEqual({ 'a/port': '1', 'a/rewritten': 'new' })
  await run('import - --prefix b/', file)
  expect(Object.keys(await values('b/'))).toEqual(['b/port'])
})

test('an export replaces a leased value of its own keys, and prunes no other leased key', async () => {
  const { store, run, put, values } = await startWithLease()
  await put('a/address', 'old')
  const { out: file } = await run('export a/')
  for (const key of ['a/address', 'a/leader']) await put(key, 'live', 7n)
  expect((await run('import - --prune --dry-run --exit-code', file)).code).toBe(3)
  await run('import - --prune', file)
  expect(await values()).toEqual({ 'a/address': 'old', 'a/leader': 'live' })
  await store.leaseRevoke({ id: 7n })
  expect(await values()).toEqual({ 'a/address': 'old' })
})

test('a leased setting is drift, even with the text of the file, and an import ends it', async () => {
  const { store, run, put, values } = await startWithLease()
  const load = (flags: string) => run(`import - --format yaml --prefix a/ ${flags}`, 'port: 1')
  for (const key of ['a/port', 'a/debug', 'a/leader/7']) await put(key, '1', 7n)
  expect(await load('--prune --dry-run --exit-code')).toMatchObject({
    code: 3,
    out: expect.stringContaining('- a/debug = "1" (leased)\n~ a/port = "1" -> "1" (leased)\n'),
  })
  await load('--prune')
  expect(await values()).toEqual({ 'a/leader/7': '1', 'a/port': '1' })
  expect((await load('--prune --dry-run --exit-code')).code).toBe(0)
  expect((await run('export a/ --format env')).out).toBe('PORT=1\n')
  await store.leaseRevoke({ id: 7n })
  expect(await values()).toEqual({ 'a/port': '1' })
})

describe.each([
  ['pruned', 128, false],
  ['pruned', 128, true],
  ['validated', 128, true],
  // The guard for the prefix takes the place of the one for a/old.
  ['validated', 2, false],
])('a %s import of up to %i operations (bulk: %s)', (guard, maxOperations, isBulk) => {
  /** Before each attempt to write, another client puts the next key. Only a/other has no lease. */
  async function importAmid(keys: string[]) {
    const { store, put, stored, values } = await startWithLease()
    await put('a/old', '')
    const limits = { ...defaultTransactionLimits, maxOperations }
    const file = await readImportFile(Buffer.from('port=1'), { prefix: 'a/' })
    const plan = planImport(file, await stored(), { prune: true, limits })
    const interfere = async () => {
      const key = keys.shift()
      if (key) await put(key, '', key === 'a/other' ? 0n : 7n)
    }
    const contended = {
      range: store.range.bind(store),
      txn: (request) => interfere().then(() => store.txn(request)),
      call: (method, request) => interfere().then(() => store.call(method, request)),
    } as typeof store
    const outcome = await applyImport(contended, plan, {
      limits,
      atomicLimits: isBulk ? await readAtomicLimits(store) : undefined,
      [guard]: { prefix: 'a/', revision: 2, kept: [] },
      signal: new AbortController().signal,
      onProgress() {},
    }).catch((error) => error.message)
    return { outcome, keys: Object.keys(await values()) }
  }

  test('succeeds beside a lock that is taken before every attempt', async () => {
    expect((await importAmid(Array(100).fill('a/lock'))).keys).toEqual(['a/lock', 'a/port'])
  })

  test.each([
    ['a/other', 'a key'],
    ['a/old', 'a/old'],
  ])('still fails if %s is put meanwhile', async (key, named) => {
    expect(await importAmid(['a/lock', key])).toEqual({
      outcome: `another client changed ${named} during the import\nnothing was imported`,
      keys: [...new Set(['a/lock', 'a/old', key])],
    })
  })
})

test('a diff line shows where long values differ, and escapes control characters', () => {
  const common = 'x'.repeat(500)
  const before = { key: '', value: `${common}1`, modRevision: 1, isLeased: false }
  expect(describeChange({ key: 'a\n', before, after: `${common}2` })).toMatch(
    /^~ a\\n = "\.{3}x{40}1" -> "\.{3}x{40}2"$/,
  )
  expect(describeChange({ key: '\x1b\xff', before: undefined, after: '\x1b[2J' })).toBe(
    '+ \\x1b\\xff = (binary, 4 bytes)',
  )
})

test('an error locates a rejected line without quoting it', async () => {
  const { run } = await start()
  for (const [format, file] of [
    ['yaml', 'password: *hunter2'],
    ['json', '{"password": hunter2}'],
    ['env', 'PASSWORD hunter2'],
  ]) {
    const words = `import - --format ${format} --prefix a/ --dry-run`
    const { code, err } = await run(words, file)
    expect([code, err]).toEqual([1, expect.stringContaining('line 1, column ')])
    expect(err).not.toContain('hunter2')
  }
})

test('a prune of most keys is previewed, but applied only with --force', async () => {
  const { run, put, values } = await start()
  const keys = [...'abc'].flatMap((name) => [`shop/production/${name}`, `shop/staging/${name}`])
  for (const key of keys) await put(key, '')
  const prune = (more = '') => run(`import - --prefix shop/ --prune${more}`, 'port=1')
  const problem = expect.stringContaining('would delete 6 of the 6 keys under "shop/"')
  expect(await prune(' --dry-run --exit-code')).toMatchObject({ code: 3, err: problem })
  const { code, err } = await prune()
  expect([code, err, Object.keys(await values())]).toEqual([1, problem, keys.toSorted()])
  const [force] = remedyIn(err, 'force-prune').flag('--force')
  expect(await prune(` ${force}`)).toMatchObject({ code: 0, err: '' })
  expect(await values()).toEqual({ 'shop/port': '1' })
})

test.each(['', ' --output FILE'])(
  'export%s takes a name without its slash for the folder, or else the key',
  async (output) => {
    await using folder = await temporaryFolder('export')
    const { run, put, values } = await start()
    for (const key of ['shop/port', 'shop/port2', 'shop-secrets/key', 'shopping'])
      await put(key, '1')
    const path = join(folder.path, 'out')
    const copy = async (name: string, flags: string) => {
      const { out } = await run(`export ${name}${output.replace('FILE', path)}`)
      return (await run(`import ${output ? path : '-'} ${flags}`, out)).code
    }
    await copy('shop', '--prefix x --prune')
    await copy('shop/port', '--prefix y/')
    expect(await copy('shop/port', '--prefix x/ --prune')).toBe(1)
    expect(await copy('shop/port', '--prune')).toBe(0)
    const keys = 'shop-secrets/key shop/port shop/port2 shopping x/port x/port2 y/port'
    expect(Object.keys(await values())).toEqual(keys.split(' '))
  },
)

test('a program starts only if its prefixes have keys, or may be empty', async () => {
  const { run, put, env } = await start()
  for (const key of ['shop/port', 'shopping/node/options']) await put(key, '1')
  const program = ['--', process.execPath, '-e', 'process.exit(Number(process.env.PORT) + 6)']
  const codeOf = async (flags: string) =>
    (await runLine(['run', ...flags.split(' '), ...program], env)).code
  for (const [flags, code] of [
    ['--prefix shop', 7],
    ['--prefix shop --prefix=', 2],
    ['--prefix shop --prefix canary', 1],
    ['--prefix shop --prefix canary --required shop', 7],
    ['--prefix shop --prefix canary --required=false', 7],
  ] as const) {
    expect(await codeOf(flags), flags).toBe(code)
  }
  expect(await run('export shpo --format env')).toMatchObject({ code: 1, out: '' })
  expect(await run('export shpo --format env --required=false')).toMatchObject({ code: 0 })
})
