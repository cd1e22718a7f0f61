import { printParseErrorCode, visit } from 'jsonc-parser'
import { jsonProblem, positionAt } from '../base/encoding/syntax-problems.js'
import { Allowance, ImportError, importLimits } from './file-entry.js'
import { looksLikeHash } from './keys/index.js'
import { addField, checkDepth, type List, type Mapping, type Tree } from './tree.js'

/** Parses JSON, allowing comments and trailing commas. Returns undefined if there is no value. */
export function parseJsonTree(text: string): Tree | undefined {
  const nodes = new Allowance(importLimits.nodes, 'values')
  const open: (List | Mapping)[] = []
  let root: Tree | undefined
  let name = ''
  let namePosition = { line: 0, column: 0 }
  const add = (value: Tree): void => {
    nodes.use(1, value.line)
    const parent = open.at(-1)
    if (parent === undefined) root = value
    else if (parent.kind === 'list') parent.items.push(value)
    else addField(parent, name, { value, line: namePosition.line, column: namePosition.column })
  }
  const begin = (container: List | Mapping): void => {
    add(container)
    checkDepth(open.push(container), container)
  }
  visit(
    text,
    {
      onObjectBegin: (_, __, row, at) =>
        begin({ kind: 'mapping', fields: new Map(), line: row + 1, column: at + 1 }),
      onArrayBegin: (_, __, row, at) =>
        begin({ kind: 'list', items: [], line: row + 1, column: at + 1 }),
      onObjectEnd: () => open.pop(),
      onArrayEnd: () => open.pop(),
      onObjectProperty(property, _, __, row, at) {
        name = property
        namePosition = { line: row + 1, column: at + 1 }
      },
      onLiteralValue(value: unknown, offset, length, row, at) {
        const line = row + 1
        const column = at + 1
        if (typeof value === 'string') return add({ kind: 'string', text: value, line, column })
        const written = text.slice(offset, offset + length)
        if (looksLikeHash(written)) {
          return add({ kind: 'string', text: written, isAmbiguous: true, line, column })
        }
        add({ kind: value === null ? 'null' : 'literal', text: written, line, column })
      },
      onError(code, offset, length) {
        const problem = `invalid JSON: ${jsonProblem(printParseErrorCode(code))}`
        if (length > 0) throw new ImportError(problem, positionAt(text, offset))
        const end = positionAt(text, text.endsWith('\n') ? offset - 1 : offset)
        throw new ImportError(`${problem}, but the file ends here`, end)
      },
    },
    { allowTrailingComma: true, allowEmptyContent: true },
  )
  return root
}
