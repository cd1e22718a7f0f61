import * as v from 'valibot'
import { beforeAll, expect, test } from 'vitest'
import { encodeReport } from '../../../../src/settings/fleet/instance-report.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { runLine } from '../../../support/run-command.js'
import { waitFor } from '../../../support/wait-for.js'
import { instancesCases, openFleet } from './instances-cases.js'

let endpoint = ''

beforeAll(async () => {
  const server = await createMetastore()
  endpoint = server.endpoints[0]
  return () => server[Symbol.asyncDispose]()
})

instancesCases(() => endpoint)

test('no instances is no success, and a timeout names those that are behind', async () => {
  const { report, run, wait } = await openFleet(endpoint)
  expect(await run('instances live/')).toEqual({
    code: 0,
    out: '',
    err: 'metastore: warning: no instance reports under "live/"\n',
  })
  const none = await wait()
  none.timeOut()
  expect(await none.result).toMatchObject({ code: 1, err: expect.stringContaining('timed out') })
  await report('a', {})
  const late = await wait()
  late.timeOut()
  expect(await late.result).toMatchObject({
    code: 1,
    err: 'metastore: timed out waiting for 1 of 1 instance: "a" (pid 7)\n',
  })
})

test.each([
  'live/ --timeout 1s',
  'live/ --wait --timeout 0',
  'live/ --expect 2',
  'live/ --wait --expect 0',
  'live/ --wait --expect x',
  'live/ --retry --promote',
  'live/ --undo-on-reject',
  '',
])('rejects "instances %s"', async (words) =>
  expect((await runLine(`instances ${words}`, {})).code).toBe(2),
)

test('waits for a leased key from before the wait, but not for later ones', async () => {
  const { client, lease, read, report, wait } = await openFleet(endpoint)
  const running = await read()
  await client.put('app/peer', '1', { lease })
  await report('a', { running })
  const { result, seen } = await wait()
  expect(await seen()).toEqual(['behind'])
  const atStart = await read()
  await client.put('app/peer', '2', { lease })
  await report('a', { running: atStart })
  expect((await result).code).toBe(0)
})

test('an instance of a single key ignores longer keys', async () => {
  const { client, read, report, states } = await openFleet(endpoint)
  await client.put('app/x', '1')
  await report('a', { prefixes: ['app/x'], exact: true, running: await read() })
  await client.put('app/x2', '1')
  expect(await states()).toEqual(['current'])
  await client.delete('app/x')
  expect(await states()).toEqual(['behind'])
})

test('an instance with a revision from before a restore is behind', async () => {
  const { report, states } = await openFleet(endpoint)
  await report('a', { running: { revision: 1e6, marks: [{ keys: 1, modRevision: 1e6 }] } })
  expect(await states()).toEqual(['behind'])
})

test('skips and names foreign, damaged and copied keys', async () => {
  const { client, lease, read, report, run } = await openFleet(endpoint)
  await report('a', { running: await read() })
  await client.put('live/copy', encodeReport({ host: 'h', pid: 1, prefixes: ['app/'] }))
  await client.put('live/damaged', '{"format":1}', { lease })
  await client.put('live/foreign', 'hunter2')
  const { code, err } = await run('instances live/ --wait')
  expect(code).toBe(0)
  expect(err.split('\n')).toEqual([
    'metastore: warning: skipped "live/copy": not attached to a lease',
    'metastore: warning: skipped "live/damaged": damaged instance report',
    'metastore: warning: skipped "live/foreign": not an instance report',
    '',
  ])
})

test('report text stays text, also in a pipe', async () => {
  const { read, report, run } = await openFleet(endpoint)
  const text = '\x1b[2J\x9b\nTo undo: x'
  const rejected = { ...(await read([text])), key: text, reason: text }
  await report(text, { prefixes: [text], rejected })
  const { out, err } = await run('instances live/ --wait')
  expect(out).toContain('rejected')
  expect((out + err).replaceAll('\n', '')).not.toMatch(/\p{Cc}/u)
  expect(out).not.toMatch(/^To undo/m)
})

test('the undo of a missing prefix restores that prefix alone', async () => {
  const { client, read, report, undo } = await openFleet(endpoint)
  const prefixes = ['-app/', 'other/']
  await client.put('-app/x', '1')
  const running = await read(prefixes)
  await client.deletePrefix('-app/')
  const { revision: cause } = await read()
  await client.put('other/x', 'kept')
  const rejected = { ...(await read(prefixes)), reason: 'has no keys', cause }
  await report('a', { prefixes, running, rejected })
  await undo()
  expect([await client.get('-app/x'), await client.get('other/x')]).toEqual(['1', 'kept'])
})

test('an instance that rejects its first read gets the previous value', async () => {
  const { client, reject, run, undo } = await openFleet(endpoint)
  await client.put('app/x', 'good')
  await client.put('app/x', 'bad')
  await reject('a', undefined, 'app/x')
  expect((await run(`instances live/ --endpoints ${endpoint}`)).out).toContain(
    ` --endpoints ${endpoint}\n`,
  )
  await undo()
  expect(await client.get('app/x')).toBe('good')
})

test.each([
  ['a key', 'app/x'],
  ['a prefix', undefined],
])('prints no command that would return %s to another bad state', async (_, key) => {
  const { client, read, reject, compact, run } = await openFleet(endpoint)
  await client.put('app/x', 'good')
  const running = await read()
  const cause = await client.put('app/x', 'bad')
  await compact()
  const later = await client.put('app/x', 'worse')
  await reject('a', running, key, key ? later : cause)
  expect((await run('instances live/')).out).toMatch(/\nNo earlier valid state/)
})

test("offers no undo of another fleet's rollout state key", async () => {
  const { client, read, reject, run } = await openFleet(endpoint)
  const running = await read()
  const key = 'app/.rollout/0123456789abcdef/record'
  await client.put(key, '{}')
  await reject('a', running, key)
  expect((await run('instances live/')).out).toContain('The key holds rollout state')
})

test.each([
  ['belongs to a lease', 'app/x', true],
  ['the instance does not follow', 'elsewhere', false],
])('prints no command for a key that %s', async (_, key, isLeased) => {
  const { client, lease, read, reject, run } = await openFleet(endpoint)
  const running = await read()
  await client.put(key, 'bad', isLeased ? { lease } : {})
  await reject('a', running, key)
  const { out } = await run('instances live/')
  expect(out).toContain('rejected')
  expect(out).not.toContain('To undo')
})

test('a key that a shell would cut short is never an argument', async () => {
  const { client, read, reject, undo } = await openFleet(endpoint)
  const running = await read()
  const cause = await client.put('app/x\0y', 'bad')
  await reject('a', running, 'app/x\0y')
  expect(await undo()).toBe(`metastore undo ${cause}`)
})

test('a cause that changed none of the settings is not undone', async () => {
  const { client, read, reject, run } = await openFleet(endpoint)
  await client.put('app/x', 'good')
  const running = await read()
  await client.delete('app/x')
  const wrong = await client.put('elsewhere', 'kept')
  await reject('a', running, undefined, wrong)
  expect((await run('instances live/')).out).toMatch(/\nNo earlier valid state/)
  await reject('a', running, 'app/x', wrong)
  expect((await run('instances live/')).out).toMatch(/\nNo earlier valid state/)
})

test('no undo is offered that would restore another bad value', async () => {
  const { client, read, reject, run } = await openFleet(endpoint)
  await client.put('app/x', 'good')
  const running = await read()
  await client.put('app/x', 'bad')
  await client.put('app/x', 'worse')
  await reject('a', running, 'app/x')
  expect((await run('instances live/')).out).not.toContain('To undo')
})

test('the whole change is undone, even after a later change to one of its keys', async () => {
  const { client, read, reject, undo } = await openFleet(endpoint)
  const running = await read()
  await runLine('import - --prefix app/', { ETCDCTL_ENDPOINTS: endpoint }, '{"x":"bad","y":1}')
  const { revision: cause } = await read()
  await client.put('app/y', 'later')
  await reject('a', running, 'app/x', cause)
  expect(await undo()).toBe(`metastore undo ${cause}`)
  expect([await client.get('app/x'), await client.get('app/y')]).toEqual([undefined, undefined])
})

test.each([
  ['a changed key', `app/it's $(a) "key"\n`, 'good', 'bad'],
  ['an emptied key', 'app/x', '', 'bad'],
  ['an added key', 'app/x', undefined, 'bad'],
  ['a deleted key', 'app/x', 'good\n', undefined],
])('the printed command undoes %s, and spares its neighbors', async (_, key, good, bad) => {
  const { client, read, reject, compact, undo } = await openFleet(endpoint)
  if (good !== undefined) await client.put(key, good)
  const running = await read()
  await client.put('elsewhere', '1')
  await client.put('elsewhere', '2')
  await compact()
  const cause = await client.put(key, 'bad at first')
  await (bad === undefined ? client.delete(key) : client.put(key, bad))
  await client.put(`${key}2`, 'kept')
  await reject('a', running, key, cause)
  await undo()
  expect([await client.get(key), await client.get(`${key}2`)]).toEqual([good, 'kept'])
})

test('--expect waits for that many instances', async () => {
  const { read, report, wait } = await openFleet(endpoint)
  await report('a', { running: await read() })
  const short = await wait('--expect 2')
  short.timeOut()
  expect(await short.result).toMatchObject({
    code: 1,
    err: expect.stringContaining('1 of 2 expected'),
  })
  await report('a', { running: await read() })
  const { result } = await wait('--expect 2')
  await report('b', { running: await read() })
  expect((await result).code).toBe(0)
})

test.each(['a change', 'a successor'])(
  'a failure outlasts its instance, until %s',
  async (until) => {
    const { client, run, states } = await openFleet(endpoint)
    await client.put('app/x', 'good')
    const open = () => client.config('app', v.unknown(), { report: 'live' })
    await using config = await open()
    await using _peer = await open()
    const wait = (count) => run(`instances live --wait --expect ${count}`)
    await wait(2)
    config.on('change', () => JSON.parse('no'))
    const exited = new Promise((resolve) => config.on('error', () => resolve(config.close())))
    const bad = await client.put('app/x', 'bad')
    await exited
    await expect.poll(states).toContain('current')
    expect(await wait(1)).toEqual({
      code: 1,
      out: expect.stringContaining(`undo ${bad}`),
      err: expect.stringContaining('exited after'),
    })
    if (until === 'a change') await client.put('app/x', 'better')
    await using successor = until === 'a successor' ? await open() : undefined
    await expect.poll(states).toEqual(successor ? ['current', 'current'] : ['current'])
  },
)

test('a user who may not read the settings is told so, and succeeds once it may', async () => {
  await using server = await createMetastore()
  const { read, report, run } = await openFleet(server.endpoints[0])
  const prefixes = ['app/', 'secrets/']
  await report('a', { prefixes, running: await read(prefixes) })
  const env = { ETCDCTL_ENDPOINTS: server.endpoints[0] }
  await runLine('user add ci --read live/ --password-stdin', env, 'a long secret')
  await runLine('auth enable --password-stdin', env, 'root-secret-1')
  const wait = ['instances', 'live/', '--wait', '--user', 'ci:a long secret']
  expect(await run(wait)).toEqual({
    code: 1,
    out: expect.stringContaining('unknown'),
    err: expect.stringContaining('requires read access to "app/"'),
  })
  await run('user add ci --read app/ --user root:root-secret-1')
  expect(await run(wait)).toMatchObject({
    code: 0,
    err: expect.stringContaining('no read access to "secrets/", so'),
  })
})

test('a service that rejects a change is current again after the printed command', async () => {
  const { client, run, states, undo } = await openFleet(endpoint)
  await client.put('app/zip', '1')
  const schema = v.object({ zip: v.pipe(v.number(), v.maxValue(9)), more: v.optional(v.number()) })
  await using config = await client.config('app', schema, { report: 'live', onError: () => {} })
  expect((await run('instances live --wait')).code).toBe(0)
  const bad = await client.put('app/zip', '99999')
  await client.put('app/more', '2')
  expect(await undo()).toBe(`metastore undo ${bad}`)
  expect((await run('instances live --wait')).code).toBe(0)
  expect(config.value).toEqual({ zip: 1, more: 2 })
  await config.close()
  await waitFor('the report to go', async () => (await states()).length === 0)
})

test('the wait outlasts an outage, and starts over on a cluster with lower revisions', async () => {
  const first = await createMetastore()
  const [address] = first.endpoints
  const old = await openFleet(address)
  for (const value of '12345') await old.client.put('app/x', value)
  await old.report('old', {})
  const { result } = await old.wait()
  await old.client.close()
  await first[Symbol.asyncDispose]()
  await using _second = await createMetastore({ port: Number(address.split(':').at(-1)) })
  const { read, report } = await openFleet(address)
  await report('new', { running: await read() })
  expect(await result).toMatchObject({
    code: 0,
    err: expect.stringContaining('"old" (pid 7) disappeared'),
  })
})

test('too many prefixes are an error, and a longer prefix selects fewer', async () => {
  const { report, run } = await openFleet(endpoint)
  for (const team of 'abcdef') {
    await report(`${team}/1`, { prefixes: Array.from({ length: 100 }, (_, at) => `${team}${at}/`) })
  }
  expect((await run('instances live')).err).toContain('the limit is 500')
  expect((await run('instances live/a')).out).toContain('behind')
})

test.each(['app/x', undefined])(
  'after two bad changes, the advice restores the settings in use (key: %s)',
  async (key) => {
    const { client, read, report, run } = await openFleet(endpoint)
    await client.put('app/x', 'good')
    await report('untouched', { running: await read() })
    await client.put('app/x', 'bad')
    const cause = await client.put('app/x', 'worse')
    await report('restarting', { rejected: { ...(await read()), key, cause, reason: 'crashed' } })
    const { out, err } = await run('instances live/')
    expect(out).not.toContain('To undo')
    expect(err).toBe('')
    expect(await run(`${/metastore (rollback \S+ --to \d+)/.exec(out)[1]} --yes`)).toMatchObject({
      code: 0,
    })
    expect(await client.get('app/x')).toBe('good')
  },
)

test('a rejection of settings that other instances run with gets a warning', async () => {
  const { read, report, run } = await openFleet(endpoint)
  await report('a', { running: await read() })
  await report('b', { rejected: { ...(await read()), reason: 'not ready' } })
  expect((await run('instances live/')).err).toContain('"b" (pid 7) rejects; check its log')
})

test('the wait says what it is waiting for, on standard error only', async () => {
  const { client, read, report, wait } = await openFleet(endpoint)
  const old = await read()
  await client.put('app/x', '1')
  const running = await read()
  const { result, seen } = await wait('--expect 2 --json')
  for (const step of [
    () => report('a', { running: old }),
    () => report('b', {}),
    () => report('b', { running }),
  ]) {
    await step()
    await seen()
  }
  await report('a', { running })
  const { code, out, err, progress } = await result
  const both = '0 of 2 instances current; not ready: "b" (pid 7); behind: "a" (pid 7)'
  expect(progress).toEqual([
    'no instance reports under "live/"',
    '0 of 2 instances current; 1 not reporting; behind: "a" (pid 7)',
    both,
    '1 of 2 instances current; behind: "a" (pid 7)',
  ])
  expect([code, err]).toEqual([0, ''])
  expect(Object.keys(JSON.parse(out))).toEqual(['revision', 'instances', 'disappeared', 'skipped'])
})
