import { EventEmitter } from 'node:events'
import { Readable } from 'node:stream'
import { expect, onTestFinished, test } from 'vitest'
import { shellWord } from '../../../../src/base/encoding/quoting.js'
import { runCommand } from '../../../../src/cli/command.js'
import { connect, connectStore } from '../../../../src/client/index.js'
import { TestClock } from '../../../../src/index.js'
import { remedyIn } from '../../../remedies/printed.js'
import { createMetastore } from '../../../support/embedded-server.js'

interface Input {
  /** Called when the command reads standard input. */
  readonly read?: () => string | Promise<string>
  readonly isTTY?: boolean
}

async function runWords(words: string[], { read = () => '', isTTY = false }: Input = {}) {
  const result = { code: 0, out: '', err: '' }
  async function* input() {
    yield Buffer.from(await read())
  }
  const process = Object.assign(new EventEmitter(), {
    argv: ['node', 'metastore', ...words],
    env: { NO_COLOR: '1' },
    stdin: Object.assign(Readable.from(input()), { isTTY }),
    stdout: { write: (text: string) => (result.out += text), isTTY },
    stderr: { write: (text: string) => (result.err += text) },
  })
  result.code = await runCommand(process as never)
  return result
}

/** Revisions 2 and 3 are written at 10:00 UTC, and 4 to 6 at 11:00. */
async function start() {
  const clock = new TestClock({ start: new Date('2020-03-01T10:00Z') })
  const server = await createMetastore({ clock })
  const store = connectStore(server.endpoints, {})
  onTestFinished(async () => {
    store.close()
    await server[Symbol.asyncDispose]()
  })
  const endpoints = server.endpoints.join()
  const run = (words: string, input?: Input) =>
    runWords(['--endpoints', endpoints, ...words.split(' ')], input)
  const json = async (words: string) => JSON.parse((await run(`${words} --json`)).out)
  await run('put a/port 80')
  await run('put a/old 1')
  await clock.advance('1h')
  await run('put a/port 81 --reason größer')
  await run('del a/old --reason unused')
  await run('import - --prefix a/ --reason sync', { read: () => 'new=1' })
  const values = async () => (await run('get a/ --prefix')).out.trim().replaceAll('\n', ' ')
  return { server, store, run, json, values, endpoints }
}

const between = '2020-03-01T10:30:00Z'

test('history prints changes newest first, with their times and reasons', async () => {
  const { run, json } = await start()
  const time = '2020-03-01T11:00:00.000Z'
  expect(await json(`history a/ --prefix --since ${between}`)).toMatchObject([
    { type: 'put', key: 'a/new', value: '1', revision: 6, time, kind: 'import', reason: 'sync' },
    { type: 'delete', key: 'a/old', reason: 'unused', address: '127.0.0.1' },
    { key: 'a/port', reason: 'größer' },
  ])
  expect(await json('history a/ --prefix --until 5 --limit 1')).toMatchObject([{ revision: 5 }])
  expect(await json('history a/port --author alice')).toEqual([])
  expect((await run('history a/old')).out.replace(/20\d\d-\S+/g, 'TIME')).toBe(
    'revision 5  TIME  anonymous  from 127.0.0.1  reason "unused"\n  del a/old\n' +
      'revision 3  TIME  anonymous  from 127.0.0.1\n  put a/old = "1"\n',
  )
})

test('get, ls, export and diff read at a time or a revision', async () => {
  const { run, json } = await start()
  for (const at of [between, '3']) {
    expect((await run(`get a/port --at ${at}`)).out).toBe('80')
    expect((await run(`get a/new --at ${at}`)).code).toBe(3)
    expect((await run(`ls a/ --at ${at}`)).out).toBe('a/old\na/port\n')
    expect((await run(`export a/ --at ${at}`)).out).toContain('"80"')
    expect((await run(`diff a/ --since ${at}`)).out).toBe(
      '+ a/new = "1"\n- a/old = "1"\n~ a/port = "80" -> "81"\n' +
        '1 added, 1 changed, 1 deleted (revision 3 to 6)\n',
    )
  }
  const agoMs = Date.now() - Date.parse(between)
  expect((await run(`get a/port --at ${agoMs}ms`)).out).toBe('80')
  expect(await json('diff a/ --since 3 --until 4')).toMatchObject([
    { before: { key: 'a/port', value: '80' }, after: { value: '81' } },
  ])
})

test('rollback previews, skips leased keys and prints a command that undoes it', async () => {
  const { store, run, json, values, endpoints } = await start()
  await store.leaseGrant({ id: 7n, ttl: 100 })
  await store.put({ key: Buffer.from('a/lock'), value: Buffer.from('x'), lease: 7n })
  const undo = `rollback a/ --to 7 --endpoints ${endpoints}`
  expect(
    await run(`rollback a/ --to ${between} --reason bad`, { read: () => 'y\n', isTTY: true }),
  ).toEqual({
    code: 0,
    out:
      '! a/lock is skipped: attached to a lease\n' +
      '- a/new = "1"\n+ a/old = "1"\n~ a/port = "81" -> "80"\n' +
      '1 added, 1 changed, 1 deleted, 1 leased key skipped\n' +
      `Rolled back to revision 3 (new revision 8)\nTo undo: metastore ${undo}\n`,
    err: 'Roll back "a/" to revision 3? [y/N] ',
  })
  expect(await values()).toBe('a/lock x a/old 1 a/port 80')
  expect(await json('history a/old --limit 1')).toMatchObject([{ kind: 'rollback', reason: 'bad' }])
  expect((await run('rollback a/ --to 3')).out).toContain('nothing to roll back')
  await runWords(`${undo} --yes`.split(' '))
  expect(await values()).toBe('a/lock x a/new 1 a/port 81')
})

test('rollback changes nothing without a yes, or after a change since the preview', async () => {
  const { run, values } = await start()
  for (const answer of ['', '\n', 'n\n', 'yes please\n']) {
    const { code, err } = await run('rollback a/ --to 3', { read: () => answer, isTTY: true })
    expect([code, err]).toEqual([1, expect.stringContaining('canceled')])
  }
  const piped = await run('rollback a/ --to 3', { read: () => 'y\n' })
  expect(piped).toMatchObject({ code: 2, err: expect.stringContaining('add --yes') })
  expect((await run('rollback a/ --to 3 --yes --dry-run')).out).toContain('dry run')
  const read = () => run('put a/port 82').then(() => 'y\n')
  const raced = await run('rollback a/ --to 3', { read, isTTY: true })
  expect(raced).toMatchObject({ code: 1, err: expect.stringContaining('since the preview') })
  expect(await values()).toBe('a/new 1 a/port 82')
})

test('a name without its slash selects the folder, or else the key', async () => {
  const { run, json, values } = await start()
  for (const key of ['a', 'ab', 'a-secrets/key', 'a/port-2']) await run(`put ${key} 9`)
  const keysOf = async (words: string) =>
    (await json(`diff ${words} --since 3`)).map(({ before, after }) => (before ?? after).key)
  expect(await keysOf('a')).toEqual(['a/new', 'a/old', 'a/port', 'a/port-2'])
  for (const key of ['a/port', 'a/old']) expect(await keysOf(key)).toEqual([key])
  expect(await keysOf('a --exact')).toEqual(['a'])
  expect(await keysOf('a/por')).toEqual([])
  expect((await run('rollback a/port --to 3 --yes')).out).toContain('rollback a/port --exact --to')
  expect(await values()).toBe('a/new 1 a/port 80 a/port-2 9')
  expect((await run('rollback a --to 3 --yes')).out).toContain('rollback a/ --to')
  expect((await run('ls')).out).toBe('a\na-secrets/key\na/old\na/port\nab\n')
  expect((await run('rollback  --all --to 3 --yes')).out).toContain("rollback '' --all --to")
  expect((await run('ls')).out).toBe('a/old\na/port\n')
})

test('history takes a folder, or else a key, even after its deletion', async () => {
  const { run, json } = await start()
  const keysOf = async (words: string) => [
    ...new Set((await json(`history ${words}`)).map(({ key }) => key)),
  ]
  for (const key of ['ab', 'gone/x', 'gone-too', 'c/', 'c/d']) await run(`put ${key} 9`)
  await run('del gone --prefix')
  for (const name of ['a/', 'a']) expect(await keysOf(name)).toEqual(['a/new', 'a/old', 'a/port'])
  expect(await keysOf('a/old')).toEqual(['a/old'])
  expect(await keysOf('gone')).toEqual(['gone/x'])
  expect(await keysOf('gone --prefix')).toEqual(['gone-too', 'gone/x'])
  expect(await keysOf('c/ --exact')).toEqual(['c/'])
  expect((await run('history a')).err).toBe('')
  await run('put a 9')
  expect((await run('history a')).err).toContain('add --exact')
  expect(await keysOf('a --exact')).toEqual(['a'])
  expect((await run('history a --exact --prefix')).code).toBe(2)
})

test('a period includes the whole day, minute or second at each end', async () => {
  const { server, run, json } = await start()
  const client = connect(server.endpoints)
  onTestFinished(() => client.close())
  for (const [time, revisions, differences] of [
    ['2020-03-01T10:00Z', [3, 2], 2],
    ['2020-03-01T10:00:00Z', [3, 2], 2],
    ['2020-03-01T09:59Z', [], 0],
  ] as const) {
    const period = `--since ${time} --until ${time}`
    const listed = await Array.fromAsync(
      client.history({ prefix: 'a/' }, { since: time, until: time }),
    )
    for (const changes of [listed, await json(`history a/ ${period}`)]) {
      expect(changes.map(({ revision }) => revision)).toEqual(revisions)
    }
    expect(await json(`diff a/ ${period}`)).toHaveLength(differences)
    expect((await client.diff('a/', { since: time, until: time })).changes).toHaveLength(
      differences,
    )
  }
  expect((await run('diff a/ --since 3 --until today')).out).toContain('(revision 3 to 6)')
  expect((await client.diff('a/', { since: 3, until: 'today' })).revision).toBe(6)
  expect(() => client.history('a', { since: 5, until: 3 })).toThrow('until must be after since')
  expect(() => client.history('a', { since: '5m', until: '5m' })).toThrow('until must be after')
})

test('the client undoes a revision, but not later changes or those outside its namespace', async () => {
  const { server, run, json, values } = await start()
  const client = connect(server.endpoints)
  onTestFinished(() => client.close())
  expect(await client.undo(5)).toEqual({
    changes: [{ type: 'added', key: 'a/old' }],
    conflicts: [],
    skippedKeys: [],
    revision: 7,
  })
  expect(await json('history a/old --limit 1')).toMatchObject([{ reason: 'undo of revision 5' }])
  expect((await client.undo(5)).revision).toBeUndefined()
  await run('put a/port 82')
  await expect(client.undo(4)).rejects.toMatchObject({ code: 'rollback-conflict' })
  await expect(client.namespace('b/').undo(4, { force: true })).rejects.toThrow('namespace')
  await expect(client.undo(0)).rejects.toThrow(TypeError)
  const inside = client.namespace('a/')
  expect(await inside.undo(4, { dryRun: true })).toMatchObject({ conflicts: ['port'] })
  expect(await values()).toBe('a/new 1 a/old 1 a/port 82')
  await inside.undo(4, { force: true })
  expect(await values()).toBe('a/new 1 a/old 1 a/port 80')
})

test('--exact selects one key', async () => {
  const key = 'a/port --exact'
  const { run, json, values, endpoints } = await start()
  await run('put a/port-2 90')
  expect(await json(`diff ${key} --since 3`)).toMatchObject([{ after: { value: '81' } }])
  const undo = `rollback ${key} --to 7 --endpoints ${endpoints}`
  expect(await run(`rollback ${key} --to 3 --yes`)).toEqual({
    code: 0,
    out: expect.stringContaining(`To undo: metastore ${undo}\n`),
    err: '',
  })
  expect(await values()).toBe('a/new 1 a/port 80 a/port-2 90')
  await runWords(`${undo} --yes`.split(' '))
  expect(await values()).toBe('a/new 1 a/port 81 a/port-2 90')
})

test('rollback warns if nothing existed at the target', async () => {
  const { run } = await start()
  await run('put b/1 x')
  for (const words of ['a/ --to 2020-01-01', 'b/ --to 6']) {
    expect((await run(`rollback ${words} --dry-run`)).err).toMatch(/warning: .* whole prefix/)
  }
  expect((await run('rollback b/1 --exact --to 6 --dry-run')).err).toMatch(/warning: .* deletes it/)
  expect((await run('rollback a/ --to 5 --dry-run')).err).toBe('')
})

test('rollback --yes deletes everything only with --force', async () => {
  const { run, values } = await start()
  const before = await values()
  for (const words of ['a/ --to 2020-01-01', 'a/port --exact --to 1', 'a/ --to 1 --dry-run'])
    expect(await run(`rollback ${words} --yes`)).toMatchObject({ code: 1 })
  const { err } = await run('rollback a/ --to 1 --yes --json')
  expect(await values()).toBe(before)
  const [force] = remedyIn(err, 'force-rollback-to-nothing').flag('--force')
  expect(await run(`rollback a/ --to 1 --yes ${force}`)).toMatchObject({ code: 0, err: '' })
  expect(await values()).toBe('')
})

test('rollback --force succeeds although a key changes after every preview', async () => {
  const { run, values } = await start()
  const after = (words: string) => ({ read: () => run(words).then(() => 'y\n'), isTTY: true })
  const raced = await run('rollback a/ --to 3', after('put a/port 82'))
  expect(raced.code).toBe(1)
  const force = remedyIn(raced.err, 'force-rollback').command('--force')
  const forced = await run(`rollback a/ --to 3 ${force}`, after('put a/busy 1'))
  expect(forced.err).toContain('1 added, 1 changed, 2 deleted')
  expect(forced.out).toContain('To undo: metastore rollback a/ --to 8 ')
  expect(await values()).toBe('a/old 1 a/port 80')
  await run('put a/port 83')
  const needless = await run('rollback a/ --to 3 --force', after('put a/port 80'))
  expect(needless.out).toMatch(/\nNothing is left to roll back\n$/)
})

test('history says when it cannot answer', async () => {
  const { server, run } = await start()
  const warnings = async (words: string) => {
    const { code, out, err } = await run(`history ${words} --json`)
    expect([code, JSON.parse(out)]).toEqual([0, expect.any(Array)])
    return err
  }
  expect(await warnings('a/ --prefix')).toBe('')
  expect(await warnings('b')).toBe('')
  expect(await warnings('a/port --since 1583000000')).toContain('future revision')
  expect(await warnings('a/port --until 7')).toContain('future revision')
  expect(await warnings('a/port --since 2021-01-01')).toContain('in the future')
  expect(await warnings('a/port --since 5 --until 5')).toContain('use --since 4')
  expect(await warnings(`a/port --since 5 --until ${between}`)).toContain('before --since')
  expect(await warnings('a/ol')).toContain('--prefix')
  await run('put a/port 82')
  await server.store.compact({ revision: 6 })
  for (const words of [
    'a/old',
    'a/old --since 4',
    `a/old --since ${between}`,
    'a/port --limit 2',
  ]) {
    expect(await warnings(words)).toContain('compacted')
  }
  for (const words of ['a/port --since 5', 'a/port --since 7', 'a/port --limit 1']) {
    expect(await warnings(words)).toBe('')
  }
})

test('history lists all changes of a large revision', async () => {
  const { run, json } = await start()
  const lines = Array.from({ length: 2100 }, (_, index) => `k${index}=1\n`)
  await run('import - --prefix big/ --format env', { read: () => lines.join('') })
  await run('del big/ --prefix')
  const changes: { type: string; key: string }[] = await json('history big/ --prefix')
  expect(changes).toHaveLength(4200)
  expect(new Set(changes.map(({ type, key }) => `${type} ${key}`)).size).toBe(4200)
  expect(await json('history big/ --prefix --limit 1500')).toEqual(changes.slice(0, 1500))
})

test('previews and the history mask secrets, in a pipe too', async () => {
  const { run } = await start()
  await run('put a/password hush1')
  await run('put a/password hush2')
  const changed = '~ a/password = "********" -> "******** (changed)"'
  const pipe = { read: () => 'password=hush3' }
  for (const [words, line] of [
    ['history a/password', 'put a/password = "********"'],
    ['diff a/ --since 7', changed],
    ['undo 8 --dry-run', changed],
    ['rollback a/ --to 7 --dry-run', changed],
    ['import - --prefix a/ --dry-run', changed],
  ] as const) {
    const piped = await run(words, pipe)
    expect(piped.out).toContain(line)
    expect(piped.out).not.toContain('hush')
    expect(piped.err).toContain('--show-secrets')
    expect(await run(words, { ...pipe, isTTY: true })).toEqual(piped)
    expect((await run(`${words} --mask-secrets`, pipe)).out).toBe(piped.out)
    for (const flags of ['--show-secrets', '--show-secrets --json']) {
      const { out, err } = await run(`${words} ${flags}`, pipe)
      expect(out).toContain('hush2')
      expect(out + err).not.toContain('masked')
    }
    const json = (await run(`${words} --mask-secrets --json`, pipe)).out
    expect(json).toContain('"value":"********","masked":true')
    expect(json).not.toContain('hush')
  }
})

test('by default, JSON has the real value or none', async () => {
  const { run, json } = await start()
  const [plain, secret] = ['pg://db', 'pg://app:hush@db']
  await run(`put a/url ${plain}`)
  await run(`put a/url ${secret}`)
  const shown = '"key":"a/url","value":"pg://db"'
  for (const words of [
    'history a/url',
    'diff a/ --since 7',
    'undo 8 --dry-run',
    'import - --prefix a/ --dry-run',
    'rollback a/ --to 7 --yes',
  ]) {
    const { out, err } = await run(`${words} --json`, { read: () => `url=${plain}` })
    expect(out).toContain(shown)
    expect(out.match(/"masked"/g)).toHaveLength(1)
    expect(out).toContain('"key":"a/url","masked":true')
    expect(out).not.toMatch(/hush|\*/)
    expect(err.match(/--show-secrets/g)).toHaveLength(1)
  }
  const versions = await json('history a/url --show-secrets')
  expect(versions.map(({ value }) => value)).toEqual([plain, secret, plain])
  await run('undo 9 --yes')
  expect((await run('get a/url')).out).toBe(secret)
})

test('keys, values and reasons stay text', async () => {
  const { run } = await start()
  const text = '\x1b[2J\n\u202e\x9b'
  await run(`put a/${text} ${text} --reason ${text}`)
  for (const words of ['history a/ --prefix', 'history a/ --prefix --json', 'diff a/ --since 6']) {
    const { out } = await run(words, { isTTY: true })
    expect(out).toContain('[2J')
    expect(out).toMatch(/^[ -~öß\n]+$/)
  }
  expect((await run(`rollback a/${text} --to 6 --yes`)).out).toMatch(/^[ -~\n]+$/)
})

test.each([
  ['a/b', 'a/b'],
  ['', "''"],
  ["it's $(x)", String.raw`'it'\''s $(x)'`],
  ["\\'\n\x1bab\u202e", String.raw`$'\\\x27\x0A\x1Bab\xE2\x80\xAE'`],
])('the undo command quotes its words for a shell (%#)', (word, quoted) => {
  expect(shellWord(word)).toBe(quoted)
})

test.each([
  ['get a --at 2026-02-30', '--at: invalid time "2026-02-30": there is no such date'],
  ['get a --prefix --at 5m --rev 3', '--at: cannot be combined with --rev'],
  ['export a --at soon', '--at: invalid time'],
  ['history a --author=', '--author: must not be empty'],
  ['diff --since 5', 'missing prefix'],
  ['rollback --exact --key a/1 --to 5', 'missing key'],
  ['rollback a/ --exact --prefix --to 5', 'cannot be combined'],
  ['rollback  --exact --to 5 --yes', 'missing key'],
  ['rollback --key a/1 --to 5 --all --yes', 'or a key with --exact'],
  ['history a --since 5 --until 3', '--until: must not be before --since'],
  ['history a --since 5m --until 5m', 'the period is empty'],
  ['diff a --since 2020-03-01T10:01 --until 2020-03-01T10:00', 'the period is empty'],
  ['history a --from x --follow', 'cannot be combined with --from'],
  ['history a --timeline 1', '--timeline requires --from'],
  ['diff a', 'diff: missing --since'],
  ['diff a --since 5 --until 4', '--until: must not be before --since'],
  ['rollback a --yes', 'rollback: missing --to'],
  ['rollback  --to 5m', 'add --all'],
  ['rollback / --to 5m --yes', 'add --all'],
  ['diff  --since 5m', 'add --all'],
  [`del a --reason ${'x'.repeat(1025)}`, '--reason: invalid reason'],
])('rejects invalid arguments without a server (%#)', async (words, problem) => {
  const result = await runWords([
    ...words.split(' '),
    '--endpoints',
    'unix:///nonexistent/metastore',
  ])
  expect(result).toEqual({ code: 2, out: '', err: expect.stringContaining(problem) })
})
