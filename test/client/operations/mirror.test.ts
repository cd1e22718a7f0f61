import { describe, expect, onTestFinished, test } from 'vitest'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { Mirror } from '../../../src/client/operations/mirror.js'
import { EventType } from '../../../src/wire/index.js'
import { FakeClock, settled } from '../../support/fake-clock.js'

const contains = ({ key, rangeEnd }, other) =>
  rangeEnd?.length ? other.compare(key) >= 0 && other.compare(rangeEnd) < 0 : other.equals(key)

/** Lets the mirror react to the test's last step before time passes. */
class SettlingClock extends FakeClock {
  override async advance(byMs) {
    await settled()
    await super.advance(byMs)
  }
}

/** A server with history, whose faults are set by the test. */
class ScriptedServer {
  clusterId = 1n
  /** The events of each revision. */
  history = [[], []]
  compacted = 0
  isDown = false
  holdsEvents = false
  maxBytes = Number.POSITIVE_INFINITY
  maxOperations = 128
  before = async () => {}
  watches = new Set()
  /** The number of renewals of each live lease. */
  leases = new Map<bigint, number>()
  lastLease = 100n

  get revision() {
    return this.history.length - 1
  }

  get contents() {
    return Object.fromEntries(this.at(this.revision).map(({ key, value }) => [key, `${value}`]))
  }

  at(revision) {
    const events = this.history.slice(0, revision + 1).flat()
    const latest = new Map(events.map(({ kv }) => [`${kv.key}`, kv]))
    return [...latest.values()].filter((kv) => kv.version > 0).sort((a, b) => a.key.compare(b.key))
  }

  /** Writes one revision, in which undefined deletes a key. */
  write(changes, leaseOf = (_name: string) => 0n) {
    const known = new Map(this.at(this.revision).map((kv) => [`${kv.key}`, kv]))
    const events = Object.entries<string | undefined>(changes).map(([name, text]) => {
      const [key, value] = [Buffer.from(name), Buffer.from(text ?? '')]
      const version = text === undefined ? 0 : (known.get(name)?.version ?? 0) + 1
      const modRevision = this.revision + 1
      const createRevision = known.get(name)?.createRevision ?? modRevision
      const kv = {
        key,
        value,
        version,
        createRevision,
        modRevision,
        lease: leaseOf(name),
        encoded: key,
      }
      return { type: version > 0 ? EventType.PUT : EventType.DELETE, kv, sizeBytes: 1 }
    })
    this.history.push(events)
    this.deliver()
  }

  deliver() {
    for (const watch of this.holdsEvents ? [] : this.watches) {
      for (; watch.next <= this.revision; watch.next++) {
        const events = this.history[watch.next].filter(({ kv }) => contains(watch.range, kv.key))
        if (events.length > 0) watch.listener.send({ events })
      }
    }
  }

  disconnect() {
    for (const { listener } of this.watches) listener.interrupted()
    this.watches.clear()
  }

  /** Returns to `revision`. A bump skips revisions, and discards the history. */
  restore(revision, bump = 0) {
    this.disconnect()
    this.history = [...this.history.slice(0, revision + 1), ...Array(bump).fill([])]
    this.compacted = bump > 0 ? this.revision : 0
  }

  async admit(signal) {
    await this.before()
    if (signal.aborted) throw signal.reason
    if (this.isDown) throw new MetastoreError('unreachable', 'down')
  }

  async range(request, { signal }) {
    await this.admit(signal)
    const revision = request.revision || this.revision
    if (revision > this.revision) throw new MetastoreError('future-revision')
    if (revision < this.compacted) throw new MetastoreError('compacted')
    const all = this.at(revision).filter(({ key }) => contains(request, key))
    const kvs = request.countOnly ? [] : all.slice(0, request.limit)
    const header = { revision: this.revision, clusterId: this.clusterId }
    return { header, kvs, count: all.length, more: kvs.length < all.length }
  }

  async txn({ success }, { signal }) {
    await this.admit(signal)
    const bytes = success.reduce((sum, { requestPut }) => sum + (requestPut?.value.length ?? 0), 0)
    if (bytes > this.maxBytes) throw new MetastoreError('request-too-large')
    if (success.length > this.maxOperations) throw new MetastoreError('too-many-operations')
    const changes = success.map(({ requestPut: put, requestDeleteRange: deletion }) => [
      (put ?? deletion).key,
      put?.value.toString(),
    ])
    const puts = success.flatMap(({ requestPut }) => requestPut ?? [])
    if (puts.some(({ lease }) => lease !== 0n && !this.leases.has(lease))) {
      throw new MetastoreError('lease-not-found')
    }
    const leaseOf = (name) => puts.find(({ key }) => `${key}` === name)?.lease ?? 0n
    this.write(Object.fromEntries(changes), leaseOf)
    return { header: { revision: this.revision } }
  }

  /** The only other request is for a lease's TTL. */
  async call() {
    return { grantedTtl: 9 }
  }

  async leaseGrant() {
    this.leases.set(++this.lastLease, 0)
    return { id: this.lastLease }
  }

  async leaseKeepAlive({ id }, { signal }) {
    await this.admit(signal)
    if (!this.leases.has(id)) return { ttl: 0 }
    this.leases.set(id, this.leases.get(id) + 1)
    return { ttl: 9 }
  }

  expireLeases() {
    const leased = this.at(this.revision).filter(({ lease }) => lease !== 0n)
    this.write(Object.fromEntries(leased.map(({ key }) => [key, undefined])))
    this.leases.clear()
  }

  watch(listener) {
    const watch = { listener }
    const progress = () => ({ header: { revision: this.revision }, events: [] })
    return {
      create: (range) => {
        if (this.isDown) return
        this.watches.add(Object.assign(watch, { range, next: range.startRevision }))
        listener.send({ ...progress(), created: true })
        this.deliver()
      },
      // Like etcd 3.4, this ignores pending events.
      requestProgress: () => listener.send(progress()),
      drained() {},
      close: () => this.watches.delete(watch),
    }
  }
}

/** Starts a mirror of `a/`. The destination also has a key outside that prefix. */
async function start(prepare = (_source, _destination) => {}, mayOverwrite = false) {
  const [source, destination] = [new ScriptedServer(), new ScriptedServer()]
  const [clock, signal, forceSignal] = [new SettlingClock(), new CancelSource(), new CancelSource()]
  source.write({ 'a/1': 'old' })
  destination.write({ own: 'kept' })
  prepare(source, destination)
  const log = []
  const ended = new Mirror({
    source: source as never,
    destination: destination as never,
    range: { key: Buffer.from('a/'), rangeEnd: Buffer.from('a0') },
    mayOverwrite,
    maxOperations: 128,
    clock,
    signal,
    forceSignal,
    onProgress: (progress) => {
      const text = `${progress.kind}: ${progress.error?.message ?? progress.behind}`
      if (text !== log.at(-1)) log.push(text)
    },
  })
    .run()
    .catch((error) => error)
  onTestFinished(() => forceSignal.abort('test'))
  await clock.advance(0)
  const expectCaughtUp = () => {
    const copied = Object.entries(source.contents).filter(([key]) => key.startsWith('a/'))
    expect(destination.contents).toEqual({ ...Object.fromEntries(copied), own: 'kept' })
    expect(log.at(-1)).toBe('following: 0')
  }
  const copies = () => log.filter((line) => line.startsWith('restarting')).length
  const delay = (ms) => () => new Promise<void>((resolve) => clock.schedule(ms, resolve))
  const stop = () => signal.abort('stop')
  return {
    source,
    destination,
    clock,
    log,
    ended,
    stop,
    forceSignal,
    expectCaughtUp,
    copies,
    delay,
  }
}

describe('the status', () => {
  test('is not zero while the source is cut off, and a reconnect copies nothing again', async () => {
    const { source, destination, clock, log, expectCaughtUp, copies } = await start()
    source.write({ 'a/1': undefined, 'a/2': 'x' })
    await clock.advance(0)
    source.isDown = true
    source.disconnect()
    source.write({ 'a/3': 'x' })
    destination.write({ 'a/foreign': 'x' })
    await clock.advance(20_000)
    expect(log.slice(1).join()).toMatch(/^waiting: [^,]*,waiting: down$/)
    source.isDown = false
    await clock.advance(3000)
    expect([copies(), destination.contents['a/foreign']]).toEqual([0, 'x'])
    destination.write({ 'a/foreign': undefined })
    expectCaughtUp()
  })

  test('is not zero while the source is silent', async () => {
    const { source, clock, log, delay } = await start()
    source.before = delay(60_000)
    await clock.advance(4000)
    expect(log.at(-1)).toBe('waiting: the source is not responding')
  })

  test('reports a disconnect during a slow write, which later writes do not overtake', async () => {
    const { source, destination, clock, log, delay, expectCaughtUp } = await start()
    destination.before = delay(5000)
    source.write({ 'a/2': 'first' })
    await clock.advance(0)
    destination.before = async () => {}
    source.disconnect()
    expect(log.at(-1)).toMatch(/^waiting/)
    source.write({ 'a/2': 'second' })
    await clock.advance(8000)
    expectCaughtUp()
  })

  test('keeps its position if a change arrives during a scan', async () => {
    const { source, clock, delay, expectCaughtUp, copies } = await start()
    source.before = delay(300)
    source.write({ other: 'x' })
    await clock.advance(2900)
    source.write({ 'a/2': 'x' })
    await clock.advance(300)
    source.disconnect()
    await clock.advance(5000)
    expectCaughtUp()
    expect(copies()).toBe(0)
  })

  test('recovers without a copy if a compaction overtakes a check', async () => {
    const { source, clock, expectCaughtUp, copies } = await start()
    source.write({ other: '1' })
    await clock.advance(2100)
    source.write({ other: '2' })
    source.compacted = source.revision
    await clock.advance(5000)
    expectCaughtUp()
    expect(copies()).toBe(0)
  })

  test('stays zero for a quiet prefix, which survives compactions', async () => {
    const { source, clock, log, expectCaughtUp, copies } = await start()
    for (let round = 0; round < 5; round++) {
      source.write({ other: `${round}` })
      await clock.advance(3000)
    }
    expect(log).toEqual(['following: 0'])
    source.compacted = source.revision
    source.disconnect()
    await clock.advance(3000)
    expectCaughtUp()
    expect(copies()).toBe(0)
  })

  test.each([[{ 'a/1': 'new' }], [{ 'a/1': undefined }]])(
    'is not zero while the watch withholds %j, and a stuck watch is replaced',
    async (changes) => {
      const { source, clock, log, expectCaughtUp } = await start()
      source.holdsEvents = true
      source.write(changes)
      await clock.advance(20_000)
      expect(log).toEqual(['following: 0', 'following: 1'])
      source.holdsEvents = false
      await clock.advance(20_000)
      expectCaughtUp()
    },
  )

  test('is not zero before the destination has stored a change', async () => {
    const { source, destination, clock, log, expectCaughtUp } = await start()
    destination.isDown = true
    source.write({ 'a/2': 'x' })
    await clock.advance(10_000)
    expect(log).toEqual(['following: 0', 'waiting: down'])
    destination.isDown = false
    await clock.advance(3000)
    expectCaughtUp()
  })

  test('counts down while a slow destination catches up', async () => {
    const { source, destination, clock, log, expectCaughtUp, delay } = await start()
    destination.before = delay(1000)
    for (let index = 0; index < 60; index++) source.write({ 'a/1': `${index}` })
    await clock.advance(59_000)
    expect(log.slice(1).join('\n')).toMatch(/^(following: [1-9]\d*\n?){20,}$/)
    await clock.advance(3000)
    expectCaughtUp()
  })
})

describe('copies again, within the prefix,', () => {
  const [x, y] = [{ 'a/1': 'x' }, { 'a/1': 'y' }]
  const beat = { 'a/beat': 'same' }
  const many = Object.fromEntries(Array.from({ length: 40 }, (_, at) => [`a/many/${at}`, 'x']))

  test.each([
    ['an earlier revision', [x, y], []],
    ['another value', [x], [y]],
    ['the same last write', [x, beat], [y, beat]],
    ['a lost deletion', [{ 'a/2': 'x' }, { 'a/2': undefined }], [{ 'a/2': 'x' }, x]],
    ['writes where the prefix was quiet', [many, { other: 'x' }], [many, x]],
    ['another key', [{ 'a/2': 'x' }], [{ 'a/3': 'x' }]],
    ['a missing key before many equal writes', [{ 'a/2': 'x' }, many], [{ other: 'x' }, many]],
  ])('after a restore with %s', async (_name, lost, written) => {
    const { source, clock, log, expectCaughtUp, copies } = await start()
    for (const changes of lost) source.write(changes)
    await clock.advance(3000)
    source.disconnect()
    source.history.length = 3
    for (const changes of written) source.write(changes)
    await clock.advance(3000)
    expect(log).toContain('restarting: the source was restored or replaced')
    expect(copies()).toBe(1)
    expectCaughtUp()
  })

  test('after a proxy has moved to another cluster, with --overwrite', async () => {
    const { source, clock, expectCaughtUp } = await start(undefined, true)
    source.clusterId = 2n
    source.history.length = 2
    source.write(x)
    await clock.advance(3000)
    expectCaughtUp()
  })

  test('after missed changes were compacted', async () => {
    const { source, clock, expectCaughtUp, copies } = await start()
    source.disconnect()
    source.write({ 'a/1': undefined, 'a/2': 'x' })
    source.compacted = source.revision
    await clock.advance(3000)
    expect(copies()).toBe(1)
    expectCaughtUp()
  })
})

describe('without --overwrite, a source', () => {
  test.each([
    ['is empty', 1n, 0, [], 'is now empty'],
    ['is empty at a later revision', 1n, 9, [], 'is now empty'],
    ['has only other prefixes', 1n, 0, [{ b: 'x' }, { b: 'y' }], 'is now empty'],
    ['has new keys', 1n, 0, [{ 'a/2': 'x' }, { 'a/1': 'old' }], 'unrelated'],
    ['has reused a key and its revision', 1n, 0, [{ 'a/1': 'x' }], 'unrelated'],
    ['is another, compacted cluster', 2n, 9, [{ 'a/1': 'x' }], 'unrelated'],
  ])('that %s leaves the destination intact', async (_name, clusterId, bump, writes, problem) => {
    const { source, destination, clock, log, ended } = await start()
    Object.assign(source, { clusterId }).restore(1, bump)
    for (const changes of writes) source.write(changes)
    await clock.advance(5000)
    expect(destination.contents).toEqual({ 'a/1': 'old', own: 'kept' })
    expect(log.at(-1)).toMatch(new RegExp(`^incomplete: .*${problem}`))
    expect((await ended).code).toBe('cluster-mismatch')
  })

  test.each([
    ['a changed key', { 'a/1': 'new' }, 3],
    ['a deleted key', { 'a/1': undefined }, 2],
  ])('that is restored under a new ID is recognized by %s', async (_name, changes, revision) => {
    const { source, clock, expectCaughtUp } = await start()
    source.write(changes)
    source.write(Object.fromEntries(Array.from({ length: 200 }, (_, at) => [`a/x${at}`, 'x'])))
    await clock.advance(3000)
    Object.assign(source, { clusterId: 2n }).restore(revision, 9)
    await clock.advance(5000)
    expectCaughtUp()
  })

  test('may delete every key, and can then be replaced', async () => {
    const { source, clock, expectCaughtUp } = await start()
    source.disconnect()
    source.write({ 'a/1': undefined })
    await clock.advance(3000)
    expectCaughtUp()
    source.restore(1)
    source.write({ 'a/2': 'x' })
    await clock.advance(5000)
    expectCaughtUp()
  })
})

describe('a destination', () => {
  describe.each([
    ['is emptied', 2, 0, 0],
    ['is emptied, and reaches the same revision', 2, 0, 2],
    ['is emptied, and passes its revision', 2, 0, 5],
    ['is restored', 3, 0, 0],
    ['is restored with a bump', 3, 9, 0],
  ])('that %s', (_name, revision, bump, ownWrites) => {
    test.each([
      ['stops an idle mirror', false, { other: 'x' }],
      ['stops a busy mirror', false, { 'a/2': 'y' }],
      ['is filled again with --overwrite', true, { 'a/3': 'x' }],
    ])('%s', async (_outcome, mayOverwrite, changes) => {
      const { source, destination, clock, log, expectCaughtUp } = await start(
        undefined,
        mayOverwrite,
      )
      source.write({ 'a/2': 'x' })
      await clock.advance(3000)
      destination.restore(revision, bump)
      for (let count = 0; count < ownWrites; count++) destination.write({ own: 'kept' })
      source.write(changes)
      await clock.advance(5000)
      if (mayOverwrite) expectCaughtUp()
      else expect(log.at(-1)).toMatch(/^incomplete: the destination has lost/)
    })
  })

  test('that needed no writes is checked too', async () => {
    const mirror = await start((_source, destination) => destination.write({ 'a/1': 'old' }), true)
    mirror.destination.restore(2)
    mirror.stop()
    await mirror.clock.advance(1000)
    expect(await mirror.ended).toBe(false)
  })

  test('may have other writers, compactions and outages', async () => {
    const { source, destination, clock, log, expectCaughtUp } = await start()
    for (const value of ['x', undefined, 'y']) {
      source.write({ 'a/1': value })
      await clock.advance(0)
      destination.write({ own: 'kept' })
      destination.compacted = destination.revision
      await clock.advance(3000)
    }
    destination.isDown = true
    await clock.advance(5000)
    expect(log).toEqual(['following: 0', 'waiting: down'])
    destination.isDown = false
    await clock.advance(5000)
    expectCaughtUp()
  })
})

describe('the lease of a copy', () => {
  const startWithLock = () => start((source) => source.write({ 'a/lock': 'x' }, () => 1n))

  test('is renewed until the mirror stops, also while the source is down', async () => {
    const { source, destination, clock, forceSignal } = await startWithLock()
    source.isDown = true
    await clock.advance(9000)
    forceSignal.abort('stop')
    await clock.advance(9000)
    expect([...destination.leases.values()]).toEqual([3])
  })

  test.each([[{ other: 'x' }], [{ 'a/lock2': 'x' }]])(
    'is replaced if it expires before the source writes %j',
    async (changes) => {
      const { source, destination, clock, expectCaughtUp, copies } = await startWithLock()
      destination.expireLeases()
      source.write(changes, () => 1n)
      await clock.advance(9000)
      expectCaughtUp()
      expect(copies()).toBe(1)
    },
  )

  test('makes a stop incomplete if it has expired in an outage', async () => {
    const { destination, clock, ended, stop } = await startWithLock()
    destination.isDown = true
    await clock.advance(10_000)
    destination.expireLeases()
    destination.isDown = false
    stop()
    await clock.advance(1000)
    expect(await ended).toBe(false)
  })
})

describe('a stop', () => {
  test('copies what the watch has not delivered yet', async () => {
    const { source, clock, ended, stop, expectCaughtUp } = await start()
    source.holdsEvents = true
    source.write({ 'a/2': 'x' })
    source.holdsEvents = false
    stop()
    await clock.advance(1000)
    expect([await ended, clock.timerCount, source.watches.size]).toEqual([true, 0, 0])
    expectCaughtUp()
  })

  test.each(['source', 'destination'])('gives up if the %s stays down', async (side) => {
    const mirror = await start()
    mirror[side].isDown = true
    mirror.source.write({ 'a/2': 'x' })
    mirror.stop()
    await mirror.clock.advance(8000)
    expect(await mirror.ended).toBe(false)
    expect(mirror.log.at(-1)).toBe('incomplete: stopped before catching up: down')
  })

  test('is complete although later writes keep the destination busy', async () => {
    const { source, destination, clock, log, ended, stop, delay } = await start()
    destination.before = delay(300)
    for (let write = 0; write < 120; write++) {
      source.write({ 'a/1': `${write}` })
      if (write === 3) stop()
      await clock.advance(100)
    }
    expect([await ended, log.at(-1)]).toEqual([true, 'following: 0'])
  })

  test('has more time for more keys', async () => {
    const { source, clock, log, stop } = await start((server) => {
      const range = server.range.bind(server)
      server.range = async (request, options) => ({
        ...(await range(request, options)),
        ...(request.countOnly && { count: 50_000 }),
      })
    })
    source.isDown = true
    stop()
    await clock.advance(9999)
    expect(log.at(-1)).toBe('waiting: down')
    await clock.advance(1)
    expect(log.at(-1)).toMatch(/^incomplete/)
  })

  test('can be forced', async () => {
    const { source, clock, log, ended, stop, forceSignal } = await start()
    source.isDown = true
    stop()
    await clock.advance(1000)
    forceSignal.abort('again')
    expect([await ended, log.at(-1)]).toEqual([false, expect.stringMatching(/^incomplete/)])
  })

  test('neither continues nor starts a full copy, which deletes keys', async () => {
    const copying = await start((_source, destination) => {
      destination.txn = (_request, { signal }) =>
        destination.admit({
          aborted: true,
          reason: signal.reason ?? new MetastoreError('no-leader'),
        })
    })
    copying.stop()
    expect(await copying.ended).toBe(false)

    const { source, destination, clock, log, ended, stop } = await start()
    source.history.length = 2
    stop()
    await clock.advance(1000)
    expect([await ended, destination.contents['a/1']]).toEqual([false, 'old'])
    expect(log).toEqual(['following: 0', 'incomplete: the source was restored or replaced'])
  })
})

describe('a large revision', () => {
  const keys = (prefix, count, bytes) =>
    Object.fromEntries(Array.from({ length: count }, (_, at) => [prefix + at, 'v'.repeat(bytes)]))

  test.each([
    ['stays whole if it fits', {}, keys('a/', 2, 600_000), 1],
    ['is split by size', { maxBytes: 1000 }, keys('a/', 8, 500), 4],
    ['is split by count', {}, keys('a/', 256, 1), 2],
    ['is split by a lower count than configured', { maxOperations: 10 }, keys('a/', 40, 1), 4],
  ])('%s', async (_name, limits, changes, transactions) => {
    const { source, destination, clock, expectCaughtUp } = await start()
    const before = Object.assign(destination, limits).revision
    source.write(changes)
    await clock.advance(3000)
    expectCaughtUp()
    expect(destination.revision - before).toBe(transactions)
  })

  test('that the mirror has merged is split between source transactions', async () => {
    const { source, destination, clock } = await start()
    destination.maxBytes = 300
    source.write(keys('a/x', 1, 100))
    source.write(keys('a/y', 3, 100))
    await clock.advance(0)
    expect(destination.history.slice(-2).map((events) => events.length)).toEqual([1, 3])
  })
})
