import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { kubernetesObjects } from '../cluster/deploy/containers.js'
import { StartedProcess } from '../support/started-process.js'
import { render } from './helm.js'

const AsyncFunction = (async () => {}).constructor as FunctionConstructor
const podOf = (objects) => objects.find(({ kind }) => kind === 'StatefulSet').spec.template.spec
const commandOf = (objects): string[] => podOf(objects).containers[0].lifecycle.preStop.exec.command

/** Runs the hook of metastore-2 in simulated time. `members` has a letter each: ready, unready or down. */
function deletePod([, , , script, ...urls]: string[], members: string) {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const pod = {
    members,
    files: [] as string[],
    log: [] as string[],
    hasStopped: false,
    async stopsWithin(seconds: number) {
      await vi.advanceTimersByTimeAsync(1000 * seconds)
      return pod.hasStopped
    },
  }
  const fs = {
    existsSync: (path: string) => pod.files.includes(path),
    promises: { appendFile: async (_path: string, text: string) => pod.log.push(text) },
  }
  const env = { POD_NAME: 'metastore-2' }
  const process = { argv: ['node', ...urls], env, getBuiltinModule: () => fs }
  const fetch = async (url: string) => {
    const [, ordinal] = /^http:\/\/metastore-(\d)\.metastore-members\b.*:2381\/readyz$/.exec(url)
    if (pod.members[ordinal] === 'd') throw new TypeError('fetch failed')
    return { ok: pod.members[ordinal] === 'r' }
  }
  void new AsyncFunction('process', 'fetch', script)(process, fetch).then(() => {
    pod.hasStopped = true
  })
  return pod
}

describe('a deleted pod', () => {
  const commands: Record<number, string[]> = {}
  beforeAll(async () => {
    for (const replicas of [3, 5]) commands[replicas] = commandOf(await render({ replicas }))
  })

  test.for(['rdr', 'urr', 'rdrdr', 'ddrrr'])(
    'keeps its member running among %s, until a returned member has outlived the DNS cache',
    async (members) => {
      const pod = deletePod(commands[members.length], members)
      expect(await pod.stopsWithin(600)).toBe(false)
      expect(pod.log).toEqual([expect.stringContaining('the quorum needs this member')])
      pod.members = members.replace(/[du]/, 'r')
      expect([await pod.stopsWithin(30), await pod.stopsWithin(6)]).toEqual([false, true])
    },
  )

  test.for([
    ['all are ready', 'rrr'],
    ['five members can spare a second', 'rdrrr'],
    ['it is the broken one', 'rrd'],
    ['there is no quorum', 'ddu'],
    ['it has yet to join a recovered member', 'rdu'],
    ['it is the only recovered member', 'udr'],
    ['an uninstall has removed the host names', 'ddd'],
  ])('stops its member if %s', async ([, members]) => {
    const pod = deletePod(commands[members.length], members)
    expect([await pod.stopsWithin(6), pod.log]).toEqual([true, []])
  })

  test('stops together with the others, after each has seen the cluster', async () => {
    const pod = deletePod(commands[3], 'rrr')
    expect(await pod.stopsWithin(3)).toBe(false)
    pod.members = 'drr'
    expect(await pod.stopsWithin(3)).toBe(true)
  })

  test('takes an election for no loss of the quorum', async () => {
    const pod = deletePod(commands[3], 'udu')
    for (const [members, seconds] of [
      ['udu', 3],
      ['rdr', 60],
      ['udu', 10],
      ['rdr', 60],
    ] as const) {
      pod.members = members
      expect(await pod.stopsWithin(seconds)).toBe(false)
    }
  })

  test('stops on the command that it logs', async () => {
    const pod = deletePod(commands[3], 'rdr')
    expect(await pod.stopsWithin(60)).toBe(false)
    pod.files.push(/"touch (\S+)"/.exec(pod.log[0])[1])
    expect(await pod.stopsWithin(2)).toBe(true)
  })

  test('of the plain manifest runs the same script', async () => {
    const command = commandOf(kubernetesObjects())
    expect(command.slice(0, 4)).toEqual(commands[3].slice(0, 4))
    expect(await deletePod(command, 'rdr').stopsWithin(60)).toBe(false)
    expect(await deletePod(command, 'rrr').stopsWithin(6)).toBe(true)
  })

  test('has a hook that Node accepts', async () => {
    const [, inputType, , script] = commands[3]
    const args = [inputType, '--eval', `process.exit(7)\n${script}`]
    expect(await StartedProcess.run({ command: process.execPath, args })).toMatchObject({ code: 7 })
  })
})

test('the hook gets an hour, but a member that fails a probe does not', async () => {
  for (const pod of [podOf(await render({})), podOf(kubernetesObjects())]) {
    const [{ startupProbe, livenessProbe }] = pod.containers
    const periods = [pod, startupProbe, livenessProbe].map((it) => it.terminationGracePeriodSeconds)
    expect(periods).toEqual([3600, 30, 30])
  }
})

test('a single member has no hook', async () => {
  expect(podOf(await render({ replicas: 1 })).containers[0].lifecycle).toBeUndefined()
})
