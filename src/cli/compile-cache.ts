import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import nodeModule from 'node:module'
import { basename, dirname, isAbsolute, join } from 'node:path'
import { metastoreVersion } from '../base/version.js'

/** The parts of the running process that decide where compiled code is cached. */
type CachingProcess = Pick<NodeJS.Process, 'env' | 'platform' | 'geteuid'>

const modes = { ownerOnly: 0o700, othersAny: 0o077, othersWrite: 0o022, sticky: 0o1000 } as const

/** More than one, so that projects with different releases do not keep emptying the cache. */
const maxReleases = 4

const markerPrefix = 'used-by-'

/** Node's own folders start with its version. */
const nodeFolder = /^v\d+\.\d+\.\d+-/

/** Other runtimes imitate Node's compile cache API, and have caches of their own. */
const isNode = process.versions.bun === undefined && process.versions.deno === undefined

/**
 * Caches the compiled code of the modules that load from now on. Only for a process that the command
 * owns.
 */
export function enableCompileCache(): void {
  const directory = isNode ? openCacheDirectory(process) : undefined
  if (directory !== undefined) nodeModule.enableCompileCache(directory)
}

/** Writes the cache now. Node itself writes it only at a normal exit. */
export function saveCompileCache(): void {
  if (isNode) nodeModule.flushCompileCache()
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
    if (env.XDG_CACHE_HOME && !existsSync(caches)) createIfProtected(caches, user)
    // The default is never created, because a service's home may be its data directory, which a
    // restore needs empty.
    const parent = realpathSync.native(caches)
    if (!isProtected(parent, user)) return undefined
    const directory = join(parent, 'metastore')
    mkdirSync(directory, { recursive: true, mode: modes.ownerOnly })
    const stats = lstatSync(directory)
    const isPrivate = stats.uid === user && (stats.mode & modes.othersAny) === 0
    if (!stats.isDirectory() || !isPrivate) return undefined
    recordRelease(directory)
    return directory
  } catch {
    // Missing, read-only or full: the cache only saves time.
    return undefined
  }
}

function createIfProtected(directory: string, user: number): void {
  const parent = realpathSync.native(dirname(directory))
  if (isProtected(parent, user)) mkdirSync(join(parent, basename(directory)), modes.ownerOnly)
}

/**
 * Node never removes an entry, and each release of metastore or Node adds its own. So each pair of
 * releases leaves a marker, and the cache is emptied when there would be too many.
 */
function recordRelease(directory: string): void {
  const marker = `${markerPrefix}${metastoreVersion}-node-${process.versions.node}`
  const names = readdirSync(directory)
  if (names.includes(marker)) return
  const markers = names.filter((name) => name.startsWith(markerPrefix))
  if (markers.length >= maxReleases) {
    for (const name of [...names.filter((name) => nodeFolder.test(name)), ...markers]) {
      rmSync(join(directory, name), { recursive: true, force: true })
    }
  }
  writeFileSync(join(directory, marker), '')
}

/** Whether only `user` and root can replace their own entries in `directory` and its ancestors. */
function isProtected(directory: string, user: number): boolean {
  const { uid, mode } = lstatSync(directory)
  if (uid !== user && uid !== 0) return false
  if ((mode & modes.othersWrite) !== 0 && (mode & modes.sticky) === 0) return false
  return dirname(directory) === directory || isProtected(dirname(directory), user)
}
