import { createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { remoteStoreOptions } from '../../src/client/connect-store.js'
import { freePort } from '../../src/embed/testing/free-ports.js'
import {
  type Change,
  type Client,
  connect,
  MetastoreCluster,
  MetastoreError,
} from '../../src/index.js'
import { createMetastore } from '../support/embedded-server.js'
import { StartedProcess } from '../support/started-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { take } from './client-fixture.js'

/** Writes consecutive numbers and records the acknowledged ones. */
class Writer {
  readonly acknowledged: string[] = []
  readonly #client: Client
  readonly #ended: Promise<void>
  #stopped = false

  constructor(client: Client) {
    this.#client = client
    this.#ended = this.#write()
  }

  async stop(): Promise<void> {
    this.#stopped = true
    await this.#ended
  }

  /** Resolves after `count` more writes are acknowledged. */
  async more(count: number): Promise<void> {
    const enough = this.acknowledged.length + count
    await waitFor(`${count} more puts`, () => this.acknowledged.length >= enough)
  }

  async #write(): Promise<void> {
    for (let at = 0; !this.#stopped; at++) {
      try {
        await this.#client.put('numbers', `${at}`)
        this.acknowledged.push(`${at}`)
      } catch (error) {
        // The outcome is unknown, so do not retry.
        if (!(error instanceof MetastoreError) || error.status !== 'Unavailable') throw error
      }
    }
  }
}

/** Collects changes up to the put of `end`. */
async function readUntil(changes: AsyncIterable<Change<string>>, end: string): Promise<string[]> {
  const read: string[] = []
  for await (const { value, revision } of changes) {
    read.push(`${revision}: ${value}`)
    if (value === end) break
  }
  return read
}

describe('a network client', () => {
  test('resumes after a server restart', async () => {
    await using folder = await temporaryFolder('client')
    const options = { port: await freePort(), dataDirectory: folder.path }
    const server = await createMetastore(options)
    await using client = connect(server.endpoints)
    const read = readUntil(client.watch(''), 'end')
    const writer = new Writer(client)
    await writer.more(20)
    await server.close()
    await using again = await createMetastore(options)
    await writer.more(20)
    await writer.stop()
    await client.put('numbers', 'end')
    const written = await readUntil(again.client.watch('', { from: 2 }), 'end')
    expect(await read).toEqual(written)
    const values = new Set(written.map((each) => each.split(': ')[1]))
    expect(writer.acknowledged.filter((value) => !values.has(value))).toEqual([])
  })

  test('fails over with its watches when its member stops', async () => {
    await using cluster = await MetastoreCluster.create(3)
    await using client = connect(cluster.endpoints)
    const read = readUntil(client.watch(''), 'end')
    const writer = new Writer(client)
    await writer.more(20)
    await cluster.kill('a')
    await writer.more(20)
    await cluster.restart('a')
    // Restarting stops the member first.
    await cluster.restart('b')
    await writer.more(20)
    await writer.stop()
    await client.put('numbers', 'end')
    const written = await readUntil(cluster.member('a').client.watch('', { from: 2 }), 'end')
    expect(await read).toEqual(written)
    const values = new Set(written.map((each) => each.split(': ')[1]))
    expect(writer.acknowledged.filter((value) => !values.has(value))).toEqual([])
  })

  test('waits for a late server and reports an unreachable one', async () => {
    const port = await freePort()
    await using client = connect([`http://127.0.0.1:${port}`, '127.0.0.1:1'], { timeoutMs: 60_000 })
    const changes = client.watch('key')
    const put = client.put('key', 'value')
    await using impatient = connect(`127.0.0.1:${port}`, { timeoutMs: 1000 })
    await expect(impatient.put('key', 'value')).rejects.toMatchObject({
      code: 'unreachable',
      message: expect.stringMatching(`cannot reach 127.0.0.1:${port}: .*ECONNREFUSED`),
    })
    await using _server = await createMetastore({ port })
    expect(await put).toBe(2)
    expect(await take(changes, 1)).toMatchObject([{ value: 'value', revision: 2 }])
  })

  test('fails fast if no server was ever reached', async () => {
    const address = `127.0.0.1:${await freePort()}`
    await using client = connect(address)
    const unreachable = {
      code: 'unreachable',
      message: expect.stringContaining(`cannot reach ${address}`),
    }
    await Promise.all([
      expect(take(client.watch('key'), 1)).rejects.toMatchObject(unreachable),
      expect(client.get('key')).rejects.toMatchObject(unreachable),
    ])
  })

  test('names each endpoint once if none can be reached', async () => {
    const addresses = (await Promise.all([freePort(), freePort(), freePort()])).map(
      (port) => `127.0.0.1:${port}`,
    )
    await using client = connect(addresses, { dialTimeoutMs: 200 })
    const errors = await Promise.all(
      [client.get('key'), take(client.watch('key'), 1)].map((call) => call.catch((error) => error)),
    )
    for (const { message } of errors) {
      expect(message.match(/(?<=cannot reach )[\d.]+:\d+/g).sort()).toEqual(addresses.sort())
    }
  })

  test('skips an unresponsive server', async () => {
    const sockets = new Set<Socket>()
    const silent = createServer((socket) => sockets.add(socket))
    await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve))
    await using server = await createMetastore()
    const { port } = silent.address() as { port: number }
    await using client = connect([`127.0.0.1:${port}`, ...server.endpoints])
    expect(await client.put('key', 'value')).toBe(2)
    for (const socket of sockets) socket.destroy()
    silent.close()
  })

  test('rejects new and pending calls once closed', async () => {
    const client = connect(`127.0.0.1:${await freePort()}`)
    const under = client.get('key')
    await Promise.all([
      expect(under).rejects.toMatchObject({ code: 'client-closed' }),
      client.close(),
    ])
    await client.close()
    await expect(client.get('key')).rejects.toMatchObject({ code: 'client-closed' })
    expect(() => client.watch('key')).toThrow('the client is closed')
  })

  test('accepts comma-separated endpoints', async () => {
    await using server = await createMetastore()
    await using client = connect(` ${server.endpoints[0]} ,, ${server.endpoints[0]},`)
    await client.put('key', 'value')
    expect(await server.client.get('key')).toBe('value')
    expect(remoteStoreOptions(['a:1, b:2', 'c'], {}).addresses).toMatchObject([
      { host: 'a', port: 1 },
      { host: 'b', port: 2 },
      { host: 'c', port: 2379 },
    ])
    expect(() => connect('a:1, b:x')).toThrow('invalid endpoint "b:x"')
  })

  test('explains an unset or empty environment variable', () => {
    const env: NodeJS.ProcessEnv = {}
    expect(() => connect(env.METASTORE_ENDPOINTS)).toThrow(/is undefined.*METASTORE_ENDPOINTS/)
    for (const empty of ['', ' , ', ['']])
      expect(() => connect(empty)).toThrow('endpoints is empty')
  })

  test('explains why an endpoint is invalid', () => {
    for (const wrong of ['host:port', 'host:0', 'host:70000', 'unix://', 'a:1 b:2']) {
      expect(() => connect(wrong)).toThrow(`invalid endpoint "${wrong}": expected host:port`)
    }
    expect(() => connect('http://host:2379', { tls: {} })).toThrow('use https://')
    expect(() => connect('host:2379', { tls: { ca: 'x', key: 'y' } })).toThrow('tls: ')
    expect(() => connect('unix:///tmp/x', { tls: {} })).toThrow('use unixs://')
    expect(() => connect([])).toThrow('at least one')
    for (const wrong of [null, 2379, { hosts: 'a:1' }]) {
      const notText = `must be a string such as "127.0.0.1:2379" or an array of strings, not ${typeof wrong}`
      expect(() => connect(wrong as unknown as string)).toThrow(notText)
    }
  })

  test('does not keep the process alive', async () => {
    await using server = await createMetastore()
    const program = join(import.meta.dirname, 'idle-client.js')
    const args = [program, ...server.endpoints]
    const end = await StartedProcess.run({ command: process.execPath, args })
    expect(end).toMatchObject({ code: 0, output: 'value\n' })
  })
})
