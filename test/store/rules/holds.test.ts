import { describe, expect, test } from 'vitest'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { pause } from '../../../src/base/time/clock.js'
import { Holds, holdMsFor } from '../../../src/store/rules/holds.js'
import { WaitingRoom } from '../../../src/store/rules/waiting-room.js'
import { Command, PutRequest } from '../../../src/wire/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { bytes, putOp, rejection } from '../../support/requests.js'
import { idOf, type Store } from '../store-cluster.js'
import { put, schemaOf, setSchema, startWithRules } from './rules-cluster.js'

type Started = Awaited<ReturnType<typeof startWithRules>>

const integers = { additionalProperties: { type: 'integer' } }

/** Three members with `keys` settings. `setter` is a follower, whose checks take `checkMs`. */
async function startBusy(keys: number, checkMs: number) {
  const started = await startWithRules(3)
  const { cluster, leader, wait, checkerOf } = started
  for (let first = 0; first < keys; first += 100) {
    const success = Array.from({ length: 100 }, (_, at) => putOp(`org/shop/k${first + at}`, '0'))
    await wait(leader.txn({ success }))
  }
  const setter = await cluster.follower()
  checkerOf(setter).before = () => pause(cluster.clock, checkMs, undefined)
  return { ...started, setter, others: cluster.all().filter((store) => store !== setter) }
}

/** Puts through the stores in turn, without waiting for responses. `stop` returns the longest latency. */
function keepWriting({ cluster: { clock } }: Started, stores: readonly Store[], perSecond: number) {
  const latencies: Promise<number>[] = []
  const next = (): void => {
    const [count, startMs] = [latencies.length, clock.nowMs()]
    const done = put(
      stores[count % stores.length] as Store,
      `org/shop/k${count % 100}`,
      `${count + 1}`,
    )
    latencies.push(done.then(() => clock.nowMs() - startMs))
    timer = clock.schedule(1000 / perSecond, next)
  }
  let timer = clock.schedule(0, next)
  return {
    async stop(): Promise<number> {
      timer.cancel()
      return Math.max(...(await Promise.all(latencies)))
    },
  }
}

/** Makes the first attempt lose its race. `then` runs during the second check, while writes are held. */
function loseOnce(
  { setter, leader, checkerOf }: Started & { readonly setter: Store },
  then: () => unknown,
): void {
  const checker = checkerOf(setter)
  checker.before = () => {
    checker.before = () => {
      checker.before = undefined
      return then()
    }
    return put(leader, 'org/shop/k0', '1')
  }
}

describe('a schema for a busy prefix', () => {
  test.each([
    { keys: 2000, perSecond: 100, checkMs: 100, isReplaced: false },
    { keys: 100, perSecond: 1000, checkMs: 100, isReplaced: false },
    { keys: 100, perSecond: 100, checkMs: 1200, isReplaced: false },
    { keys: 100, perSecond: 100, checkMs: 100, isReplaced: true },
    { keys: 100, perSecond: 1000, checkMs: 100, isReplaced: true },
  ])('is set, and writes wait only for its check: %o', async (load) => {
    await using started = await startBusy(load.keys, load.checkMs)
    const { cluster, setter, others, wait, checkerOf } = started
    if (load.isReplaced) await wait(setSchema(setter, 'org/shop/', { type: 'object' }))
    // Writes in a lane overlap the start of the hold.
    const slow = () => pause(cluster.clock, 1, undefined)
    if (load.isReplaced) for (const store of others) checkerOf(store).before = slow
    const writers = keepWriting(started, others, load.perSecond)
    await wait(setSchema(setter, 'org/shop/', integers))
    expect(await wait(writers.stop())).toBeLessThan(load.checkMs + 200)
    expect(checkerOf(setter).checks).toBe(load.isReplaced ? 3 : 2)
    for (const store of cluster.all())
      expect(await rejection(wait(put(store, 'org/shop/k0', 'text')))).toBe('schema-violation')
  })

  test('is set under an outer schema', async () => {
    await using started = await startBusy(100, 100)
    const { cluster, setter, others, wait, checkerOf } = started
    await wait(setSchema(setter, 'org/', { type: 'object' }))
    for (const store of others) checkerOf(store).before = () => pause(cluster.clock, 5, undefined)
    const writers = keepWriting(started, others, 100)
    await wait(setSchema(setter, 'org/shop/', integers))
    expect(await wait(writers.stop())).toBeLessThan(1000)
    expect(await rejection(wait(put(setter, 'org/shop/k0', 'text')))).toBe('schema-violation')
  })

  test('checks the writes that waited for it, and holds back no others', async () => {
    await using started = await startBusy(100, 0)
    const { cluster, leader, setter, wait } = started
    const { id: lease } = await wait(leader.leaseGrant({ ttl: 60 }))
    const held: Promise<unknown>[] = []
    let othersMs: number | undefined
    loseOnce(started, async () => {
      const startMs = cluster.clock.nowMs()
      held.push(...cluster.all().map((store) => rejection(put(store, 'org/shop/k1', 'text'))))
      await put(leader, 'org/shops', 'text')
      await leader.put({ key: bytes('org/shop/lock'), lease })
      await leader.deleteRange({ key: bytes('org/shop/lock') })
      othersMs = cluster.clock.nowMs() - startMs
    })
    await wait(setSchema(setter, 'org/shop/', integers))
    expect(await wait(Promise.all(held))).toEqual(Array(3).fill('schema-violation'))
    expect(othersMs).toBeLessThan(100)
  })

  test('holds back a write that was already being checked', async () => {
    await using started = await startBusy(100, 0)
    const { cluster, leader, setter, others, wait, checkerOf } = started
    await wait(setSchema(setter, 'org/shop/', { type: 'object' }))
    const writer = others.find((store) => store !== leader) as Store
    const verdict = Promise.withResolvers<void>()
    checkerOf(writer).before = () => verdict.promise
    const written = rejection(put(writer, 'org/shop/k1', 'text'))
    await wait(pause(cluster.clock, 10, undefined))
    loseOnce(started, () => {
      verdict.resolve()
      return pause(cluster.clock, 100, undefined)
    })
    await wait(setSchema(setter, 'org/shop/', integers))
    expect(await wait(written)).toBe('schema-violation')
  })

  test('does not delay a sibling under an outer schema', async () => {
    await using started = await startBusy(100, 0)
    const { cluster, leader, setter, others, wait, checkerOf } = started
    await wait(setSchema(setter, 'org/', { type: 'object' }))
    const writer = others.find((store) => store !== leader) as Store
    const verdict = Promise.withResolvers<void>()
    checkerOf(writer).before = () => verdict.promise
    const written = put(writer, 'org/shop/k1', '1')
    await wait(pause(cluster.clock, 10, undefined))
    let siblingMs: number | undefined
    loseOnce(started, async () => {
      verdict.resolve()
      const startMs = cluster.clock.nowMs()
      await put(writer, 'org/blog/k', '1')
      siblingMs = cluster.clock.nowMs() - startMs
    })
    await wait(setSchema(setter, 'org/shop/', integers))
    await wait(written)
    expect(siblingMs).toBeLessThan(100)
  })

  test.each(['is cut off', 'is canceled'])('frees the prefix if its request %s', async (fault) => {
    await using started = await startBusy(100, 0)
    const { cluster, leader, setter, wait } = started
    const source = new CancelSource()
    const latency = Promise.withResolvers<number>()
    loseOnce(started, async () => {
      if (fault === 'is cut off') cluster.network.isolate(idOf(setter))
      else source.abort(undefined)
      const startMs = cluster.clock.nowMs()
      await put(leader, 'org/shop/k1', 'text')
      latency.resolve(cluster.clock.nowMs() - startMs)
    })
    const request = { prefix: bytes('org/shop/'), setSchema: schemaOf(integers) }
    const failed = rejection(setter.rules.change(request, { signal: source }))
    expect(await wait(latency.promise)).toBeGreaterThan(400)
    expect(await latency.promise).toBeLessThan(600)
    await wait(failed)
    expect((await wait(leader.rules.list({}))).rules).toEqual([])
  })
})

describe('a hold', () => {
  const command = Command.create({ put: PutRequest.create({ key: bytes('a/b') }) })
  const conflict = { prefix: 'a/', isConflict: true, holdMs: 1000 }

  function start() {
    const clock = new FakeClock()
    const holds = new Holds(clock, new WaitingRoom(2 ** 30))
    holds.record(conflict)
    const wait = () => holds.wait({ ...command }, { sizeBytes: 1 }).then(() => clock.nowMs())
    return { clock, holds, wait }
  }

  test('lasts 3 s at most, however often it is renewed', async () => {
    const { clock, holds, wait } = start()
    for (let atMs = 900; atMs < 5000; atMs += 900)
      clock.schedule(atMs, () => holds.record(conflict))
    const endMs = wait()
    await clock.advance(10_000)
    expect(await endMs).toBe(3000)
  })

  test('ends when its queue is full', async () => {
    const { holds, wait } = start()
    const waiting = Array.from({ length: 1000 }, wait)
    expect(holds.covers(command)).toBe(true)
    expect(new Set(await Promise.all([...waiting, wait()]))).toEqual(new Set([0]))
    expect(holds.covers(command)).toBe(false)
  })

  test('delays a write only once', async () => {
    const { clock, holds } = start()
    const twice = holds.wait(command, { sizeBytes: 1 }).then(async () => {
      holds.record(conflict)
      await holds.wait(command, { sizeBytes: 1 })
      return clock.nowMs()
    })
    await clock.advance(10_000)
    expect(await twice).toBe(1000)
  })

  test('gives up the place of a canceled write', async () => {
    const { holds, wait } = start()
    const signal = new CancelSource()
    const canceled = Array.from({ length: 1000 }, () =>
      holds.wait({ ...command }, { sizeBytes: 1, signal }).catch(() => 'canceled'),
    )
    signal.abort(undefined)
    expect(new Set(await Promise.all(canceled))).toEqual(new Set(['canceled']))
    void wait()
    expect(holds.covers(command)).toBe(true)
  })

  test('ends when the member stops', async () => {
    const { holds, wait } = start()
    const endMs = wait()
    holds.close()
    holds.record(conflict)
    expect(await endMs).toBe(0)
    expect(holds.covers(command)).toBe(false)
  })

  test('is not requested for a check that would outlast it', () => {
    expect([0, 99.5, 2000, 3001].map(holdMsFor)).toEqual([500, 700, 3000, 0])
  })
})
