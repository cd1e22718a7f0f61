import { readFileSync } from 'node:fs'
import { totalmem } from 'node:os'
import { posix } from 'node:path'

/** Returns the text of a file, or an empty string if it cannot be read. */
type ReadText = (path: string) => string

/** Returns the memory available to this process: physical memory, or a lower cgroup limit. */
export function memoryBytes(): number {
  // Node reads only the process's own cgroup, and reports no limit as 0, undefined or 2^64.
  const constrained = process.constrainedMemory?.() || Number.POSITIVE_INFINITY
  const cgroup = process.platform === 'linux' ? cgroupLimit(readText) : Number.POSITIVE_INFINITY
  return Math.min(physicalBytes(), constrained, cgroup)
}

/** The lowest memory limit of the process's cgroup and its visible ancestors, or Infinity. */
export function cgroupLimit(read: ReadText): number {
  const groups = read('/proc/self/cgroup')
  const v1 = /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(.*)$/m.exec(groups)?.[1]
  const group = v1 ?? /^0::(.*)$/m.exec(groups)?.[1]
  if (group === undefined) return Number.POSITIVE_INFINITY
  const type = v1 === undefined ? / - cgroup2 / : / - cgroup \S+ (?:\S*,)?memory(?:,|$)/
  const mounts = read('/proc/self/mountinfo').split('\n')
  const folders = mounts.filter((line) => type.test(line)).flatMap((line) => foldersOf(line, group))
  const limits = folders.flatMap((folder) =>
    v1 === undefined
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

/** The folders of `group` and its ancestors under one mount, which may show only a subtree. */
function foldersOf(mountLine: string, group: string): string[] {
  const [root = '/', mountPoint = '/'] = mountLine.split(' ').slice(3, 5).map(unescapeOctal)
  const names = posix.relative(root, group).split('/').filter(Boolean)
  if (names[0] === '..') return []
  return [mountPoint, ...names.map((_, at) => posix.join(mountPoint, ...names.slice(0, at + 1)))]
}

function unescapeOctal(field: string): string {
  return field.replace(/\\([0-7]{3})/g, (_, code) => String.fromCharCode(Number.parseInt(code, 8)))
}

function physicalBytes(): number {
  try {
    return totalmem() || Number.POSITIVE_INFINITY
  } catch {
    // Deno needs a permission for this.
    return Number.POSITIVE_INFINITY
  }
}

function readText(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}
