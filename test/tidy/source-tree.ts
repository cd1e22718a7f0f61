import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { type ParseResult, parseSync } from 'rolldown/utils'

export const projectRoot = resolve(import.meta.dirname, '..', '..')

export interface NamedImport {
  /** The name in the source module, or `*` for a namespace. */
  readonly name: string
  /** The source file, relative to the project root. Undefined for packages. */
  readonly from: string | undefined
  readonly specifier: string
  /** The exported name, if this is a re-export. */
  readonly exportedAs: string | undefined
  readonly typeOnly: boolean
  /** Whether this is a dynamic `import('…')`. */
  readonly late?: boolean
}

export interface SourceFile {
  /** Relative to the project root, with forward slashes. */
  readonly path: string
  readonly text: string
  readonly imports: readonly NamedImport[]
  /** Names declared and exported here. */
  readonly exports: readonly string[]
}

export function listFiles(folder: string, matches: (name: string) => boolean): string[] {
  return readdirSync(join(projectRoot, folder), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && matches(entry.name))
    .map((entry) => relative(projectRoot, join(entry.parentPath, entry.name)))
    .sort()
}

export function readSources(folder: string, names = /\.tsx?$/): SourceFile[] {
  return listFiles(folder, (name) => names.test(name)).map((path) =>
    parseSource(path, readFileSync(join(projectRoot, path), 'utf8')),
  )
}

/**
 * Returns the `names` that are used as plain identifiers, not as properties or declared members.
 */
export function freeNames({ path, text }: SourceFile, names: readonly string[]): string[] {
  const written = names.filter((name) => text.includes(name))
  if (written.length === 0) return []
  const free = new Set<unknown>()
  visit(parseSync(path, text).program, (node, parent) => {
    const isMember = parent.computed === false && [parent.property, parent.key].includes(node)
    if (node.type === 'Identifier' && !isMember) free.add(node.name)
  })
  return written.filter((name) => free.has(name))
}

/** The name of the function or method in each call. Private methods are left out. */
export function calledNames({ path, text }: SourceFile): string[] {
  const names: string[] = []
  visit(parseSync(path, text).program, ({ type, callee }) => {
    if (type !== 'CallExpression') return
    const called = ((callee as SyntaxNode).property ?? callee) as SyntaxNode
    if (called.type === 'Identifier') names.push(String(called.name))
  })
  return names
}

export interface SyntaxNode {
  readonly type: string
  readonly [field: string]: unknown
}

/** Calls `see` with each node of a syntax tree and its parent. */
export function visit(tree: object, see: (node: SyntaxNode, parent: SyntaxNode) => void): void {
  const enter = (value: unknown, parent: SyntaxNode): void => {
    if (typeof value !== 'object' || value === null) return
    const isNode = 'type' in value
    if (isNode) see(value as SyntaxNode, parent)
    for (const part of Object.values(value)) enter(part, isNode ? (value as SyntaxNode) : parent)
  }
  enter(tree, tree as SyntaxNode)
}

export function parseSource(path: string, text: string): SourceFile {
  const { module, errors } = parseSync(path, text)
  if (errors[0] !== undefined) throw new Error(`${path}: ${errors[0].message}`)
  const declared = module.staticExports
    .flatMap(({ entries }) => entries)
    .filter(({ moduleRequest }) => moduleRequest === null)
  return {
    path,
    text,
    imports: [...importedNames(path, module), ...passedOnNames(path, module), ...late(path, text)],
    exports: declared.map(({ exportName }) => exportName.name ?? 'default'),
  }
}

type Module = ParseResult['module']

function importedNames(path: string, { staticImports }: Module): NamedImport[] {
  return staticImports.flatMap(({ entries, moduleRequest }) => {
    const specifier = moduleRequest.value
    const whole = { specifier, from: resolveImport(path, specifier), exportedAs: undefined }
    if (entries.length === 0) return [{ ...whole, name: '*', typeOnly: false }]
    return entries.map(({ importName, isType }) => ({
      ...whole,
      name: importName.name ?? (importName.kind === 'Default' ? 'default' : '*'),
      typeOnly: isType,
    }))
  })
}

function passedOnNames(path: string, { staticExports }: Module): NamedImport[] {
  return staticExports
    .flatMap(({ entries }) => entries)
    .flatMap(({ moduleRequest, importName, exportName, isType }) => {
      if (moduleRequest === null) return []
      const specifier = moduleRequest.value
      return {
        name: importName.name ?? '*',
        from: resolveImport(path, specifier),
        specifier,
        exportedAs: exportName.name ?? '*',
        typeOnly: isType,
      }
    })
}

function late(path: string, text: string): NamedImport[] {
  return [...text.matchAll(/\bimport\('([^']+)'\)/g)].map(([, specifier = '']) => ({
    name: '*',
    from: resolveImport(path, specifier),
    specifier,
    exportedAs: undefined,
    typeOnly: false,
    late: true,
  }))
}

function resolveImport(path: string, specifier: string): string | undefined {
  if (!specifier.startsWith('.')) return undefined
  const target = join(dirname(path), specifier)
  const markup = target.replace(/\.js$/, '.tsx')
  return existsSync(join(projectRoot, markup)) ? markup : target.replace(/\.js$/, '.ts')
}
