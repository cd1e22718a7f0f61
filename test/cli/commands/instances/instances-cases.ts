import { expect, onTestFinished, test, vi } from 'vitest'
import { systemClock } from '../../../../src/base/time/clock.js'
import { connect } from '../../../../src/client.js'
import { encodeReport, stateOf } from '../../../../src/settings/fleet/instance-report.js'
import { Surveyor } from '../../../../src/settings/fleet/survey.js'
import { runLine } from '../../../support/run-command.js'
import { waitFor } from '../../../support/wait-for.js'

const progressLine = /^metastore: waiting: (.*)\n/gm

/** Empties the server, and plays instances whose every report the test decides. */
export async function openFleet(endpoint: string) {
  const client = connect(endpoint)
  onTestFinished(() => client.close())
  await client.deletePrefix('', { all: true })
  const lease = await client.lease({ ttlSeconds: 600 })
  const env = { ETCDCTL_ENDPOINTS: endpoint }
  const run = (line) => runLine(line, env)
  const read = async (prefixes = ['app/']) => {
    const pages = await Promise.all(prefixes.map((prefix) => client.range(prefix)))
    const layers = pages.map(({ entries }) =>
      entries.map((each) => ({ modRevision: each.revision })),
    )
    return stateOf({ revision: pages[0].revision, layers })
  }
  const report = (host, fields) =>
    client.put(`live/${host}`, encodeReport({ host, pid: 7, prefixes: ['app/'], ...fields }), {
      lease,
    })
  return {
    client,
    lease,
    run,
    read,
    report,
    async compact() {
      expect((await run(`compact ${(await read()).revision} --yes`)).code).toBe(0)
    },
    /** By default, the last write is the cause. */
    async reject(host, running, key, cause?) {
      const state = await read()
      const rejected = { ...state, key, reason: 'is wrong', cause: cause ?? state.revision }
      return report(host, { running, rejected })
    },
    list: async () => JSON.parse((await run('instances live --json')).out),
    states: async () =>
      JSON.parse((await run('instances live --json')).out).instances.map(({ state }) => state),

    /** `seen` resolves once the command has judged all writes so far. `err` lacks the `progress`. */
    async wait(flags = '') {
      const spy = vi.spyOn(Surveyor.prototype, 'survey')
      const timers = vi.spyOn(systemClock, 'schedule')
      onTestFinished(() => void vi.restoreAllMocks())
      const printed = run(`instances live/ --wait --timeout 7m ${flags}`.trim())
      const result = printed.then((each) => ({
        ...each,
        err: each.err.replace(progressLine, ''),
        progress: [...each.err.matchAll(progressLine)].map(([, text]) => text),
      }))
      const timeOut = () => timers.mock.calls.findLast(([delayMs]) => delayMs === 420_000)?.[1]()
      const seen = async () => {
        const { revision } = await read()
        await waitFor('a survey', () => spy.mock.lastCall?.[0] >= revision)
        return spy.mock.results.at(-1)?.value.instances.map(({ state }) => state)
      }
      await seen()
      return { result, seen, timeOut }
    },

    /** Runs the printed command, and confirms it as a person would. */
    async undo() {
      const { code, out } = await run('instances live/ --wait')
      const command = /^To undo: (.*)$/m.exec(out)?.[1] ?? ''
      expect([code, command]).toEqual([1, expect.stringMatching(/^metastore /)])
      expect((await runLine(command.split(' ').slice(1), env, 'y\n', true)).code).toBe(0)
      return command
    },
  }
}

/** The behavior that is the same on metastore and etcd. */
export function instancesCases(endpoint: () => string, { hasUndo = true } = {}): void {
  test('lists instances with different prefixes, and changes nothing', async () => {
    const { client, read, report, reject, run, list } = await openFleet(endpoint())
    await client.put('app/zip', '1')
    const running = await read()
    await report('a', { running })
    await report('b', { prefixes: ['other/'], running: await read(['other/']) })
    const cause = await client.put('app/zip', '99999')
    await reject('c', running, 'app/zip')
    await report('d', {})
    await client.put('lively/x', 'a neighbor')
    const { revision } = await read()

    const { code, out, err } = await run('instances live')
    expect([code, err]).toEqual([0, ''])
    expect(out).toMatch(/a +7 +behind.*\n.*b +7 +current.*\n.*c +7 +rejecting.*\n.*d +7 +behind +-/)
    expect(out).toMatch(/"c" \(pid 7\) rejected "app\/zip" at revision \d+: is wrong\n/)
    expect(out).toContain(hasUndo ? 'To undo: ' : 'import it again')
    expect(out).not.toContain('99999')
    expect((await list()).instances[2]).toEqual({
      key: 'live/c',
      host: 'c',
      pid: 7,
      state: 'rejecting',
      prefixes: ['app/'],
      revision: running.revision,
      rejected: { revision: running.revision + 3, key: 'app/zip', reason: 'is wrong', cause },
      undo: hasUndo ? `metastore undo ${cause}` : undefined,
    })
    expect((await read()).revision).toBe(revision)
  })

  test('a deletion counts, also after a compaction', async () => {
    const { client, read, report, compact, states } = await openFleet(endpoint())
    await client.put('app/old', '1')
    await client.put('app/new', '1')
    await report('a', { running: await read() })
    await client.delete('app/old')
    await report('b', { running: await read() })
    await compact()
    expect(await states()).toEqual(['behind', 'current'])
  })

  test('the wait follows the settings and the instances as they change', async () => {
    const { client, read, report, wait } = await openFleet(endpoint())
    await client.put('app/x', '1')
    const earlier = await read()
    await client.put('app/x', '2')
    const { result, seen } = await wait()
    await report('a', {})
    await report('gone', {})
    expect(await seen()).toEqual(['behind', 'behind'])
    await client.put('app/y', '1')
    await report('a', { running: earlier })
    await report('b', { prefixes: ['other/'], running: await read(['other/']) })
    await report('gone', { exited: true })
    await client.delete('live/gone')
    expect(await seen()).toEqual(['behind', 'current'])
    await report('a', { running: await read() })
    expect(await result).toMatchObject({ code: 0, err: '' })
  })

  test('only the rejection of the stored settings fails the wait', async () => {
    const { client, read, report, reject, wait } = await openFleet(endpoint())
    await client.put('app/x', 'good')
    const running = await read()
    await client.put('app/x', 'bad')
    await reject('a', running, 'app/x')
    await report('slow', { running })
    await client.put('app/x', 'good')
    const { result, seen } = await wait()
    expect(await seen()).toEqual(['behind', 'behind'])
    await client.put('app/x', 'worse')
    await reject('a', running, 'app/x')
    expect(await result).toMatchObject({
      code: 1,
      err: 'metastore: the settings are rejected by 1 of 2 instances: "a" (pid 7)\n',
    })
  })
}
