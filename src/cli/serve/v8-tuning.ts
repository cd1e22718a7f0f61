import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { type Clock, systemClock, type Timer } from '../../base/time/clock.js'
import { eventLoopBusyMs } from '../../base/time/timers.js'

/** The parts of the running process that decide which V8 flags apply. */
export interface Runtime {
  readonly versions: Readonly<Record<string, string | undefined>>
  readonly execArgv: readonly string[]
  readonly heapLimitBytes: number
}

/**
 * Much of the write path runs once per batch, so by default it is optimized only after tens of
 * thousands of batches.
 */
const earlyOptimization = [
  '--invocation-count-for-maglev=100',
  '--invocation-count-for-turbofan=1000',
]

/**
 * V8 counts new buffers against the old generation's limit, which can be as little as 8 MiB above a
 * small heap. Large responses then cause full collections where a scavenge would free them.
 * Tighter limits save up to 15% of the memory, but raise the update p99 by a quarter or more, and
 * a growth factor of 1 violates a debug assertion in V8.
 */
const steadyHeapGrowth = '--heap-growing-percent=200'
/**
 * V8 collects the young generation when it is 80% full. At everyday load that takes seconds, and dead
 * buffers pile up meanwhile.
 */
const earlyScavenges = '--minor-gc-task-trigger=25'
/** V8's default. Near saturation, more requests are in flight and would survive early scavenges. */
const lateScavenges = '--minor-gc-task-trigger=80'
const loadCheckMs = 2000
/** The share of the time that the event loop is busy near saturation. */
const saturatedShare = 0.7
/** From this heap limit, V8 itself lets the heap grow by up to 300%. Below it, V8 saves memory. */
const largeHeapBytes = 2 * 1024 ** 3

/**
 * Node 26's V8. Its flags are not a stable interface, so any other version gets none. All are
 * thresholds that V8 reads on each use, which makes them safe to change while it runs.
 */
const testedV8Version = '14.6'

/** Returns the flags for a server, without those that were passed to `node`. */
export function v8FlagsFor({ versions, execArgv, heapLimitBytes }: Runtime): string[] {
  // Other runtimes report a V8 version too.
  if (versions.bun !== undefined || versions.deno !== undefined) return []
  if (!versions.v8?.startsWith(`${testedV8Version}.`)) return []
  const passed = new Set(execArgv.map(nameOf))
  return [...earlyOptimization, steadyHeapGrowth, earlyScavenges]
    .filter((flag) => !passed.has(nameOf(flag)))
    .filter((flag) => earlyOptimization.includes(flag) || heapLimitBytes >= largeHeapBytes)
}

/**
 * Only for a process that the server owns: the flags apply to all of its threads. Call it after
 * loading the server's code, because V8 rejects code that was cached under other flags.
 */
export function tuneV8(): Timer | undefined {
  const { versions, execArgv } = process
  const heapLimitBytes = getHeapStatistics().heap_size_limit
  const flags = v8FlagsFor({ versions, execArgv, heapLimitBytes })
  for (const flag of flags) setFlagsFromString(flag)
  if (!flags.includes(earlyScavenges)) return undefined
  return scavengeByLoad(systemClock, eventLoopBusyMs, setFlagsFromString)
}

/** Switches to late scavenges while the event loop is saturated, and back afterwards. */
export function scavengeByLoad(
  clock: Clock,
  busyMs: () => number,
  setFlag: (flag: string) => void,
): Timer {
  let current = earlyScavenges
  let before = busyMs()
  const check = () => {
    timer = clock.schedule(loadCheckMs, check)
    const share = (busyMs() - before) / loadCheckMs
    before = busyMs()
    const flag = share >= saturatedShare ? lateScavenges : earlyScavenges
    if (flag !== current) setFlag(flag)
    current = flag
  }
  let timer = clock.schedule(loadCheckMs, check)
  return { cancel: () => timer.cancel() }
}

function nameOf(flag: string): string {
  return flag.replace(/=.*/, '').replaceAll('_', '-')
}
