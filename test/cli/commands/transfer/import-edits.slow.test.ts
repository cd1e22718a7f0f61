import { expect, onTestFinished, test, vi } from 'vitest'
import { EditFinder } from '../../../../src/cli/commands/transfer/import-edits.js'
import { undoCommands } from '../../../../src/cli/commands/transfer/import-report.js'
import { connectStore } from '../../../../src/client/index.js'
import { readPrefix, transferStoreOf } from '../../../../src/client/stored-entries.js'
import { readUndoPlan } from '../../../../src/client/undo-reading.js'
import { defaultUndoReason, prepareAtomicWrite } from '../../../../src/transfer/index.js'
import { HistoryService, KvService } from '../../../../src/wire/generated/services.js'
import { KeyInfoResponse, RevisionInfo, RevisionKind } from '../../../../src/wire/index.js'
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
  const env: Record<string, string> = { ETCDCTL_ENDPOINTS: server.endpoints.join() }
  const run = (line: string, input = '') => runLine(line, env, input)
  const deploy = (file: string, flags = ' --keep-edits') =>
    run(`import - --format env --prefix a/ --prune${flags}`, file.replaceAll(' ', '\n'))
  const entries = async () =>
    (await Array.fromAsync(readPrefix(store, 'a/'))).flatMap((page) => page.entries)
  const values = async () =>
    (await entries()).map(({ key, value }) => `${key.slice(2)}=${value}`).join(' ')
  const revision = async () => (await store.range({ key: Buffer.from('a') })).header.revision
  const compact = async () => {
    await run('put other 1')
    await store.call(KvService.compact, { revision: await revision(), physical: true })
  }
  return { store, env, run, deploy, entries, values, revision, compact }
}

const manyKeys = (count: number, value: string) =>
  Array.from({ length: count }, (_, at) => `k${at}=${value}`).join(' ')

test('prints its changes masked, the edit that it replaces, and an undo that works', async () => {
  const { run, deploy, values } = await start()
  await deploy('pool=10 password=first')
  await run('put a/pool 50 --reason incident\x1b')
  const { code, out, err } = await deploy('pool=10 password=second', '')
  expect(code).toBe(0)
  expect(out + err).not.toMatch(/first|second/)
  expect(out.split('\n')).toEqual([
    expect.stringContaining('~ a/password = '),
    '~ a/pool = "50" -> "10"',
    expect.stringMatching(
      /^! a\/pool was edited outside an import: revision 3 {2}20\S+ {2}anonymous .* reason "incident\\u001b"$/,
    ),
    '0 added, 2 changed, 0 deleted, 0 unchanged (revision 4)',
    'To undo: metastore undo 4',
    '',
  ])
  expect((await run('history a/pool')).out).toMatch(/^revision 4 .* import /)
  await run('undo 4 --yes')
  expect(await values()).toBe('password=first pool=50')
})

test.each([
  ['a changed key', ['put a/x 9'], 'a/x was edited'],
  ['an added key', ['put a/z 9'], 'a/z was edited'],
  ['a deleted key', ['del a/x'], 'a/x was deleted'],
  ['an undo', ['undo 3 --yes'], 'a/x was edited'],
  ['a rollback', ['rollback a/ --to 2 --yes'], 'a/x was edited'],
])('--keep-edits writes nothing after %s, and its remedy works', async (_, lines, named) => {
  const { run, deploy, values, revision } = await start()
  await deploy('x=1 y=1')
  await deploy('x=2 y=1')
  for (const line of lines) expect(await run(line)).toMatchObject({ code: 0 })
  const before = await revision()
  const preview = await deploy('x=2 y=2', ' --keep-edits --dry-run')
  expect(preview).toMatchObject({ code: 1, out: expect.stringContaining(named) })
  expect((await deploy('x=2 y=2', ' --keep-edits --dry-run --exit-code')).code).toBe(3)
  const json = await deploy('x=2 y=2', ' --keep-edits --json')
  expect([json.code, JSON.parse(json.out)]).toMatchObject([1, { rejected: true, editCount: 1 }])
  const { code, err } = await deploy('x=2 y=2')
  expect([code, err, await revision()]).toEqual([1, expect.stringContaining(named), before])
  const [keep] = remedyIn(err, 'replace-edits').flag('--keep-edits')
  expect(await deploy('x=2 y=2', ' --keep-edits'.replace(` ${keep}`, ''))).toMatchObject({
    code: 0,
  })
  expect(await deploy('x=3 y=3')).toMatchObject({ code: 0 })
  expect(await values()).toBe('x=3 y=3')
})

test('an edit that the file matches is adopted, so that the file can change it later', async () => {
  const { run, deploy, revision } = await start()
  await deploy('x=1 y=1')
  await run('put a/x 9')
  await deploy('x=9 y=1', '')
  expect((await deploy('x=9 y=1', ' --keep-edits --dry-run')).out).toContain('Would adopt 1 edit')
  expect(await revision()).toBe(3)
  expect((await deploy('x=9 y=1')).out).toContain(
    'Adopted 1 edit that the file matches (revision 4)',
  )
  expect((await deploy('x=9 y=1')).out).toBe('0 added, 0 changed, 0 deleted, 2 unchanged\n')
  expect(await deploy('x=5 y=1')).toMatchObject({ code: 0, err: '' })
  const feed = 'history a/ --follow --since 3 --until 5'
  expect((await run(feed)).out).toMatch(/x = "9" \(same value\)\n.*x = "5"\n/s)
  expect((await run(`${feed} --json`)).out.match(/"sameValue":true/g)).toHaveLength(1)
  await run('put a/x 6')
  const { out } = await deploy('x=6 y=1', ' --keep-edits --json')
  expect(JSON.parse(out)).toMatchObject({ adopted: 1, adoptedRevision: 7, revision: 7 })
})

test('an automatic undo stops only the whole change that it undid, until its compaction', async () => {
  const { store, deploy, compact } = await start()
  await deploy('x=1 y=1')
  await deploy('x=2 y=bad z=1')
  const transfer = transferStoreOf(store, defaultUndoReason(3))
  const { changes } = await readUndoPlan(store, 3)
  await (await prepareAtomicWrite(transfer, changes, { isImport: true }))()
  const codeOf = async (file: string) => (await deploy(file, ' --keep-edits --dry-run')).code
  expect(await codeOf('x=2 y=bad z=1 other=1')).toBe(1)
  expect([await codeOf('x=2 y=2 z=1'), await codeOf('x=2 y=bad')]).toEqual([0, 0])
  await compact()
  expect([await codeOf('x=2 y=2 z=1'), await codeOf('x=2 y=bad z=1')]).toEqual([0, 0])
})

test('imports and edits stay apart after a compaction and a restore', async () => {
  await using folder = await temporaryFolder('edits')
  const first = await start()
  await first.deploy('x=1 y=1')
  await first.run('put a/x 9 --reason hot')
  await first.compact()
  await first.run(`snapshot save ${folder.path}/saved.db`)
  await first.run(`snapshot restore ${folder.path}/saved.db --data-dir ${folder.path}/new`)
  for (const { deploy } of [first, await start({ dataDirectory: `${folder.path}/new` })]) {
    const { code, err } = await deploy('x=2 y=2')
    expect([code, err]).toEqual([1, expect.stringMatching(/replace 1 edit\n.*a\/x .*"hot"/s)])
  }
})

test('an edit during the import makes it write nothing', async () => {
  const { run, deploy, values } = await start()
  await deploy('x=1 y=1')
  const { replacedBy } = EditFinder.prototype
  using _ = vi.spyOn(EditFinder.prototype, 'replacedBy').mockImplementation(async function (plan) {
    const replaced = await replacedBy.call(this, plan)
    await run('put a/x 9')
    return replaced
  })
  const { code, err } = await deploy('x=2 y=2')
  expect([code, err]).toEqual([1, expect.stringContaining('another client changed a/x')])
  expect(await values()).toBe('x=9 y=1')
})

test('a user without the root role sees the author, also as JSON', async () => {
  const { run, deploy, env } = await start()
  await run('user add ann --write a/ --password-stdin', 'ann-password')
  await run('auth enable --password-stdin', 'root-password')
  env.ETCDCTL_USER = 'ann:ann-password'
  expect((await run('import - --format env', 'x=1')).err).toMatch(/denied.*add --prefix/)
  await deploy('x=1')
  await run('put a/x 9 --reason hot')
  expect(JSON.parse((await deploy('x=2', ' --json')).out)).toMatchObject({
    editCount: 1,
    edits: [{ key: 'a/x', revision: 3, author: 'ann', reason: 'hot', time: expect.any(String) }],
    changes: [{ before: { value: '9' }, after: { value: '2' } }],
    undo: ['metastore undo 4'],
  })
})

test('an import in parts marks each, bounds its output, and names an undo for each', async () => {
  const { run, deploy, values } = await start({ maxRequestBytes: 20_000 })
  const flags = ' --keep-edits --no-atomic --max-request-bytes 20000'
  await deploy(manyKeys(150, 'x'.repeat(200)), flags)
  const before = await values()
  const { code, out } = await deploy(manyKeys(150, 'y'.repeat(200)), flags)
  expect([code, out]).toEqual([0, expect.stringContaining('... and 50 more changes\n')])
  const undos = [...out.matchAll(/^To undo: metastore (.*)$/gm)]
  expect(undos.length).toBeGreaterThan(1)
  for (const [, line] of undos) await run(`${line} --yes`)
  expect(await values()).toBe(before)
  const revisions = Array.from({ length: 21 }, (_, at) => at + 5)
  expect(undoCommands(revisions, 'a/', undefined)).toEqual(['metastore rollback a/ --to 4'])
})

test('looks up one key per revision, and the others if that one changes meanwhile', async () => {
  const { store, run, deploy, entries } = await start()
  await deploy(manyKeys(300, '1'))
  await deploy(manyKeys(300, '2'))
  await run('undo 3 --yes')
  const changes = (await entries()).map((before) => ({ key: before.key, before, after: '2' }))
  let lookups = 0
  const call = (method, request, options) => {
    lookups += request.keys?.length ?? 0
    return store.call(method, request, options)
  }
  const finder = await EditFinder.open({ call } as never, 1_000_000)
  expect((await finder.replacedBy({ changes } as never)).edits).toHaveLength(300)
  expect(lookups).toBe(1)
  await deploy(manyKeys(300, '1').replace('k0=1', 'k0=3'), '')
  expect((await finder.replacedBy({ changes } as never)).edits).toHaveLength(299)
})

test('a member of an earlier release has no edits to offer', async () => {
  const infos = [RevisionInfo.create({ revision: 2, kind: RevisionKind.CLIENT })]
  const call = async (method) => method === HistoryService.info && KeyInfoResponse.create({ infos })
  expect(await EditFinder.open({ call } as never, 1000)).toBeUndefined()
})

test('names a space that was pasted with a prefix', async () => {
  const { env } = await start()
  const run = (...words: string[]) => runLine(words, env, 'x=1')
  const load = ['import', '-', '--format', 'env', '--prefix', 'a/ ']
  const named = expect.stringContaining('"a/ " ends with whitespace')
  expect(await run(...load)).toMatchObject({ code: 2, err: named })
  expect((await run('export', ' a/')).err).toContain('begins with whitespace')
  expect(await run('history', 'a/ ')).toMatchObject({ code: 0, err: named })
  expect((await run('history', 'a/ ', '--exact')).err).not.toContain('whitespace')
  expect(await run(...load, '--all')).toMatchObject({ code: 0 })
})

test('history says when --limit shows only part of an import', async () => {
  const { run, deploy } = await start()
  await deploy('x=1')
  await deploy('x=2 y=2')
  expect((await run('history a/ --limit 1')).err).toMatch(/cut revision 3 .* --since 2 --until 3/)
  expect((await run('history a/ --limit 2')).err).toBe('')
})

test('an export names the revision of --at, or where to get a compacted one', async () => {
  await using folder = await temporaryFolder('at')
  const { run, deploy, compact } = await start()
  await deploy('x=1')
  await run('put other 0')
  const save = (at: number) => run(`export a/ --at ${at} --output ${folder.path}/a.json`)
  await save(2)
  expect((await save(3)).out).toContain('updated at revision 3')
  await compact()
  for (const { err } of [await save(2), await run('export a/ --at 2')]) {
    expect(err).toMatch(/oldest.* 4.*--from/s)
  }
})
