import * as v from 'valibot'
import { describe, expect, test } from 'vitest'
import { asProgram } from '../../../src/base/caller.js'
import { prefixRange } from '../../../src/base/encoding/bytes.js'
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
    [true, 3000, 60_000],
    [{ minReadyMs: 5000, bakeTimeMs: 7000 }, 8000, 7000],
    [{ ready: async () => {}, bakeTimeMs: 7000 }, 250, 7000],
    [{ ready: async () => true, minReadyMs: 5000 }, 5250, 60_000],
  ] as const)(
    'with %j takes %i ms per instance, after %i ms',
    async ([rolling, turnMs, bakeMs]) => {
      const times: number[] = []
      const fleet = await Services.start({ rolling, listen: () => times.push(fleet.clock.nowMs()) })
      const revision = await fleet.put('pool', 20)
      await fleet.next(20)
      expect(fleet.all.filter(({ config }) => config.revision >= revision)).toHaveLength(1)
      expect(await fleet.wait()).toMatchObject({ exitCode: 0 })
      await fleet.clock.advance(500)
      for (const at of [1, 2, 3]) {
        const lateMs = times[at] - times[at - 1] - turnMs - (at === 1 ? bakeMs : 0)
        expect(lateMs).toBeGreaterThanOrEqual(0)
        expect(lateMs).toBeLessThan(1000)
      }
      for (const { seen, errors, cacheText } of fleet.all) {
        expect([seen, errors]).toEqual([[10, 20], []])
        expect(cacheText).toContain('"20"')
      }
    },
  )

  test('waits for the listeners before it asks ready', async () => {
    const finishes = []
    const listen = () => new Promise((resolve) => finishes.push(resolve))
    const fleet = await Services.start({ listen, rolling: { ready: () => true, bakeTimeMs: 0 } })
    await fleet.change(20)
    await fleet.clock.advance(20_000)
    expect(finishes).toHaveLength(1)
    finishes[0]()
    await fleet.clock.until(() => finishes.length === 2, 3000)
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

  test('waits while ready fails with the stable object too', async () => {
    let isUp = true
    const fleet = await Services.start({ rolling: { ready: () => isUp } })
    isUp = false
    await fleet.put('pool', 20)
    await fleet.clock.advance(120_000)
    expect(fleet.saw(20).length).toBeLessThan(2)
    isUp = true
    expect(await fleet.wait()).toMatchObject({ exitCode: 0 })
  })

  test('is not judged once it is stable', async () => {
    let isUp = true
    const fleet = await Services.start({ rolling: { ready: () => isUp } })
    await fleet.change(20)
    await fleet.clock.advance(130_000)
    isUp = false
    await fleet.clock.advance(60_000)
    await fleet.all[0].restart()
    expect(fleet.pools).toEqual([20, 20, 20, 20])
  })

  test.for([500, 2000, 4000])(
    'survives two instances that close %i ms into its trial',
    async (ms) => {
      const fleet = await Services.start({ rolling: { ready: () => true, minReadyMs: 3000 } })
      await fleet.put('pool', 20)
      for (const _ of [1, 2]) {
        const service = await fleet.next(20)
        await fleet.clock.advance(ms)
        await service.close()
        service.exit()
        expect(service.config.value.pool).toBe(20)
        fleet.all.splice(fleet.all.indexOf(service), 1)
      }
      await fleet.clock.advance(40_000)
      expect(await fleet.wait()).toMatchObject({ exitCode: 0 })
    },
  )

  test('is proven only by a job that started with it', async () => {
    const fleet = await Services.start({ size: 1, rolling: { ready: () => true, job: true } })
    const job = await fleet.change(20)
    const finish = async () => {
      await fleet.clock.advance(2000)
      job.node.idle()
      await fleet.clock.advance(800)
      job.exit()
      return storedText(fleet)
    }
    expect(await finish()).toContain('"stage":{"name":"baking"},"lost":0')
    await job.start()
    expect(await finish()).not.toContain('"trial"')
  })

  test('reaches an instance that has ignored a stop signal', async () => {
    const fleet = await Services.start({ size: 1 })
    void fleet.all[0].node.signal()
    await fleet.put('pool', 20)
    await fleet.clock.advance(290_000)
    expect(fleet.pools).toEqual([10])
    await fleet.clock.advance(30_000)
    expect(fleet.pools).toEqual([20])
  })

  test('skips an instance that closes before it is admitted', async () => {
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

  test('follows a ready that fails late in the bake time, before any cache has it', async () => {
    let isSick = false
    const fleet = await Services.start(readyUnless(() => !isSick))
    await fleet.change(bad)
    await fleet.clock.advance(50_000)
    for (const { cacheText } of fleet.all) expect(cacheText).not.toContain(bad)
    isSick = true
    expect((await fleet.wait()).exitCode).toBe(1)
    expect([fleet.saw(bad).length, fleet.pools]).toEqual([1, good])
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

  test('by the schema begins no trial, and a new instance without a cache still starts', async () => {
    const schema = v.object({ pool: v.number() })
    const fleet = await Services.start({ schema, isCached: false })
    await fleet.put('pool', bad)
    expect((await fleet.wait()).text).toContain('does not match the schema')
    expect((await fleet.add()).config.error.key).toBe('app/pool')
    await fleet.clock.advance(10_000)
    expect(fleet.all.flatMap(({ seen }) => seen)).toEqual([...good, 10])
  })

  test('leaves the stable object if the listener fails with that too', async () => {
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

test('with expand, a rotated secret has a trial, and a return restores the old one', async () => {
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

describe('a cache that a process without rolling shares', () => {
  const plain = { rolling: undefined, report: undefined }

  test('gives each its own values in an outage', async () => {
    const fleet = await Services.start({ listen: ifBad(fail) })
    const [service] = fleet.all
    await fleet.put('pool', bad)
    expect((await fleet.wait()).exitCode).toBe(1)
    await service.restart(plain)
    await fleet.put('pool', 20)
    await fleet.clock.advance(1000)
    fleet.server.goDown(60_000)
    expect((await service.restart(plain)).config.value).toEqual({ pool: 20 })
    expect((await service.restart()).config.value).toEqual({ pool: 10 })
  })

  test('does not supply a halted change in place of compacted stable values', async () => {
    const fleet = await Services.start({ listen: ifBad(fail) })
    const [service] = fleet.all
    const revision = await fleet.put('pool', bad)
    expect((await fleet.wait()).exitCode).toBe(1)
    await fleet.clock.complete(fleet.server.store.compact({ revision }, asProgram))
    service.cacheText = undefined
    await service.restart(plain)
    await expect(service.restart()).rejects.toThrow('are compacted and not cached')
  })
})

describe('a crash', () => {
  test.for([0, 50_000])('after %i ms halts the change the second time', async (ms) => {
    const fleet = await Services.start()
    await fleet.put('pool', bad)
    for (const _ of [1, 2]) {
      const service = await fleet.next(bad)
      await fleet.clock.advance(ms)
      expect((await service.restart()).config.value.pool).toBe(10)
    }
    expect((await fleet.wait()).text).toContain('two processes exited')
    await fleet.clock.advance(60_000)
    expect(fleet.all.flatMap(({ seen }) => seen).filter((pool) => pool === bad)).toHaveLength(2)
    expect(fleet.pools).toEqual(good)
  })

  test('during an outage is not repeated from the cache', async () => {
    const fleet = await Services.start({ size: 1 })
    const service = await fleet.change(bad)
    await fleet.clock.advance(10_000)
    fleet.server.goDown(30_000)
    await service.restart()
    expect(service.seen).toEqual([10, bad, 10])
  })

  test.for([
    ['close', 0, 1],
    ['close', 3, 1],
    ['idle', 0, 1],
    ['SIGTERM', 0, 0],
    ['SIGTERM, close', 0, 0],
    ['SIGTERM, close', 1, 0],
    ['SIGTERM, idle', 0, 0],
    ['close, SIGTERM', 0, 1],
  ] as const)('by "%s" with the exit code %i counts as %i lost', async ([steps, code, lost]) => {
    const fleet = await Services.start({ rolling: { ready: () => true } })
    const first = await fleet.change(bad)
    await fleet.clock.advance(5000)
    first.node.code = code
    const { node, config } = first
    const actions = {
      close: () => config.close(),
      idle: () => node.idle(),
      SIGTERM: () => node.signal(),
    }
    for (const step of steps.split(', ')) {
      void actions[step]()
      await fleet.clock.advance(200)
    }
    first.exit()
    await fleet.clock.advance(20_000)
    expect(fleet.saw(bad)).toHaveLength(2)
    expect(await storedText(fleet)).toContain(`"stage":{"name":"baking"},"lost":${lost}`)
    expect(first.errors.join().includes('job: true')).toBe(lost === 1 && code === 0)
  })
})

test.for([undefined, false])('with rolling: %s, all get a change and keep it', async (rolling) => {
  const fleet = await Services.start({ rolling, listen: ifBad(fail) })
  await fleet.change(bad)
  await fleet.clock.advance(200)
  expect(fleet.saw(bad)).toHaveLength(4)
  await fleet.all[0].restart()
  await fleet.clock.advance(60_000)
  for (const { config } of fleet.all)
    expect([config.value.pool, config.error]).toEqual([bad, undefined])
  expect(await storedText(fleet)).not.toContain('.rollout')
})

test('a version whose schema rejects the stable values names --promote', async () => {
  const fleet = await Services.start({ schema: v.object({ pool: v.number() }), isCached: false })
  await fleet.put('pool', 'large')
  Object.assign(fleet.options, { schema: v.object({ pool: v.string() }) })
  await fleet.add()
  expect((await fleet.wait()).exitCode).toBe(1)
  await fleet.clock.advance(90_000)
  await expect(fleet.add()).rejects.toThrow('metastore instances instances/ --promote')
})
