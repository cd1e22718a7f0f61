import type { NamedImport } from '../../tidy/source-tree.js'

/** Returns the imports that a file needs at run time, directly or through other files. */
export function importsReachedFrom(
  start: string,
  importsOf: (path: string) => readonly NamedImport[] | undefined,
): NamedImport[] {
  const reached: NamedImport[] = []
  const paths = new Set([start])
  for (const path of paths) {
    for (const each of importsOf(path) ?? []) {
      if (each.typeOnly) continue
      reached.push(each)
      if (each.from !== undefined) paths.add(each.from)
    }
  }
  return reached
}
