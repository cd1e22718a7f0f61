import { readFileSync } from 'node:fs'
import * as v from 'valibot'
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { ProcessRef } from '../../../src/base/time/process-ref.js'
import { connectStore, type RemoteStore, textClient } from '../../../src/client/index.js'
import { connect } from '../../../src/client.js'
import { ServedClient } from '../../client/client-fixture.js'
import { FakeClock } from '../../support/fake-clock.js'
import { type TemporaryFolder, temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'
import { putAll } from '../config/config-cases.js'
import { rejects, reportOf, runs, Shop, testReportCases } from './report-cases.js'

let served: ServedClient
let store: RemoteStore
let folder: TemporaryFolder
let count = 0

beforeAll(async () => {
  served = await ServedClient.create('network')
  store = connectStore(served.server.endpoints, {})
  folder = await temporaryFolder('report')
})

afterAll(async () => {
  store.close()
  await served[Symbol.asyncDispose]()
  await folder[Symbol.asyncDispose]()
})

afterEach(() => vi.restoreAllMocks())

describe('over the network', () => testReportCases(() => served.client))
describe('embedded', () => testReportCases(() => served.server.client.namespace('embedded/')))

const options = { report: 'instances/', onError: () => {} }
const failing = (code) => () => Promise.reject(new MetastoreError(code))

/** A namespace with `values`, and a second client of it whose requests and clock the test controls. */
async function setUp(values = { 'shop/zip': 'AB1' }) {
  const namespace = `${++count}/`
  const clock = new FakeClock()
  const faults = {}
  const calls = { watch: (listener) => store.watch(listener) }
  for (const name of ['range', 'txn', 'leaseGrant', 'leaseKeepAlive', 'leaseRevoke']) {
    calls[name] = (...args) => (faults[name] ?? faults.all)?.(...args) ?? store[name](...args)
  }
  const faulty = textClient({ calls, clock, processRef: new ProcessRef() }).namespace(namespace)
  const client = served.client.namespace(namespace)
  await putAll(client, values)
  const cacheFile = `${folder.path}/${count}.json`
  const warnings = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  return { client, faulty, faults, clock, namespace, cacheFile, warnings }
}

test.each([
  ['shop/', 'shop/instances/'],
  ['shop', 'shop'],
  ['shop/settings/', 'shop/'],
  ['', 'instances/'],
  ['shop/', ''],
])('watching %j rules out a report under %j', async (prefix, report) => {
  const { client } = await setUp()
  await expect(client.config(prefix, v.unknown(), { report })).rejects.toThrow(/report: .*overlaps/)
})

function apply({ value }) {
  if (value.zip.startsWith('hunter')) throw new Error(`no such zip: ${value.zip}`)
}

test.each([
  ['throws', apply],
  ['rejects', async (change) => apply(await change)],
])('a change whose listener %s is rejected, and is not cached', async (_, listener) => {
  const { client, cacheFile, namespace } = await setUp()
  await using config = await client.config('shop', Shop, { ...options, cacheFile })
  config.on('change', listener).on('change', async () => {})
  await reportOf(client, rejects(await client.put('shop/zip', 'hunter1')))
  const good = await client.put('shop/zip', 'CD2')
  expect((await reportOf(client, runs(good))).rejected).toBeUndefined()
  const cause = await client.put('shop/zip', 'hunter2')
  await reportOf(client, rejects(cause))
  // The last two call no listener, as the object stays the same.
  for (const key of ['zip', 'zip', 'unused']) {
    const report = await reportOf(client, rejects(await client.put(`shop/${key}`, 'hunter3')))
    expect(report).toMatchObject({
      running: { revision: good },
      rejected: { key: `${namespace}shop/zip`, cause },
    })
    expect(JSON.stringify(report)).not.toContain('hunter')
  }
  expect([config.value.zip, config.error]).toEqual(['hunter3', undefined])
  await config.close()
  expect(readFileSync(cacheFile, 'utf8')).toContain('CD2')
})

test('a listener that finishes after a later change does not replace it in the cache', async () => {
  const { client, cacheFile } = await setUp()
  await using config = await client.config('shop', Shop, { ...options, cacheFile })
  const finishes = []
  config.on('change', () => new Promise((resolve) => finishes.push(resolve)))
  await client.put('shop/zip', 'CD2')
  const last = await client.put('shop/zip', 'EF3')
  await waitFor('both changes', () => finishes.length === 2)
  expect(readFileSync(cacheFile, 'utf8')).toContain('AB1')
  for (const finish of finishes.reverse()) finish()
  await reportOf(client, runs(last))
  await config.close()
  expect(readFileSync(cacheFile, 'utf8')).toContain('EF3')
})

describe('a listener whose promise stays pending', () => {
  async function start() {
    const { client, faulty, clock, cacheFile } = await setUp()
    const config = await faulty.config('shop', Shop, { cacheFile, onError: () => {} })
    onTestFinished(() => config.close())
    const promises = {}
    config.on(
      'change',
      ({ value }) =>
        new Promise((resolve, reject) => {
          promises[value.zip] = { resolve, reject }
        }),
    )
    async function change(zip, thenMs) {
      await client.put('shop/zip', zip)
      await waitFor('the listener', () => promises[zip])
      await clock.advance(thenMs)
      return promises[zip]
    }
    const cached = () => JSON.parse(readFileSync(cacheFile, 'utf8')).data.layers[0][0][1]
    const untilCached = (zip) => waitFor(`${zip} in the cache`, () => cached() === zip)
    return { config, change, cached, untilCached }
  }

  test('delays the cache by 3 s even amid changes, or until it is closed', async () => {
    const { config, change, cached, untilCached } = await start()
    await change('CD2', 2000)
    await change('EF3', 1000)
    await untilCached('EF3')
    await change('GH4', 0)
    await config.close()
    expect(cached()).toBe('GH4')
  })

  test('takes only its own change out of the cache by failing late', async () => {
    const { config, change, cached, untilCached } = await start()
    async function failLate(zip, previous) {
      const { reject } = await change(zip, 3000)
      await untilCached(zip)
      reject(new Error('late'))
      await untilCached(previous)
    }
    await failLate('CD2', 'AB1')
    await change('EF3', 3000)
    await failLate('GH4', 'EF3')
    await (await change('IJ5', 0)).reject(new Error('early'))
    await config.close()
    expect(cached()).toBe('EF3')
  })

  test('does not keep the last good settings from returning to the cache', async () => {
    const { change, untilCached } = await start()
    await change('CD2', 3000)
    await untilCached('CD2')
    await (await change('AB1', 0)).resolve()
    await untilCached('AB1')
  })

  test('can close the configuration itself', async () => {
    const { config, change, untilCached } = await start()
    config.on('change', () => config.close())
    await change('CD2', 0)
    await untilCached('CD2')
  })
})

test('a prefix that only starts like a watched one can hold the report', async () => {
  const { client } = await setUp({ 'instance/zip': 'AB1' })
  await using _ = await client.config('instance', Shop, options)
  await reportOf(client)
})

test.each([
  [
    'a short value',
    v.check(
      ({ zip }) => zip === 'AB1',
      ({ input }) => `bad ${input.zip}`,
    ),
  ],
  [
    'a changed value',
    v.check(
      ({ zip }) => zip === 'AB1',
      ({ input }) => input.zip.toLowerCase(),
    ),
  ],
  ['an exception', v.transform(({ zip }) => zip === 'AB1' || BigInt(zip))],
])('a report leaves out a message that quotes %s', async (_name, action) => {
  const { client, namespace } = await setUp()
  await using _ = await client.config('shop/', v.pipe(Shop, action), options)
  const bad = await client.put('shop/zip', 'QZX')
  const { rejected } = await reportOf(client, rejects(await client.put('shop/color', 'red')))
  expect(rejected.key).toBe(`${namespace}shop/zip`)
  expect(rejected.reason).toContain(`since revision ${bad}`)
  expect(rejected.reason).not.toMatch(/qzx/i)
})

test('a report leaves out the names inside a value, and what a schema expects instead', async () => {
  const { client } = await setUp({ 'shop/tokens': '{}' })
  const schema = v.object({ tokens: v.record(v.string(), v.literal('swordfish')) })
  await using _ = await client.config('shop/', schema, options)
  const report = await reportOf(client, rejects(await client.put('shop/tokens', '{"hunter2":1}')))
  expect(JSON.stringify(report)).not.toMatch(/hunter2|swordfish/)
})

test('a deletion is the cause of a missing key', async () => {
  const { client, namespace } = await setUp()
  await using config = await client.config('shop/', Shop, options)
  await client.delete('shop/zip')
  await waitFor('the rejection', () => config.error !== undefined)
  const { revision } = config.error
  const { rejected } = await reportOf(client, rejects(await client.put('shop/color', 'red')))
  expect(rejected).toMatchObject({
    key: `${namespace}shop/zip`,
    reason: `the value is missing (since revision ${revision})`,
  })
})

test('a rejected start reports no revision with a cache, and nothing without one', async () => {
  const { client, cacheFile, namespace } = await setUp()
  await (await client.config('shop/', Shop, { cacheFile })).close()
  const bad = await client.put('shop/zip', '1')
  await expect(client.config('shop/', Shop, options)).rejects.toThrow('schema')
  await using _ = await client.config('shop/', Shop, { ...options, cacheFile })
  const { running, rejected } = await reportOf(client, (report) => report.rejected)
  expect([running, rejected.key]).toEqual([undefined, `${namespace}shop/zip`])
  expect(rejected.reason).toContain(`since revision ${bad}`)
})

test('after a start from the cache, the report appears when the outage ends', async () => {
  const { client, faulty, faults, clock, cacheFile, warnings } = await setUp()
  await (await client.config('shop/', Shop, { cacheFile })).close()
  faults.all = failing('unreachable')
  await using config = await faulty.config('shop/', Shop, { ...options, cacheFile })
  expect(config.value.zip).toBe('AB1')
  faults.all = undefined
  await clock.advance(200)
  await reportOf(client, (report) => report.running)
  expect(warnings).not.toHaveBeenCalled()
})

test('an instance that runs from its cache and may not read is reported without a revision', async () => {
  const { client, faulty, faults, clock, cacheFile } = await setUp()
  await (await client.config('shop/', Shop, { cacheFile })).close()
  faults.all = failing('unreachable')
  await using _ = await faulty.config('shop/', Shop, { ...options, cacheFile })
  faults.all = undefined
  faults.range = ({ key }) => (key.includes('shop/') ? failing('permission-denied')() : undefined)
  await clock.advance(200)
  expect((await reportOf(client)).running).toBeUndefined()
})

test('a denied report is one warning, stops nothing, and is retried', async () => {
  const { client, faulty, faults, clock, warnings } = await setUp()
  let attempts = 0
  faults.txn = () => {
    attempts++
    return failing('permission-denied')()
  }
  await using config = await faulty.config('shop/', Shop, options)
  const revision = await client.put('shop/zip', 'AB2')
  await waitFor('three attempts', () => clock.advance(100).then(() => attempts >= 3))
  expect(config.value.zip).toBe('AB2')
  faults.txn = undefined
  await waitFor('a retry', () =>
    clock
      .advance(100)
      .then(() => client.list('instances/'))
      .then(({ length }) => length > 0),
  )
  await reportOf(client, runs(revision))
  expect(warnings.mock.calls).toEqual([
    [expect.stringMatching(/cannot write the report.*permission denied/), 'MetastoreWarning'],
  ])
})

test('a write that hangs delays neither the start nor a change, and a close by 2 s', async () => {
  const { client, faulty, faults, clock } = await setUp()
  faults.leaseGrant = vi.fn(() => new Promise(() => {}))
  const config = await faulty.config('shop/', Shop, options)
  await client.put('shop/zip', 'AB2')
  await waitFor(
    'the change',
    () => config.value.zip === 'AB2' && faults.leaseGrant.mock.lastCall !== undefined,
  )
  const closed = config.close()
  await clock.advance(2000)
  await closed
})

test('a report is not written again while nothing changes, but returns after its deletion', async () => {
  const { client, faulty, faults, clock } = await setUp()
  await using _ = await faulty.config('shop/', Shop, options)
  const report = await reportOf(client)
  faults.txn = vi.fn()
  await client.put('elsewhere', '1')
  await clock.advance(5000)
  await reportOf(client, runs(report.running.revision))
  expect(faults.txn).not.toHaveBeenCalled()
  await client.deletePrefix('instances/')
  await waitFor('the write', () => clock.advance(100).then(() => faults.txn.mock.calls.length > 0))
  expect(await reportOf(client)).toEqual(report)
})

test('closing the client deletes the report, without a warning', async () => {
  const { client, namespace, warnings } = await setUp()
  const other = connect(served.server.endpoints)
  await other.namespace(namespace).config('shop/', Shop, options)
  await reportOf(client)
  await other.close()
  expect([await client.list('instances/'), warnings.mock.calls]).toEqual([[], []])
})

test('aborting the signal deletes the report', async () => {
  const { client } = await setUp()
  const stop = new AbortController()
  await client.config('shop/', Shop, { ...options, signal: stop.signal })
  await reportOf(client)
  stop.abort()
  await waitFor('the deletion', async () => (await client.list('instances/')).length === 0)
})
