// `rolling` in real time. rolling-config.slow.test.ts has its rules.

import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { CrashNote, noteFileBeside } from '../../../src/client/config/crash-note.js'
import { connect, MetastoreCluster } from '../../../src/index.js'
import { runLine } from '../../support/run-command.js'
import { StartedProcess } from '../../support/started-process.js'
import { type TemporaryFolder, temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'
import { ServedClient, ways } from '../client-fixture.js'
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
  [{ rolling: { ready: 'curl' } }, /ready.* a function/],
  [{ rolling: { minReady: 10 } }, /minReady/],
  [{ expand: 'false' }, /expand must be a boolean/],
])('%j is rejected', async (options, message) => {
  const opening = async () => served.client.config('app/', Pool, { ...quickly, ...options })
  await expect(opening()).rejects.toThrow(message)
})

test.concurrent.each(ways)('closing a client (%s) withdraws its attempt', async (way) => {
  await using cluster = await MetastoreCluster.create(way === 'embedded' ? 3 : 1)
  const leader = await cluster.leader()
  const server = cluster.members.find((member) => member !== leader) ?? leader
  const client = way === 'embedded' ? server.client : connect(server.endpoints)
  const attempts = async () => {
    const entries = await leader.client.list('instances/.rollout/')
    const record = entries.find(({ key }) => key.endsWith('/record'))
    return record?.value.match(/"id":"ready-/g)?.length ?? 0
  }
  await client.put('app/pool', '10')
  await client.config('app/', Pool, quickly)
  await client.put('app/pool', '20')
  await waitFor('the open attempt', async () => (await attempts()) === 1)
  await (way === 'embedded' ? server : client).close()
  expect(await attempts()).toBe(0)
})

describe.concurrent('a process', () => {
  /** Runs `onZero` once it has a pool of 0, and ends once it has one of 20. */
  function service(name: string, onZero: string) {
    const cacheFile = `${folder.path}/${name}.cache`
    const script = `
      import { connect } from '${pathToFileURL(`${import.meta.dirname}/../../../dist/client.js`)}'
      const client = connect('${served.server.endpoints}').namespace('${name}/')
      const schema = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } }
      const options = { report: 'instances/', cacheFile: ${JSON.stringify(cacheFile)}, onError() {} }
      const config = await client.config('app/', schema, { ...options, rolling: { ready: () => true } })
      console.log('started with', config.value.pool)
      config.on('change', ({ value }) => void setImmediate(async () => {
        if (value.pool === 0) { ${onZero} }
        else config.removeAllListeners('change')
      }))`
    const args = ['--input-type=module', '--eval', script]
    return {
      cacheFile,
      put: (pool: number) => served.client.put(`${name}/app/pool`, String(pool)),
      start: () => StartedProcess.start({ command: process.execPath, args, readyText: 'started' }),
      wait: () =>
        runLine(`instances ${name}/instances/ --wait`, {
          ETCDCTL_ENDPOINTS: String(served.server.endpoints),
        }),
    }
  }

  test.for([
    ['throws', 'throw new Error("no pool")'],
    ['exits', 'process.exit(3)'],
    ['closes-and-throws', 'await client.close(); throw new Error("no pool")'],
  ])('that %s starts again with the last good object', async ([name, onZero]) => {
    const { cacheFile, put, start, wait } = service(name, onZero)
    await put(10)
    await using first = await start()
    await put(0)
    expect((await first.ended).code).toBeGreaterThan(0)
    await using second = await start()
    expect(second.output).toBe('started with 10\n')
    const { code, out } = await wait()
    expect([code, out]).toEqual([1, expect.stringContaining('the process crashed')])
    expect(existsSync(`${cacheFile}.crash`)).toBe(false)
  })

  test('that runs out of work exits, and leaves no note', async () => {
    const { cacheFile, put, start } = service('idle', '')
    await put(10)
    await using first = await start()
    await put(20)
    expect(await first.ended).toEqual({ code: 0, signal: null })
    expect(existsSync(`${cacheFile}.crash`)).toBe(false)
  })
})

describe('a crash note', () => {
  const state = { revision: 2, marks: [{ keys: 1, modRevision: 2 }] }
  const candidate = { state, attempts: [], stranded: 'here' }
  const noteAt = (name: string, prefix = 'app/') =>
    new CrashNote(noteFileBeside(`${folder.path}/${name}`), [prefix])

  test('goes to one process', async () => {
    noteAt('shared').leave(candidate)
    expect(await noteAt('shared').take()).toMatchObject(candidate)
    expect(await noteAt('shared').take()).toBeUndefined()
  })

  test.for([
    ['a full disk', (name: string) => writeFileSync(`${folder.path}/${name}.crash`, '')],
    ['other prefixes', (name: string) => noteAt(name, 'other/').leave(candidate)],
  ] as const)('that is useless after %s does not block the next', async ([name, leave]) => {
    leave(name)
    expect(await noteAt(name).take()).toBeUndefined()
    noteAt(name).leave(candidate)
    expect(await noteAt(name).take()).toMatchObject(candidate)
  })

  test('never replaces or deletes another file', async () => {
    writeFileSync(`${folder.path}/mine.crash`, 'a stack trace')
    noteAt('mine').leave(candidate)
    expect(await noteAt('mine').take()).toBeUndefined()
    expect(readFileSync(`${folder.path}/mine.crash`, 'utf8')).toBe('a stack trace')
  })
})
