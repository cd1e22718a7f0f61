import { appendFile, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { brotliDecompressSync } from 'node:zlib'
import { beforeEach, expect, test, vi } from 'vitest'
import { readCatalogue, snapshotName } from '../../../../src/archive/format/index.js'
import {
  generateBackupKey,
  openRawTarget,
  openTarget,
  parseBackupKeys,
} from '../../../../src/archive/target/index.js'
import { systemFileSystem } from '../../../../src/base/disk/file-system.js'
import { ArchivedState } from '../../../archive/archived-state.js'
import { filesIn } from '../../../archive/target/encryption/site.js'
import { operation } from '../../../store/mvcc/state-harness.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { runLine } from '../../../support/run-command.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'

/** One topic, `orders`, with the records `two` and `three`. */
const fixture = `${import.meta.dirname}/../../../topics/backup/fixtures/format-1.db`
const snapshot = brotliDecompressSync(await readFile(`${fixture}.br`))
const [oldKey, newKey] = [await generateBackupKey(), await generateBackupKey()]
const [oldId, newId] = (await parseBackupKeys(oldKey + newKey, 'keys')).ids

let root: string
const at = (name: string) => join(root, name)
/** `@name` is a file in the test's folder. */
const run = (line: string, env = {}) => runLine(line.replaceAll('@', `${root}/`), env)
const admin = (name = 'old.key') => ({ METASTORE_BACKUP_KEY_FILE: at(name) })
const prints = (text: string) => ({ code: 0, out: expect.stringContaining(text) })
const fails = (text: string) => ({ code: 1, err: expect.stringContaining(text) })

beforeEach(async () => {
  const folder = await temporaryFolder('backup-key')
  root = folder.path
  await writeFile(at('old.key'), oldKey)
  await writeFile(at('new.key'), newKey)
  await writeFile(at('both.key'), newKey + oldKey)
  return () => folder.remove()
})

/** Returns the name of its snapshot. */
async function writeArchive(name: string, keyFile?: string): Promise<string> {
  const archived = await ArchivedState.open(await openTarget(at(name), { keyFile }))
  await archived.segment(operation.put('k', 'first', 0n))
  const base = await archived.base()
  await archived.segment(operation.put('k', 'second', 0n))
  return base
}

const archiveReaders = [
  'snapshot list @archive',
  'snapshot list @archive --verify',
  'export k --from @archive',
  'recover --from @archive --data-dir @data --yes',
]
const fileReaders = [
  'snapshot status @archive/FILE',
  'snapshot restore @archive/FILE --data-dir @data',
  'snapshot restore @archive/FILE --data-dir @data --dry-run',
  'recover --from @archive/FILE --data-dir @data --yes',
]

test.each([...archiveReaders, ...fileReaders])('%s asks for its key', async (template) => {
  const line = template.replace('FILE', await writeArchive('archive', at('old.key')))
  for (const [env, text] of [
    [{}, 'is encrypted; give its key with --backup-key-file (init puts it in admin/backup.key)'],
    [admin('new.key'), `not in ${at('new.key')}`],
    [admin('lost.key'), 'cannot read the backup key file'],
  ] as const) {
    const result = await run(line, env)
    expect(result).toMatchObject(fails(text))
    expect(result.out + result.err).not.toMatch(/damaged|bbolt|no backups/)
  }
  expect(await run(`${line} --backup-key-file @both.key`, admin('new.key'))).toMatchObject({
    code: 0,
    err: '',
  })
})

test.each([...archiveReaders, ...fileReaders])('%s adds no key', async (template) => {
  const line = template.replace('FILE', await writeArchive('archive', at('old.key')))
  const before = filesIn(at('archive'))
  expect(await run(line, admin('both.key'))).toMatchObject({ code: 0 })
  const after = filesIn(at('archive'))
  // etcd's procedure cannot know where its cluster will back up, and leaves its record in the source.
  for (const name of line.startsWith('snapshot restore') ? Object.keys(after) : []) {
    if (!name.startsWith('restores/')) continue
    expect(after[name]).toContain(`metastore-key ${oldId}`)
    delete after[name]
  }
  expect(after).toEqual(before)
})

test('the key that a rehearsal of 0.8.0 has left is not needed', async () => {
  await writeArchive('archive', at('old.key'))
  await (await openRawTarget(at('archive'))).put(`encryption/v1-${newId}`, Buffer.of())
  await (await openTarget(at('archive'), { keyFile: at('both.key') })).put(
    'restores/lineage-1-2',
    snapshot,
  )
  expect(filesIn(at('archive'))['restores/lineage-1-2']).toContain(newId)
  expect(await run('snapshot list @archive --verify', admin())).toMatchObject(prints('no problems'))
  expect(await run(`recover --yes ${await memberWith('archive', 'old.key')}`)).toMatchObject(
    prints('ready to start'),
  )
})

/** Returns the flag for a configuration file like that of `init`, which flags override. */
async function memberWith(directory: string, key?: string): Promise<string> {
  await mkdir(at(directory), { recursive: true })
  const settings = {
    'flags-override-file': true,
    'data-dir': at('data'),
    'backup-directory': at(directory),
    'backup-continuous': true,
    'backup-key-file': key && at(key),
  }
  await writeFile(at('member.yaml'), JSON.stringify(settings))
  return '--config-file @member.yaml'
}

test.each([
  ['@archive', 'new.key'],
  ['@archive', undefined],
  ['@archive/FILE', 'new.key'],
])("the key for %s stays out of the member's new backup (%s)", async (source, key) => {
  const from = source.replace('FILE', await writeArchive('archive', at('old.key')))
  const line = `recover ${await memberWith('own', key)} --from ${from} --backup-key-file @old.key --yes`
  const result = await run(line)
  expect(result).toMatchObject({ ...prints('ready to start'), err: '' })
  expect(JSON.stringify(filesIn(at('own')))).not.toContain(oldId)
  const own = await openTarget(at('own'), { keyFile: key && at(key) })
  expect((await readCatalogue(own)).claim).toBeDefined()
  // Another recovery from this source would not see this one, so time orders them.
  const { ancestry } = JSON.parse(await readFile(at('data/recovery.json'), 'utf8'))
  if (source === '@archive')
    expect(
      Number(/"revision":(\d+)/.exec(JSON.stringify(ancestry).replaceAll('\\', ''))[1]),
    ).toBeGreaterThan(1e12)
})

test('a member whose own key does not open its backup is not ready until it does', async () => {
  await writeArchive('archive', at('old.key'))
  const line = `recover ${await memberWith('archive', 'new.key')} --backup-key-file @old.key --yes`
  for (const _ of ['first run', 'second run']) {
    const { code, out } = await run(line)
    expect([code, out]).toEqual([
      1,
      expect.stringContaining(`not in ${at('new.key')}; add that key`),
    ])
    expect(out).not.toContain('ready to start')
  }
  await appendFile(at('new.key'), oldKey)
  expect(await run(line)).toMatchObject(prints('start member default as usual'))
})

test.each(archiveReaders)('%s reads plaintext with admin/env only if told to', async (line) => {
  await writeArchive('archive')
  expect(await run(line, admin())).toMatchObject(fails('--backup-key-file none'))
  expect((await run(`${line} --backup-key-file=`, admin())).err).toContain('key-file is empty')
  expect(await run(`${line} --backup-key-file none`, admin())).toMatchObject({ code: 0, err: '' })
})

test.each(fileReaders)('%s reads plaintext with admin/env, and warns once', async (line) => {
  const { code, err } = await run(line.replace('FILE', await writeArchive('archive')), admin())
  expect([code, err]).toEqual([0, expect.stringMatching(/^.*is not encrypted.*\n$/)])
})

test("the member's settings come before admin/env, and the flag is for the named source", async () => {
  const file = await writeArchive('archive', at('old.key'))
  await writeArchive('plain')
  const settings = {
    'data-dir': at('data'),
    'backup-directory': at('archive'),
    'backup-continuous': true,
    'backup-key-file': at('old.key'),
  }
  await writeFile(at('member.yaml'), JSON.stringify(settings))
  const member = (line: string) =>
    run(`${line} --config-file @member.yaml --dry-run`, admin('new.key'))
  expect(await member(`snapshot restore @archive/${file}`)).toMatchObject(prints('would restore'))
  for (const line of [
    'recover',
    'recover --backup-key-file @old.key',
    'recover --from @plain --backup-key-file=none',
  ]) {
    expect(await member(line)).toMatchObject({ ...prints('Plan: recover'), err: '' })
  }
  expect((await member('recover --backup-key-file @new.key')).err).toContain('has no effect')
  const env = { ...admin('new.key'), ETCD_BACKUP_KEY_FILE: at('old.key') }
  expect(await run('export k --from @archive', env)).toMatchObject(prints('second'))
  expect((await run('history k --from @archive', env)).out).toContain('put k = "second"')
  expect((await run('export k --backup-key-file @old.key')).err).toContain('requires --from')
})

test('save encrypts the snapshot and its records, and writes no plaintext on the way', async () => {
  await writeFile(at('a.db'), snapshot)
  await writeFile(at('a.db.records'), await readFile(`${fixture}.records`))
  await run('snapshot restore @a.db --data-dir @data')
  await using server = await createMetastore({ dataDirectory: at('data') })
  const save = `snapshot save @a.db --endpoints ${server.endpoints}`
  let written = ''
  const { open } = systemFileSystem
  using _spy = vi.spyOn(systemFileSystem, 'open').mockImplementation(async (path, mode) => {
    const file = await open.call(systemFileSystem, path, mode)
    const write = file.write.bind(file)
    file.write = (bytes, position) => {
      if (!path.startsWith(at('data'))) written += Buffer.from(bytes).toString('latin1')
      return write(bytes, position)
    }
    return file
  })
  expect(await run(`${save} --dry-run`, admin())).toMatchObject(prints('an encrypted snapshot'))
  expect(await run(save, admin('lost.key'))).toMatchObject(fails('cannot read the backup key'))
  expect(await run(save, admin('both.key'))).toMatchObject(prints('encrypted with key'))
  expect(written.match(/age-encryption|orders|three/g)).toEqual(Array(2).fill('age-encryption'))
  expect(await run('snapshot restore @a.db --data-dir @copy', admin('new.key'))).toMatchObject(
    prints('restored 2 records'),
  )

  await writeFile(at('cut.db'), (await readFile(at('a.db'))).subarray(0, -1))
  expect(await run('snapshot status @cut.db', admin('new.key'))).toMatchObject(fails('damaged'))

  await server.client.topics.delete('orders')
  expect((await run(`${save} --backup-key-file=none`, admin())).err).toContain('removed')
  expect(await run('snapshot status @a.db')).toMatchObject(prints('checksum: valid'))
})

test('save writes nothing if its key file is empty, unless another setting names one', async () => {
  await using server = await createMetastore()
  const save = `snapshot save @a.db --endpoints ${server.endpoints}`
  const before = await readdir(root)
  for (const [origin, flag, env] of [
    ['--backup-key-file', ' --backup-key-file=', admin()],
    ['METASTORE_BACKUP_KEY_FILE', '', { METASTORE_BACKUP_KEY_FILE: '' }],
    ['ETCD_BACKUP_KEY_FILE', '', { METASTORE_BACKUP_KEY_FILE: '', ETCD_BACKUP_KEY_FILE: '' }],
  ] as const) {
    const err = expect.stringContaining(`${origin} is empty`)
    expect(await run(save + flag, env)).toMatchObject({ code: 2, err })
  }
  expect(await readdir(root)).toEqual(before)
  const env = { ...admin(), ETCD_BACKUP_KEY_FILE: '' }
  expect(await run(save, env)).toMatchObject(prints('encrypted with key'))
})

test('save does not mix modes or keys in an archive', async () => {
  await writeArchive('archive', at('old.key'))
  await writeArchive('plain')
  await using server = await createMetastore()
  const save = (words: string, env = {}) =>
    run(`snapshot save ${words} --endpoints ${server.endpoints}`, env)
  const before = await readdir(root, { recursive: true })
  expect(await save('@archive/a.db')).toMatchObject(fails('give its key'))
  expect(await save('@archive/a.db --dry-run')).toMatchObject(fails('give its key'))
  expect(await save('@archive/a.db', admin('new.key'))).toMatchObject(fails('add that key'))
  expect(await save('@plain/a.db', admin())).toMatchObject(fails('unencrypted'))
  expect(await readdir(root, { recursive: true })).toEqual(before)
  expect(await save('@archive/a.db --json', admin('both.key'))).toMatchObject(prints(oldId))
  expect(await run('snapshot status @archive/a.db', admin())).toMatchObject({ code: 0 })
  expect(await save('@plain/a.db --backup-key-file=none', admin())).toMatchObject(prints('saved'))
})

test('--verify shows when scheduled backups no longer need the old key', async () => {
  const [older, newer] = [snapshotName(1000), snapshotName(2000)]
  const open = (key: string) => openTarget(at('archive'), { keyFile: at(key) })
  const verify = (key: string, flags = '') =>
    run(`snapshot list @archive --verify${flags}`, admin(key))
  await (await open('old.key')).put(older, snapshot)
  const target = await open('both.key')
  await target.encryption.addFirstKey()
  await target.put(newer, snapshot)
  expect((await verify('both.key')).out).toMatch(new RegExp(`key 2 .*still needed.*${older}`))
  const early = await verify('new.key')
  expect(early).toMatchObject(fails('add that key'))
  expect(early.out).not.toContain('problem')

  await rm(target.locate(older))
  await target.encryption?.reencrypt(() => true)
  expect((await verify('both.key')).out).toMatch(/key 1 .*current.*\nkey 2 .*not needed/)
  expect(JSON.parse((await verify('both.key', ' --json')).out).verified.keys[1].objects).toBe(0)
  expect(await verify('new.key')).toMatchObject(prints('no problems'))

  await writeFile(target.locate(older), 'its key is unknown')
  expect((await verify('both.key')).out).toMatch(/key 2 .*keep it/)
})
