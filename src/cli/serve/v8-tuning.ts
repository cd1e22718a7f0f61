import { getHeapStatistics, setFlagsFromString } from 'node:v8'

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
 */
const steadyHeapGrowth = '--heap-growing-percent=200'
/** From this heap limit, V8 itself lets the heap grow by up to 300%. Below it, V8 saves memory. */
const largeHeapBytes = 2 * 1024 ** 3

/**
 * V8's flags are not a stable interface, so each version gets only those that were tested on it. All
 * are thresholds that V8 reads on each use, which makes them safe to change while it runs.
 */
const flagsByV8Version: Readonly<Record<string, readonly string[]>> = {
  // Node 20
  '11.3': [steadyHeapGrowth],
  // Node 22
  '12.4': [steadyHeapGrowth],
  // Node 24
  '13.6': [...earlyOptimization, steadyHeapGrowth],
}

/** Returns the flags for a server, without those that were passed to `node`. */
export function v8FlagsFor({ versions, execArgv, heapLimitBytes }: Runtime): string[] {
  // Other runtimes report a V8 version too.
  if (versions.bun !== undefined || versions.deno !== undefined) return []
  const version = versions.v8?.split('.', 2).join('.') ?? ''
  const passed = new Set(execArgv.map(nameOf))
  return (flagsByV8Version[version] ?? [])
    .filter((flag) => !passed.has(nameOf(flag)))
    .filter((flag) => flag !== steadyHeapGrowth || heapLimitBytes >= largeHeapBytes)
}

/**
 * Only for a process that the server owns: the flags apply to all of its threads. Call it after
 * loading the server's code, because V8 rejects code that was cached under other flags.
 */
export function tuneV8(): void {
  const { versions, execArgv } = process
  const heapLimitBytes = getHeapStatistics().heap_size_limit
  for (const flag of v8FlagsFor({ versions, execArgv, heapLimitBytes })) setFlagsFromString(flag)
}

function nameOf(flag: string): string {
  return flag.replace(/=.*/, '').replaceAll('_', '-')
}
