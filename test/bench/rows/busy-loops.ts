import { readFileSync } from 'node:fs'
import { StartedProcess } from '../../support/started-process.js'
import { waitFor } from '../../support/wait-for.js'
import { cpuTimeMs } from '../cpu-time.js'

/** The scheduling groups of busy loops: that of this process, one for all loops, or one each. */
export type LoopGroups = 'inherited' | 'shared' | 'separate'

interface Loops {
  readonly count: number
  readonly groups: LoopGroups
  /** Pins the loops to this CPU. */
  readonly cpu?: string
}

/** Each loop also exits with this process, however that exits. */
const loop = `while kill -0 ${process.pid}; do :; done`
const probe = { rivals: 4, cpuMs: 400, timeoutMs: 60_000 }

/** Runs `work` beside processes that never sleep. */
export async function besideBusyLoops<T>(
  { count, groups, cpu }: Loops,
  work: (pids: readonly number[]) => Promise<T>,
): Promise<T> {
  // A process cannot join an existing group, so loops that share one come from one shell.
  const perShell = groups === 'shared' ? count : 1
  const script = `${`${loop} & echo pid=$!; `.repeat(perShell - 1)}echo pid=$$ ready; ${loop}`
  const pinning = cpu === undefined ? [] : ['taskset', '-c', cpu]
  const [command = '', ...args] = [...pinning, 'sh', '-c', script]
  const options = { command, args, group: groups !== 'inherited', readyText: 'ready' }
  const shells: StartedProcess[] = []
  try {
    while (shells.length * perShell < count) shells.push(await StartedProcess.start(options))
    return await work(
      shells.flatMap(({ output }) => output.match(/(?<=pid=)\d+/g) ?? []).map(Number),
    )
  } finally {
    await Promise.all(shells.map((shell) => shell.kill()))
  }
}

/**
 * Returns the reason if setsid does not create a scheduling group. This measures the effect,
 * because /proc shows autogroups that are not in use, and a container's cgroup as the root.
 */
export async function schedulingGroupsObstacle(): Promise<string | undefined> {
  try {
    return (await isolatesLoop())
      ? undefined
      : 'needs kernel.sched_autogroup_enabled=1 and the root CPU cgroup: setsid has no effect on scheduling'
  } catch (error) {
    return `needs taskset and /proc to check scheduling groups: ${String(error).trim().split('\n').at(-1)}`
  }
}

/** On one CPU, a loop gets as much time as a whole group of rivals, but a quarter of that without groups. */
function isolatesLoop(): Promise<boolean> {
  const status = readFileSync('/proc/self/status', 'latin1')
  const cpu = /^Cpus_allowed_list:\s*(\d+)/m.exec(status)?.[1] ?? '0'
  return besideBusyLoops({ count: 1, groups: 'shared', cpu }, (single) =>
    besideBusyLoops({ count: probe.rivals, groups: 'shared', cpu }, async (rivals) => {
      const [singleMs, rivalsMs] = [countCpuTime(single), countCpuTime(rivals)]
      await waitFor('the busy loops have run', () => rivalsMs() >= probe.cpuMs, probe.timeoutMs)
      return singleMs() > rivalsMs() / 2
    }),
  )
}

function countCpuTime(pids: readonly number[]): () => number {
  const beforeMs = cpuTimeMs(...pids)
  return () => cpuTimeMs(...pids) - beforeMs
}
