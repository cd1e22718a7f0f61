import { connect, createServer, type Server, type Socket } from 'node:net'
import { expect, test } from 'vitest'
import type { Metastore } from '../../../../src/index.js'
import { Authority, writeIdentity } from '../../../support/certificates.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { bytes, deleteOp, putOp } from '../../../support/requests.js'
import { StartedMirror } from '../../../support/started-mirror.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'
import { waitFor } from '../../../support/wait-for.js'
import { TopicsClient } from '../../../topics/controller/topics-cluster.js'

/** A TCP proxy whose connections can be cut. */
class Line implements AsyncDisposable {
  static async to(endpoint: string): Promise<Line> {
    const line = new Line(Number(endpoint.split(':').at(-1)))
    await new Promise<void>((resolve) => line.#server.listen(0, '127.0.0.1', resolve))
    return line
  }

  isCut = false
  port: number
  readonly #sockets = new Set<Socket>()
  readonly #server: Server = createServer((socket) => this.#handOn(socket))

  private constructor(port: number) {
    this.port = port
  }

  get endpoint(): string {
    const address = this.#server.address()
    return `127.0.0.1:${typeof address === 'object' ? address?.port : ''}`
  }

  cut(): void {
    this.isCut = true
    for (const socket of this.#sockets) socket.destroy()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.cut()
    await new Promise((resolve) => this.#server.close(resolve))
  }

  #handOn(socket: Socket): void {
    if (this.isCut) {
      socket.destroy()
      return
    }
    const other = connect(this.port, '127.0.0.1')
    for (const [one, two] of [
      [socket, other],
      [other, socket],
    ] as const) {
      this.#sockets.add(one)
      one.pipe(two)
      one.on('error', () => {})
      one.on('close', () => two.destroy())
    }
  }
}

async function contentsOf({ store }: Metastore): Promise<Record<string, string>> {
  const { kvs } = await store.range({ key: bytes('\0'), rangeEnd: bytes('\0') })
  return Object.fromEntries(kvs.map(({ key, value }) => [`${key}`, `${value}`]))
}

/** Waits until the destination matches the source. */
async function expectEqual(source: Metastore, destination: Metastore): Promise<void> {
  const expected = JSON.stringify(await contentsOf(source))
  await waitFor('both have the same keys', async () => {
    return JSON.stringify(await contentsOf(destination)) === expected
  })
}

test('copies existing keys and replicates each transaction atomically', async () => {
  await using source = await createMetastore({ seed: { a: '1', b: '2' } })
  await using destination = await createMetastore()
  for (let index = 0; index < 300; index++) await source.client.put(`many/${index}`, 'x')
  const [from, to] = [source.endpoints.join(), destination.endpoints.join()]
  await using mirror = new StartedMirror('--from', from, '--to', to)
  await expectEqual(source, destination)
  const before = await source.client.get('a')
  expect(before).toBe('1')
  const revisionBefore = (await destination.store.range({ key: bytes('a') })).header?.revision ?? 0
  await source.store.txn({ success: [putOp('a', 'new'), putOp('c', '3'), deleteOp('b')] })
  await expectEqual(source, destination)
  // More keys than one transaction can delete individually.
  await source.store.deleteRange({ key: bytes('many/'), rangeEnd: bytes('many0') })
  await expectEqual(source, destination)
  const { header } = await destination.store.range({ key: bytes('a') })
  expect(header?.revision).toBe(revisionBefore + 2)
  expect(await mirror.stop()).toBe(0)
  expect(mirror.printed).toMatch(/following: 0 revisions behind\n$/)
})

test("a stop reports the destination's own changes, and a dry run names them", async () => {
  await using source = await createMetastore({ seed: { 'app/a': 'secret', 'app/b': 'secret' } })
  await using destination = await createMetastore()
  const [from, to] = [source.endpoints.join(), destination.endpoints.join()]
  const words = ['--from', from, '--to', to, '--prefix', 'app/']
  await using mirror = new StartedMirror(...words)
  await waitFor('the copy', () => mirror.printed.includes('following: 0'))
  const own = Array.from({ length: 101 }, (_, at) => putOp(`app/own\n${at}`, 'secret'))
  const success = [putOp('app/a', 'own secret'), deleteOp('app/b'), putOp('other', ''), ...own]
  await destination.store.txn({ success })
  expect(await mirror.stop()).toBe(0)
  expect(mirror.printed).toContain('differ in 103 keys, such as "app/a"')
  const preview = new StartedMirror(...words, '--overwrite-once', '--dry-run')
  expect(await preview.ended).toBe(0)
  expect(preview.printed).toContain('add "app/b"\nchange "app/a"\ndelete "app/own\\n0"\n')
  expect(preview.printed).toContain('delete 1 more')
  expect(preview.printed).not.toContain('secret')
})

test("a range deletion spares the destination's own keys", async () => {
  await using source = await createMetastore({ seed: { a1: '', a2: '', a4: '' } })
  await using destination = await createMetastore()
  const [from, to] = [source.endpoints.join(), destination.endpoints.join()]
  await using _mirror = new StartedMirror('--from', from, '--to', to, '--max-txn-ops', '2')
  await expectEqual(source, destination)
  await destination.client.put('a3', 'own')
  await source.client.deletePrefix('a')
  await waitFor('the deletion', async () => (await destination.client.get('a4')) === undefined)
  expect(await contentsOf(destination)).toEqual({ a3: 'own' })
})

test('resumes after a disconnect, and copies again if history was compacted', async () => {
  await using source = await createMetastore({ seed: { a: '1', b: '2', c: '3' } })
  await using destination = await createMetastore()
  await using line = await Line.to(source.endpoints.join())
  await using mirror = new StartedMirror(
    '--from',
    line.endpoint,
    '--to',
    destination.endpoints.join(),
  )
  await expectEqual(source, destination)
  await waitFor('it follows', () => mirror.printed.includes('following'))

  line.cut()
  await source.client.put('a', 'while cut')
  line.isCut = false
  await expectEqual(source, destination)
  expect(mirror.printed).not.toContain('again')

  line.cut()
  await source.client.delete('b')
  const last = await source.store.put({ key: bytes('d'), value: bytes('4') })
  await source.store.compact({ revision: last.header?.revision ?? 0 })
  line.isCut = false
  await expectEqual(source, destination)
  expect(mirror.printed).toContain('copying again: ')

  // No key is left that shows the last copied write.
  line.cut()
  for (const value of 'xyz') await source.client.put('e', value)
  await source.client.delete('e')
  await source.client.delete('d')
  await source.store.compact({ revision: source.store.header().revision })
  line.isCut = false
  await expectEqual(source, destination)
})

test('the switch-over in the manual leaves a complete destination, also after an outage', async () => {
  await using source = await createMetastore({ seed: { a: '1' } })
  await using destination = await createMetastore()
  await using line = await Line.to(source.endpoints.join())
  const flags = ['--from', line.endpoint, '--to', destination.endpoints.join()]
  const caughtUp = /following: 0 revisions behind\n$/
  await source.store.leaseGrant({ id: 1n, ttl: 600 })
  await source.store.put({ key: bytes('lock'), lease: 1n })
  await using first = new StartedMirror(...flags)
  await waitFor('it has caught up', () => caughtUp.test(first.printed))
  line.cut()
  await source.store.leaseRevoke({ id: 1n })
  await waitFor('it reports the outage', () => first.printed.includes('waiting: '))
  // The second Ctrl-C does not count if it follows the first at once.
  await waitFor('it has stopped', () => {
    void first.stop()
    return first.printed.includes('incomplete: stopped before catching up')
  })
  expect(await first.ended).toBe(1)

  line.isCut = false
  await using second = new StartedMirror(...flags, '--overwrite-once')
  await waitFor('it has caught up', () => caughtUp.test(second.printed))
  await source.client.put('last', '2')
  void second.stop()
  expect([await second.stop(), second.printed]).toEqual([0, expect.stringMatching(caughtUp)])
  expect(await contentsOf(destination)).toEqual({ a: '1', last: '2' })
})

test.each([
  ['source', 'the source is now empty'],
  ['destination', 'the destination has lost changes'],
])(
  'stops if the %s comes back empty, and continues with --overwrite-once',
  async (side, problem) => {
    await using source = await createMetastore({ seed: { a: '1' } })
    await using destination = await createMetastore()
    await using empty = await createMetastore()
    await using from = await Line.to(source.endpoints.join())
    await using to = await Line.to(destination.endpoints.join())
    const flags = ['--from', from.endpoint, '--to', to.endpoint]
    await using first = new StartedMirror(...flags)
    await waitFor('it follows', () => first.printed.includes('following'))
    const line = side === 'source' ? from : to
    line.cut()
    line.port = Number(empty.endpoints.join().split(':').at(-1))
    line.isCut = false
    expect(await first.ended).toBe(1)
    expect(first.printed).toMatch(new RegExp(`incomplete: ${problem}.*again with --overwrite`))
    expect(await contentsOf(destination)).toEqual({ a: '1' })
    await using _second = new StartedMirror(...flags, '--overwrite-once')
    await (side === 'source' ? expectEqual(empty, destination) : expectEqual(source, empty))
  },
)

test('splits a large transaction, and stops at a value that needs a higher limit', async () => {
  await using folder = await temporaryFolder('mirror')
  await using source = await createMetastore()
  const value = 'v'.repeat(40_000)
  const flags = ({ endpoints }) => ['--from', source.endpoints.join(), '--to', endpoints.join()]
  {
    const options = { dataDirectory: folder.path, maxRequestBytes: 100_000 }
    await using destination = await createMetastore(options)
    await using mirror = new StartedMirror(...flags(destination))
    await waitFor('it follows', () => mirror.printed.includes('following'))
    await source.store.txn({
      success: Array.from({ length: 30 }, (_, at) => putOp(`${at}`, value)),
    })
    await expectEqual(source, destination)
    await source.client.put('large', value.repeat(3))
    expect(await mirror.ended).toBe(1)
    expect(mirror.printed).toMatch(/incomplete: the key large .*raise its --max-request-bytes/s)
  }
  await using destination = await createMetastore({ dataDirectory: folder.path })
  await using _mirror = new StartedMirror(...flags(destination), '--overwrite')
  await expectEqual(source, destination)
})

test("attaches leased keys to leases of its own, with the source's TTL", async () => {
  await using source = await createMetastore()
  await using destination = await createMetastore()
  const flags = ['--from', source.endpoints.join(), '--to', destination.endpoints.join()]
  const put = (key: string, lease: bigint) =>
    source.store.put({ key: bytes(key), value: bytes(`${lease}`), lease })
  const leaseOf = async (key: string) =>
    (await destination.store.range({ key: bytes(key) })).kvs[0].lease
  const ttlOf = async (key: string) =>
    (await destination.store.leaseTimeToLive({ id: await leaseOf(key) })).grantedTtl
  await source.store.leaseGrant({ id: 1n, ttl: 600 })
  await source.store.leaseGrant({ id: 2n, ttl: 3599 })
  await put('early', 1n)
  await put('detached', 2n)
  await using first = new StartedMirror(...flags)
  await expectEqual(source, destination)
  await put('detached', 0n)
  await put('late', 2n)
  await expectEqual(source, destination)
  await waitFor('it follows', () => first.printed.includes('following'))
  expect(await first.stop()).toBe(0)
  expect([await ttlOf('early'), await ttlOf('late'), await leaseOf('detached')]).toEqual([
    600,
    3600,
    0n,
  ])

  // Nobody renews the first mirror's leases, and an earlier release copied keys without any.
  const abandoned = await leaseOf('early')
  await destination.client.put('late', '2')
  await using second = new StartedMirror(...flags, '--overwrite-once')
  await waitFor('it follows', () => second.printed.includes('following'))
  await destination.store.leaseRevoke({ id: abandoned })
  expect([await ttlOf('early'), await ttlOf('late')]).toEqual([600, 3600])
})

test('copies a prefix over TLS with credentials, and overwrites only with --overwrite', async () => {
  await using folder = await temporaryFolder('mirror')
  const authority = await Authority.create()
  const root = writeIdentity(folder.path, 'root', authority.identity)
  const own = writeIdentity(folder.path, 'server', await authority.issue())
  await using source = await createMetastore({
    tls: { certFile: own.cert, keyFile: own.key },
    auth: { users: { root: { password: 'a:b' } }, bcryptCost: 4 },
    seed: { 'app/a': '1', other: '2' },
  })
  await using destination = await createMetastore({ seed: { 'app/old': '0', mine: '3' } })
  const flags = [
    '--from',
    source.endpoints.join(),
    '--from-cacert',
    root.cert,
    '--from-user',
    'root:a:b',
    '--to',
    destination.endpoints.join(),
    '--prefix',
    'app/',
  ]
  const refused = new StartedMirror(...flags)
  expect(await refused.ended).toBe(2)
  expect(refused.printed).toContain('the destination already has keys')
  expect(await contentsOf(destination)).toEqual({ 'app/old': '0', mine: '3' })
  await using _mirror = new StartedMirror(...flags, '--overwrite')
  const copied = { 'app/a': '1', mine: '3' }
  await waitFor('the prefix is copied', async () => {
    return JSON.stringify(await contentsOf(destination)) === JSON.stringify(copied)
  })
})

test.each([
  [[], '--from is required'],
  [['--from', 'a', 'b'], 'unexpected argument b'],
  [['--from', 'a', '--max-txn-ops', '0'], '--max-txn-ops'],
  [['--from', 'a', '--unknown'], '--unknown'],
  [['--from', 'a', '--overwrite', '--overwrite-once'], 'either --overwrite or'],
])('rejects %j', async (words, problem) => {
  const mirror = new StartedMirror(...words)
  expect([await mirror.ended, mirror.printed]).toEqual([2, expect.stringContaining(problem)])
})

test('copies user keys under __metastore/, but not topic metadata', async () => {
  await using source = await createMetastore({ seed: { '__metastore/topics/a': '1' } })
  await using destination = await createMetastore()
  const [from, to] = [source.endpoints.join(), destination.endpoints.join()]
  await using mirror = new StartedMirror('--from', from, '--to', to)
  await expectEqual(source, destination)
  await source.client.put('__metastore/b', '2')
  await expectEqual(source, destination)
  await source.store.txn({ success: [deleteOp('__metastore/topics/a'), deleteOp('__metastore/b')] })
  using topics = new TopicsClient(from)
  await topics.create('orders', 1, 1)
  await source.client.put('last', '3')
  await waitFor('the last key', async () => (await destination.client.get('last')) === '3')
  expect(await contentsOf(destination)).toEqual({ last: '3' })
  expect(mirror.printed).not.toContain('lease')
})
