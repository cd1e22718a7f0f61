import { transformSync } from 'rolldown/utils'
import type { NamedImport, SourceFile } from '../../tidy/source-tree.js'
import { importsReachedFrom } from './import-walk.js'

/** Programs that tests start, and setup that they run with, without importing them. */
const unimported = /^test\/(runner\/.*-setup\.ts|(cli|client|embed)\/.*\.([cm]?js|run\.ts))$/

/** Most tests import this, and it decides only when a condition is checked. */
const polling = 'test/support/wait-for.ts'

const isHelper = ({ from }: NamedImport) => from?.startsWith('test/') && from !== polling

const withoutSuffix = (path: string) => path.replace(/\.(slow|rare)(?=\.test\.ts$)/, '')

/**
 * Returns the release's test files that the current suites still run: neither their code nor that
 * of a helper has changed. Types and the suffixes `.slow` and `.rare` do not count.
 * @param released the text of each file in the release's `test/`, by path
 * @param current the files in this checkout's `test/`
 */
export function repeatedTests(
  released: ReadonlyMap<string, string>,
  current: readonly SourceFile[],
): string[] {
  const byPath = new Map(current.map((file) => [file.path, file]))
  const added = current.filter(({ path }) => !released.has(path))
  const successorOf = (path: string) =>
    byPath.get(path) ?? added.find((file) => withoutSuffix(file.path) === withoutSuffix(path))
  const isSame = (path: string): boolean => {
    const [before, now] = [released.get(path), successorOf(path)?.text]
    if (before === undefined || now === undefined) return false
    return before === now || compiled(path, before) === compiled(path, now)
  }
  const isRepeated = (test: string): boolean => {
    const helpers = importsReachedFrom(test, (path) => successorOf(path)?.imports.filter(isHelper))
    return isSame(test) && helpers.every(({ from }) => isSame(from))
  }
  const paths = [...released.keys()]
  if (!paths.filter((path) => unimported.test(path)).every(isRepeated)) return []
  return paths.filter((path) => path.endsWith('.test.ts') && isRepeated(path))
}

function compiled(path: string, text: string): string {
  return transformSync(path, text, { tsconfig: false }).code
}
