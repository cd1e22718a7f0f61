import { lstatSync, mkdirSync, realpathSync } from 'node:fs'
import { dirname, isAbsolute, join } from 'node:path'

/** The parts of the running process that decide where compiled code is cached. */
type CachingProcess = Pick<NodeJS.Process, 'env' | 'platform' | 'geteuid'>

const modes = { ownerOnly: 0o700, othersAny: 0o077, othersWrite: 0o022, sticky: 0o1000 } as const

/**
 * Caches the compiled code of the modules that load from now on, on Node 22.8 and later. Only for a
 * process that the command owns.
 */
export function enableCompileCache(): void {
  // Other runtimes imitate this API, and have caches of their own.
  if (process.versions.bun !== undefined || process.versions.deno !== undefined) return
  const enable = Reflect.get(process.getBuiltinModule('node:module'), 'enableCompileCache')
  if (typeof enable !== 'function') return
  const directory = openCacheDirectory(process)
  if (directory !== undefined) enable(directory)
}

/**
 * Creates `metastore` in the user's cache directory and returns its path, or undefined to run without
 * a cache. Node executes what it finds there, so no other user may be able to write or replace it.
 * That rules out Node's default, a fixed name in the shared temporary directory.
 */
export function openCacheDirectory({ env, platform, geteuid }: CachingProcess): string | undefined {
  // Node has acted on these variables already.
  if (env.NODE_COMPILE_CACHE || env.NODE_DISABLE_COMPILE_CACHE) return undefined
  const caches =
    env.XDG_CACHE_HOME || join(env.HOME ?? '', platform === 'darwin' ? 'Library/Caches' : '.cache')
  const user = geteuid?.()
  if (user === undefined || !isAbsolute(caches)) return undefined
  try {
    // Never created, because a service's home may be its data directory, which a restore needs empty.
    const parent = realpathSync.native(caches)
    if (!isProtected(parent, user)) return undefined
    const directory = join(parent, 'metastore')
    mkdirSync(directory, { recursive: true, mode: modes.ownerOnly })
    const stats = lstatSync(directory)
    const isPrivate = stats.uid === user && (stats.mode & modes.othersAny) === 0
    return stats.isDirectory() && isPrivate ? directory : undefined
  } catch {
    // Missing, read-only or full: the cache only saves time.
    return undefined
  }
}

/** Whether only `user` and root can replace their own entries in `directory` and its ancestors. */
function isProtected(directory: string, user: number): boolean {
  const { uid, mode } = lstatSync(directory)
  if (uid !== user && uid !== 0) return false
  if ((mode & modes.othersWrite) !== 0 && (mode & modes.sticky) === 0) return false
  return dirname(directory) === directory || isProtected(dirname(directory), user)
}
