import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ts } from '@ts-morph/common'

/** How many levels of types without an exported name are listed below an export. */
const maxDepth = 3
const libraryEntries = ['index', 'client', 'jest', 'vitest']

/**
 * Lists the entry points of a built checkout and what their type declarations offer. An `api` item is a path:
 * `Store.range(1).signal` is a property of the second argument, `Store.status().dbSize` one of the result, and
 * `ErrorCode = "compacted"` a member of a union. A path ends at another exported type, unless an `expected` item goes on.
 */
export function declaredItems(checkout: string, expected: readonly string[]): string[] {
  const manifest = JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8'))
  const exported = Object.keys(manifest.exports)
  const entries = libraryEntries
    .map((name) => ({
      subpath: name === 'index' ? '.' : `./${name}`,
      file: join(checkout, 'dist', `${name}.d.ts`),
    }))
    .filter(({ subpath }) => exported.includes(subpath) || exported.includes('./*'))
    .filter(({ file }) => existsSync(file))
  const program = ts.createProgram({
    rootNames: entries.map(({ file }) => file),
    options: { strict: true, module: ts.ModuleKind.NodeNext },
    host: compilerHost(checkout),
  })
  const walk = new DeclarationWalk(program.getTypeChecker(), expected)
  for (const { subpath, file } of entries) {
    const prefix = subpath === '.' ? '' : `${subpath.slice(2)}:`
    walk.addModule(prefix, program.getSourceFile(file) as ts.SourceFile)
  }
  return [
    ...Object.keys(manifest.bin).map((name) => `bin ${name}`),
    ...entries.map(({ subpath }) => `entry ${subpath}`),
    ...(exported.includes('./*') ? ['entry ./index'] : []),
    ...exported
      .filter((name) => /json$|^\.\/(proto|index)/.test(name))
      .map((name) => `entry ${name}`),
    ...walk.items(),
  ]
}

/** Reads only the checkout's own declarations and a stub library, because the real ones take seconds to parse. */
export function compilerHost(checkout: string): ts.CompilerHost {
  const library = '/lib.d.ts'
  const libraryText = ['Array', 'ReadonlyArray', 'Promise', 'AsyncIterable']
    .map((name) => `interface ${name}<T> { [index: number]: T }`)
    .concat(
      'interface Buffer {}',
      'interface Uint8Array {}',
      'type Partial<T> = { [K in keyof T]?: T[K] }',
      'type Readonly<T> = { readonly [K in keyof T]: T[K] }',
      'type Required<T> = { [K in keyof T]-?: T[K] }',
      'type Pick<T, K extends keyof T> = { [P in K]: T[P] }',
      'type Exclude<T, U> = T extends U ? never : T',
      'type Extract<T, U> = T extends U ? T : never',
      'type Omit<T, K> = Pick<T, Exclude<keyof T, K>>',
      'type Record<K extends keyof any, T> = { [P in K]: T }',
      'type NonNullable<T> = T & {}',
      'type Parameters<T> = T extends (...args: infer P) => any ? P : never',
      'type ReturnType<T> = T extends (...args: any) => infer R ? R : never',
    )
    .join('\n')
  const fileExists = (path: string) => path.startsWith(join(checkout, 'dist')) && existsSync(path)
  const readFile = (path: string) => (path === library ? libraryText : readFileSync(path, 'utf8'))
  return {
    fileExists,
    readFile,
    getSourceFile: (path, version) => ts.createSourceFile(path, readFile(path), version),
    getDefaultLibFileName: () => library,
    getCurrentDirectory: () => checkout,
    getCanonicalFileName: (path) => path,
    getNewLine: () => '\n',
    useCaseSensitiveFileNames: () => true,
    writeFile: () => {},
  }
}

class DeclarationWalk {
  readonly #checker: ts.TypeChecker
  readonly #exports: [path: string, symbol: ts.Symbol][] = []
  readonly #named = new Set<ts.Symbol | undefined>()
  readonly #expectedParents = new Set<string>()
  readonly #items = new Set<string>()

  constructor(checker: ts.TypeChecker, expected: readonly string[]) {
    this.#checker = checker
    for (const item of expected.filter((each) => each.startsWith('api '))) {
      const path = item.slice('api '.length)
      for (const { index } of path.matchAll(/[.(]| = /g)) {
        this.#expectedParents.add(path.slice(0, index))
      }
    }
  }

  addModule(prefix: string, file: ts.SourceFile): void {
    this.#addExports(prefix, this.#checker.getSymbolAtLocation(file) as ts.Symbol)
  }

  items(): Set<string> {
    const checker = this.#checker
    for (const [path, symbol] of this.#exports) {
      if (symbol.flags & ts.SymbolFlags.Type) {
        this.#items.add(`type ${path}`)
        this.#expand(path, checker.getDeclaredTypeOfSymbol(symbol), 0)
      }
      if (symbol.flags & ts.SymbolFlags.Value) {
        this.#items.add(`value ${path}`)
        const type = checker.getTypeOfSymbol(symbol)
        if (type.symbol === symbol) this.#expand(`typeof ${path}`, type, 0)
        else this.#visit(`typeof ${path}`, type, 0)
      }
    }
    return this.#items
  }

  #addExports(prefix: string, module: ts.Symbol): void {
    for (const alias of this.#checker.getExportsOfModule(module)) {
      const isAlias = alias.flags & ts.SymbolFlags.Alias
      const symbol = isAlias ? this.#checker.getAliasedSymbol(alias) : alias
      const path = prefix + alias.name
      if (symbol.flags & ts.SymbolFlags.ValueModule) this.#addExports(`${path}.`, symbol)
      else {
        this.#exports.push([path, symbol])
        this.#named.add(symbol)
      }
    }
  }

  #visit(path: string, type: ts.Type, depth: number): void {
    const isNamed = this.#named.has(type.aliasSymbol) || this.#named.has(type.symbol)
    if (this.#expectedParents.has(path) || (!isNamed && depth <= maxDepth)) {
      this.#expand(path, type, depth)
    }
  }

  #expand(path: string, type: ts.Type, depth: number): void {
    const checker = this.#checker
    if (type.isStringLiteral()) this.#items.add(`api ${path} = "${type.value}"`)
    if (type.isUnionOrIntersection()) for (const part of type.types) this.#visit(path, part, depth)
    if (!(type.flags & ts.TypeFlags.Object)) return
    const element = type.getNumberIndexType()
    if (element !== undefined) {
      this.#visit(path, element, depth)
      return
    }
    const add = (member: string, memberType: ts.Type, memberDepth: number) => {
      this.#items.add(`api ${member}`)
      this.#visit(member, memberType, memberDepth)
    }
    for (const property of type.getProperties().filter(isPublic)) {
      add(`${path}.${property.name}`, checker.getTypeOfSymbol(property), depth + 1)
    }
    for (const signature of type.getCallSignatures()) {
      for (const [index, parameter] of signature.parameters.entries()) {
        add(`${path}(${index})`, checker.getTypeOfSymbol(parameter), depth + 1)
      }
      this.#visit(`${path}()`, signature.getReturnType(), depth + 1)
    }
  }
}

export function isPublic({ name, valueDeclaration }: ts.Symbol): boolean {
  if (name === 'prototype' || /^(#|__)/.test(name)) return false
  const modifiers = valueDeclaration && ts.getCombinedModifierFlags(valueDeclaration)
  return !((modifiers ?? 0) & ts.ModifierFlags.NonPublicAccessibilityModifier)
}
