import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'

const projectRoot = fileURLToPath(new URL('../..', import.meta.url))
/** Ignored by git. A folder named after a commit is always a complete build. */
const cacheFolder = join(projectRoot, '.releases')
const builds = new Map<string, Promise<string>>()

/**
 * Builds a release from this repository's git history, unless it is cached.
 * @param commit A full or abbreviated commit hash.
 * @returns The folder of the built checkout. Its server is `dist/main.js`.
 * @throws Error if the commit is unavailable or the build fails
 */
export function builtRelease(commit: string): Promise<string> {
  const build = builds.get(commit) ?? buildUnlessCached(commit)
  builds.set(commit, build)
  return build
}

async function buildUnlessCached(commit: string): Promise<string> {
  if (!/^[0-9a-f]{7,40}$/.test(commit)) {
    throw new Error(`invalid release commit "${commit}": use a hash of 7 to 40 hex digits`)
  }
  const folder = join(cacheFolder, commit.slice(0, 7))
  if (existsSync(folder)) return folder
  await requireCommit(commit)
  await mkdir(cacheFolder, { recursive: true })
  const staging = await mkdtemp(`${folder}.building-`)
  try {
    const checkout = join(staging, 'checkout')
    const archive = join(staging, 'source.tar')
    await mkdir(checkout)
    await run(projectRoot, 'git', 'archive', '--output', archive, commit)
    await run(checkout, 'tar', '-xf', archive)
    // Early builds run Node with the flags of their shebang line, and V8 has dropped this one.
    await run(checkout, 'sed', '-i', '1s/ --interrupt-budget=[0-9]*//', 'src/main.ts')
    await run(checkout, 'npm', 'ci', '--include=dev', '--prefer-offline', '--no-audit', '--no-fund')
    // In releases with a `prepare` script, `npm ci` has built already.
    if (!existsSync(join(checkout, 'dist', 'main.js'))) await run(checkout, 'npm', 'run', 'build')
    await rename(checkout, folder).catch((error: unknown) => {
      // Another process may have finished the same build first.
      if (!existsSync(folder)) throw error
    })
    return folder
  } finally {
    await rm(staging, { recursive: true, force: true })
  }
}

/** Fetches the history if a shallow clone lacks the commit. */
export async function requireCommit(commit: string): Promise<void> {
  const lookUp = () => run(projectRoot, 'git', 'cat-file', '-e', `${commit}^{commit}`)
  try {
    await lookUp().catch(async () => {
      await fetchHistory()
      await lookUp()
    })
  } catch (cause) {
    throw new Error(
      `cannot build release ${commit}: the commit is not in this repository; ` +
        'run the upgrade tests in a git clone with full history (git fetch --unshallow)',
      { cause },
    )
  }
}

let historyFetch: Promise<void> | undefined

/** Runs once, because concurrent fetches conflict on git's lock file. */
function fetchHistory(): Promise<void> {
  historyFetch ??= run(projectRoot, 'git', 'rev-parse', '--is-shallow-repository').then(
    async (shallow) => {
      if (shallow === 'true') await run(projectRoot, 'git', 'fetch', '--unshallow')
    },
  )
  return historyFetch
}

export async function run(cwd: string, command: string, ...args: string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(command, args, { cwd, maxBuffer: 64 * 1024 * 1024 })
  return stdout.trim()
}
