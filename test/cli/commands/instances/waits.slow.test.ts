import { beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { systemClock } from '../../../../src/base/time/clock.js'
import { checkInstances } from '../../../../src/cli/commands/instances/check-instances.js'
import { connectStore } from '../../../../src/client/connect-store.js'
import { Attendance } from '../../../../src/settings/deploy/attendance.js'
import { watchInstances } from '../../../../src/settings/deploy/watch-instances.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { waitFor } from '../../../support/wait-for.js'
import { openFleet } from './instances-cases.js'
import { openService } from './rolling-service.js'

let endpoint = ''

beforeAll(async () => {
  const server = await createMetastore()
  endpoint = server.endpoints[0]
  return () => server[Symbol.asyncDispose]()
})

function openStore() {
  const store = connectStore([endpoint], {})
  onTestFinished(() => store.close())
  return store
}

describe('an instance that goes during a wait', () => {
  const steps = {
    kill: ({ client }) => client.delete('live/a'),
    killOther: ({ client }) => client.delete('live/z'),
    leave: ({ client, report }) =>
      report('a', { exited: true }).then(() => client.delete('live/a')),
    leaveDown: ({ report }) => report('a', { exited: true, member: { health: 'down', runs: [] } }),
    replace: ({ report, running }) => report('new', { running }),
    addStranger: async ({ report, read }) =>
      report('new', { prefixes: ['other/'], running: await read(['other/']) }),
    restart: ({ report, running }) => report('a2', { host: 'a', running }),
    write: ({ report }) => report('a', {}),
  }

  test.each([
    ['is killed', [], ['kill'], 1],
    ['stops while it is down', [], ['leaveDown'], 1],
    ['is killed beside a sibling on its host', ['restart', 'write'], ['kill'], 1],
    ['is killed while another service starts', [], ['kill', 'addStranger'], 1],
    ['is killed with another, and one is replaced', [], ['kill', 'killOther', 'replace'], 1],
    ['is scaled down', [], ['leave'], 0],
    ['is replaced afterward', [], ['kill', 'replace'], 0],
    ['is replaced beforehand', [], ['replace', 'kill'], 0],
    ['has restarted just before it', ['restart'], ['kill'], 0],
  ])('%s', async (_, before, during, code) => {
    const fleet = await openFleet(endpoint)
    const context = { ...fleet, running: await fleet.read() }
    for (const host of ['a', 'slow']) await fleet.report(host, {})
    await fleet.report('z', { running: context.running })
    for (const step of before) await steps[step](context)
    const { result, seen, timeOut } = await fleet.wait()
    for (const step of during) await steps[step](context)
    await seen()
    await fleet.report('slow', { running: context.running })
    if (code === 1) await seen().then(timeOut)
    const { err, ...rest } = await result
    expect([rest.code, /waiting for a replacement of "[az]"/.test(err)]).toEqual([code, code === 1])
  })

  test('has left cleanly, although no survey shows its last report', async () => {
    const { client, report } = await openFleet(endpoint)
    const store = openStore()
    const attendance = new Attendance(store)
    const look = async () =>
      attendance.take((await watchInstances(store, systemClock, 'live/', undefined)).survey)
    for (const host of 'az') await report(host, {})
    await look()
    await report('z', {})
    await steps.leave({ client, report })
    await steps.killOther({ client })
    await look()
    expect(attendance.missing.map(({ key }) => key)).toEqual(['live/z'])
  })
})

describe("the wait for a deploy's own change", () => {
  function wait(revision, prefix = 'app/', undoOnReject = false) {
    const progress = []
    const onProgress = (text) => progress.push(text)
    const wait = {
      timeoutMs: 60_000,
      expected: 1,
      change: { revision, prefix },
      undoOnReject,
      onProgress,
    }
    const result = checkInstances(openStore(), systemClock, { prefix: 'live/', wait })
    return { result, begun: () => waitFor('the wait', () => progress.length > 0) }
  }

  test('fails at once if the instances follow other prefixes', async () => {
    const { client } = await openService(endpoint)
    expect(await wait(await client.put('ap/x', '1'), 'ap/').result).toMatchObject({
      exitCode: 1,
      problems: [
        'no instance follows "ap/": those under "live/" follow "app/", "secrets/"; check both prefixes',
      ],
    })
  })

  test.each(['', 'app/', 'app/db/'])(
    'disregards other services, for the prefix "%s"',
    async (prefix) => {
      const { client, read, report } = await openFleet(endpoint)
      const revision = await client.put('app/db/x', '1')
      await report('a', { running: await read() })
      await report('other', { prefixes: ['other/'] })
      const { result, begun } = wait(revision, prefix)
      if (prefix === '')
        await begun().then(() => report('other', { prefixes: ['other/'], exited: true }))
      expect((await result).exitCode).toBe(0)
    },
  )

  test.each([
    ['is undone', { workers: 4 }, 1, 'was undone during the wait, for "app/workers"'],
    ['is replaced', { workers: 6 }, 1, 'before it was stable, for "app/workers"'],
    ['is followed by another', { release: 2 }, 0, undefined],
  ])('if it %s', async (_, later, exitCode, problem) => {
    const { deploy, read, record, report, compact } = await openService(endpoint)
    const { result, begun } = wait(await deploy({ workers: 5 }))
    await begun()
    await deploy(later)
    await compact()
    const running = await read()
    await report('b', { running })
    await record(running)
    expect(await result).toMatchObject({
      exitCode,
      problems: problem ? [expect.stringContaining(problem)] : [],
    })
  })

  test('does not undo the change of another deploy', async () => {
    const { deploy, read, report, halt, values } = await openService(endpoint)
    const own = await deploy({ release: 2 })
    const stable = await read()
    await deploy({ workers: 'four' })
    await halt('failed', stable)
    const { result, begun } = wait(own, 'app/', true)
    await begun()
    await report('b', { running: stable })
    expect(await result).toMatchObject({ exitCode: 0, undone: undefined })
    expect(await values()).toEqual(['four', 'old'])
  })

  test('does not undo an earlier change that halts its trial', async () => {
    const { good, deploy, read, report, halt, values } = await openService(endpoint)
    const bad = await deploy({ workers: 'four' })
    const own = await deploy({ release: 2 })
    const rejected = { ...(await read()), key: 'app/workers', reason: 'is wrong', cause: bad }
    await report('a', { running: good, rejected })
    await halt()
    expect((await wait(own, 'app/', true).result).problems).toContain(
      `not undone: the bad change is revision ${bad}, not this one`,
    )
    expect(await values()).toEqual(['four', 'old'])
  })

  test('warns if it is replaced once it is stable', async () => {
    const { deploy, read, record, report } = await openService(endpoint)
    const { result, begun } = wait(await deploy({ workers: 5 }))
    await begun()
    await record(await read())
    await deploy({ workers: 6 })
    await report('b', { running: await read() })
    expect(await result).toMatchObject({
      exitCode: 0,
      problems: [expect.stringMatching(/^warning: revision \d+ became stable, but/)],
    })
  })
})

describe('a wait beside later changes', () => {
  test.each([
    ['another key', { release: 2 }],
    ['its own key', { workers: 6 }],
  ])('passes once its trial succeeds, with a change to %s behind it', async (_, later) => {
    const { deploy, trial, report, compact, wait } = await openService(endpoint)
    await deploy({ workers: 5 })
    const { result, seen } = await wait()
    const running = await trial({ name: 'baking' })
    await deploy(later)
    await report('b', { running })
    await seen()
    await compact()
    await trial({ name: 'baking' }, running)
    expect((await result).code).toBe(0)
  })

  test('outlasts an earlier trial, and passes with one that has further changes', async () => {
    const { deploy, trial, report, wait } = await openService(endpoint)
    await deploy({ release: 2 })
    const earlier = await trial({ name: 'baking' })
    await deploy({ workers: 5 })
    const { result, seen } = await wait()
    await deploy({ release: 3 })
    const running = await trial({ name: 'baking' }, earlier)
    await report('b', { running })
    await deploy({ release: 4 })
    await seen()
    await trial({ name: 'baking' }, running)
    const { code, out } = await result
    expect([code, out]).toEqual([0, expect.stringContaining(`at revision ${running.revision};`)])
  })

  test.each([
    ['a value', ({ deploy }) => deploy({ workers: 'four' })],
    ['a deletion', ({ client }) => client.delete('app/workers')],
  ])('fails as soon as a trial goes without %s', async (_, change) => {
    const service = await openService(endpoint)
    await change(service)
    await service.trial({ name: 'baking' })
    const { result } = await service.wait('--undo-on-reject')
    await service.deploy({ workers: 6 })
    await service.trial({ name: 'baking' })
    expect(await result).toMatchObject({
      code: 1,
      err: expect.stringContaining('"app/workers" changed during the wait'),
    })
    expect(await service.values()).toEqual(['6', 'old'])
  })

  test('goes on if its values are stored again', async () => {
    const { deploy, read, record, report, wait } = await openService(endpoint)
    await deploy({ workers: 5 })
    const { result, seen } = await wait()
    await deploy({ workers: 6 })
    const other = await read()
    await deploy({ workers: 5 })
    await report('b', { running: other })
    await record(other)
    expect(await seen()).toEqual(['behind'])
    const running = await read()
    await report('b', { running })
    await record(running)
    expect((await result).code).toBe(0)
  })

  test.each([
    [{ release: 2 }, 0],
    [{ workers: 6 }, 1],
  ])('judges instances that do not roll by what they run after %j', async (later, code) => {
    const { deploy, read, report, wait } = await openService(endpoint, { rolls: false })
    await deploy({ workers: 5 })
    const { result } = await wait()
    await deploy(later)
    const running = await read()
    await deploy({ release: 3 })
    await report('b', { running })
    expect((await result).code).toBe(code)
  })
})
