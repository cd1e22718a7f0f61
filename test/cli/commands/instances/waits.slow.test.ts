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
    ['is replaced', { workers: 6 }, 0, 'a later change has replaced revision'],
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
    const { deploy, read, halt, values } = await openService(endpoint)
    const own = await deploy({ release: 2 })
    const stable = await read()
    const bad = await deploy({ workers: 'four' })
    await halt('failed', stable)
    expect((await wait(own, 'app/', true).result).problems).toContain(
      `not undone: the bad change is revision ${bad}, not this one`,
    )
    expect(await values()).toEqual(['four', 'old'])
  })
})
