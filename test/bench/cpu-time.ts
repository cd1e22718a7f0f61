// CPU time of other processes, from /proc. Linux only.
import { readFileSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import { durationMs, type Measurement } from './measurement.js'

const tickMs = 10
/** Field numbers in /proc/PID/stat. The matching system time follows each. */
const userTimeField = { own: 14, children: 16 }
const idle = { intervalMs: 100, maxCpuMs: 20, maxWaitMs: 3000 }

/** Returns the CPU time of all threads, including those that have exited, with 10 ms resolution. */
export function cpuTimeMs(...pids: readonly number[]): number {
  return pids.reduce((total, pid) => total + statTimeMs(pid, userTimeField.own), 0)
}

export function mainThreadTimeMs(...pids: readonly number[]): number {
  const nanoseconds = (pid: number) =>
    Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'latin1'), 10)
  return pids.reduce((total, pid) => total + nanoseconds(pid) / 1e6, 0)
}

/** Adds the CPU time that `pids` use per operation during `measure`. */
export async function withCpuTime(
  pids: readonly number[],
  measure: () => Promise<Measurement>,
): Promise<Measurement> {
  const beforeMs = cpuTimeMs(...pids)
  const measured = await measure()
  const { operations = 1 } = measured
  if (operations === 0) return measured
  return { ...measured, cpuMs: (cpuTimeMs(...pids) - beforeMs) / operations }
}

/** Measures the duration of one operation in ms, and the CPU time that `pids` use for it. */
export function timed(pids: readonly number[], work: () => Promise<unknown>): Promise<Measurement> {
  return withCpuTime(pids, async () => ({ figure: await durationMs(work) }))
}

/** Like {@link timed}, for a child process that runs to completion. No other may exit meanwhile. */
export async function timedCommand(run: () => Promise<unknown>): Promise<Measurement> {
  const beforeMs = statTimeMs(process.pid, userTimeField.children)
  const figure = await durationMs(run)
  return { figure, cpuMs: statTimeMs(process.pid, userTimeField.children) - beforeMs }
}

/** Waits up to 3 s for background work to finish, so that the next measurement is not charged for it. */
export async function untilIdle(pids: readonly number[]): Promise<void> {
  for (let waitedMs = 0; waitedMs < idle.maxWaitMs; waitedMs += idle.intervalMs) {
    const beforeMs = cpuTimeMs(...pids)
    await pause(idle.intervalMs)
    if (cpuTimeMs(...pids) - beforeMs <= idle.maxCpuMs) return
  }
}

function statTimeMs(pid: number, field: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'latin1')
  // The second field is the command in parentheses, which can contain spaces.
  const fromThird = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  const [user, system] = fromThird.slice(field - 3)
  return (Number(user) + Number(system)) * tickMs
}
