import { describe, expect, onTestFinished, test } from 'vitest'
import { remedyIn } from '../../../remedies/printed.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { startEtcd } from '../../../support/member-process.js'
import { runLine } from '../../../support/run-command.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'

const environments = {
  'staging/discount': '10',
  'staging/limit': '3',
  'staging/db/host': 'db.staging',
  'staging/db-pool': '4',
  'staging-old/discount': '1',
  'production/discount': '5',
  'production/db/host': 'db.production',
  'production/db/replica': 'r',
  'production/db-pool': '4',
  'production/old': 'x',
}

async function start(keys: Record<string, string> = environments, options = {}) {
  const server = await createMetastore(options)
  onTestFinished(() => server[Symbol.asyncDispose]())
  const { client } = server
  const env = { ETCDCTL_ENDPOINTS: server.endpoints[0] }
  await client.transact((tx) => {
    for (const [key, value] of Object.entries(keys)) tx.put(key, value)
  })
  return {
    client,
    run: (line, input?) => runLine(line, env, input),
    values: async (prefix = '') =>
      Object.fromEntries(
        (await client.list(prefix)).map(({ key, value }) => [key.slice(prefix.length), value]),
      ),
    /** Answers the question at a terminal, after `meanwhile`. */
    ask: (line, answer, meanwhile: () => Promise<unknown> = async () => {}) =>
      runLine(line, env, async () => meanwhile().then(() => `${answer}\n`), true),
  }
}

const numbered = (prefix: string, count: number) =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`${prefix}k${at}`, 'v']))

describe('diff', () => {
  test('leads from the first prefix to the second', async () => {
    const { run } = await start()
    expect(await run('diff staging production --except db --exit-code')).toEqual({
      code: 3,
      out:
        '~ discount = "10" -> "5"\n- limit = "3"\n+ old = "x"\n' +
        '1 only in staging/ (-), 1 only in production/ (+), 1 different, 1 equal\n',
      err: '',
    })
    const { code, out } = await run('diff staging/discount production/ --json')
    expect([code, ...JSON.parse(out)]).toEqual([
      0,
      {
        before: { key: 'staging/discount', value: '10', revision: 2 },
        after: { key: 'production/discount', value: '5', revision: 2 },
      },
    ])
  })

  test('compares decoded values, while cp copies bytes', async () => {
    const { run, values } = await start({ 'a/x': '"web"', 'b/x': 'web', 'a/n': '1', 'b/n': '"1"' })
    expect((await run('diff a b --only x --exit-code')).code).toBe(0)
    expect((await run('diff a b --only n --exit-code')).code).toBe(3)
    await run('cp a b --yes')
    expect(await values('b/')).toEqual(await values('a/'))
  })

  test('--exit-code also works with --since', async () => {
    const { run } = await start()
    expect((await run('diff staging/ --since 1 --exit-code --json')).code).toBe(3)
    expect((await run('diff staging/ --since 2 --exit-code')).code).toBe(0)
  })
})

test('cp prunes all but the exceptions in one revision, which undo reverses', async () => {
  const { run, ask, values } = await start()
  const line = 'cp staging production --except db --prune'
  expect((await run(line)).code).toBe(2)
  expect((await ask(line, 'n')).code).toBe(1)
  expect((await ask(`${line} --reason release`, 'y')).out).toBe(
    '~ production/discount = "5" -> "10"\n+ production/limit = "3"\n- production/old = "x"\n' +
      '1 added, 1 changed, 1 deleted\nCopied staging/ to production/ (new revision 3)\n' +
      'To undo: metastore undo 3\n',
  )
  expect((await run('history production/limit')).out).toContain('reason "release"')
  expect((await run('diff staging production --except db --exit-code')).code).toBe(0)
  expect(await values('production/db/')).toEqual({ host: 'db.production', replica: 'r' })
  expect((await run(line)).out).toContain('nothing to copy')
  await run('undo 3 --yes')
  expect(await values()).toEqual(environments)
})

test('mv overwrites only when forced, and undo reverses it', async () => {
  const { run, values } = await start()
  const { code, err } = await run('mv staging production --yes')
  expect([code, await values()]).toEqual([1, environments])
  expect(err).toContain('overwrite "production/db/host", "production/discount";')
  const [force] = remedyIn(err, 'force-move').flag('--force')
  const { out } = await run(`mv staging production --yes --json ${force}`)
  expect(JSON.parse(out)).toMatchObject({ added: 1, changed: 2, deleted: 4, revision: 3 })
  expect(await values('staging')).toEqual({ '-old/discount': '1' })
  await run('undo 3 --yes')
  expect(await values()).toEqual(environments)
})

test.each(['mv / b/', 'cp a/ / --prune'])('%s, as from an unset variable, fails', async (line) => {
  const { run, values } = await start({ 'a/x': '1', '/y': '2' })
  expect((await run(`${line} --yes`)).err).toContain('can select every key')
  expect(await values()).toEqual({ 'a/x': '1', '/y': '2' })
})

test.each(['mv a/ / --yes', 'cp a/ shop// --yes', 'import - --format env --prefix shop//db/'])(
  '%s writes nothing where a variable is missing',
  async (line) => {
    const { run, values } = await start({ 'a/x': '1' })
    expect((await run(line)).err).toContain('an unset variable')
    expect(await values()).toEqual({ 'a/x': '1' })
  },
)

test.each(['cp', 'mv'])('%s names pasted whitespace, and keeps it if forced', async (name) => {
  const { run, values } = await start({ 'a/x': '1' })
  expect((await run(`${name} a/ b/\t --yes`)).err).toContain('ends with whitespace')
  expect((await run(`${name} \ta/ b/ --yes`)).err).toContain('begins with whitespace')
  expect(await values()).toEqual({ 'a/x': '1' })
  await run(`${name} a/ b/\t --yes --force`)
  expect(await values('b/')).toEqual({ '\tx': '1' })
})

test('a URL is an ordinary destination', async () => {
  const { run, values } = await start({ 'a/x': '1' })
  await run('mv a/ https://shop/ --yes')
  expect(await values()).toEqual({ 'https://shop/x': '1' })
})

test('a prune of most keys must be forced', async () => {
  const { run, values } = await start({ 'a/x': '1', ...numbered('b/', 6) })
  const { err } = await run('cp a b --prune --yes')
  expect(await values('b/')).toEqual(numbered('', 6))
  await run(`cp a b --prune --yes ${remedyIn(err, 'force-copy').flag('--force')}`)
  expect(await values('b/')).toEqual({ x: '1' })
})

test.each([
  ['cp staging/limit production/max', 'production/max'],
  ['cp staging/limit production/', 'production/limit'],
  ['cp staging/limit production', 'production/limit'],
  ['cp staging/limit limit', 'limit'],
  ['cp staging/limit staging/limit/max', 'staging/limit/max'],
  ['cp staging/ new --only limit', 'new/limit'],
])('%s adds %s', async (line, key) => {
  const { run, values } = await start()
  await run(`${line} --yes`)
  expect(await values()).toEqual({ ...environments, [key]: '3' })
})

test('a name that is a key and a folder means the folder, unless it is exact', async () => {
  const { run, values } = await start({ a: '1', 'a/x': '2', 'b/x/y': '3' })
  expect((await run('mv a c --dry-run')).out).toContain('+ c/x')
  await run('mv a c --exact --yes')
  expect((await run('mv a b --yes')).err).toContain('"b/x" would be both a key and a folder')
  expect(await values()).toEqual({ c: '1', 'b/x': '2', 'b/x/y': '3' })
})

test('bad arguments change nothing', async () => {
  const { run, values } = await start()
  for (const [line, code, text] of [
    ['diff stagign production', 1, '"stagign/" has no keys'],
    ['diff staging prod --exit-code', 1, '"prod/" has no keys'],
    ['diff  production', 2, 'must not be empty'],
    ['diff staging production --since 2', 2, 'one prefix'],
    ['diff staging --since 2 --only db', 2, 'two prefixes'],
    ['cp stagign production --prune -y', 1, 'has no keys'],
    ['cp staging production --except bd/ -y', 1, '"bd/" matches no key'],
    ['cp staging production --except staging/db/ -y', 1, 'without its prefix'],
    ['cp staging production --except= -y', 2, 'must not be empty'],
    ['cp staging production --only old --prune -y', 1, 'no key under "staging/" is selected'],
    ['cp staging  -y', 2, 'missing destination'],
    ['cp staging/limit production/ --prune -y', 2, 'is one key'],
    ['cp staging/limit production/ --except db -y', 2, 'is one key'],
    ['cp staging __metastore/topics -y', 2, 'topic metadata'],
    ['mv staging staging/ -y --force', 2, 'the same'],
    ['mv staging/limit staging -y --force', 2, 'the same'],
    ['mv staging staging/v1 -y', 2, 'overlap'],
    ['cp staging/db staging --prune -y', 2, 'overlap'],
  ] as const) {
    expect(await run(line), line).toEqual({ code, out: '', err: expect.stringContaining(text) })
  }
  expect(await values()).toEqual(environments)
})

test.each([
  ['put', 'staging/limit', 1],
  ['put', 'staging/new', 1],
  ['delete', 'staging/limit', 1],
  ['put', 'production/limit', 1],
  ['put', 'production/new', 1],
  ['delete', 'production/db-pool', 1],
  ['register', 'production/limit', 1],
  ['register', 'production/instance', 0],
  ['put', 'production/db/host', 0],
  ['put', 'staging-old/new', 0],
])('a %s of %s after the preview gives exit code %i', async (method, key, expected) => {
  const { client, ask } = await start()
  const { code, err } = await ask('cp staging production --except db', 'y', () =>
    method === 'delete' ? client.delete(key) : client[method](key, 'theirs'),
  )
  expect([code, err.includes(`changed "${key}"`)]).toEqual([expected, expected === 1])
  expect(await client.get('production/discount')).toBe(expected ? '5' : '10')
})

test('keys that belong to clients stay as they are, on both sides', async () => {
  const record = '.rollout/0123456789abcdef/record'
  const settings = { 'a/x': '1', 'a/taken': '1', 'b/lock': 'setting' }
  const { client, run, values } = await start({ ...settings, [`a/${record}`]: 'a' })
  for (const key of ['a/lock', 'b/taken', 'b/instance']) await client.register(key, 'leased')
  const before = await values()
  await run('cp a b --prune --yes')
  expect(await values()).toEqual({ ...before, 'b/x': '1' })
  expect((await run('diff a b --exit-code')).code).toBe(0)
  expect((await run('mv a b --force --yes')).err).toContain('leaves "a/taken" in place')
  expect(await values()).toEqual({ ...before, 'a/x': undefined, 'b/x': '1' })
  expect((await run('mv a/lock c --yes')).err).toContain('every key is skipped')
  expect((await run(`cp a/taken c/${record} --yes`)).err).toContain('every key is skipped')
})

test.each([
  'cp db/password tmp/x --dry-run',
  'mv tmp/y db/token --dry-run',
  'diff db/password tmp/y',
])('%s masks a value if either name looks secret', async (line) => {
  const { run } = await start({ 'db/password': 'hunter2', 'tmp/y': 'hunter3' })
  for (const flags of ['', ' --json']) expect((await run(line + flags)).out).not.toContain('hunter')
  expect((await run(`${line} --show-secrets`)).out).toContain('hunter')
})

test('a move takes 10,000 keys, and fails beyond one revision', async () => {
  const { run, client } = await start({ 'big/extra': 'v' })
  await run('import - --prefix big/ --format json', JSON.stringify(numbered('', 10_000)))
  expect((await run('mv big new --yes')).err).toContain('20000 changes, but this needs 20002')
  expect((await run('mv big new --except extra --yes')).out).toContain('(new revision 4)')
  await run('undo 4 --yes')
  expect([(await client.list('big/')).length, await client.list('new/')]).toEqual([10_001, []])
})

test('a copy fails if its undo would be too large', async () => {
  const { run, client } = await start({ 'a/1': 'v', 'a/2': 'v' })
  for (const key of ['b/1', 'b/2']) await client.put(key, 'x'.repeat(1_000_000))
  expect((await run('cp a b --yes')).err).toContain('the replaced values exceed')
  expect((await run('cp a b --only 1 --yes')).code).toBe(0)
})

test('permissions for the two folders suffice, and a missing one is named', async () => {
  const auth = {
    users: { deploy: { password: 'pw', roles: ['deploy'] } },
    roles: { deploy: { read: ['staging/', 'production/'], write: ['production/'] } },
    bcryptCost: 4,
  }
  const { run, values } = await start(environments, { auth })
  const as = (line) => run(`${line} --yes --user deploy:pw`)
  expect((await as('cp staging-old production')).err).toContain('cannot read "staging-old/"')
  expect((await as('mv staging production --force')).err).toContain('write access to "staging/"')
  expect(await values()).toEqual(environments)
  expect((await as('cp staging production')).code).toBe(0)
})

test('etcd copies what fits in one transaction', async () => {
  await using folder = await temporaryFolder('copy')
  await using etcd = await startEtcd({ dataDirectory: `${folder.path}/etcd` })
  const run = (line, input?) => runLine(line, { ETCDCTL_ENDPOINTS: etcd.endpoint }, input)
  await run('import - --prefix a/ --format json', JSON.stringify(numbered('', 128)))
  expect((await run('mv a b --yes')).err).toContain('128 changes, but this needs 256')
  expect((await run('cp a b --yes')).out).toMatch(/Copied a\/ to b\/ \(new revision 3\)\n$/)
  expect((await run('diff a b --exit-code')).code).toBe(0)
  expect((await run('mv a/k1 c --yes')).code).toBe(0)
})
