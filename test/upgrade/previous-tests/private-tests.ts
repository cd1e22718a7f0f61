import { parseSource } from '../../tidy/source-tree.js'
import { importsReachedFrom } from './import-walk.js'

/** The package's entry points, the modules whose classes they export, and the command line. */
const entryPoint =
  /^src\/(index|client|jest|vitest|client\/(index|connect)|embed\/(metastore|testing\/metastore-cluster)|cli\/command)\.ts$/

/**
 * Returns the release's test files that check only private code: neither they nor their helpers
 * import an entry point or start a program. Their failure would break no user.
 * @param released the text of each file in the release's `test/`, by path
 */
export function privateTests(released: ReadonlyMap<string, string>): string[] {
  const imports = new Map(
    [...released].map(([path, text]) => [path, parseSource(path, text).imports]),
  )
  const isPrivate = (test: string): boolean =>
    !importsReachedFrom(test, (path) => imports.get(path)).some(
      ({ from, specifier }) => specifier === 'node:child_process' || entryPoint.test(from ?? ''),
    )
  return [...released.keys()].filter((path) => path.endsWith('.test.ts') && isPrivate(path))
}
