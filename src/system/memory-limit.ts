import { totalmem } from 'node:os'
import { memoryCgroup, type ReadText, readText } from './cgroup.js'

/** Returns the memory available to this process: physical memory, or a lower limit. */
export function memoryBytes(): number {
  // On Linux, process.constrainedMemory() takes a cgroup v1 reservation for a limit, and ignores
  // the limits of parent groups.
  const limit =
    process.platform === 'linux'
      ? Math.min(cgroupLimit(readText), resourceLimit(readText))
      : process.constrainedMemory?.() || Number.POSITIVE_INFINITY
  return Math.min(physicalBytes(), limit)
}

/** The lower of `ulimit -d` and `ulimit -v`, or Infinity. */
export function resourceLimit(read: ReadText): number {
  const limits = read('/proc/self/limits').matchAll(/^Max (?:data size|address space) +(\d+)/gm)
  return Math.min(...[...limits].map(([, bytes]) => Number(bytes)))
}

/**
 * The lowest memory limit of the process's cgroup and its visible ancestors, or Infinity.
 * `memory.high` counts, because the kernel throttles a group above it. Reservations do not:
 * `memory.soft_limit_in_bytes`, `memory.low` and `memory.min`.
 */
export function cgroupLimit(read: ReadText): number {
  const { version, folders } = memoryCgroup(read)
  const limits = folders.flatMap((folder) =>
    version === 2
      ? [read(`${folder}/memory.max`), read(`${folder}/memory.high`)]
      : [
          read(`${folder}/memory.limit_in_bytes`),
          // Includes the ancestors that a container cannot see.
          /^hierarchical_memory_limit (\d+)$/m.exec(read(`${folder}/memory.stat`))?.[1],
        ],
  )
  // No limit is "max" in v2, and almost 2^63 in v1.
  return Math.min(...limits.map(Number).filter((bytes) => bytes > 0 && Number.isSafeInteger(bytes)))
}

function physicalBytes(): number {
  try {
    return totalmem() || Number.POSITIVE_INFINITY
  } catch {
    // Deno needs a permission for this.
    return Number.POSITIVE_INFINITY
  }
}
