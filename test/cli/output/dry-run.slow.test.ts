import { EventEmitter } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { runCommand } from '../../../src/cli/command.js'
import { subcommands } from '../../../src/cli/parsing/subcommands.js'
import { createMetastore } from '../../support/embedded-server.js'

const folder = mkdtempSync(join(tmpdir(), 'dry-run-'))
let server: Awaited<ReturnType<typeof createMetastore>>
let source: typeof server

/** Runs a line in which `~` is the temporary folder. */
async function run(line: string, { endpoints } = server) {
  const printed = { out: '', err: '' }
  const process = Object.assign(new EventEmitter(), {
    argv: ['node', 'metastore', ...line.split(' ').map((word) => word.replace('~', folder))],
    env: {
      ETCDCTL_ENDPOINTS: endpoints.join(),
      ETCDCTL_FROM: line.startsWith('mirror') ? source.endpoints.join() : '',
      ETCDCTL_TO: endpoints.join(),
    },
    stdin: Readable.from(['one\ntwo\n']),
    stdout: { write: (text: string) => (printed.out += text) },
    stderr: { write: (text: string) => (printed.err += text) },
  })
  return { code: await runCommand(process as never), ...printed }
}

async function state() {
  const reads = ['get a/ --prefix --json', 'topic list', 'topic describe t', 'topic read t']
  reads.push('member list', 'user list', 'get a/1 --rev 2', 'schema list', 'quota list')
  const files = readdirSync(folder).map((name) => [name, readFileSync(join(folder, name), 'hex')])
  return [files, await Promise.all(reads.map((line) => run(line)))]
}

beforeAll(async () => {
  server = await createMetastore({ name: 'a' })
  source = await createMetastore()
  writeFileSync(join(folder, 'in.json'), '{"1":"other"}')
  writeFileSync(join(folder, 'any.json'), '{}')
  writeFileSync(join(folder, 'strict.json'), '{"required":["9"]}')
  const lines = [
    'put a/1 x',
    'put a/2 x',
    'snapshot save ~/db',
    'topic create t --partitions 2',
    'topic append t first',
    'user add u --read a/ --cert-only',
    'export a/ --output ~/same.json',
    'schema set r/ ~/any.json',
    'quota set r/ --bytes 1MB',
  ]
  for (const line of lines) expect((await run(line)).code).toBe(0)
  for (const line of ['put a/2 y', 'put a/3 y']) await run(line, source)
})

afterAll(async () => {
  for (const each of [server, source]) await each[Symbol.asyncDispose]()
  rmSync(folder, { recursive: true })
})

const previews = [
  ['put a/1 new', 'would overwrite "a/1" with 3 bytes'],
  ['put a/9', 'would create "a/9" with 8 bytes'],
  ['del a/ --prefix', 'would delete 2 keys'],
  ['rollback a/ --to 2 --yes', '1 deleted'],
  ['cp a/ b/ --yes', '2 added'],
  ['mv a/ b/ --yes', '2 added, 0 changed, 2 deleted'],
  ['undo 3 --yes', '1 deleted'],
  ['import ~/in.json --prefix a/ --prune', '1 changed, 1 deleted'],
  ['export a/ --output ~/in.json --reload false', 'would replace'],
  ['export a/ --output ~/same.json', 'would keep'],
  ['export a/ --output ~/new.json --watch', 'would create'],
  ['snapshot save ~/db', 'in place of'],
  ['snapshot restore ~/db --data-dir ~/data', 'would restore up to revision 3'],
  ['mirror --overwrite', 'would add 1 key, change 1 and delete 1'],
  ['topic create u', 'not created'],
  ['topic delete t', 'would delete topic t with 2 partitions'],
  ['topic alter t retention.ms=1 --partitions 3', 'from -1 to 1, partitions from 2 to 3'],
  ['topic append t', 'would append 2 records to partition 0'],
  ['topic reassign t a', 'would assign a to partition 0'],
  ['topic elect t', 'would change the leader of 0 partitions'],
  ['member add b --peer-urls http://127.0.0.1:1', 'would add "b" as a learner'],
  ['member promote a', 'would keep member "a"'],
  ['user add v --write a/', 'would create user "v": write "a/"'],
  ['user remove u', 'would remove user "u"'],
  ['user remove u --read a/', 'would revoke read "a/"'],
  ['user passwd u', 'would change the password'],
  ['auth enable', 'enable authentication'],
  ['compact 3', 'would delete the history before revision 3'],
  ['schema set a/ ~/any.json', 'would set the schema of "a/"'],
  ['schema copy r/ a/', 'would set the schema of "a/"'],
  ['schema remove r/', 'would remove the schema of "r/"'],
  ['quota set a/ --writes 1/s', 'would set the quota of "a/" to unlimited bytes and 1 write per'],
  ['quota remove r/', 'would remove the quota of "r/"'],
] as const

const failures = [
  ['topic delete missing', 'does not exist'],
  ['topic alter t retention=1', 'unknown topic setting'],
  ['topic alter t --partitions 1', 'cannot be reduced'],
  ['topic append t x --partition 2', 'does not exist'],
  ['topic reassign t b', 'unknown broker'],
  ['topic reassign t a a', 'exactly 1 distinct broker'],
  ['topic accept-loss t --partition 0', 'is not lost'],
  ['snapshot restore ~/in.json --data-dir ~/data', 'in.json'],
  ['recover --from ~ --data-dir ~/data', 'no continuous backup'],
  ['recover --from ~/in.json --data-dir ~/data', 'in.json'],
  ['accept backup-missing --data-dir ~/data', 'records no missing backup'],
  ['accept backup-not-current --backup-directory ~', 'has no continuous backup'],
  ['accept backup-not-current', '--config-file or --backup-directory'],
  ['accept data-lost --data-dir ~/data', 'records no data-lost'],
  ['accept recovery-ignored --data-dir ~/data', 'has no member data'],
  ['snapshot delete ~', '--timeline is required'],
  ['accept no-quorum', 'cannot be accepted'],
  ['mirror', '--overwrite-once replaces them'],
  ['member remove a', 'is the only voter'],
  ['schema set a/ ~/strict.json', '"a/9" is required'],
  ['schema remove a/', '"a/" has no schema'],
  ['quota remove a/', '"a/" has no quota'],
  ['compact 1000', 'future revision'],
] as const

test.each(previews)('%s --dry-run changes nothing', async (line, text) => {
  const before = await state()
  expect(await run(`${line} --dry-run`)).toMatchObject({
    code: 0,
    out: expect.stringContaining(text),
  })
  const json = JSON.parse((await run(`${line} --dry-run --json`)).out)
  expect(json).toMatchObject(line === 'topic create u' ? { name: 'u' } : { dryRun: true })
  expect(await state()).toEqual(before)
})

test.each(failures)('%s --dry-run fails as the command does', async (line, text) => {
  const { code } = await run(line)
  expect(await run(`${line} --dry-run`)).toEqual({
    code,
    out: '',
    err: expect.stringContaining(text),
  })
})

test('every other command only reads', () => {
  const names = subcommands.flatMap(
    ({ name, commands }) => commands?.map((each) => `${name} ${each.name}`) ?? name,
  )
  const isTested = (name: string) =>
    [...previews, ...failures].some(([line]) => `${line} `.startsWith(`${name} `))
  // init and cert touch no cluster and no data.
  const others = names.filter((name) => !isTested(name) && !/^(init|cert)\b/.test(name))
  expect(others.join(', ')).toBe(
    'get, ls, watch, history, diff, run, instances, status, top, healthcheck, member list, user list, schema get, schema list, quota list, snapshot status, snapshot list, ' +
      'topic list, topic describe, topic read, topic reassignments, topic consumers, topic quorum, completion, help, version',
  )
})
