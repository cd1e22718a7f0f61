import { once } from 'node:events'
import { readdir, readFile, stat, writeFile } from 'node:fs/promises'
import { inspect } from 'node:util'
import * as v from 'valibot'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { ProcessRef } from '../../../src/base/time/process-ref.js'
import { connectStore, type RemoteStore, textClient } from '../../../src/client/index.js'
import { ServedClient } from '../../client/client-fixture.js'
import { FakeClock } from '../../support/fake-clock.js'
import { type TemporaryFolder, temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'
import { Pool, putAll, testConfigCases } from './config-cases.js'

let served: ServedClient
let store: RemoteStore
let folder: TemporaryFolder
let count = 0

beforeAll(async () => {
  served = await ServedClient.create('network')
  store = connectStore(served.server.endpoints, {})
  folder = await temporaryFolder('config')
})

afterAll(async () => {
  store.close()
  await served[Symbol.asyncDispose]()
  await folder[Symbol.asyncDispose]()
})

describe('over the network', () => testConfigCases(() => served.client))
describe('embedded', () => testConfigCases(() => served.server.client.namespace('embedded/')))

/** A namespace with `values`, and a second client of it whose reads and clock the test controls. */
async function setUp(values) {
  const namespace = `${++count}/`
  const faults = { beforeRead: async () => {}, clock: new FakeClock() }
  const range = (...args) => faults.beforeRead().then(() => store.range(...args))
  const calls = {
    range,
    watch: (listener) => store.watch(listener),
    admission: () => faults.admission,
  }
  const processRef = new ProcessRef()
  const root = textClient({ calls, clock: faults.clock, processRef })
  const faulty = root.namespace(namespace)
  const client = served.client.namespace(namespace)
  await putAll(client, values)
  const errors = []
  const cacheFile = `${folder.path}/${count}/cache.json`
  const options = { cacheFile, onError: (error) => errors.push(error.message) }
  return { client, root, faulty, faults, processRef, errors, cacheFile, options }
}

async function withCache() {
  const setup = await setUp({ 'db/host': 'cached' })
  await (await setup.client.config('', Pool, setup.options)).close()
  return setup
}

const failing = (code) => () => Promise.reject(new MetastoreError(code))

test('parses JSON without losing digits, and freezes the result', async () => {
  const { client } = await setUp({
    zip: '007',
    thousand: '1e3',
    hash: '12e4567',
    id: '9007199254740993',
    list: '[{"id":-9007199254740993,"text":"\\" 9007199254740993"}]',
    empty: '',
    'folder/': '',
    '__proto__/polluted': 'true',
  })
  await client.bytes().put('binary', Uint8Array.of(255))
  await using config = await client.config(['', ''], v.unknown())
  expect(config.value).toEqual({
    zip: '007',
    thousand: 1000,
    hash: '12e4567',
    id: '9007199254740993',
    list: [{ id: '-9007199254740993', text: '" 9007199254740993' }],
    empty: '',
    binary: Uint8Array.of(255),
    ['__proto__']: { polluted: true },
  })
  expect([config.value.polluted, {}.polluted]).toEqual([undefined, undefined])
  expect([config.value, config.value.list, config.value.list[0]].every(Object.isFrozen)).toBe(true)
})

const Thrower = v.object({ url: v.pipe(v.string(), v.transform(JSON.parse)) })
const Echo = v.object({
  url: v.custom(
    () => false,
    ({ input }) => `bad URL ${input}`,
  ),
})

test.each([
  [{ 'a/db/host': 'h', 'a/db/size': 'hunter2' }, Pool, 'a/db/size', 'Expected number'],
  [{ 'a/db': '{"size":"hunter2"}', 'z/db': '{"host":"h"}' }, Pool, 'a/db', 'size: Invalid'],
  [{ 'a/db/size': '1' }, Pool, 'z/db/host', 'does not match'],
  [{ 'a/url': 'hunter2 and a long tail' }, Thrower, 'a/', 'not valid JSON'],
  [{ 'a/url': 'db://me:hunter2@host' }, Echo, 'a/url', 'bad URL [hidden]'],
  [{ 'a/db': 'hunter2', 'a/db/host': 'h' }, Pool, 'a/db', '"a/db/host"'],
  [{ 'a/db': `${'['.repeat(65)}${']'.repeat(65)}` }, Pool, 'a/db', 'limit of 64'],
])('a first load of %j names the key and hides the value', async (values, schema, key, text) => {
  const { client } = await setUp(values)
  const error = await client
    .config(['a/', 'z/'], schema, { required: false })
    .catch((error) => error)
  expect(error).toMatchObject({ code: 'value-unreadable', key })
  expect(error.message).toContain(text)
  expect(inspect(error, { depth: 9 })).not.toContain('hunter2')
})

test('rejects bad arguments and an aborted signal', async () => {
  const { client } = served
  for (const args of [
    [[], Pool],
    [[1], Pool],
    ['', Pool],
    [['a/', ''], Pool],
    ['a/', {}],
    ['a/', Pool, { cacheFile: '' }],
  ]) {
    await expect(client.config(...args)).rejects.toThrow(TypeError)
  }
  const aborted = client.config('a/', Pool, { signal: AbortSignal.abort() })
  await expect(aborted).rejects.toMatchObject({ code: 'context-canceled' })
})

test('validates a large configuration once for a whole burst', async () => {
  const { client, faulty, faults } = await setUp({})
  await Promise.all(Array.from({ length: 600 }, (_, n) => client.put(`k${n}`, '0')))
  const check = vi.fn(() => true)
  await using config = await faulty.config('', v.custom(check))
  for (let n = 1; n <= 40; n++) await client.put('k0', `${n}`)
  expect(check).toHaveBeenCalledTimes(1)
  await waitFor('the last change', () => {
    faults.clock.advance(20)
    return config.value.k0 === 40
  })
  expect(check.mock.calls.length).toBeLessThan(5)
})

test('keeps the process alive only while it is open and has a listener', async () => {
  const { faulty, processRef } = await setUp({})
  const config = await faulty.config('', v.unknown(), { required: false })
  const [ref, unref] = [vi.spyOn(processRef, 'ref'), vi.spyOn(processRef, 'unref')]
  config.on('change', () => {})
  expect([ref.mock.calls.length, unref.mock.calls.length]).toEqual([1, 0])
  await config.close()
  expect([ref.mock.calls.length, unref.mock.calls.length, config.inSync]).toEqual([1, 1, false])
})

describe('the cache file', () => {
  test('stands in after 2 s without a response, until the cluster is back', async () => {
    const { client, faulty, faults, options, cacheFile, errors } = await withCache()
    expect((await stat(cacheFile)).mode & 0o777).toBe(0o600)
    const revision = await client.put('db/host', 'new')
    let recover = () => {}
    const outage = new Promise((resolve) => {
      recover = resolve
    })
    faults.beforeRead = () => outage
    const opening = faulty.config('', Pool, options)
    faults.clock.advance(2000)
    await using config = await opening
    expect([config.value.db.host, config.inSync]).toEqual(['cached', false])
    recover()
    await once(config, 'sync')
    expect([config.value.db.host, config.revision, errors]).toEqual(['new', revision, []])
    await config.close()
    expect(await readFile(cacheFile, 'utf8')).toContain('"new"')
  })

  test.each(['unreachable', 'no-leader', 'deadline-exceeded'])('stands in for %s', async (code) => {
    const { faulty, faults, options, errors } = await withCache()
    faults.beforeRead = failing(code)
    await using config = await faulty.config('', Pool, options)
    expect([config.value.db.host, config.inSync, errors]).toEqual(['cached', false, []])
  })

  test.each(['permission-denied', 'login-failed', 'user-name-empty'])(
    'not for %s',
    async (code) => {
      const { faulty, faults, options } = await withCache()
      faults.beforeRead = failing(code)
      await expect(faulty.config('', Pool, options)).rejects.toMatchObject({ code })
    },
  )

  test('not while the credentials are checked, or once the certificate is rejected', async () => {
    const { faulty, faults, options } = await withCache()
    faults.beforeRead = () => new Promise(() => {})
    faults.admission = 'pending'
    const opening = faulty.config('', Pool, options)
    faults.clock.advance(2000)
    await readFile(options.cacheFile)
    faults.admission = new Error('certificate rejected')
    faults.clock.advance(2000)
    await expect(opening).rejects.toThrow('certificate rejected')
  })

  test('stands in for a first load that fails the schema, and stays as it is', async () => {
    const { client, options, errors, cacheFile } = await withCache()
    const saved = await readFile(cacheFile, 'utf8')
    await client.put('db/host', '1')
    const config = await client.config('', Pool, options)
    await config.close()
    expect([config.value.db.host, config.error.key, errors.length]).toEqual([
      'cached',
      'db/host',
      1,
    ])
    expect(await readFile(cacheFile, 'utf8')).toBe(saved)
  })

  test.each([
    ['damaged', '', Pool, (text) => text.slice(0, -9)],
    ['damaged', '', Pool, (text) => text.replace('cached', 'edited')],
    ['newer release', '', Pool, (text) => text.replace('"format":1', '"format":99')],
    ['another prefix', 'other/', v.unknown(), (text) => text],
    ['does not match', '', v.object({ added: v.string() }), (text) => text],
  ])('is ignored with the warning "%s"', async (warning, prefix, schema, edit) => {
    const { faulty, faults, options, errors, cacheFile } = await withCache()
    await writeFile(cacheFile, edit(await readFile(cacheFile, 'utf8')))
    faults.beforeRead = failing('unreachable')
    await expect(faulty.config(prefix, schema, options)).rejects.toMatchObject({
      code: 'unreachable',
    })
    expect(errors).toEqual([expect.stringContaining(warning)])
  })

  test.each([
    [
      1,
      '{"format":1,"sha256":"b8546f40ca9783db449b66b73c7ff24b8d20ec845fc89f1b0cabf048de54ba5a","data":{"prefixes":["old/"],"revision":900000,"layers":[[["old/db/host","cached",7]]]}}',
    ],
    [
      2,
      '{"format":2,"sha256":"37d64d2fbea5df22f2241cdb594ae9067bb7a510212dcfce79ac7dcac260c64f","data":{"prefixes":["old/"],"revision":900000,"layers":[[["old/db/host","cached",7,true]]]}}',
    ],
  ])('of format %i stays readable, and yields to a lower revision', async (format, text) => {
    const { client, root, faults, options } = await withCache()
    const cacheFile = `${folder.path}/format-${format}.json`
    await writeFile(cacheFile, text)
    await served.client.put('old/db/host', 'restored')
    faults.beforeRead = failing('unreachable')
    await using config = await root.config('old/', Pool, { ...options, cacheFile })
    expect([config.value.db.host, config.revision]).toEqual(['cached', 900_000])
    faults.beforeRead = async () => {}
    faults.clock.advance(100)
    await once(config, 'sync')
    expect(config.value.db.host).toBe('restored')
    expect(config.revision).toBe((await client.range('')).revision)
  })

  test('is only a warning if it cannot be written', async () => {
    const { client, options, errors, cacheFile } = await withCache()
    await using config = await client.config('', Pool, { ...options, cacheFile: `${cacheFile}/x` })
    expect(config.inSync).toBe(true)
    expect(errors.at(-1)).toContain('cannot write the cache file')
  })

  test.each([
    ['keeps', 'db:\n  host: mine\n'],
    ['keeps', '{"format":1,"db":{}}'],
    ['replaces', ''],
    ['replaces', '\0\0\0'],
    ['replaces', '{"form'],
    ['replaces', '{\n  "format": 1,\n  "sha256": "ab'],
  ])('%s a file that holds %j', async (action, text) => {
    const { client, options, errors, cacheFile } = await withCache()
    await writeFile(cacheFile, text)
    await (await client.config('', Pool, options)).close()
    expect((await readFile(cacheFile, 'utf8')) === text).toBe(action === 'keeps')
    expect(errors.at(-1)).toContain(action === 'keeps' ? 'not a metastore cache' : 'damaged')
  })

  test('can be shared', async () => {
    const { client, options, errors, cacheFile } = await withCache()
    const configs = await Promise.all([1, 2, 3, 4].map(() => client.config('', Pool, options)))
    await Promise.all(configs.map((config) => config.close()))
    expect([errors, await readdir(cacheFile.replace(/[^/]*$/, ''))]).toEqual([[], ['cache.json']])
  })
})

test('a configuration and its cache leave out rollout state and locks, also above and below a setting', async () => {
  const { client, faulty, faults, options } = await setUp({ 'db/host': 'a' })
  await using lease = await client.lease({ ttlSeconds: 600 })
  await client.put('db', '', { lease })
  await client.put(`db/host/${lease.id.toString(16)}`, 'leader', { lease })
  await client.put('peer', 'b', { lease })
  await client.put('other/.rollout/0123456789abcdef/record', '{}')
  const expected = { db: { host: 'a' }, peer: 'b' }
  {
    await using config = await client.config('', v.unknown(), options)
    expect(config.value).toEqual(expected)
  }
  faults.beforeRead = () => Promise.reject(new MetastoreError('unreachable'))
  await using cached = await faulty.config('', v.unknown(), options)
  expect(cached.value).toEqual(expected)
})
