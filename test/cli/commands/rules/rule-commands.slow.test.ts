import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { RuleService } from '../../../../src/store/rules/rule-service.js'
import { type HttpMember, serveHttp } from '../../../api/http/http-member.js'
import { remedyIn } from '../../../remedies/printed.js'
import { bytes } from '../../../support/requests.js'
import { runLine } from '../../../support/run-command.js'
import { type TemporaryFolder, temporaryFolder } from '../../../support/temporary-folder.js'
import { turnOnAuth } from '../../../support/users.js'
import { waitFor } from '../../../support/wait-for.js'

let served: HttpMember
let folder: TemporaryFolder

beforeEach(async () => {
  served = await serveHttp()
  folder = await temporaryFolder('rules')
})

afterEach(async () => {
  await served[Symbol.asyncDispose]()
  await folder.remove()
})

/** `~` is the temporary folder. */
function run(line: string) {
  const words = line.split(' ').map((word) => word.replace('~', folder.path))
  return runLine(words, { ETCDCTL_ENDPOINTS: served.url })
}
const json = async (line: string) => JSON.parse((await run(`${line} --json`)).out)
const save = (name: string, text: string) => writeFileSync(join(folder.path, name), text)
const failure = (code: number, text: string) => ({
  code,
  out: '',
  err: expect.stringContaining(text),
})

test('a schema is set with its files, printed, listed and removed', async () => {
  save('shop.yaml', 'properties: { discount: { $ref: percent.json } }')
  save('percent.json', '{"maximum":50}')
  expect(await run('schema set shop ~/shop.yaml')).toEqual({
    code: 0,
    out: 'Set the schema of "shop/"\n',
    err: expect.stringContaining('"shop/" has no keys'),
  })
  await run('quota set data/ --writes 5')
  expect(await run('put shop/discount 500')).toEqual(failure(1, '"shop/discount" must be <= 50'))

  const root = { properties: { discount: { $ref: 'percent.json' } } }
  const { out, err } = await run('schema get shop')
  expect([JSON.parse(out), err]).toEqual([root, expect.stringContaining('1 other file')])
  expect((await json('schema get shop/')).files).toEqual([
    { name: 'shop.yaml', schema: root },
    { name: 'percent.json', schema: { maximum: 50 } },
  ])
  expect((await run('schema list')).out).toMatch(/^PREFIX +SIZE\nshop\/ +\d+ B\n$/)
  expect(await json('schema list')).toEqual([{ prefix: 'shop/', bytes: expect.any(Number) }])

  expect(await json('schema remove shop')).toEqual({ prefix: 'shop/' })
  expect((await run('put shop/discount 500')).code).toBe(0)
  expect(await run('schema get shop/')).toEqual(failure(1, '"shop/" has no schema'))
})

test.each(['', ' --dry-run'])('schema set%s prints one violation per line', async (flag) => {
  const { store } = served.member
  const additionalProperties = { type: 'string', pattern: '^a; b$' }
  save('s.json', JSON.stringify({ required: ['name'], additionalProperties }))
  await store.put({ key: bytes('shop/x"; y'), value: bytes('hunter2') })
  const { id: lease } = await store.leaseGrant({ ttl: 600 })
  await store.put({ key: bytes('shop/lock'), value: bytes('holder'), lease })
  const { code, err } = await run(`schema set shop/ ~/s.json${flag}`)
  const [heading, ...lines] = err.replaceAll('metastore: ', '').trimEnd().split('\n')
  expect([code, heading]).toEqual([1, 'the stored settings do not match the schema of "shop/":'])
  expect(lines.toSorted()).toEqual([
    '  "shop/name" is required',
    '  "shop/x\\"; y" must match pattern "^a; b$"',
    expect.stringContaining('leased settings: "shop/lock"'),
  ])
  expect(await json('schema list')).toEqual([])
})

test('schema set and status name the leased settings that are older than the schema', async () => {
  const { store } = served.member
  const { id: lease } = await store.leaseGrant({ ttl: 600 })
  await store.put({ key: bytes('secret/lock'), lease })
  await store.put({ key: bytes('secret/n'), value: bytes('500'), lease })
  save('s.json', '{}')
  const named = 'the schema of "secret/" does not check these leased settings: "secret/n"'
  for (const flag of [' --dry-run', '']) {
    const result = await run(`schema set secret/ ~/s.json${flag}`)
    expect(result).toMatchObject({ code: 0, err: expect.stringContaining(`${named}. Write`) })
  }
  await turnOnAuth(store)
  const details = async (user: string) => {
    const { findings } = await json(`status --user ${user}`)
    return findings.filter(({ id }) => id === 'leased-setting').map(({ detail }) => detail)
  }
  await waitFor('the search', () => store.rules.leasedSettings().length > 0)
  expect(await details('root:secret')).toEqual([named])
  expect(await details('ann:hers')).toEqual([expect.stringMatching(/^a prefix that you may not/)])
  await run('put secret/n 5 --user root:secret')
  expect(await details('root:secret')).toEqual([])
})

test('schema set says that a required setting is leased', async () => {
  const { store } = served.member
  const { id: lease } = await store.leaseGrant({ ttl: 600 })
  await store.put({ key: bytes('a/zip'), value: bytes('1'), lease })
  save('s.json', '{"required":["zip"]}')
  for (const flag of [' --dry-run', '']) {
    const { err } = await run(`schema set a/ ~/s.json${flag}`)
    expect(err).toContain('leased settings: "a/zip", so they count as missing. Write each')
  }
  await run('put a/zip 1')
  expect(await run('schema set a/ ~/s.json')).toMatchObject({ code: 0 })
})

test('schema set suggests --expand only where it helps', async () => {
  await served.member.store.put({ key: bytes('a/port'), value: bytes(`$\{HUNTER}`) })
  save('other.json', '{"required":["zip"]}')
  expect((await run('schema set a/ ~/other.json')).err).toMatch(/is required\n$/)
  save('s.json', '{"properties":{"port":{"type":"integer"}}}')
  const { err } = await run('schema set a/ ~/s.json')
  expect(err).not.toContain('HUNTER')
  const [flag] = remedyIn(err, 'defer-references').commands
  expect(await run(`schema set a/ ~/s.json ${flag}`)).toMatchObject({ code: 0 })
})

test('a dry run stops reading at the limit of a check', async () => {
  save('s.json', '{}')
  const value = Buffer.alloc(2 ** 20, 'x')
  for (let at = 0; at < 8; at++) await served.member.store.put({ key: bytes(`a/${at}`), value })
  expect(await run('schema set a/ ~/s.json --dry-run')).toEqual(failure(1, 'cannot check "a/"'))
})

test('two simultaneous commands keep both limits of a quota', async () => {
  const { change } = RuleService.prototype
  const bothHaveRead = Promise.withResolvers<void>()
  using changes = vi.spyOn(RuleService.prototype, 'change')
  changes.mockImplementation(async function (this: RuleService, ...request) {
    if (changes.mock.calls.length === 2) bothHaveRead.resolve()
    await bothHaveRead.promise
    return change.apply(this, request)
  })
  await Promise.all([run('quota set data/ --bytes 500'), run('quota set data/ --writes 5')])
  expect(changes).toHaveBeenCalledTimes(2)
  expect(await json('quota list')).toMatchObject([{ bytes: 500, writesPerSecond: 5 }])
})

test('a full quota admits an undo, and instances names it once its margin is used up', async () => {
  for (const value of [5, 95]) await run(`put shop/discount ${value}`)
  await run('quota set shop/ --bytes 600')
  const stall = 'the quota of "shop/" leaves no room for reports'
  expect((await run('instances shop/live/')).err).not.toContain(stall)
  expect((await run('undo 3 --yes')).code).toBe(0)
  const key = bytes('shop/old/.rollout/0123456789abcdef/record')
  await served.member.store.put({ key, value: Buffer.alloc(127 * 1024) })
  expect((await run('instances shop/live/')).err).toContain(stall)
  await run('quota set shop/ --bytes 1MB')
  expect((await run('instances shop/live/')).err).not.toContain(stall)
})

test('a quota is set, replaced, listed and removed', async () => {
  await run(`put data/k ${'x'.repeat(250)}`)
  expect(await run('quota set data/ --bytes 1KiB --writes 200/s')).toEqual({
    code: 0,
    out: 'Set the quota of "data/" to 1.0 KiB and 200 writes per second (512 B used)\n',
    err: '',
  })
  await run('quota set jobs --force --writes 5')
  expect((await run('quota list')).out.split('\n')).toEqual([
    'PREFIX  USED   QUOTA    PERCENT  WRITES',
    'data/   512 B  1.0 KiB  50%      200/s',
    'jobs    -      -        -        5/s',
    '',
  ])
  const { err } = await run('quota set data/ --bytes 500')
  expect(err).toContain('already at its quota')
  expect(await json('quota list')).toMatchObject([{ bytes: 500, writesPerSecond: 200 }, {}])
  await run('quota set data/ --writes none')
  expect(await run('quota set data/ --bytes none')).toEqual(failure(2, 'no limit would remain'))
  expect(await json('quota list')).toEqual([
    { prefix: 'data/', bytes: 500, usedBytes: 512 },
    { prefix: 'jobs', writesPerSecond: 5 },
  ])
  expect(await run('put data/k 1')).toEqual(failure(1, 'the quota of "data/" is exceeded'))
  expect(await run('quota remove data')).toEqual(failure(1, 'did you mean "data/"?'))
  expect((await run('quota remove other')).err).toMatch(/has no quota\n$/)
  expect((await run('quota remove data/')).out).toBe('Removed the quota of "data/"\n')
  expect((await run('put data/k 1')).code).toBe(0)
})

test('a doubtful prefix or file changes nothing', async () => {
  save('s.json', '{}')
  for (const [line, code, text] of [
    ['quota set data --bytes 1MB', 2, 'also covers keys such as "data-other/key"'],
    ['quota set data/* --bytes 1MB', 2, 'is not a pattern'],
    ['quota set / --bytes 1MB', 2, 'unset variable'],
    ['quota set __metastore/ --bytes 1MB', 1, 'invalid rule'],
    ['schema set shop// ~/s.json', 2, 'unset variable'],
    ['schema set shop: ~/s.json', 2, 'must end with "/"'],
    ['schema set shop/\t ~/s.json', 2, 'ends with whitespace'],
    ['quota set \tdata/ --bytes 1MB', 2, 'begins with whitespace'],
    ['schema set shop/ ~/missing.json', expect.any(Number), 'missing.json'],
  ] as const) {
    expect(await run(line), line).toEqual(failure(code, text))
  }
  expect([await json('schema list'), await json('quota list')]).toEqual([[], []])
  expect((await run('quota set / --all --bytes 1MB')).code).toBe(0)
})

test('top and the metrics show the usage', async () => {
  expect(await json('top')).not.toHaveProperty('quotas')
  expect((await run('top')).out).not.toContain('QUOTA')
  await run(`put data/k ${'x'.repeat(250)}`)
  await run('quota set a"\n/ --writes 5')
  await run('quota set data/ --bytes 1KiB')
  const setQuota = { bytes: 0, writesPerSecond: 7 }
  await served.member.store.rules.change({ prefix: Buffer.of(0xff, 0x2f), setQuota })
  const data = { prefix: 'data/', bytes: 1024, usedBytes: 512 }
  expect((await json('top')).quotas).toMatchObject([data, {}, { prefixBase64: '/y8=' }])
  for (const prefix of ['da', 'data/deep/']) {
    expect((await json(`top ${prefix}`)).quotas).toEqual([data])
  }
  expect((await run('top')).out).toMatch(/^ +512 B +1.0 KiB +50% +- {2}data\/$/m)
  expect((await served.get('/metrics')).text.match(/^metastore_prefix_.*/gm)).toEqual([
    'metastore_prefix_quota_bytes{prefix="data/"} 1024',
    'metastore_prefix_quota_used_bytes{prefix="data/"} 512',
    'metastore_prefix_quota_writes_per_second{prefix="a\\"\\n/"} 5',
    'metastore_prefix_quota_writes_per_second{prefix="0xff2f"} 7',
    'metastore_prefix_waiting_writes{prefix="a\\"\\n/"} 0',
    'metastore_prefix_waiting_writes{prefix="0xff2f"} 0',
  ])
})

test('with authentication, the metrics show the tightest quotas and name no prefix', async () => {
  await run(`put secret/k ${'x'.repeat(248)}`)
  await run(`put big/k ${'x'.repeat(1000)}`)
  await run('quota set big/ --bytes 1MiB')
  await run('quota set secret/ --bytes 1KiB')
  await run('quota set slow/ --writes 5')
  await turnOnAuth(served.member.store)
  const { text } = await served.get('/metrics')
  expect(text).not.toMatch(/(big|secret|slow)\//)
  expect(text.match(/^metastore_prefix_.*/gm)).toEqual([
    'metastore_prefix_quota_bytes{prefix=""} 1024',
    'metastore_prefix_quota_used_bytes{prefix=""} 512',
    'metastore_prefix_quota_writes_per_second{prefix=""} 5',
    'metastore_prefix_waiting_writes{prefix=""} 0',
  ])
})

test('status warns about full prefixes, and names only those that the user may read', async () => {
  for (const prefix of ['ann/', 'secret/']) {
    await run(`put ${prefix}k 1`)
    await run(`quota set ${prefix} --bytes 280`)
  }
  await turnOnAuth(served.member.store)
  save('s.json', '{}')
  for (const line of ['quota remove ann/', 'schema set secret/ ~/s.json']) {
    expect(await run(`${line} --user ann:hers`), line).toEqual(failure(1, 'needs the root role'))
  }
  const details = async (user: string) => {
    const { healthy, findings } = await json(`status --user ${user}`)
    expect(healthy).toBe(true)
    return findings.filter(({ id }) => id === 'prefix-quota').map(({ detail }) => detail)
  }
  const low = (subject: string) => `${subject} uses at least 90% of its quota`
  expect(await details('root:secret')).toEqual([low('"ann/"'), low('"secret/"')])
  expect(await details('ann:hers')).toEqual([low('"ann/"'), low('a prefix that you may not read')])

  const login = await served.post('/v3/auth/authenticate', { name: 'ann', password: 'hers' })
  const authorization = JSON.parse(login.text).token
  const { text } = await served.post('/v3/metastore/cluster/status', {}, { authorization })
  expect(text).toContain(btoa('ann/'))
  expect(text).not.toContain(btoa('secret/'))
  expect(text).not.toContain('secret/')
})

test('a change that the stored schema rejects fails its dry run, and says that nothing changed', async () => {
  for (const line of ['put shop/n 500', 'put shop/n 5', 'put big/n 99', 'put small/n 1']) {
    await run(line)
  }
  save('s.json', '{"required":["n"],"properties":{"n":{"maximum":50}}}')
  expect(await run('schema set shop/ ~/s.json')).toMatchObject({ code: 0, err: '' })
  for (const [line, problem] of [
    ['put shop/n 51', 'must be <= 50'],
    ['del shop/n', 'is required'],
    ['del sh --prefix', 'is required'],
    ['undo 3', 'must be <= 50'],
    ['rollback shop/ --to 2 --json', 'must be <= 50'],
    ['cp big/ shop/', 'must be <= 50'],
    ['mv shop/n new/n', 'is required'],
  ]) {
    const { code, err } = await run(`${line} --dry-run`)
    expect([code, err], line).toEqual([1, expect.stringContaining(`"shop/n" ${problem}`)])
  }
  for (const line of ['undo 3', 'rollback shop/ --to 2', 'cp big/ shop/', 'mv shop/n new/n']) {
    expect((await run(`${line} --yes`)).err, line).toMatch(/"shop\/n" .*\n.*nothing was changed\n$/)
  }
  for (const line of ['put shop/n 6', 'del big/ --prefix', 'cp small/ shop/']) {
    expect(await run(`${line} --dry-run`), line).toMatchObject({ code: 0, err: '' })
  }
})

test('a dry run checks formats as the server does', async () => {
  save('url.json', '{"properties":{"url":{"format":"uri"}}}')
  await run('put shop/url http://db:port')
  for (const flag of [' --dry-run', '']) {
    expect(await run(`schema set shop ~/url.json${flag}`)).toEqual(failure(1, '"shop/url" must'))
  }
  await run('put shop/url http://db:5432')
  expect(await run('schema set shop ~/url.json')).toMatchObject({ code: 0 })
  for (const flag of [' --dry-run', '']) {
    expect(await run(`put shop/url http://db:port${flag}`)).toEqual(failure(1, '"shop/url" must'))
  }
})
