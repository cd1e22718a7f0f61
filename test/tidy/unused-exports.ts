import type { SourceFile } from './source-tree.js'

/** Whether the file is a package entry point (directly in `src`) or generated. */
function isPublicFace(path: string): boolean {
  return /^src\/[^/]+$/.test(path) || path.includes('/generated/') || path === 'src/wire/index.ts'
}

/** Returns the exports of `sources` that no other source or consumer imports, as `file: name`. */
export function unusedExports(
  sources: readonly SourceFile[],
  users: readonly SourceFile[],
): string[] {
  const byPath = new Map(sources.map((source) => [source.path, source]))
  const used = new Set<string>()
  const use = (path: string | undefined, name: string): void => {
    const source = path === undefined ? undefined : byPath.get(path)
    if (source === undefined || used.has(`${path}: ${name}`)) return
    used.add(`${path}: ${name}`)
    for (const passedOn of source.imports) {
      if (passedOn.exportedAs === name || passedOn.exportedAs === '*')
        use(passedOn.from, passedOn.exportedAs === '*' ? name : passedOn.name)
      if (name === '*' && passedOn.exportedAs !== undefined) use(path, passedOn.exportedAs)
    }
    if (name === '*') for (const each of source.exports) used.add(`${path}: ${each}`)
  }
  for (const source of [...sources, ...users]) {
    for (const { from, name, exportedAs } of source.imports) {
      if (exportedAs === undefined || isPublicFace(source.path)) use(from, name)
    }
  }
  return sources
    .filter(({ path }) => !isPublicFace(path))
    .flatMap(({ path, exports, imports }) => [
      ...exports.map((name) => `${path}: ${name}`),
      ...imports
        // A module's index exports the types that its signatures use.
        .filter(
          ({ exportedAs, typeOnly }) => exportedAs !== undefined && exportedAs !== '*' && !typeOnly,
        )
        .map(({ exportedAs }) => `${path}: ${exportedAs}`),
    ])
    .filter((each) => !used.has(each) && !describesOwnSignature(byPath, each))
}

/** A type may be exported because it appears in a signature in the same file. */
function describesOwnSignature(byPath: ReadonlyMap<string, SourceFile>, exported: string): boolean {
  const [path, name] = exported.split(': ')
  const text = byPath.get(path ?? '')?.text ?? ''
  const declared = new RegExp(`^export (?:interface|type) ${name}\\b`, 'm').test(text)
  return declared && (text.match(new RegExp(`\\b${name}\\b`, 'g'))?.length ?? 0) > 1
}
