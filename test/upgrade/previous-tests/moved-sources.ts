// A release's tests import private source files, which may have moved since.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import { requireCommit, run } from '../released-builds.js'

/** Leaves a re-export in `checkout` at the old path of each source file that git finds renamed since `commit`. */
export async function forwardMovedSources(repository: string, commit: string, checkout: string) {
  await requireCommit(commit)
  const renames = ['--find-renames=30%', '-l0', '--diff-filter=R', '--name-status']
  const listing = await run(repository, 'git', 'diff', ...renames, commit, '--', 'src/*.ts')
  for (const [, from, to] of listing.matchAll(/^R\d+\t(.+)\t(.+)\.ts$/gm)) {
    const folder = posix.dirname(from)
    mkdirSync(join(checkout, folder), { recursive: true })
    writeFileSync(join(checkout, from), `export * from './${posix.relative(folder, to)}.js'\n`)
  }
}
