import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { ProcessRef } from '../../../src/base/time/process-ref.js'
import { textClient } from '../../../src/client/index.js'
import { EventType } from '../../../src/wire/index.js'
import { FakeClock, settled } from '../../support/fake-clock.js'

const version = (key, value, modRevision) => ({
  key: Buffer.from(key),
  value: Buffer.from(value),
  modRevision,
  encoded: Buffer.from(value),
})
const put = (...args) => ({ sizeBytes: 1, type: EventType.PUT, kv: version(...args) })

/** A member whose data, watch responses and failures are set by the test. */
class ScriptedStore {
  clock = new FakeClock()
  client = textClient({ calls: this, clock: this.clock, processRef: new ProcessRef() })
  kvs = [version('a', '1', 2), version('b', '1', 3)]
  revision = 3
  /** The revision that the watch has reached, if it lags. */
  watchRevision
  beforeRead = async (_request) => {}
  listener
  watches = 0
  openWatches = 0

  async range(request) {
    await this.beforeRead(request)
    const rest = request.countOnly
      ? []
      : this.kvs.filter(({ key }) => key.compare(request.key) >= 0)
    const header = { revision: this.revision }
    const kvs = rest.filter(({ modRevision }) => modRevision >= (request.minModRevision ?? 0))
    return { header, kvs: kvs.slice(0, 2), more: kvs.length > 2, count: rest.length }
  }

  watch(listener) {
    this.listener = listener
    this.watches++
    this.openWatches++
    return {
      create: () => this.send({ created: true }),
      requestProgress: () => this.send({}),
      drained: vi.fn(),
      close: () => this.openWatches--,
    }
  }

  send(response) {
    const header = { revision: this.watchRevision ?? this.revision }
    return this.listener.send({ header, events: [], ...response })
  }

  /** Opens a map and records its events. */
  async open(client = this.client) {
    const log = []
    const map = await client.live('', { onError: (error) => log.push(error.message) })
    onTestFinished(() => map.close())
    map.on('sync', (inSync) => log.push(inSync))
    map.on('change', (changes) => log.push(changes.map(({ key, value }) => `${key}=${value}`)))
    return { map, log }
  }
}

describe('a live map', () => {
  test.each([
    ['a disconnect', (store) => store.listener.interrupted()],
    ['a resumed watch', (store) => store.send({ created: true })],
    ['a compaction', (store) => store.send({ canceled: true, compactRevision: 9 })],
    ['a server shutdown', (store) => store.listener.ended(new MetastoreError('server-stopped'))],
  ])('reports what a reload finds after %s, even under a reused revision', async (_name, fail) => {
    const store = new ScriptedStore()
    store.kvs.push(version('c', '1', 3))
    const { map, log } = await store.open()
    store.kvs = [version('a', 'restored', 2), version('c', '1', 3), version('d', '1', 8)]
    store.revision = 9
    fail(store)
    await settled()
    expect([map.inSync, map.get('b')]).toEqual([false, '1'])
    await store.clock.advance(50)
    expect(log).toEqual([false, ['a=restored', 'd=1', 'b=undefined'], true])
    expect([map.revision, store.openWatches]).toEqual([9, 1])
  })

  test('follows a rewind that happened behind an unbroken stream', async () => {
    const store = new ScriptedStore()
    const { map, log } = await store.open()
    store.kvs.pop()
    store.revision = 2
    await store.clock.advance(2100)
    store.send({ events: [put('c', '1', 3)] })
    await settled()
    expect(log).toEqual([false, ['b=undefined'], true, ['c=1']])
    expect(map.revision).toBe(3)
  })

  test('discards a load that was interrupted between two pages', async () => {
    const store = new ScriptedStore()
    store.kvs.push(version('c', '1', 3))
    store.beforeRead = async ({ revision }) => {
      if (!revision || store.watches > 1) return
      store.kvs = ['a', 'b', 'c'].map((key) => version(key, 'restored', 3))
      store.listener.interrupted()
    }
    const opening = store.open()
    await settled()
    await store.clock.advance(50)
    expect([...(await opening).map.values()]).toEqual(['restored', 'restored', 'restored'])
  })

  test('skips events that the load contained, and applies the rest by revision', async () => {
    const store = new ScriptedStore()
    store.watchRevision = 1
    const { log } = await store.open()
    store.send({ events: [put('a', 'old', 2), put('a', '2', 4)], fragment: true })
    await settled()
    expect(log).toEqual([])
    store.send({ events: [put('b', '2', 4), put('a', '3', 5)] })
    await settled()
    expect(log).toEqual([['a=2', 'b=2'], ['a=3']])
  })

  test('never applies the fragments that came before a disconnect', async () => {
    const store = new ScriptedStore()
    const { log } = await store.open()
    store.send({ events: [put('a', '2', 4)], fragment: true })
    store.listener.interrupted()
    await settled()
    await store.clock.advance(50)
    store.send({ events: [put('b', '2', 4)] })
    await settled()
    expect(log).toEqual([false, true, ['b=2']])
  })

  test('stays in sync without reloading while other keys change', async () => {
    const store = new ScriptedStore()
    const { log } = await store.open()
    store.revision = 100
    await store.clock.advance(20_000)
    expect([log, store.watches]).toEqual([[], 1])
  })

  test('stays in sync without progress notifications, until it misses a deletion', async () => {
    const store = new ScriptedStore()
    const { log } = await store.open()
    store.watchRevision = 3
    store.revision = 100
    await store.clock.advance(20_000)
    expect([log, store.watches]).toEqual([[], 1])
    store.kvs.pop()
    store.revision = 101
    await store.clock.advance(4100)
    expect(log).toEqual([false, ['b=undefined'], true])
  })

  test('reloads if its watch lags', async () => {
    const store = new ScriptedStore()
    const { log } = await store.open()
    store.watchRevision = 3
    store.revision = 4
    store.kvs[0] = version('a', '2', 4)
    await store.clock.advance(4100)
    expect(log).toEqual([false, ['a=2'], true])
  })

  test('is out of sync while no quorum confirms the revision', async () => {
    const store = new ScriptedStore()
    const { log } = await store.open()
    let heal = () => {}
    store.beforeRead = () => new Promise((resolve) => (heal = resolve))
    await store.clock.advance(4000)
    expect(log).toEqual([false])
    heal()
    await settled()
    expect(log).toEqual([false, true])
  })

  test('reports a rejected reload once, and keeps trying', async () => {
    const store = new ScriptedStore()
    const { log } = await store.open()
    store.beforeRead = () => Promise.reject(new MetastoreError('permission-denied'))
    await store.clock.advance(60_000)
    store.beforeRead = async () => {}
    await store.clock.advance(2000)
    expect(log).toEqual([false, 'etcdserver: permission denied', true])
    expect(store.watches).toBeLessThan(70)
  })

  test('survives listeners that throw or reject', async () => {
    const store = new ScriptedStore()
    const { map, log } = await store.open()
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
    onTestFinished(() => warn.mockRestore())
    const fail = (message) => () => {
      throw new Error(message)
    }
    const throwing = fail('thrown')
    map.on('change', throwing).on('change', async () => fail('rejected')())
    map.on('error', fail('again'))
    store.send({ events: [put('a', '2', 4)] })
    await settled()
    map.off('change', throwing)
    store.send({ events: [put('a', '3', 5)] })
    await settled()
    expect(log).toEqual([['a=2'], 'thrown', 'rejected', ['a=3'], 'rejected'])
    expect(warn).toHaveBeenCalledWith('again', 'MetastoreWarning')
  })

  test('keeps the last good value across a reload, and reports the bad one once', async () => {
    const store = new ScriptedStore()
    const { map, log } = await store.open(store.client.json())
    store.revision = 4
    store.kvs[0] = version('a', '{', 4)
    store.send({ events: [put('a', '{', 4)] })
    await settled()
    store.listener.interrupted()
    await settled()
    await store.clock.advance(50)
    expect(log).toEqual([expect.stringMatching(/^"a": the value is not valid JSON/), false, true])
    expect([map.get('a'), ...map.errors.keys()]).toEqual([1, 'a'])
    store.send({ events: [put('a', '2', 5)] })
    await settled()
    expect([map.get('a'), map.errors.size]).toEqual([2, 0])
  })

  test('reports and omits a key that is not UTF-8', async () => {
    const store = new ScriptedStore()
    store.kvs = [version('\ufffd', 'text', 2), version([0xff], 'binary', 3)]
    const { map, log } = await store.open()
    expect([...map]).toEqual([['\ufffd', 'text']])
    expect(log).toEqual(['"\ufffd": the key is not valid UTF-8'])
  })

  test('leaves no watch or timer behind', async () => {
    const store = new ScriptedStore()
    const { map } = await store.open()
    await map.close()
    await settled()
    expect([store.openWatches, store.clock.timerCount]).toEqual([0, 0])
  })
})
