// biome-ignore-all lint/suspicious/noTemplateCurlyInString: references have this syntax

import { readFileSync, writeFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { connectStore, type RemoteStore } from '../../../src/client/index.js'
import { type Client, connect } from '../../../src/client.js'
import type { Metastore } from '../../../src/index.js'
import { createMetastore } from '../../support/embedded-server.js'
import { runLine } from '../../support/run-command.js'
import { type TemporaryFolder, temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'
import { consumers, type Options, type Service } from './reference-consumers.js'

let server: Metastore
let client: Client
let store: RemoteStore
let folder: TemporaryFolder
let count = 0

beforeAll(async () => {
  server = await createMetastore()
  client = connect(server.endpoints)
  store = connectStore(server.endpoints, {})
  folder = await temporaryFolder('references')
})

afterAll(async () => {
  store.close()
  await client.close()
  await server[Symbol.asyncDispose]()
  await folder[Symbol.asyncDispose]()
})

const template = 'pg://app:${DB_PASSWORD}@db'
const cli = (line: string, input?: string) =>
  runLine(line, { ETCDCTL_ENDPOINTS: server.endpoints.join() }, input)

/** Stores the values under a new root, which has settings and secrets. */
async function setUp(values: Record<string, string | Buffer> = {}) {
  const id = ++count
  const root = `app${id}/`
  /** Deletes the key if there is no value. Returns the revision. */
  const put = async (key: string, value?: string | Buffer) => {
    const request = { key: Buffer.from(root + key), value: Buffer.from(value ?? '') }
    const { header } = await (value === undefined ? store.deleteRange(request) : store.put(request))
    return Number(header.revision)
  }
  const all = { 'settings/db/url': template, 'secrets/db/password': 'hunter2', ...values }
  for (const [key, value] of Object.entries(all)) await put(key, value)
  const services: Service[] = []
  const site = {
    client,
    endpoint: server.endpoints.join(),
    prefixes: [`${root}settings/`, `${root}secrets/`],
    report: `${root}instances/`,
  }
  const pathOf = (instance: string) => `${folder.path}/${id}-${instance}`
  return {
    ...site,
    root,
    put,
    pathOf,
    services,
    start(name: string, options: Options, instance = 'a') {
      const service: Service = consumers[name]({ ...site, path: pathOf(instance) }, options)
      services.push(service)
      return service
    },
    [Symbol.asyncDispose]: async () =>
      void (await Promise.all(services.map((each) => each.stop()))),
  }
}

describe.each(['run', 'export env', 'export nested-json', 'config'])('%s', (name) => {
  async function load(values, expands = true) {
    await using app = await setUp(values)
    const service = app.start(name, { expands })
    const isAccepted = await service.isAccepted
    expect(service.log()).not.toMatch(/hunter|pg:/)
    return { isAccepted, url: service.url(), log: service.log() }
  }

  test.each([
    [template, {}, 'pg://app:hunter2@db'],
    ['${DB_HOST}', { 'settings/db/host': 'early', 'secrets/db/host': 'late' }, 'late'],
    ['${GONE:-a}/${DB_PASSWORD:-b}/${INHERITED:-c}', {}, 'a/hunter2/c'],
    ['$${DB_PASSWORD} $DB_PASSWORD $$ $', {}, '${DB_PASSWORD} $DB_PASSWORD $$ $'],
    ['${A}{DB_PASSWORD} ${B}', { 'settings/a': '$', 'settings/b': '$${A}' }, '${DB_PASSWORD} ${A}'],
    [template, { 'secrets/db/password': 'é"\\$&\n' }, 'pg://app:é"\\$&\n@db'],
    ['${GONE-${A:?}}', { 'settings/a': '${DB_PASSWORD:+{${DB_PASSWORD}}}' }, '{hunter2}'],
    ['${GONE}', { 'secrets/db/url': 'overridden' }, 'overridden'],
  ])('turns %s with %j into %j', async (url, others, result) => {
    const loaded = await load({ 'settings/db/url': url, ...others })
    expect(loaded).toMatchObject({ isAccepted: true, url: result })
  })

  test.each([template, '${GONE} $${A}'])('leaves %s alone without the option', async (url) => {
    expect(await load({ 'settings/db/url': url }, false)).toMatchObject({ isAccepted: true, url })
  })

  test.each([
    ['an unknown name', { 'settings/db/url': 'pg://${GONE}' }, /db\/url": \$\{GONE\} is not/],
    ['an inherited name', { 'settings/db/url': '${PATH}' }, /\$\{PATH\} is not/],
    ['a key outside the prefixes', { 'settings/db/url': '${X}', x: '1' }, /\$\{X\} is not/],
    ['a cycle', { 'secrets/db/password': 'hunter${DB_URL}' }, /leads back to this key/],
    [
      'a missing required value',
      { 'settings/db/url': '${KEY:?ask ${DB_PASSWORD}}' },
      /required.*ask/,
    ],
    ['a password like a reference', { 'secrets/db/password': 'a${hunter}' }, /password": a ref/],
    ['a binary value', { 'secrets/db/password': Buffer.from('hunter\xff', 'latin1') }, /UTF-8/],
    [
      'a result that fails a check',
      { 'secrets/db/password': 'forbidden-hunter' },
      /schema|--check/,
    ],
    [
      'too large a result',
      {
        'settings/db/url': '${DB_PASSWORD}'.repeat(90_000),
        'secrets/db/password': 'x'.repeat(1e5),
      },
      /references insert more than \d+ MiB/,
    ],
  ])('rejects %s', async (_, values, reason) => {
    const log = expect.stringMatching(reason)
    expect(await load(values)).toEqual({ isAccepted: false, url: undefined, log })
  })
})

test("run's limit on a variable applies to the result", async () => {
  await using app = await setUp({
    'settings/db/url': '${DB_PASSWORD}${DB_PASSWORD}',
    'secrets/db/password': 'x'.repeat(70_000),
  })
  const service = app.start('run', { expands: true })
  expect(await service.isAccepted).toBe(false)
  expect(service.log()).toContain('db/url": a variable cannot be larger than 128 KiB')
})

describe.concurrent.each(['run', 'run rolling', 'export env', 'config', 'config rolling'])(
  'a running %s',
  (name) => {
    const options = { expands: true, follows: true }
    const urlWith = (password: string) => `pg://app:${password}@db`

    async function startFleet() {
      // A prefix without keys would be rejected before its references are.
      const app = await setUp({ 'secrets/other': '1' })
      const fleet = ['a', 'b'].map((instance) => app.start(name, options, instance))
      const wait = async () => {
        const { code, out, err } = await cli(`instances ${app.report} --wait`)
        const reports = await client.list(app.report)
        const logs = app.services.map((each) => each.log())
        expect(JSON.stringify([out, err, reports, logs])).not.toMatch(/hunter|pg:/)
        return { code, text: out + err, urls: fleet.map((each) => each.url()) }
      }
      const expectCurrent = async (password: string) => {
        expect(await wait()).toMatchObject({ code: 0, urls: fleet.map(() => urlWith(password)) })
      }
      await waitFor('the start', async () => {
        const { out } = await cli(`instances ${app.report}`)
        return out.match(/ current /g)?.length === 2
      })
      return { ...app, wait, expectCurrent }
    }

    test('takes a rotated secret', async () => {
      await using app = await startFleet()
      await app.put('secrets/db/password', 'hunter3')
      await app.expectCurrent('hunter3')
      expect(await client.get(`${app.root}settings/db/url`)).toBe(template)
    })

    test.each([
      ['a mistyped name', 'settings/db/url', 'pg://app:${DB_PASWORD}@db', '${DB_PASWORD} is not'],
      ['a deleted secret', 'secrets/db/password', undefined, '${DB_PASSWORD} is not'],
      ['a secret that spoils a setting', 'secrets/db/password', 'forbidden-hunter', ''],
    ])('rejects %s, which instances blames and undoes', async (_, key, value, reason) => {
      await using app = await startFleet()
      const revision = await app.put(key, value)
      const { code, text, urls } = await app.wait()
      expect({ code, urls }).toEqual({ code: 1, urls: [urlWith('hunter2'), urlWith('hunter2')] })
      expect(text).toContain(reason)
      expect(text).toContain(`To undo: metastore undo ${revision}\n`)
      expect((await cli(`undo ${revision} --yes`)).code).toBe(0)
      await app.expectCurrent('hunter2')
    })

    if (name.endsWith('rolling')) {
      test('tries a rotated secret on one instance, which returns to the old one', async () => {
        await using app = await startFleet()
        const revision = await app.put('secrets/db/password', 'fatal-hunter')
        const text = expect.stringContaining(`metastore undo ${revision}`)
        expect(await app.wait()).toMatchObject({ code: 1, text })
        const { services } = app
        await waitFor('the return', () => services.every(({ url }) => url() === urlWith('hunter2')))
        expect(services.filter(({ log }) => /restarting:|^changed/m.test(log()))).toHaveLength(1)
      })
    }

    if (name.startsWith('export')) return

    test('starts from the text as written in its cache, or in the history of its fleet', async () => {
      await using app = await startFleet()
      await app.put('settings/db/url', '${GONE}')
      await app.wait()
      await app.services[0].stop()
      const cache = readFileSync(`${app.pathOf('a')}.cache`, 'utf8')
      expect(cache).toContain(template)
      expect(cache).not.toContain(urlWith('hunter2'))
      writeFileSync(`${app.pathOf('cached')}.cache`, cache, { mode: 0o600 })
      for (const instance of name.endsWith('rolling') ? ['cached', 'new'] : ['cached']) {
        const service = app.start(name, options, instance)
        await waitFor(`the ${instance} instance`, () => service.url() === urlWith('hunter2'))
      }
    })
  },
)

describe('export', () => {
  const formats = ['env', 'properties', 'nested-json', 'nested-yaml', 'toml']

  test.each(formats)('--format %s --mask-secrets hides an inserted secret', async (format) => {
    const { prefixes } = await setUp({ 'settings/note': 'say ${DB_PASSWORD} to ${DB_HOST:-db}' })
    const line = `export ${prefixes.join(' ')} --format ${format} --expand`
    expect((await cli(line)).out).toContain('say hunter2 to db')
    const { code, out, err } = await cli(`${line} --mask-secrets`)
    expect([code, out]).toEqual([0, expect.stringContaining('say ******** to db')])
    expect(out + err).not.toContain('hunter2')
  })

  test('expands a single prefix, also as it was earlier', async () => {
    const { root, put } = await setUp({ 'settings/db/password': 'old' })
    const revision = await put('settings/db/password', 'new')
    const line = `export ${root}settings/ --format env --expand`
    expect((await cli(line)).out).toBe('DB_PASSWORD=new\nDB_URL=pg://app:new@db\n')
    expect((await cli(`${line} --at ${revision - 1}`)).out).toContain('app:old@')
  })

  test.each([
    ['--expand', '--expand requires --format'],
    ['--yaml --expand', '--expand requires --format'],
    ['--format raw --expand', 'cannot be used with --expand'],
    ['--format env --mask-secrets', '--mask-secrets requires --expand'],
    ['--format env --expand --mask-secrets --output /missing/x', 'cannot be used with --output'],
  ])('rejects %s', async (flags, message) => {
    const { code, out, err } = await cli(`export app/ ${flags}`)
    expect([code, out, err]).toEqual([2, '', expect.stringContaining(message)])
  })
})

const written = 'pg://app:${DB_PASSWORD}@${DB_HOST:-db}/$${x}'
test.each([
  ['env', `DB_URL=${written}`],
  ['env', `export DB_URL="${written}" # main`],
  ['properties', `db.url = ${written}`],
  ['yaml', `db:\n  url: ${written}`],
  ['toml', `[db]\nurl = "${written}"`],
  ['json', `{\n"db": {"url": "${written}"}}`],
])('import --format %s keeps the references in %j', async (format, text) => {
  const { root } = await setUp()
  const windows = `\ufeff${text}\n`.replaceAll('\n', '\r\n')
  await cli(`import - --format ${format} --prefix ${root}file/`, windows)
  expect((await client.list(`${root}file/`)).map(({ value }) => value)).toEqual([written])
  const { out } = await cli(`export ${root}file/ ${root}secrets/ --format env --expand`)
  expect(out).toContain("DB_URL='pg://app:hunter2@db/${x}'\n")
})

test('import names quoted text, and its remedy keeps that from being expanded', async () => {
  const { root } = await setUp()
  const line = `import - --format env --prefix ${root}file/`
  const file = "HINT='Set ${DB_PASSWORD}'\n"
  expect((await cli(line, file)).err).toMatch(/file\/HINT".*add --expand/)
  expect(await cli(`${line} --expand`, file)).toMatchObject({ code: 0, err: '' })
  const { out } = await cli(`export ${root}file/ ${root}secrets/ --format env --expand`)
  expect(out).toContain(file)
})
