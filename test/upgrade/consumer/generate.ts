import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { ts } from '@ts-morph/common'
import { compilerHost, isPublic } from '../surface/declarations.js'

/** Import names of the entries. `client` is left out, because `index` exports all of it. */
const entries = { api: 'index', jest: 'jest', vitest: 'vitest' }

/**
 * Generates a program from the declarations of a built checkout. It holds a copy of each public
 * type, which refers to other public types through the package, as a user's code does. Each check
 * is one line that ends in its label:
 *
 * - `use`: a value from the package has the copied type.
 * - `call`: a function accepts the copied parameters.
 * - `fake`: a value of the copied type can stand in for the package's.
 * - `wrap`: a function with inferred parameters can pass them to the copied function.
 */
export function generateConsumer(checkout: string): string {
  const files = Object.entries(entries)
    .map(([alias, name]) => ({ alias, name, path: join(checkout, 'dist', `${name}.d.ts`) }))
    .filter(({ path }) => existsSync(path))
  const program = ts.createProgram({
    rootNames: files.map(({ path }) => path),
    options: { strict: true, module: ts.ModuleKind.NodeNext },
    host: compilerHost(checkout),
  })
  const consumer = new Consumer(program.getTypeChecker())
  for (const { alias, path } of files) consumer.addModule(alias, program.getSourceFile(path))
  return [
    ...files.map(({ alias, name }) => `import type * as ${alias} from 'DIST/${name}.js'`),
    // Stands for types that a user cannot write: those of dependencies, and unexported classes.
    'type Foreign<_A = unknown, _B = unknown> = any',
    'declare const Foreign: any',
    ...consumer.lines(),
    '',
  ].join('\n')
}

class Consumer {
  readonly #checker: ts.TypeChecker
  readonly #paths = new Map<ts.Symbol, string>()
  readonly #copies = new Map<ts.Symbol, string>()
  readonly #lines: string[] = []

  constructor(checker: ts.TypeChecker) {
    this.#checker = checker
  }

  addModule(path: string, file: ts.SourceFile | undefined): void {
    this.#addExports(path, this.#checker.getSymbolAtLocation(file as ts.Node) as ts.Symbol)
  }

  lines(): string[] {
    for (const [symbol, path] of this.#paths) {
      const name = path.replace(/^api\./, '')
      const copy = this.#copy(symbol)
      if (symbol.flags & ts.SymbolFlags.Type) {
        const type = this.#checker.getDeclaredTypeOfSymbol(symbol)
        const declared = symbol.declarations?.find((each) => !ts.isVariableDeclaration(each))
        const parameters = (declared as ts.InterfaceDeclaration).typeParameters ?? []
        const count = parameters.filter((each, index) => index === 0 || !each.default).length
        const list = count === 0 ? '' : `<${Array(count).fill('string').join(', ')}>`
        this.#checkType(name, path + list, copy + list, type)
      }
      if (symbol.flags & ts.SymbolFlags.Value) {
        const type = this.#checker.getTypeOfSymbol(symbol)
        this.#checkType(`typeof ${name}`, `(typeof ${path})`, `(typeof ${copy})`, type)
      }
    }
    return this.#lines
  }

  #addExports(path: string, module: ts.Symbol): void {
    for (const alias of this.#checker.getExportsOfModule(module)) {
      const symbol = this.#resolve(alias)
      if (symbol.flags & ts.SymbolFlags.ValueModule)
        this.#addExports(`${path}.${alias.name}`, symbol)
      else this.#paths.set(symbol, `${path}.${alias.name}`)
    }
  }

  #checkType(name: string, now: string, was: string, type: ts.Type): void {
    if (
      name.startsWith('typeof messages.') &&
      type.getProperty('create') &&
      type.getProperty('encode') &&
      !(type.symbol?.flags & ts.SymbolFlags.Class)
    ) {
      // The codecs share one type, so only the parameter that takes a literal is checked for each.
      const message = was.slice('(typeof '.length, -1)
      this.#check(`call ${name}.encode`, `(c: ${now}, m: ${message}) => c.encode(m)`)
      if (name !== 'typeof messages.PutRequest') return
    }
    const isObject = type.flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection)
    const members = isObject ? type.getProperties().filter(isPublic) : []
    this.#check(`fake ${name}`, `(x: ${was}): ${now} => x`)
    // The fields of a message are only data, so the one fake covers them.
    const isMessage = name.startsWith('messages.') && !(type.symbol?.flags & ts.SymbolFlags.Class)
    if (isMessage)
      for (const { name: key } of members)
        this.#check(`use ${name}.${key}`, `(x: ${now}): ${was}['${key}'] => x.${key}`)
    if (isMessage && isObject) return
    if (members.length === 0) {
      this.#check(`use ${name}`, `(x: ${now}): ${was} => x`)
      this.#checkFunction(name, now, was, type)
      return
    }
    for (const member of members) {
      const [label, key] = [`${name}.${member.name}`, `['${member.name}']`]
      this.#check(`use ${label}`, `(x: ${now}): ${was}${key} => x${key}`)
      this.#check(`fake ${label}`, `(x: ${was}): ${now}${key} => x${key}`)
      this.#checkFunction(label, now + key, was + key, this.#checker.getTypeOfSymbol(member))
    }
  }

  /** Methods are compared bivariantly, so `use` and `fake` miss a narrowed or widened parameter. */
  #checkFunction(label: string, now: string, was: string, type: ts.Type): void {
    const last = this.#checker.getNonNullableType(type).getCallSignatures().at(-1)
    if (last === undefined || last.parameters.length === 0) return
    const list = last.parameters.map((_, index) => `p${index}`).join(', ')
    this.#check(`call ${label}`, `(f: ${now} & {}, ...p: Parameters<${was} & {}>) => f(...p)`)
    this.#check(`wrap ${label}`, `(f: ${was} & {}): ${now} => (${list}) => f(${list})`)
  }

  #check(label: string, code: string): void {
    this.#lines.push(`;${code}; // ${label}`)
  }

  /** Returns the name of a symbol's copy, and writes the copy on first use. */
  #copy(symbol: ts.Symbol): string {
    const known = this.#copies.get(symbol)
    if (known !== undefined) return known
    const name = `${symbol.name}_${this.#copies.size}`
    this.#copies.set(symbol, name)
    for (const node of symbol.declarations ?? []) this.#lines.push(this.#declare(name, node))
    return name
  }

  #declare(name: string, node: ts.Declaration): string {
    const all = (nodes: readonly ts.Node[] | undefined, separator = ', ') =>
      (nodes ?? []).map((each) => this.#text(each)).join(separator)
    if (ts.isVariableDeclaration(node)) {
      return `declare const ${name}: ${this.#text((node.type ?? node.initializer) as ts.Node)}`
    }
    const { typeParameters } = node as ts.InterfaceDeclaration
    const head = typeParameters ? `${name}<${all(typeParameters)}>` : name
    if (ts.isTypeAliasDeclaration(node)) return `type ${head} = ${this.#text(node.type)}`
    if (ts.isFunctionDeclaration(node)) {
      return `declare function ${head}(${all(node.parameters)}): ${this.#text(node.type as ts.Node)}`
    }
    const { heritageClauses, members } = node as ts.InterfaceDeclaration | ts.ClassDeclaration
    const bases = heritageClauses?.find(({ token }) => token === ts.SyntaxKind.ExtendsKeyword)
    const body = [...members].filter((each) => !/^(#|private |protected )/.test(each.getText()))
    const keyword = ts.isClassDeclaration(node) ? 'declare class' : 'interface'
    return `${keyword} ${head} ${bases ? `extends ${all(bases.types)} ` : ''}{ ${all(body, ' ')} }`
  }

  /** Returns the source text of a node on one line, without comments and with its references replaced. */
  #text(node: ts.Node): string {
    if (ts.isObjectBindingPattern(node)) return `p${node.pos}`
    if (ts.isThisTypeNode(node)) {
      const { name, typeParameters } = ts.findAncestor(node, ts.isClassDeclaration) ?? {}
      const list = typeParameters?.map((each) => each.name.text).join(', ')
      if (name) return this.#reference(name) + (list ? `<${list}>` : '')
    }
    if (ts.isImportTypeNode(node) && node.qualifier) {
      const list = node.typeArguments?.map((each) => this.#text(each)).join(', ')
      return (this.#reference(node.qualifier) ?? 'any') + (list ? `<${list}>` : '')
    }
    if (ts.isIdentifier(node) || ts.isQualifiedName(node)) {
      const isName = (node.parent as ts.NamedDeclaration).name === node
      return (isName ? undefined : this.#reference(node)) ?? node.getText()
    }
    const children = node.getChildren().filter((each) => !ts.isJSDoc(each))
    if (children.length === 0) return node.getText()
    const gap = (each: ts.Node) => (each.getFullStart() < each.getStart() ? ' ' : '')
    return children
      .map((each) => gap(each) + this.#text(each))
      .join('')
      .trim()
  }

  /** Returns undefined for a global or a type parameter. */
  #reference(node: ts.Node): string | undefined {
    const alias = this.#checker.getSymbolAtLocation(node)
    const symbol = alias && this.#resolve(alias)
    const [declaration] = symbol?.declarations ?? []
    if (!symbol || !declaration) return alias?.declarations?.length ? 'Foreign' : undefined
    const isTopLevel = ts.isVariableDeclaration(declaration) || ts.isSourceFile(declaration.parent)
    if (!isTopLevel || !ts.isExternalModule(declaration.getSourceFile())) return undefined
    const isNominal =
      ts.isClassDeclaration(declaration) && /^ *(#|private )/m.test(declaration.getText())
    return this.#paths.get(symbol) ?? (isNominal ? 'Foreign' : this.#copy(symbol))
  }

  #resolve(symbol: ts.Symbol): ts.Symbol {
    return symbol.flags & ts.SymbolFlags.Alias ? this.#checker.getAliasedSymbol(symbol) : symbol
  }
}
