// `rolling` in real time. rolling-config.slow.test.ts has its rules.

import { rm } from 'node:fs/promises'
import { pathToFileURL } from 'node:url'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import { connect, MetastoreCluster } from '../../../src/index.js'
import { hasLeftCleanly, parseReport } from '../../../src/settings/fleet/instance-report.js'
import { ServedClient, ways } from '../../client/client-fixture.js'
import { runLine } from '../../support/run-command.js'
import { StartedProcess } from '../../support/started-process.js'
import { type TemporaryFolder, temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'
import { recordOf } from '../source/report-cases.js'
import { Pool, quickly, testRollingCases } from './rolling-cases.js'

let served: ServedClient
let folder: TemporaryFolder

beforeAll(async () => {
  served = await ServedClient.create('network')
  folder = await temporaryFolder('rolling')
})

afterAll(async () => {
  await served[Symbol.asyncDispose]()
  await folder[Symbol.asyncDispose]()
})

describe('over the network', () => testRollingCases(() => served.client))
describe('embedded', () => testRollingCases(() => served.server.client.namespace('embedded/')))

test.each([
  [{ rolling: true, report: undefined }, /rolling: needs the report option/],
  [{ rolling: 'yes' }, /rolling.* a boolean or an object/],
  [{ rolling: null }, /rolling.* a boolean or an object/],
  [{ rolling: () => true }, /rolling.* a boolean or an object/],
  [{ rolling: { minReadyMs: -1 } }, /minReadyMs.* a non-negative integer/],
  [{ rolling: { minReadyMs: '10s' } }, /minReadyMs.* a non-negative integer/],
  [{ rolling: { bakeTimeMs: -1 } }, /bakeTimeMs.* a non-negative integer/],
  [{ rolling: { bakeTimeMs: Number.NaN } }, /bakeTimeMs.* a non-negative integer/],
  [{ rolling: { bakeTimeMs: '1m' } }, /bakeTimeMs.* a non-negative integer/],
  [{ rolling: { ready: 'curl' } }, /ready.* a function/],
  [{ rolling: { job: 'yes' } }, /job must be a boolean/],
  [{ rolling: { minReady: 10 } }, /minReady/],
  [{ expand: 'false' }, /expand must be a boolean/],
])('%j is rejected', async (options, message) => {
  const opening = async () => served.client.config('app/', Pool, { ...quickly, ...options })
  await expect(opening()).rejects.toThrow(message)
})

test.concurrent.each(ways)('closing a client (%s) in a trial is a failure', async (way) => {
  await using cluster = await MetastoreCluster.create(way === 'embedded' ? 3 : 1)
  const leader = await cluster.leader()
  const server = cluster.members.find((member) => member !== leader) ?? leader
  const client = way === 'embedded' ? server.client : connect(server.endpoints)
  const report = async () => {
    const entries = await leader.client.list('instances/')
    return parseReport(entries.find(({ key }) => !key.includes('.rollout/'))?.value ?? '').report
  }
  await client.put('app/pool', '10')
  await client.config('app/', Pool, { ...quickly, rolling: { ready: () => true } })
  await client.put('app/pool', '20')
  await waitFor('the bake time', async () => (await report())?.member?.bakeLeftMs > 0)
  await (way === 'embedded' ? server : client).close()
  expect(hasLeftCleanly(await report())).toBe(false)
  expect((await report()).member.health).toBe('down')
})

/** A Node program that runs `body` once it has its configuration. */
function program(name: string, body: string, { job = false, declare = 'const' } = {}) {
  const client = served.client.namespace(`${name}/`)
  const cacheFile = `${folder.path}/${name}.cache`
  const optionsFor = (endpoints: unknown = served.server.endpoints) => {
    const script = `
      import { connect } from '${pathToFileURL(`${import.meta.dirname}/../../../dist/client.js`)}'
      ${declare} root = connect('${endpoints}')
      const client = root.namespace('${name}/')
      const schema = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } }
      const cacheFile = ${JSON.stringify(cacheFile)}
      const options = { report: 'instances/', cacheFile, onError() {} }
      const rolling = { ready: () => true, job: ${job} }
      ${declare} config = await client.config('app/', schema, { ...options, rolling })
      console.log('started with', config.value.pool)
      ${body}`
    const args = ['--input-type=module', '--eval', script]
    return { command: process.execPath, args, readyText: 'started' }
  }
  const start = (endpoints?: string) => StartedProcess.start(optionsFor(endpoints))
  return {
    client,
    start,
    /** Spares a test the time that the report of a crashed process takes to expire. */
    async expire() {
      for (const { key } of await client.list('instances/'))
        if (!key.includes('.rollout/')) await client.delete(key)
    },
    put: (pool: number) => client.put('app/pool', String(pool)),
    /** Only a run in an outage gets the cache, because a slow start would also take it. */
    async run(endpoints?: string) {
      if (endpoints === undefined) await rm(cacheFile, { force: true })
      await using job = await start(endpoints)
      const { code } = await job.ended
      return [code, job.output]
    },
    wait: () =>
      runLine(`instances ${name}/instances/ --wait`, {
        ETCDCTL_ENDPOINTS: String(served.server.endpoints),
      }),
  }
}

describe.concurrent('a service', () => {
  test.for([
    ['throws', 'throw new Error("no pool")', 1],
    ['exits-with-minus-1', 'process.exit(-1)', 255],
    ['exits-with-0', 'process.exit(0)', 0],
  ] as const)('that %s halts the change the second time', async ([name, crash, code]) => {
    const check = `() => void setImmediate(() => { if (config.value.pool === 0) ${crash} })`
    const { put, start, expire, wait } = program(
      name,
      `config.on('change', ${check}); (${check})()`,
    )
    await put(10)
    await using first = await start()
    await put(0)
    expect((await first.ended).code).toBe(code)
    await expire()
    await using second = await start()
    expect((await second.ended).code).toBe(code)
    await expire()
    await using third = await start()
    expect(third.output).toBe('started with 10\n')
    const { code: waited, out } = await wait()
    expect([waited, out]).toEqual([1, expect.stringContaining('two processes')])
  })

  const serve = 'const timer = setInterval(() => {}, 1000)'
  const handle = (then: string) =>
    `${serve}; process.once('SIGTERM', async () => { console.log('listeners:', process.listenerCount('SIGTERM')); ${then} })`
  test.for([
    ['no-handler', serve, { code: null, signal: 'SIGTERM' }],
    ['handler', handle('clearInterval(timer)'), { code: 0, signal: null }],
    ['handler-and-close', handle('await root.close(); process.exit(7)'), { code: 7, signal: null }],
    [
      'first-handler',
      handle('clearInterval(timer)').replace('.once', '.prependOnceListener'),
      { code: 0, signal: null },
    ],
  ] as const)('with %s leaves a trial cleanly on SIGTERM', async ([name, body, ending]) => {
    const { client, put, start } = program(name, body)
    const report = async () => {
      const entries = await client.list('instances/')
      return parseReport(entries.find(({ key }) => !key.includes('.rollout/'))?.value ?? '').report
    }
    await put(10)
    await using service = await start()
    await put(20)
    await waitFor('the bake time', async () => (await report())?.member?.bakeLeftMs > 0)
    expect(await service.stop()).toEqual(ending)
    expect(service.output).toBe(`started with 10\n${body === serve ? '' : 'listeners: 0\n'}`)
    expect(hasLeftCleanly(await report())).toBe(true)
    expect((await recordOf(client)).trial).toMatchObject({ lost: 0 })
  })

  test('listens for a signal only beside a handler, and not after it has closed', async () => {
    const body = `
      const count = () => console.log(...['SIGTERM', 'SIGINT', 'newListener', 'beforeExit'].map((name) => process.listenerCount(name)))
      count()
      await process.on('SIGTERM', () => {})
      count()
      await config.close()
      count()`
    const { put, run } = program('listeners', body)
    await put(10)
    // Node has a `newListener` listener of its own.
    expect(await run()).toEqual([0, 'started with 10\n0 0 2 1\n2 0 2 1\n1 0 1 0\n'])
  })

  test('whose listener fails returns to the stable object', async () => {
    const listener = `config.on('change', ({ value }) => {
      console.log('changed to', value.pool)
      if (value.pool === 0) throw new Error('no pool')
    })`
    const { put, start, wait } = program('listener', listener)
    await put(10)
    await using service = await start()
    const revision = await put(0)
    const { code, out } = await wait()
    expect([code, out]).toEqual([1, expect.stringContaining(`metastore undo ${revision}`)])
    await waitFor('the return', () => service.output.endsWith('changed to 0\nchanged to 10\n'))
  })
})

describe.concurrent('a job that runs out of work', () => {
  const declarations = ['const', 'await using']
  test.for(declarations)('proves a change with %s, and has it in an outage', async (declare) => {
    const { client, put, run } = program(`job-${declare.length}`, '', { job: true, declare })
    await put(10)
    expect(await run()).toEqual([0, 'started with 10\n'])
    const modRevision = await put(20)
    expect(await run()).toEqual([0, 'started with 20\n'])
    const { stable, trial } = await recordOf(client)
    expect([stable.state.marks, trial]).toEqual([[{ keys: 1, modRevision }], undefined])
    // A closed configuration no longer writes its cache, so that is left to the next run.
    if (declare !== 'const') await run()
    const [port] = await freePorts(1)
    expect(await run(`127.0.0.1:${port}`)).toEqual([0, 'started with 20\n'])
  })

  test.for([
    ['exit-code', 'if (!config.value.pool) process.exitCode = 3', true, 3],
    ['exception', 'if (!config.value.pool) throw new Error("no pool")', true, 1],
    ['undeclared', '', false, 0],
  ] as const)('halts a change at the second failure: %s', async ([name, body, job, code]) => {
    const declare = name === 'exit-code' ? 'const' : 'await using'
    const { client, put, run, expire } = program(name, body, { job, declare })
    const modRevision = await put(10)
    await run()
    await put(0)
    for (const _attempt of ['first', 'second']) {
      const [exitCode, output] = await run()
      expect([exitCode, output]).toEqual([code, expect.stringMatching(/^started with 0\n/)])
      expect(String(output).includes('job: true')).toBe(!job)
      await expire()
    }
    expect(await run()).toEqual([0, 'started with 10\n'])
    const { stable, trial } = await recordOf(client)
    expect([stable.state.marks, trial.stage.name]).toEqual([[{ keys: 1, modRevision }], 'halted'])
    expect(trial.stage).toMatchObject({ failure: { reason: expect.stringContaining('job: true') } })
  })
})
