import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { projectRoot, type SourceFile } from './source-tree.js'

/**
 * Describes each static import of `importers` that names a missing file, or a name that its file
 * does not export. Only the files in `known` are searched for names.
 */
export function missingImports(
  importers: readonly SourceFile[],
  known: readonly SourceFile[],
): string[] {
  const byPath = new Map(known.map((source) => [source.path, source]))
  const provides = ({ exports, imports }: SourceFile, name: string): boolean =>
    exports.includes(name) ||
    imports.some(({ exportedAs, from = '' }) => {
      if (exportedAs !== '*') return exportedAs === name
      const source = byPath.get(from)
      return source === undefined || provides(source, name)
    })
  return importers.flatMap(({ path, imports }) =>
    imports
      .filter(({ from, name, specifier, late }) => {
        if (from === undefined || late) return false
        const source = byPath.get(from)
        if (source === undefined) return !existsSync(join(projectRoot, path, '..', specifier))
        return name !== '*' && !provides(source, name)
      })
      .map(({ name, specifier }) => `${path} imports ${name} from ${specifier}`),
  )
}
