// CPU time of other processes, from /proc. Linux only.
import { readdirSync, readFileSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import { durationMs, type Measurement } from './measurement.js'

const tickMs = 10
/** Field numbers in /proc/PID/stat. The matching system time follows each. */
const userTimeField = { own: 14, children: 16 }
const longestBackgroundMs = 60_000
const idle = { intervalMs: 100, maxCpuMs: 20 }

/**
 * Returns the CPU time of all threads. The process's own counter has a resolution of 10 ms, and
 * the finer ones of its threads miss those that have exited, so the larger counts.
 */
export function cpuTimeMs(...pids: readonly number[]): number {
  return sum(pids, (pid) => Math.max(runningTimeMs(pid), statTimeMs(pid, userTimeField.own)))
}

/**
 * Returns a clock of the CPU time that `pids` use from now on. Unlike {@link cpuTimeMs}, it keeps
 * its fine resolution in a process that has had threads exit earlier.
 */
export function cpuStopwatch(pids: readonly number[]): () => number {
  const fine = () => sum(pids, runningTimeMs)
  const coarse = () => sum(pids, (pid) => statTimeMs(pid, userTimeField.own))
  const [fineMs, coarseMs] = [fine(), coarse()]
  // User and system time are each rounded to a tick.
  return () => Math.max(fine() - fineMs, coarse() - coarseMs - 2 * tickMs * pids.length, 0)
}

export function mainThreadTimeMs(...pids: readonly number[]): number {
  return sum(pids, (pid) => threadTimeMs(pid, pid))
}

/** Returns the CPU time of this process's children that have exited. */
export function childrenTimeMs(): number {
  return statTimeMs(process.pid, userTimeField.children)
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
  const beforeMs = childrenTimeMs()
  const figure = await durationMs(run)
  return { figure, cpuMs: childrenTimeMs() - beforeMs }
}

/** Waits for background work to finish, so that the next measurement is not charged for it. */
export async function untilIdle(pids: readonly number[], maxWaitMs = 3000): Promise<void> {
  for (let waitedMs = 0; waitedMs < maxWaitMs; waitedMs += idle.intervalMs) {
    const beforeMs = cpuTimeMs(...pids)
    await pause(idle.intervalMs)
    if (cpuTimeMs(...pids) - beforeMs <= idle.maxCpuMs) return
  }
}

/** Returns the CPU time that `pids` use for `work`, including the background work that it causes. */
export async function cpuCostMs(
  pids: readonly number[],
  work: () => Promise<unknown>,
): Promise<number> {
  await untilIdle(pids, longestBackgroundMs)
  const beforeMs = cpuTimeMs(...pids)
  await work()
  await untilIdle(pids, longestBackgroundMs)
  return cpuTimeMs(...pids) - beforeMs
}

function statTimeMs(pid: number, field: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'latin1')
  // The second field is the command in parentheses, which can contain spaces.
  const fromThird = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  const [user, system] = fromThird.slice(field - 3)
  return (Number(user) + Number(system)) * tickMs
}

function runningTimeMs(pid: number): number {
  const threads = readdirSync(`/proc/${pid}/task`).map(Number)
  return sum(threads, (thread) => threadTimeMs(pid, thread))
}

function threadTimeMs(pid: number, thread: number): number {
  try {
    return (
      Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'latin1'), 10) / 1e6
    )
  } catch (error) {
    // Another thread can exit after it was listed.
    if (thread === pid) throw error
    return 0
  }
}

function sum(ids: readonly number[], timeOf: (id: number) => number): number {
  return ids.reduce((total, id) => total + timeOf(id), 0)
}
