import { expect, onTestFinished, test } from 'vitest'
import { remedyIn } from '../../../remedies/printed.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { runLine } from '../../../support/run-command.js'

/** Revision 3 changes `a/port`, deletes `a/old` and adds `a/new`. Revision 4 is another team's. */
async function start() {
  const server = await createMetastore()
  onTestFinished(() => server[Symbol.asyncDispose]())
  const { client } = server
  const env = { ETCDCTL_ENDPOINTS: server.endpoints[0] }
  const run = (line, input?) => runLine(line, env, input)
  const load = (prefix, values) =>
    run(`import - --prefix ${prefix} --prune --format json`, JSON.stringify(values))
  await load('a/', { port: 80, old: 1 })
  await load('a/', { port: 81, new: 1 })
  await client.put('a/port2', 'theirs')
  return {
    server,
    client,
    run,
    load,
    values: async () => (await run('get a/ --prefix')).out.trim().replaceAll('\n', ' '),
    /** Answers the question at a terminal, after `meanwhile`. */
    ask: (line, answer, meanwhile = async () => {}) =>
      runLine(line, env, async () => meanwhile().then(() => `${answer}\n`), true),
  }
}

const changed = 'a/new 1 a/port 81 a/port2 theirs'
const undone = 'a/old 1 a/port 80 a/port2 theirs'

test('undoes additions, changes and deletions in one revision, and then the undo', async () => {
  const { run, values } = await start()
  const preview =
    '- a/new = "1"\n+ a/old = "1"\n~ a/port = "81" -> "80"\n1 added, 1 changed, 1 deleted'
  expect((await run('undo 3 --dry-run')).out).toBe(`${preview} (dry run: nothing was written)\n`)
  expect((await run('undo 3')).code).toBe(2)
  expect(await values()).toBe(changed)
  expect(await run('undo 3 --yes --reason outage')).toEqual({
    code: 0,
    out: `${preview}\nUndid revision 3 (new revision 5)\nTo undo: metastore undo 5\n`,
    err: '',
  })
  expect(await values()).toBe(undone)
  expect((await run('history a/port --limit 1')).out).toMatch(/^revision 5 .* reason "outage"/)
  expect(await run('undo 3 --yes')).toMatchObject({
    code: 0,
    out: '0 added, 0 changed, 0 deleted (revision 3 is already undone)\n',
  })
  await run('undo 5 --yes')
  expect((await run('history a/port --limit 1')).out).toContain('reason "undo of revision 5"')
  expect(await values()).toBe(changed)
  // The keys have later revisions, but the same values.
  await run('undo 3 --yes')
  expect(await values()).toBe(undone)
})

test('history --skip-leased finds the revision to undo below leased changes', async () => {
  const { server, run } = await start()
  const { id: lease } = await server.store.leaseGrant({ id: 7n, ttl: 600 })
  await server.store.put({ key: Buffer.from('a/lock'), lease })
  expect((await run('history a/ --prefix --limit 1')).out).toContain('put a/lock')
  expect((await run('history a/ --prefix --limit 1 --skip-leased')).out).toContain('put a/port2')
})

test('later changes are shown, and --yes alone does not overwrite them', async () => {
  const { client, run, values } = await start()
  await client.put('a/port', '82')
  await client.put('a/new', '2')
  for (const line of ['undo 3 --yes', 'undo 3 --yes --json']) {
    expect(await run(line)).toMatchObject({
      code: 1,
      err: expect.stringMatching(/a\/new and 1 other key changed after revision 3/),
    })
  }
  expect((await run('undo 3 --dry-run')).out).toContain('! a/port was changed again in revision 5')
  expect(await values()).toBe('a/new 2 a/port 82 a/port2 theirs')
  const force = remedyIn((await run('undo 3 --yes')).err, 'force-undo').command('--force')
  expect(JSON.parse((await run(`undo 3 --yes --json ${force}`)).out)).toMatchObject({
    undoneRevision: 3,
    revision: 7,
    added: 1,
    changed: 1,
    deleted: 1,
    conflicts: [{ key: 'a/new' }, { key: 'a/port' }],
    changes: { length: 3 },
  })
  expect(await values()).toBe(undone)
})

test('the question names later changes, and only a yes overwrites them', async () => {
  const { client, ask, values } = await start()
  await client.delete('a/port')
  expect(await ask('undo 3', 'n')).toEqual({
    code: 1,
    out: expect.stringContaining('! a/port was deleted later'),
    err: expect.stringContaining('Undo revision 3, and overwrite later changes to 1 key? [y/N]'),
  })
  expect(await values()).toBe('a/new 1 a/port2 theirs')
  expect((await ask('undo 3', 'y')).code).toBe(0)
  expect(await values()).toBe(undone)
})

test('a change after the preview needs --force, unless it is to another key', async () => {
  const { client, ask, values } = await start()
  const raced = await ask('undo 3', 'y', () => client.put('a/port', '82'))
  expect(raced).toMatchObject({
    code: 1,
    err: expect.stringMatching(/a\/port changed after the preview, so nothing was undone/),
  })
  expect(await values()).toBe('a/new 1 a/port 82 a/port2 theirs')
  const force = remedyIn(raced.err, 'repeat-or-force-undo').command('--force')
  const forced = await ask(`undo 3 ${force}`, 'y', () => client.delete('a/port'))
  expect(forced.err).toContain('in the end 2 added, 0 changed, 1 deleted')
  expect(await values()).toBe(undone)
  expect((await ask('undo 4', 'y', () => client.put('a/port', '83'))).code).toBe(0)
  const overtaken = await ask('undo 2 --force', 'y', () => client.deletePrefix('a/'))
  expect(overtaken).toMatchObject({ code: 0, out: expect.stringMatching(/left to undo\n$/) })
})

test('skips keys that are leased before the revision, after it or now', async () => {
  const { client, ask, run } = await start()
  const lease = await client.lease({ ttlSeconds: 600 })
  await client.put('a/port', '81', { lease })
  await client.put('a/port', '82')
  for (const revision of [5, 6]) {
    expect((await run(`undo ${revision} --yes --force`)).out).toBe(
      '! a/port is skipped: attached to a lease\n' +
        '0 added, 0 changed, 0 deleted, 1 leased key skipped (nothing to undo)\n',
    )
  }
  await ask('undo 3 --force', 'y', () => client.put('a/port', '83', { lease }))
  expect([await client.get('a/port'), await client.get('a/old')]).toEqual(['83', '1'])
})

test('a put of the same value has nothing to undo, so a later change stays', async () => {
  const { client, run } = await start()
  const same = await client.put('a/port', '81')
  await client.put('a/port', '82')
  expect((await run(`undo ${same} --yes --force`)).out).toContain('(nothing to undo)')
  expect((await run('undo 1 --yes')).out).toContain('(nothing to undo)')
})

test('restores binary keys and empty values, and masks secrets', async () => {
  const { server, client, run } = await start()
  const key = Buffer.of(0xff, 0)
  await server.store.put({ key, value: '' })
  await server.store.deleteRange({ key })
  expect((await run('undo 6 --yes')).out).toContain('+ \\xff\\x00 = ""')
  expect((await server.store.range({ key })).count).toBe(1)
  await client.put('password', 'hunter2')
  const bad = await client.put('password', 'hunter3')
  for (const flags of ['--dry-run', '--yes --json']) {
    const { out } = await run(`undo ${bad} --mask-secrets ${flags}`)
    expect(out).toContain('********')
    expect(out).not.toContain('hunter')
  }
  expect(await client.get('password')).toBe('hunter2')
})

test.each(['', '0', '15m', 'a/', '1e3', '3 4', '99999999999999999999', '3 --json'])(
  'rejects "undo %s"',
  async (words) => expect((await runLine(`undo ${words}`.trim(), {})).code).toBe(2),
)

test('needs the revision and the one before it', async () => {
  const { run, values } = await start()
  await run('compact 3 --yes')
  for (const [revision, problem] of [
    [2, 'revision 2 is before the oldest available revision, 3'],
    [3, 'revision 3 is the oldest available revision, so the values before it are gone'],
    [5, 'revision 5 is after the current revision, 4'],
  ]) {
    const failed = { code: 1, out: '', err: expect.stringContaining(problem) }
    expect(await run(`undo ${revision} --yes`)).toEqual(failed)
  }
  await run('undo 4 --yes')
  expect(await values()).toBe('a/new 1 a/port 81')
})

test('rejects topic metadata', async () => {
  const { client, run } = await start()
  await run('topic create events --partitions 1')
  const [{ revision }] = (await client.range('__metastore/')).entries
  expect(await run(`undo ${revision} --yes --force`)).toEqual({
    code: 1,
    out: '',
    err: expect.stringContaining('changed topic metadata'),
  })
})

test('undoes more keys than a transaction holds', async () => {
  const { client, load, run } = await start()
  await load('b/', Object.fromEntries(Array.from({ length: 600 }, (_, at) => [`k${at}`, at])))
  expect((await run('undo 5 --yes')).out).toContain(
    '600 deleted\nUndid revision 5 (new revision 6)',
  )
  expect((await client.range('b/')).entries).toEqual([])
})

test('a user can undo only what it can wholly read and write, and learns no other key', async () => {
  const { server, run } = await start()
  const put = (key) => ({ requestPut: { key, value: 'x' } })
  await server.store.txn({ success: [put('a/mine'), put('z/classified')] })
  await run('user add writer --read a/ --write a/ --password-stdin', 'long-secret-1')
  await run('user add reader --read a/ --password-stdin', 'long-secret-1')
  await run('auth enable --password-stdin', 'long-secret-1')
  const as = (user, line) => run(`${line} --user ${user}:long-secret-1`)
  const denied = await as('writer', 'undo 5 --yes --force')
  expect(denied).toEqual({
    code: 1,
    out: '',
    err: expect.stringContaining('revision 5 changed keys that this user cannot read'),
  })
  expect(denied.err).not.toMatch(/classified|z\//)
  expect((await as('reader', 'undo 3 --dry-run')).code).toBe(0)
  expect((await as('reader', 'undo 3 --yes')).err).toContain('permission denied')
  expect((await as('writer', 'undo 3 --yes')).out).toContain('(new revision 6)')
  expect((await as('root', 'undo 5 --yes')).out).toContain('2 deleted')
})
