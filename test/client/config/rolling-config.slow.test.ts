import * as v from 'valibot'
import { describe, expect, test } from 'vitest'
import { asProgram } from '../../../src/base/caller.js'
import { prefixRange } from '../../../src/base/encoding/bytes.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { followInstances } from '../../../src/client/rollout/follow-instances.js'
import { rejectionsOf } from '../../../src/client/rollout/state/rejections.js'
import { onlyReads } from '../../../src/wire/index.js'
import { Connection } from '../../sim/rollout/connection.js'
import { SimulatedProcess } from '../../sim/world/process.js'
import { type FleetOptions, report, Services } from './rolling-fleet.js'

const bad = 'hunter2'
const never = () => new Promise(() => {})
const good = [10, 10, 10, 10]

function fail(): never {
  throw new Error(`no pool of ${bad}`)
}

/** Reacts like this to the bad value only. */
const ifBad = (react: () => unknown) => (pool: unknown) => (pool === bad ? react() : undefined)
const readyUnless = (react: () => unknown): FleetOptions => ({
  rolling: { ready: ({ pool }) => ifBad(react)(pool) },
})

async function storedText({ clock, server }: Services): Promise<string> {
  const { kvs } = await clock.complete(server.store.range(prefixRange(report), asProgram))
  return kvs.map(({ key, value }) => `${key} ${value}`).join('\n')
}

describe('a good change', () => {
  test.for([
    [true, 3000],
    [{ minReadyMs: 5000 }, 8000],
    [{ ready: async () => {} }, 250],
    [{ ready: async () => true, minReadyMs: 5000 }, 5250],
  ] as const)('with %j reaches one of four every %i ms', async ([rolling, turnMs]) => {
    const times: number[] = []
    const fleet = await Services.start({ rolling, listen: () => times.push(fleet.clock.nowMs()) })
    const revision = await fleet.put('pool', 20)
    await fleet.next(20)
    expect(fleet.all.filter(({ config }) => config.revision >= revision)).toHaveLength(1)
    expect(await fleet.wait()).toMatchObject({ exitCode: 0 })
    for (const at of [1, 2, 3]) {
      expect(times[at] - times[at - 1]).toBeGreaterThanOrEqual(turnMs)
      expect(times[at] - times[at - 1]).toBeLessThan(turnMs + 500)
    }
    for (const { seen, errors, cacheText } of fleet.all) {
      expect([seen, errors]).toEqual([[10, 20], []])
      expect(cacheText).toContain('"20"')
    }
  })

  test('waits for the listeners before it asks ready', async () => {
    const finishes = []
    const listen = () => new Promise((resolve) => finishes.push(resolve))
    const fleet = await Services.start({ listen, rolling: { ready: () => true } })
    await fleet.change(20)
    await fleet.clock.advance(20_000)
    expect(finishes).toHaveLength(1)
    finishes[0]()
    await fleet.clock.until(() => finishes.length === 2, 1000)
  })

  test('survives one failed check', async () => {
    let failures = 0
    const fleet = await Services.start({ rolling: { ready: () => failures-- <= 0 } })
    await fleet.change(20)
    await fleet.clock.advance(10_000)
    failures = 1
    await fleet.clock.advance(60_000)
    expect(fleet.all.map(({ seen }) => seen)).toEqual(good.map(() => [10, 20]))
  })

  test('waits while ready fails with the last good object too', async () => {
    let isUp = true
    const fleet = await Services.start({ rolling: { ready: () => isUp } })
    isUp = false
    await fleet.put('pool', 20)
    await fleet.clock.advance(120_000)
    expect(fleet.saw(20).length).toBeLessThan(2)
    isUp = true
    expect(await fleet.wait()).toMatchObject({ exitCode: 0 })
  })

  test('is not judged after its first minute', async () => {
    let isUp = true
    const fleet = await Services.start({ rolling: { ready: () => isUp } })
    await fleet.change(20)
    await fleet.clock.advance(70_000)
    isUp = false
    await fleet.clock.advance(60_000)
    await fleet.all[0].restart(1)
    expect(fleet.pools).toEqual([20, 20, 20, 20])
  })

  test.for([0, 2000, 4000])(
    'survives two instances that close %i ms into their turns',
    async (ms) => {
      const fleet = await Services.start({ rolling: { ready: () => true, minReadyMs: 3000 } })
      await fleet.put('pool', 20)
      for (const _ of [1, 2]) {
        const service = await fleet.next(20)
        await fleet.clock.advance(ms)
        await service.close()
        service.exit(0)
        expect(service.config.value.pool).toBe(20)
        expect(service.volume.note).toBeUndefined()
        fleet.all.splice(fleet.all.indexOf(service), 1)
      }
      await fleet.clock.advance(40_000)
      expect(await fleet.wait()).toMatchObject({ exitCode: 0 })
    },
  )

  test('skips an instance that closes while it waits for its turn', async () => {
    const fleet = await Services.start()
    const first = await fleet.change(20)
    const waiting = fleet.all.find((each) => each !== first)
    await waiting.close()
    expect((await fleet.wait({ expected: 3 })).exitCode).toBe(0)
    expect(waiting.seen).toEqual([10])
  })
})

describe.for<[string, FleetOptions, string]>([
  ['a listener throws', { listen: ifBad(fail) }, 'a change listener failed'],
  ['a listener rejects', { listen: ifBad(async () => fail()) }, 'a change listener failed'],
  ['a listener hangs', { listen: ifBad(never) }, 'did not finish within 30 s'],
  ['ready returns false', readyUnless(() => false), ''],
  ['ready throws', readyUnless(fail), ''],
  ['ready hangs', readyUnless(never), ''],
])('if %s', ([, options, reason]) => {
  test('one instance tries the change and returns, and nobody else gets it', async () => {
    const fleet = await Services.start(options)
    const revision = await fleet.put('pool', bad)
    const first = await fleet.next(bad)
    const { exitCode, text } = await fleet.wait()
    expect([exitCode, text]).toEqual([1, expect.stringContaining(`metastore undo ${revision}`)])
    expect(text).toContain(reason)
    await fleet.clock.advance(1000)
    expect(first.seen).toEqual([10, bad, 10])
    expect(first.config.revision).toBeLessThan(revision)

    await first.restart()
    await fleet.add()
    await fleet.clock.advance(70_000)
    expect([fleet.saw(bad), fleet.pools]).toEqual([[first], [...good, 10]])
    for (const { config, cacheText } of fleet.all) {
      expect(config.error).toMatchObject({ code: 'value-unreadable', key: 'app/', revision })
      expect(config.error.message + cacheText).not.toContain(bad)
    }
    expect(await storedText(fleet)).not.toContain(bad)

    await fleet.put('pool', 20)
    expect(await fleet.wait()).toMatchObject({ exitCode: 0 })
    expect(fleet.all.map(({ config }) => config.error)).toEqual(Array(5).fill(undefined))
  })
})

describe('a rejection', () => {
  test('gives the exception of ready and the reason to onError, once', async () => {
    const fleet = await Services.start(readyUnless(fail))
    const first = await fleet.change(bad)
    await fleet.clock.advance(120_000)
    const rejected = expect.stringMatching(/revision \d+ is rejected: /)
    for (const each of fleet.all)
      expect(each.errors).toEqual(each === first ? [`no pool of ${bad}`, rejected] : [rejected])
  })

  test('follows a ready that fails later in the minute, and empties the caches of it', async () => {
    let isSick = false
    const fleet = await Services.start(readyUnless(() => !isSick))
    await fleet.change(bad)
    await fleet.clock.advance(30_000)
    expect(fleet.saw(bad)).toHaveLength(4)
    isSick = true
    await fleet.clock.advance(30_000)
    expect(fleet.pools).toEqual(good)
    for (const { cacheText } of fleet.all) expect(cacheText).not.toContain(bad)
    expect((await fleet.wait()).exitCode).toBe(1)
  })

  test('is lifted by --retry', async () => {
    let isBroken = true
    const fleet = await Services.start({ listen: ifBad(() => isBroken && fail()) })
    await fleet.change(bad)
    await fleet.clock.advance(1000)
    expect((await fleet.wait()).text).toContain('--retry')
    isBroken = false
    expect((await fleet.wait({ withRetry: true })).exitCode).toBe(0)
    for (const { config } of fleet.all)
      expect([config.value.pool, config.error]).toEqual([bad, undefined])
  })

  test('is undone by --undo-on-reject', async () => {
    const fleet = await Services.start({ listen: ifBad(fail) })
    const revision = await fleet.put('pool', bad)
    expect((await fleet.wait({ undoOnReject: true })).text).toMatch(`ndid revision ${revision}`)
    expect(await fleet.wait()).toMatchObject({ exitCode: 0 })
    expect(fleet.all.map(({ config }) => config.error)).toEqual(good.map(() => undefined))
  })

  test('is in the survey that the web UI shows', async () => {
    const fleet = await Services.start({ listen: ifBad(fail) })
    await fleet.change(bad)
    await fleet.clock.advance(5000)
    const clock = new SimulatedProcess(fleet.clock, 0)
    const store = new Connection(fleet.server, clock, 'root')
    const surveys = []
    const onSurvey = (survey) => surveys.push(survey) > 0
    const { signal } = new AbortController()
    await fleet.clock.complete(followInstances({ store, clock, prefix: report, signal, onSurvey }))
    const states = surveys[0].instances.map(({ state }) => state)
    expect(states.sort()).toEqual(['behind', 'behind', 'behind', 'rejecting'])
    expect(rejectionsOf(surveys[0])).toMatchObject([{ prefixes: ['app/'] }])
  })

  test('by the schema takes no turn, and a new instance without a cache still starts', async () => {
    const schema = v.object({ pool: v.number() })
    const fleet = await Services.start({ schema, isCached: false })
    await fleet.put('pool', bad)
    expect((await fleet.wait()).text).toContain('does not match the schema')
    expect((await fleet.add()).config.error.key).toBe('app/pool')
    await fleet.clock.advance(10_000)
    expect(fleet.all.flatMap(({ seen }) => seen)).toEqual([...good, 10])
  })

  test('leaves the last good object if the listener fails with that too', async () => {
    let isBroken = true
    const fleet = await Services.start({ listen: () => isBroken && fail() })
    const first = await fleet.change(bad)
    await fleet.clock.advance(60_000)
    expect([first.seen, fleet.pools]).toEqual([[10, bad, 10], good])
    isBroken = false
    await fleet.put('pool', 20)
    expect(await fleet.wait()).toMatchObject({ exitCode: 0 })
  })
})

test('with expand, a rotated secret takes turns, and a return restores the old one', async () => {
  const fleet = await Services.start({
    expand: true,
    listen: (url) => url === `db:${bad}` && fail(),
  })
  await fleet.put('secret', 'first')
  await fleet.put('pool', `db:$\{SECRET}`)
  expect(await fleet.wait()).toMatchObject({ exitCode: 0 })
  await fleet.put('secret', bad)
  const { exitCode, text } = await fleet.wait()
  await fleet.add()
  expect([exitCode, fleet.saw(`db:${bad}`).length]).toEqual([1, 1])
  expect(fleet.pools).toEqual(Array(5).fill('db:first'))
  expect(text + (await storedText(fleet))).not.toContain(bad)
})

describe('a crash', () => {
  test.for([0, 4000])('after %i ms rejects the change once the process is back', async (ms) => {
    const fleet = await Services.start()
    const first = await fleet.change(bad)
    await fleet.clock.advance(ms)
    await first.restart(1)
    expect(first.seen).toEqual([10, bad, 10])
    expect([first.cacheText.includes(bad), first.volume.note]).toEqual([false, undefined])
    expect((await fleet.wait()).text).toContain('the process crashed')
    await fleet.clock.advance(30_000)
    expect(fleet.saw(bad)).toHaveLength(ms === 0 ? 1 : 2)
  })

  test.for([0, 1, 2, 3])('of instance %i counts after all have the change', async (at) => {
    const fleet = await Services.start()
    await fleet.change(bad)
    await fleet.clock.advance(30_000)
    expect((await fleet.all[at].restart(1)).seen).toEqual([10, bad, 10])
    expect((await fleet.add()).seen).toEqual([10])
  })

  test.for([
    ['SIGKILL', true, undefined],
    ['an exit without a cache file', false, 1],
  ] as const)('by %s rejects the change the second time', async ([, isCached, code]) => {
    const fleet = await Services.start({ isCached })
    await fleet.put('pool', bad)
    for (const _ of [1, 2]) await (await fleet.next(bad)).restart(code)
    expect((await fleet.wait()).text).toContain('2 attempts')
    await fleet.clock.advance(60_000)
    expect(fleet.all.flatMap(({ seen }) => seen).filter((pool) => pool === bad)).toHaveLength(2)
    expect(fleet.pools).toEqual(good)
  })

  test('returns to the newest values that have worked, although the cache has older ones', async () => {
    const fleet = await Services.start({ size: 1 })
    for (const pool of [20, bad]) {
      await fleet.change(pool)
      await fleet.clock.advance(10_000)
    }
    expect((await fleet.all[0].restart(1)).seen).toEqual([10, 20, bad, 20])
  })

  test.for(['read', 'written'])('is not repeated if the record cannot be %s', async (access) => {
    const fleet = await Services.start({ size: 1 })
    const service = await fleet.change(bad)
    await fleet.clock.advance(10_000)
    // Without its attempt, only the note tells of the crash.
    await service.close()
    const { store } = fleet.server
    const txn = store.txn.bind(store)
    store.txn = async (request, options) => {
      const ranges = request.success.flatMap(({ requestRange }) => requestRange ?? [])
      const readsRecord = ranges.some(({ key }) => String(key).startsWith(report))
      if (onlyReads(request) && (access === 'written' || !readsRecord)) return txn(request, options)
      throw new MetastoreError('permission-denied')
    }
    await service.restart(1)
    expect(service.seen).toEqual([10, bad, 10])
    expect(service.errors).toContainEqual(expect.stringContaining('cannot use the rollout record'))
  })

  test('during an outage is not repeated from the cache, and is reported afterward', async () => {
    const fleet = await Services.start({ size: 1 })
    const service = await fleet.change(bad)
    await fleet.clock.advance(10_000)
    fleet.server.goDown(30_000)
    await service.restart(1)
    await fleet.clock.advance(70_000)
    expect(service.seen).toEqual([10, bad, 10])
    expect((await fleet.wait()).text).toContain('the process crashed')
  })

  test.for([
    [0, 1, true],
    [31_000, 1, false],
    [0, 0, false],
    [0, 143, false],
  ] as const)('%i ms after close, with code %i, counts: %s', async ([ms, code, counts]) => {
    const fleet = await Services.start({ size: 1 })
    const service = await fleet.change(bad)
    await fleet.clock.advance(10_000)
    await service.close()
    await fleet.clock.advance(ms)
    await service.restart(code)
    expect(fleet.pools).toEqual([counts ? 10 : bad])
  })

  test('needs no file if the exit code is set before close', async () => {
    const fleet = await Services.start({ isCached: false })
    const first = await fleet.change(bad)
    first.node.code = 3
    await first.close()
    expect((await fleet.wait()).text).toContain('exited with code 3 before it was ready')
    expect(fleet.saw(bad)).toEqual([first])
  })

  test.for(['has become good', 'was retried'])('is old news if the change %s', async (how) => {
    const fleet = await Services.start()
    const first = await fleet.change(20)
    first.exit(1)
    if (how === 'was retried') {
      await fleet.clock.until(() => fleet.saw(20).length === 2)
      await fleet
        .saw(20)
        .find((each) => each !== first)
        .restart(1)
      await fleet.wait({ withRetry: true, expected: 3 })
    } else await fleet.clock.advance(100_000)
    await first.start()
    expect([first.config.value.pool, (await fleet.wait()).exitCode]).toEqual([20, 0])
  })

  test('with the last good object lets a new version try the rejected one', async () => {
    const fleet = await Services.start({ listen: ifBad(fail) })
    await fleet.change(bad)
    await fleet.wait()
    const upgraded = await fleet.add()
    await upgraded.restart(1)
    expect(upgraded.seen).toEqual([10, bad])
    expect(upgraded.errors.at(-1)).toMatch(/trying the stored values although they are rejected/)
  })
})

test.for([undefined, false])('with rolling: %s, all get a change and keep it', async (rolling) => {
  const fleet = await Services.start({ rolling, listen: ifBad(fail) })
  await fleet.change(bad)
  await fleet.clock.advance(200)
  expect(fleet.saw(bad)).toHaveLength(4)
  await fleet.all[0].restart(1)
  await fleet.clock.advance(60_000)
  for (const { config, volume } of fleet.all)
    expect([config.value.pool, config.error, volume]).toEqual([bad, undefined, {}])
  expect(await storedText(fleet)).not.toContain('.rollout')
})
