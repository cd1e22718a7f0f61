import { printParseErrorCode, visit } from 'jsonc-parser'
import { quote } from '../base/encoding/quoting.js'
import { Allowance, ImportError, importLimits } from './file-entry.js'
import { addField, checkDepth, type List, type Mapping, type Tree } from './tree.js'

const problems: Record<string, string> = {
  InvalidNumberFormat: 'invalid number',
  PropertyNameExpected: 'expected a name in double quotes',
  ValueExpected: 'expected a value',
  ColonExpected: 'expected ":"',
  CommaExpected: 'expected ","',
  CloseBraceExpected: 'expected "}"',
  CloseBracketExpected: 'expected "]"',
  EndOfFileExpected: 'expected the end of the file',
  UnexpectedEndOfComment: 'unterminated comment',
  UnexpectedEndOfString: 'unterminated string',
  UnexpectedEndOfNumber: 'incomplete number',
  InvalidUnicode: 'invalid \\u escape',
  InvalidEscapeCharacter: 'invalid escape (write a backslash as \\\\)',
  InvalidCharacter: 'unescaped control character',
}

/** Parses JSON, allowing comments and trailing commas. Returns undefined if there is no value. */
export function parseJsonTree(text: string): Tree | undefined {
  const nodes = new Allowance(importLimits.nodes, 'values')
  const open: (List | Mapping)[] = []
  let root: Tree | undefined
  let name = ''
  let nameLine = 0
  const add = (value: Tree): void => {
    nodes.use(1, value.line)
    const parent = open.at(-1)
    if (parent === undefined) root = value
    else if (parent.kind === 'list') parent.items.push(value)
    else addField(parent, name, { value, line: nameLine })
  }
  const begin = (container: List | Mapping): void => {
    add(container)
    checkDepth(open.push(container), container.line)
  }
  visit(
    text,
    {
      onObjectBegin: (_, __, row) => begin({ kind: 'mapping', fields: new Map(), line: row + 1 }),
      onArrayBegin: (_, __, row) => begin({ kind: 'list', items: [], line: row + 1 }),
      onObjectEnd: () => open.pop(),
      onArrayEnd: () => open.pop(),
      onObjectProperty(property, _, __, row) {
        name = property
        nameLine = row + 1
      },
      onLiteralValue(value: unknown, offset, length, row) {
        const line = row + 1
        if (typeof value === 'string') return add({ kind: 'string', text: value, line })
        const kind = value === null ? 'null' : 'literal'
        add({ kind, text: text.slice(offset, offset + length), line })
      },
      onError(code, offset, length, row) {
        const problem = problems[printParseErrorCode(code)] ?? 'unexpected text'
        if (length > 0) {
          const found = quote(text.slice(offset, offset + length))
          throw new ImportError(`invalid JSON: ${problem} at ${found}`, row + 1)
        }
        const lastLine = text.endsWith('\n') ? row : row + 1
        throw new ImportError(`invalid JSON: ${problem}, but the file ends here`, lastLine)
      },
    },
    { allowTrailingComma: true, allowEmptyContent: true },
  )
  return root
}
