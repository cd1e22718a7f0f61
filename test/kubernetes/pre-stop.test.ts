import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { kubernetesObjects } from '../cluster/deploy/containers.js'
import { StartedProcess } from '../support/started-process.js'
import { render } from './helm.js'

const AsyncFunction = (async () => {}).constructor as FunctionConstructor
const podOf = (objects) => objects.find(({ kind }) => kind === 'StatefulSet').spec.template.spec
const commandOf = (objects): string[] => podOf(objects).containers[0].lifecycle.preStop.exec.command

/** The members in simulated time. `members` has a letter each: ready, unready or down. */
function simulate([, , , script, ...urls]: string[], members: string) {
  vi.useFakeTimers({ now: 0 })
  onTestFinished(() => void vi.useRealTimers())
  const events = new Set<{ atMs: number; run: () => void }>()
  const after = (ms: number, run: () => void) => events.add({ atMs: Date.now() + ms, run })
  const cluster = {
    members,
    files: [] as string[],
    log: [] as string[],
    /** The pods whose hooks have ended. */
    stopped: [] as number[],
    async stopsWithin(seconds: number) {
      for (let second = 0; second < seconds; second++) {
        await vi.advanceTimersByTimeAsync(1000)
        for (const event of events) {
          if (event.atMs <= Date.now() && events.delete(event)) event.run()
        }
      }
      return cluster.stopped.length > 0
    },
    set(ordinal: number, letter: string) {
      cluster.members = [...cluster.members].with(ordinal, letter).join('')
    },
    /** Starts a pod's hook. Its member goes down 2 s after the hook ends. */
    delete(
      own: number,
      { lookUp = (ordinal: number) => cluster.members[ordinal], downMs = 0 } = {},
    ) {
      const fs = {
        existsSync: (path: string) => cluster.files.includes(path),
        promises: { appendFile: async (_path: string, text: string) => cluster.log.push(text) },
      }
      const env = { POD_NAME: `metastore-${own}` }
      const process = { argv: ['node', ...urls], env, getBuiltinModule: () => fs }
      const fetch = async (url: string) => {
        const [, ordinal] = /^http:\/\/metastore-(\d)\.metastore-members\b.*:2381\/readyz$/.exec(
          url,
        )
        const letter = lookUp(Number(ordinal))
        if (letter !== 'd') return { ok: letter === 'r' }
        if (downMs > 0) await new Promise<void>((resolve) => after(downMs, resolve))
        throw new TypeError('fetch failed')
      }
      void new AsyncFunction('process', 'fetch', script)(process, fetch).then(() => {
        cluster.stopped.push(own)
        after(2000, () => cluster.set(own, 'd'))
      })
    },
  }
  return cluster
}

function deletePod(command: string[], members: string) {
  const cluster = simulate(command, members)
  cluster.delete(2)
  return cluster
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
      expect([await pod.stopsWithin(30), await pod.stopsWithin(50)]).toEqual([false, true])
    },
  )

  test.for([
    { members: 'drr', held: [1, 2], back: [0], downMs: 0 },
    { members: 'rdr', held: [0, 2], back: [1], downMs: 3000 },
    { members: 'ddrrr', held: [2, 3, 4], back: [0], downMs: 3000 },
    { members: 'rrrdd', held: [0, 1, 2], back: [3, 4], downMs: 0 },
  ])(
    'among $members stops only if the quorum can spare it too, when $back returns',
    async ({ members, held, back, downMs }) => {
      // The first pod's DNS cache hides the return for a while.
      for (let staleSeconds = 0; staleSeconds <= 30; staleSeconds += 2) {
        const cluster = simulate(commands[members.length], members)
        let isStale = true
        const lookUp = (at: number) => (isStale ? members : cluster.members)[at]
        for (const own of held)
          cluster.delete(own, own === held[0] ? { lookUp, downMs } : { downMs })
        expect(await cluster.stopsWithin(20 + staleSeconds / 3)).toBe(false)
        for (const ordinal of back) cluster.set(ordinal, 'r')
        await cluster.stopsWithin(staleSeconds)
        isStale = false
        await cluster.stopsWithin(120)
        expect(cluster.stopped).toHaveLength(back.length)

        for (let round = 1; round < held.length; round++) {
          for (const ordinal of cluster.stopped) cluster.set(ordinal, 'r')
          await cluster.stopsWithin(120)
        }
        expect(cluster.stopped.toSorted()).toEqual(held)
        vi.clearAllTimers()
      }
    },
  )

  test('stays through the election that follows the stop of another held pod', async () => {
    const cluster = simulate(commands[3], 'drr')
    for (const own of [1, 2]) cluster.delete(own)
    await cluster.stopsWithin(10)
    cluster.members = 'rrr'
    while (!(await cluster.stopsWithin(1)));
    const [first] = cluster.stopped
    cluster.members = 'uuu'
    await cluster.stopsWithin(25)
    cluster.members = 'rrr'
    cluster.set(first, 'd')
    await cluster.stopsWithin(120)
    expect(cluster.stopped).toEqual([first])
  })

  test.for([
    ['all pods are deleted', 'rrr', [0, 1, 2]],
    ['all pods are deleted, one of them broken', 'rdrrr', [0, 1, 2, 3, 4]],
    ['the StatefulSet is scaled down', 'rrrrr', [3, 4]],
  ] as const)('is not held if %s', async ([, members, deleted]) => {
    const cluster = simulate(commands[members.length], members)
    for (const own of deleted) {
      cluster.delete(own)
      await cluster.stopsWithin(1)
    }
    await cluster.stopsWithin(5)
    expect([cluster.stopped, cluster.log]).toEqual([deleted, []])
  })

  test('is no longer held once an uninstall has removed the host names', async () => {
    const cluster = simulate(commands[3], 'drr')
    for (const own of [1, 2]) cluster.delete(own)
    expect(await cluster.stopsWithin(60)).toBe(false)
    cluster.members = 'ddd'
    await cluster.stopsWithin(36)
    expect(cluster.stopped).toHaveLength(2)
  })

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
    expect(await pod.stopsWithin(4)).toBe(true)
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

test('the hook gets 10 minutes, but a member that fails a probe does not', async () => {
  for (const pod of [podOf(await render({})), podOf(kubernetesObjects())]) {
    const [{ startupProbe, livenessProbe }] = pod.containers
    const periods = [pod, startupProbe, livenessProbe].map((it) => it.terminationGracePeriodSeconds)
    expect(periods).toEqual([600, 30, 30])
  }
})

describe('the command of a pod', () => {
  // `timeout` passes on a signal only once its fork has returned.
  const untilParentWaits = 'until grep -q "^State:.S" /proc/$PPID/status; do :; done'
  let command: string[]
  beforeAll(async () => {
    command = podOf(await render({})).containers[0].command
  })

  test('is the same in the plain manifest and in recovery mode', async () => {
    expect(podOf(kubernetesObjects()).containers[0].command).toEqual(command)
    const [, , script] = podOf(await render({ recovery: true })).containers[0].command
    expect(script).toContain(`exec ${command.join(' ')} "$@"`)
  })

  test.for([
    { member: 'exits on SIGTERM', limit: '30s', handler: 'exit 7', code: 7 },
    { member: 'hangs', limit: '0.1s', handler: '', code: 137 },
  ])('ends with code $code if the member $member', async ({ limit, handler, code }) => {
    const [program, ...args] = command.slice(0, -1).map((word) => word.replace('30s', limit))
    await using pod = await StartedProcess.start({
      command: program,
      args: [
        ...args,
        'sh',
        '-c',
        `trap '${handler}' TERM; ${untilParentWaits}; echo started; read -r line`,
      ],
      stdin: 'pipe',
      group: true,
      readyText: 'started',
    })
    expect(await pod.stop()).toMatchObject({ code })
  })
})

test('a single member has no hook', async () => {
  expect(podOf(await render({ replicas: 1 })).containers[0].lifecycle).toBeUndefined()
})
