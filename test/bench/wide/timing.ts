import { setTimeout as pause } from 'node:timers/promises'
import { childrenTimeMs, cpuStopwatch } from '../cpu-time.js'

/** Background work has finished when an interval uses less than a tenth of a core per member. */
const idle = { intervalMs: 20, maxCpuMs: 2, maxWaitMs: 2000 }

export class TimedOut extends Error {}

/** Stops waiting for `work` after `timeoutMs`, without stopping it. */
export function inTime<Result>(work: Promise<Result>, timeoutMs: number): Promise<Result> {
  const { promise, reject } = Promise.withResolvers<never>()
  const timer = setTimeout(() => reject(new TimedOut(`no result after ${timeoutMs} ms`)), timeoutMs)
  return Promise.race([work, promise]).finally(() => clearTimeout(timer))
}

/** Returns the CPU time of `work` and of the background work that it causes, in servers and commands. */
export async function cpuTimeOf(
  work: () => Promise<void>,
  pids: readonly number[],
  countsThisProcess: boolean,
): Promise<number> {
  const serverTimeMs = cpuStopwatch(pids)
  let readingMs = 0
  const clock = () => {
    const ownMs = ownTimeMs()
    const timeMs = serverTimeMs() + childrenTimeMs() + (countsThisProcess ? ownMs - readingMs : 0)
    // Reading /proc for each thread takes as long as a small job.
    readingMs += ownTimeMs() - ownMs
    return timeMs
  }
  const maxIdleMs = idle.maxCpuMs * Math.max(pids.length, 1)
  const [, beforeMs] = await firstIdleInterval(clock, maxIdleMs)
  await work()
  const [afterMs] = await firstIdleInterval(clock, maxIdleMs)
  return afterMs - beforeMs
}

/** Returns the clock's time at the start and at the end of the interval. */
async function firstIdleInterval(clock: () => number, maxCpuMs: number): Promise<number[]> {
  let last = clock()
  for (let waitedMs = 0; waitedMs < idle.maxWaitMs; waitedMs += idle.intervalMs) {
    await pause(idle.intervalMs)
    const now = clock()
    if (now - last <= maxCpuMs) return [last, now]
    last = now
  }
  return [last, last]
}

function ownTimeMs(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1000
}
