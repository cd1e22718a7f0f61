import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { ts } from '@ts-morph/common'

export type Declaration =
  | ts.ClassDeclaration
  | ts.FunctionDeclaration
  | ts.InterfaceDeclaration
  | ts.NamespaceExport
  | ts.TypeAliasDeclaration
  | ts.VariableStatement

export interface Export {
  readonly name: string
  readonly declaration: Declaration
  /** Whether `export type` hides the value, such as the constructor of a class. */
  readonly typeOnly: boolean
}

/**
 * Finds declarations by following imports and exports. It parses only the files on the way, because
 * a type checker would load the whole server, which takes seconds.
 */
export class SourceDeclarations {
  readonly #files = new Map<string, ts.SourceFile>()

  file(path: string): ts.SourceFile {
    return this.#files.getOrInsertComputed(path, () =>
      ts.createSourceFile(path, readFileSync(path, 'utf8'), ts.ScriptTarget.Latest, true),
    )
  }

  /** Lists the exports of a module, except those of `export *`. */
  exportsOf(file: ts.SourceFile): Export[] {
    return file.statements.flatMap((statement): Export[] => {
      if (isDeclaration(statement)) {
        const keywords = statement.modifiers?.map((each) => each.getText()) ?? []
        const name = keywords.includes('default') ? 'default' : nameOf(statement)
        return keywords.includes('export')
          ? [{ name, declaration: statement, typeOnly: false }]
          : []
      }
      if (!ts.isExportDeclaration(statement) || statement.exportClause === undefined) return []
      const clause = statement.exportClause
      if (ts.isNamespaceExport(clause)) {
        return [{ name: nameOf(clause), declaration: clause, typeOnly: false }]
      }
      return clause.elements.map((element) => {
        const name = element.name.text
        const declaration = this.#follow(statement, element)
        if (declaration === undefined) throw new Error(`cannot find the declaration of ${name}`)
        return { name, declaration, typeOnly: statement.isTypeOnly || element.isTypeOnly }
      })
    })
  }

  /** Returns undefined for globals, generated messages and the types of dependencies. */
  find(file: ts.SourceFile, name: string): Declaration | undefined {
    for (const statement of file.statements) {
      if (isDeclaration(statement) && nameOf(statement) === name) return statement
      if (!ts.isImportDeclaration(statement) && !ts.isExportDeclaration(statement)) continue
      const list = ts.isImportDeclaration(statement)
        ? statement.importClause?.namedBindings
        : statement.exportClause
      if (list === undefined || !('elements' in list)) continue
      const element = [...list.elements].find((each) => each.name.text === name)
      if (element !== undefined) return this.#follow(statement, element)
    }
    return undefined
  }

  #follow(
    statement: ts.ImportDeclaration | ts.ExportDeclaration,
    { name, propertyName = name }: ts.ImportOrExportSpecifier,
  ): Declaration | undefined {
    const specifier = (statement.moduleSpecifier as ts.StringLiteral | undefined)?.text ?? ''
    const isMessage = specifier.includes('/wire/') && !specifier.endsWith('/request-fields.js')
    if (!specifier.startsWith('.') || isMessage) return undefined
    const path = join(dirname(statement.getSourceFile().fileName), specifier.replace(/js$/, 'ts'))
    return this.find(this.file(path), propertyName.text)
  }
}

export function nameOf(node: ts.Node): string {
  const named = ts.isVariableStatement(node) ? node.declarationList.declarations[0] : node
  return (named as ts.NamedDeclaration).name?.getText() ?? ''
}

function isDeclaration(node: ts.Node): node is Exclude<Declaration, ts.NamespaceExport> {
  return (
    ts.isClassDeclaration(node) ||
    ts.isFunctionDeclaration(node) ||
    ts.isInterfaceDeclaration(node) ||
    ts.isTypeAliasDeclaration(node) ||
    ts.isVariableStatement(node)
  )
}
