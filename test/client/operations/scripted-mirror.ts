import { expect, onTestFinished } from 'vitest'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { Mirror } from '../../../src/client/operations/mirror.js'
import { MaintenanceService } from '../../../src/wire/generated/services.js'
import { CompareResult, EventType } from '../../../src/wire/index.js'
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
  term = 2
  /** The Raft index minus the revision. */
  surplus = 5
  deniesStatus = false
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
    this.surplus = 5 - this.revision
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

  holds({ result, modRevision, ...range }) {
    const kvs = this.at(this.revision).filter(({ key }) => contains(range, key))
    if (result === CompareResult.LESS) return kvs.every((kv) => kv.modRevision < modRevision)
    return (kvs[0]?.modRevision ?? 0) === modRevision
  }

  async txn({ compare = [], success }, options) {
    await this.admit(options.signal)
    const keys = this.at(this.revision)
    if (success[0].requestRange) {
      const kvsIn = (range) => keys.filter(({ key }) => contains(range, key))
      return {
        responses: success.map((each) => ({ responseRange: { kvs: kvsIn(each.requestRange) } })),
      }
    }
    const bytes = success.reduce((sum, { requestPut }) => sum + (requestPut?.value.length ?? 0), 0)
    if (bytes > this.maxBytes) throw new MetastoreError('request-too-large')
    if (Math.max(compare.length, success.length) > this.maxOperations)
      throw new MetastoreError('too-many-operations')
    if (!compare.every((each) => this.holds(each))) return { succeeded: false }
    const changes = success.flatMap(({ requestPut: put, requestDeleteRange: deletion }) =>
      put
        ? [[put.key, `${put.value}`]]
        : keys.filter(({ key }) => contains(deletion, key)).map(({ key }) => [key, undefined]),
    )
    const puts = success.flatMap(({ requestPut }) => requestPut ?? [])
    if (puts.some(({ lease }) => lease !== 0n && !this.leases.has(lease))) {
      throw new MetastoreError('lease-not-found')
    }
    const leaseOf = (name) => puts.find(({ key }) => `${key}` === name)?.lease ?? 0n
    if (changes.length > 0) this.write(Object.fromEntries(changes), leaseOf)
    return { succeeded: true, header: { revision: this.revision } }
  }

  /** The only other requests are for the status and a lease's TTL. */
  async call(method) {
    if (method !== MaintenanceService.status) return { grantedTtl: 9 }
    if (this.deniesStatus) throw new MetastoreError('permission-denied')
    const { revision } = this
    return { header: { revision }, raftTerm: this.term, raftIndex: revision + this.surplus }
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
export async function start(
  prepare = (_source, _destination) => {},
  mayOverwrite = false,
  mayOverwriteOnce = false,
) {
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
    mayOverwriteOnce,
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
