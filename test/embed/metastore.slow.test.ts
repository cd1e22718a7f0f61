import { once } from 'node:events'
import { readdir, writeFile } from 'node:fs/promises'
import { connect } from 'node:http2'
import { createServer, type Server } from 'node:net'
import { join } from 'node:path'
import { Etcd3 } from 'etcd3'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { type Logger, silentLogger } from '../../src/base/logging/logger.js'
import { Metastore, type MetastoreOptions, messages } from '../../src/index.js'
import { createMetastore } from '../support/embedded-server.js'
import { hostDifferences } from '../support/host-differences.js'
import { hostKinds, testHost } from '../support/hosts.js'
import { engineNames } from '../support/member-process.js'
import { StartedProcess } from '../support/started-process.js'
import { type TemporaryFolder, temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'

const opened: Metastore[] = []
let folder: TemporaryFolder

beforeEach(async () => {
  folder = await temporaryFolder('embedded')
})

afterEach(async () => {
  await Promise.all(opened.splice(0).map((server) => server.close()))
  await folder.remove()
})

async function create(options?: MetastoreOptions): Promise<Metastore> {
  const server = await createMetastore(options)
  opened.push(server)
  return server
}

async function rejection(options: MetastoreOptions): Promise<{ code: string; message: string }> {
  const error: unknown = await create(options).then(
    () => undefined,
    (reason: unknown) => reason,
  )
  expect(error).toMatchObject({ name: 'MetastoreError' })
  return error as { code: string; message: string }
}

function clientOf(server: Metastore): Etcd3 {
  return new Etcd3({ hosts: [...server.endpoints] })
}

async function valueIn(server: Metastore, key: string): Promise<string | undefined> {
  const { kvs } = await server.store.range({ key: Buffer.from(key) })
  return kvs[0]?.value.toString()
}

function put(server: Metastore, key: string, value: string): Promise<unknown> {
  return server.store.put({ key: Buffer.from(key), value: Buffer.from(value) })
}

describe('an embedded server', () => {
  test('starts over quota, logs a warning, and rejects writes until space is freed', async () => {
    const options = { dataDirectory: join(folder.path, 'data') }
    const first = await create(options)
    for (const key of ['a', 'b']) await put(first, key, 'x'.repeat(743))
    await first.close()
    const lines: unknown[] = []
    const logger: Logger = {
      ...silentLogger,
      with: () => logger,
      warn: (message, fields) => lines.push([message, fields]),
    }
    const server = await create({ ...options, quotaBytes: 1500, logger })
    const hint = expect.stringContaining('metastore top')
    expect(lines).toEqual([
      [
        'storage quota exceeded; writes are rejected until space is freed',
        { quotaBytes: 1500, quotaUsedBytes: 2000, hint },
      ],
    ])
    await expect(put(server, 'c', '')).rejects.toMatchObject({ code: 'no-space' })
    const alarms = [`memberID:${server.store.header().memberId} alarm:NOSPACE`]
    expect(lines.at(-1)).toEqual(['alarms are active; writes are rejected', { alarms, hint }])
    await server.store.deleteRange({ key: 'a' })
    await server.store.compact({ revision: 4 })
    await put(server, 'c', '')
  })

  test('needs no options: clients and the store see the same data', async () => {
    const server = await create()
    expect(server.endpoints).toEqual([expect.stringMatching(/^127\.0\.0\.1:[1-9][0-9]*$/)])
    const client = clientOf(server)
    await client.put('by-client').value('1')
    expect(await valueIn(server, 'by-client')).toBe('1')
    await put(server, 'by-store', '2')
    expect(await client.get('by-store').string()).toBe('2')
    client.close()
  })

  test("accepts messages created with the package's exports", async () => {
    const { store } = await create()
    const { Compare, RequestOp, PutRequest } = messages
    const key = Buffer.from('once')
    const txn = {
      compare: [Compare.create({ key, target: 0, version: 0 })],
      success: [RequestOp.create({ requestPut: PutRequest.create({ key }) })],
    }
    expect((await store.txn(txn)).succeeded).toBe(true)
    expect((await store.txn(txn)).succeeded).toBe(false)
  })

  test('publishes its name and client URLs to the cluster', async () => {
    const server = await create({ name: 'one' })
    const urls = server.endpoints.map((endpoint) => `http://${endpoint}`)
    expect(await server.store.members()).toEqual([
      {
        id: server.store.getRaftStatus().nodeId,
        name: 'one',
        clientUrls: urls,
        peerUrls: ['http://localhost:2380'],
        isLearner: false,
      },
    ])
  })

  test('has the ids that etcd derives from the defaults', async () => {
    const server = await create()
    expect(server.store.getRaftStatus()).toMatchObject({
      nodeId: 10276657743932975437n,
      leaderId: 10276657743932975437n,
      state: 'leader',
    })
    expect(server.store.header()).toMatchObject({ clusterId: 14841639068965178418n, revision: 1 })
  })

  test('shares nothing with other servers in the process', async () => {
    const servers = await Promise.all(Array.from({ length: 10 }, () => create()))
    expect(new Set(servers.flatMap((server) => server.endpoints)).size).toBe(10)
    await Promise.all(servers.map((server, index) => put(server, 'key', `${index}`)))
    expect(await Promise.all(servers.map((server) => valueIn(server, 'key')))).toEqual(
      servers.map((_, index) => `${index}`),
    )
  })

  test('listens on the given host and port', async () => {
    const server = await create({ host: 'localhost' })
    expect(server.endpoints[0]).toMatch(/^127\.0\.0\.1:/)
  })

  test('can be closed several times, and frees its port', async () => {
    const server = await create()
    const port = Number(server.endpoints[0]?.split(':')[1])
    await Promise.all([server.close(), server.close()])
    await server.close()
    expect((await create({ port })).endpoints).toEqual(server.endpoints)
    await expect(put(server, 'a', 'b')).rejects.toMatchObject({ code: 'server-stopped' })
  })

  test('supports await using', async () => {
    let store: Metastore['store']
    {
      await using server = await createMetastore()
      store = server.store
      await store.put({ key: Buffer.from('a') })
    }
    expect(store.getRaftStatus().state).toBe('unknown')
  })

  test('leaves nothing behind that would keep the process alive', async () => {
    const { code, output } = await StartedProcess.run(
      programOf('embed-and-close', join(folder.path, 'data'), testHost),
    )
    expect({ code, output }).toEqual({ code: 0, output: 'closed\n' })
  })

  test.each(engineNames)(
    'lets the process exit without close(), and loses no data (%s)',
    async (engine) => {
      const dataDirectory = join(folder.path, 'data')
      const { code, output } = await StartedProcess.run(
        programOf('embed-and-forget', dataDirectory, testHost, engine),
      )
      expect({ code, output }).toEqual({ code: 0, output: 'written\n' })
      const server = await create({ dataDirectory, engine })
      expect(await valueIn(server, 'by-client')).toBe('1')
      expect(await valueIn(server, 'by-store')).toBe('2')
    },
  )

  test('keeps the process alive after ref(), until it is closed', async () => {
    await using started = await StartedProcess.start({
      ...programOf('embed-and-serve', testHost),
      readyText: '\n',
    })
    const client = new Etcd3({ hosts: started.output.trim() })
    await client.put('close').value('please')
    client.close()
    expect(await started.ended).toEqual({ code: 0, signal: null })
  })

  test('stops responding after kill(), and keeps acknowledged writes', async () => {
    const dataDirectory = join(folder.path, 'data')
    const server = await create({ dataDirectory })
    const client = clientOf(server)
    await client.put('a').value('b')
    await server.kill()
    await expect(client.get('a').exec()).rejects.toThrow()
    client.close()
    await expect(put(server, 'a', 'c')).rejects.toMatchObject({ code: 'server-stopped' })
    expect(await valueIn(await create({ dataDirectory }), 'a')).toBe('b')
  })

  test.each(hostKinds)('uses the gRPC server %s when configured', async (grpcServer) => {
    const server = await create({ grpcServer })
    expect(await statusOfGet(server)).toBe(hostDifferences.noCallAtAll[grpcServer])
  })

  test('defaults to the gRPC server under test, or the built-in one', async () => {
    expect(await statusOfGet(await create())).toBe(hostDifferences.noCallAtAll[testHost])
    const server = await Metastore.create()
    opened.push(server)
    expect(await statusOfGet(server)).toBe(hostDifferences.noCallAtAll.own)
  })

  test('logs to the given logger', async () => {
    const messages: string[] = []
    const note = (message: string) => void messages.push(message)
    const logger = {
      debug: note,
      info: note,
      warn: note,
      error: note,
      fatal: note,
      with: () => logger,
    }
    await create({ logger })
    await waitFor('its election', () => messages.length > 1)
    expect(messages).toEqual(['starting member', 'elected leader'])
  })
})

describe.each(engineNames)('with a data directory, engine %s', (engine) => {
  test('data and ids outlive the server', async () => {
    const options = { engine, dataDirectory: join(folder.path, 'data') }
    const first = await create(options)
    await put(first, 'a', 'b')
    const { revision, memberId } = first.store.header()
    await first.close()
    const second = await create(options)
    expect(await valueIn(second, 'a')).toBe('b')
    expect(second.store.header()).toMatchObject({ revision, memberId })
  })

  test('rejects a corrupt log and leaves nothing open', async () => {
    const options = { engine, dataDirectory: join(folder.path, 'data') }
    await (await create(options)).close()
    const logFolder = join(options.dataDirectory, 'log')
    for (const name of await readdir(logFolder)) {
      await writeFile(join(logFolder, name), 'this is no log')
    }
    expect(await rejection(options)).toMatchObject({ code: 'log-corrupt' })
    expect(await rejection(options)).toMatchObject({ code: 'log-corrupt' })
  })
})

describe('rejects', () => {
  test.each<[MetastoreOptions, string]>([
    [{ port: 65_536 }, 'host and port: '],
    [{ port: -1 }, 'host and port: '],
    [{ port: 1.5 }, 'host and port: '],
    [{ host: 'example.com' }, 'host and port: must use an IP address or localhost as the host'],
    [{ engine: 'level' }, 'engine: "level" requires a dataDirectory'],
    [{ engine: 'disk' } as unknown as MetastoreOptions, 'engine: must be one of memory, level'],
    [{ name: '' }, 'name: must not be empty'],
    [{ maxTxnOps: 0 }, 'maxTxnOps: must be an integer from 1 to 1000000'],
    [{ maxRequestBytes: Number.NaN }, 'maxRequestBytes: '],
    [{ electionTimeoutMs: 499 }, 'electionTimeoutMs: must be at least 5 times the heartbeat'],
    [{ watchProgressIntervalMs: 0 }, 'watchProgressIntervalMs: must be a positive duration'],
    [
      { grpcServer: 'java' } as unknown as MetastoreOptions,
      'grpcServer: must be one of own, grpc-js',
    ],
    [
      { settings: { 'peer-client-cert-auth': true } },
      "settings['peer-client-cert-auth']: has no effect",
    ],
    [{ prot: 1 } as MetastoreOptions, 'prot: unknown option'],
    [{ port: '1' } as unknown as MetastoreOptions, 'port: '],
  ])('%j', async (options, beginning) => {
    const { code, message } = await rejection(options)
    expect(code).toBe('configuration-invalid')
    expect(message.slice(0, beginning.length)).toBe(beginning)
  })

  test('a port in use, before any data is touched', async () => {
    const other = await listen()
    const { port } = other.address() as { port: number }
    const dataDirectory = join(folder.path, 'data')
    expect(await rejection({ port, dataDirectory })).toMatchObject({
      code: 'address-unusable',
      message: `cannot listen on 127.0.0.1:${port}: the address is already in use`,
    })
    expect(await readdir(folder.path)).toEqual([])
    other.close()
  })

  test('a data directory that another server has open', async () => {
    const dataDirectory = join(folder.path, 'data')
    const server = await create({ dataDirectory })
    expect(await rejection({ dataDirectory })).toMatchObject({
      code: 'data-directory-unusable',
      message: `data directory ${dataDirectory}: is in use by another process`,
    })
    await put(server, 'still', 'works')
  })
})

/** Returns the command for a script in this directory that embeds the package. */
function programOf(name: string, ...args: string[]) {
  return {
    command: process.execPath,
    args: [join(import.meta.dirname, `${name}.js`), ...args],
  }
}

/** Returns the HTTP status of a GET request. */
async function statusOfGet(server: Metastore): Promise<number | undefined> {
  const session = connect(`http://${server.endpoints[0]}`)
  const [headers] = await once(session.request({ ':path': '/no-such-page' }), 'response')
  // A graceful close would wait for the unread body.
  session.destroy()
  return headers[':status']
}

function listen(): Promise<Server> {
  return new Promise((resolve) => {
    const server = createServer().listen(0, '127.0.0.1', () => resolve(server))
  })
}
