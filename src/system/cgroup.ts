import { readFileSync } from 'node:fs'
import { posix } from 'node:path'

/** Returns the text of a file, or an empty string if it cannot be read. */
export type ReadText = (path: string) => string

export interface Cgroup {
  readonly version: 1 | 2
  /** The folders of the process's group and its visible ancestors. */
  readonly folders: readonly string[]
}

export function memoryCgroup(read: ReadText): Cgroup {
  const groups = read('/proc/self/cgroup')
  const v1 = /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(.*)$/m.exec(groups)?.[1]
  const version = v1 === undefined ? 2 : 1
  const group = v1 ?? /^0::(.*)$/m.exec(groups)?.[1]
  if (group === undefined) return { version, folders: [] }
  const type = version === 2 ? / - cgroup2 / : / - cgroup \S+ (?:\S*,)?memory(?:,|$)/
  const mounts = read('/proc/self/mountinfo')
    .split('\n')
    .filter((line) => type.test(line))
  // A sandbox may provide the files at the usual place without listing a mount.
  const usual = version === 2 ? '/sys/fs/cgroup' : '/sys/fs/cgroup/memory'
  const folders = mounts.length === 0 ? [usual] : mounts.flatMap((line) => foldersOf(line, group))
  return { version, folders }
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

export function readText(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}
