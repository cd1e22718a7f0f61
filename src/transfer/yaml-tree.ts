import {
  Composer,
  type CST,
  isAlias,
  isScalar,
  isSeq,
  Lexer,
  LineCounter,
  type ParsedNode,
  Parser,
  type YAMLMap,
  type Scalar as YamlScalar,
} from 'yaml'
import {
  type Position,
  unknownYamlAlias,
  unknownYamlTag,
  yamlProblem,
} from '../base/encoding/syntax-problems.js'
import { Allowance, ImportError, importLimits } from './file-entry.js'
import { looksLikeHash } from './keys/index.js'
import { addField, checkDepth, type Mapping, type Scalar, type Tree } from './tree.js'

const knownTag = /^tag:yaml\.org,2002:(str|int|float|bool|null|timestamp|binary|map|seq|merge)$/
const jsonLiteral = /^(?:true|false|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)$/
/** Leaves out `y` and `n`, which most parsers and authors take for letters. */
const yaml11Boolean = /^(?:yes|Yes|YES|no|No|NO|on|On|ON|off|Off|OFF)$/
/** Octal, binary or with underscores. Leaves out base 60: `12:30` and `22:22` are meant as text. */
const yaml11Number = /^[-+]?(?:0[0-7_]+|0b[01_]+|[1-9]\d*_[\d_]*(?:\.[\d_]*)?)$/
/** Includes spellings that JSON lacks, such as `0x1F`, `+49` and `.5`. Leaves out leading zeros. */
const yaml12Number =
  /^(?:0x[\da-fA-F]+|0o[0-7]+|[-+]?(?:(?:0|[1-9]\d*)(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?)$/
const capitalizedBoolean = /^(?:True|TRUE|False|FALSE)$/
const nullSpelling = /^(?:|~|null|Null|NULL)$/

/** With `mark`, locates the tag or anchor of the node at `offset`. */
type Locator = (offset: number, mark?: '!' | '&') => Position

/**
 * Parses one YAML document without interpreting scalars. Returns undefined if there is none.
 * @param chosen counts the non-empty documents from 1; required if there are several
 */
export function parseYamlTree(text: string, chosen?: number): Tree | undefined {
  const lines = new LineCounter()
  const positionAt: Locator = (offset, mark) => {
    const start = mark === undefined ? offset : propertyStart(text, offset, mark)
    const { line, col } = lines.linePos(Math.min(start, text.length - 1))
    return { line, column: col }
  }
  // The library's check for duplicate keys is quadratic, so addField does it instead.
  const composer = new Composer({ schema: 'failsafe', uniqueKeys: false })
  let root: Tree | undefined
  const starts: number[] = []
  for (const { errors, contents } of composer.compose(tokensOf(text, lines), true, text.length)) {
    const [error] = errors
    if (error !== undefined) {
      throw new ImportError(`invalid YAML: ${yamlProblem(error)}`, positionAt(error.pos[0]))
    }
    if (contents === null) continue
    const convert = () => new Converter(positionAt).convert(contents, 1)
    if (isScalar(contents) && convert().kind === 'null') continue
    if (starts.push(positionAt(contents.range[0]).line) === (chosen ?? 1)) root = convert()
  }
  if (starts.length === 0 || (chosen === undefined ? starts.length === 1 : root)) return root
  const listed = `${starts.slice(0, 10).join(', ')}${starts.length > 10 ? ', …' : ''}`
  const found =
    starts.length === 1
      ? 'the file has one YAML document'
      : `the file has ${starts.length} YAML documents, which start at lines ${listed}`
  const problem = chosen === undefined ? found : `there is no document ${chosen}: ${found}`
  throw new ImportError(problem, undefined, 'document')
}

/** A node's range starts after its tag and anchor, whose names can contain their mark again. */
function propertyStart(text: string, offset: number, mark: string): number {
  let start = text.lastIndexOf(mark, offset - 1)
  while (start > 0 && !/[\s[{,]/.test(text.charAt(start - 1))) start--
  return start
}

/** Parses within the limits, before the library recurses into the result. */
function* tokensOf(text: string, lines: LineCounter): Generator<CST.Token> {
  const parser = new Parser(lines.addNewLine)
  const tokens = new Allowance(importLimits.yamlTokens, 'YAML tokens; use JSON')
  lines.addNewLine(0)
  for (const lexeme of new Lexer().lex(text)) {
    for (const token of parser.next(lexeme)) {
      yield token
      // Only the first error is reported, and each costs a stack trace.
      if (token.type === 'error') return
    }
    tokens.use(1, lines.lineStarts.length)
    // The stack also holds the document and the current scalar.
    checkDepth(parser.stack.length - 2, lines.lineStarts.length)
  }
  yield* parser.end()
}

/** Converts one document. An alias shares its anchor's tree, so nothing is expanded here. */
class Converter {
  readonly #positionAt: Locator
  /** Undefined while the anchored node is being converted. */
  readonly #anchors = new Map<string, Tree | undefined>()
  readonly #merged = new Allowance(importLimits.keys, 'merged keys')

  constructor(positionAt: Locator) {
    this.#positionAt = positionAt
  }

  convert(node: ParsedNode, depth: number): Tree {
    const position = this.#positionAt(node.range[0])
    if (isAlias(node)) {
      const target = this.#anchors.get(node.source)
      if (target !== undefined) return target
      const problem = this.#anchors.has(node.source)
        ? 'an alias refers to itself'
        : unknownYamlAlias
      throw new ImportError(problem, position)
    }
    if (node.tag !== undefined && !knownTag.test(node.tag)) {
      throw new ImportError(unknownYamlTag, this.#positionAt(node.range[0], '!'))
    }
    if (
      node.anchor &&
      isScalar(node) &&
      node.source === '' &&
      node.type === 'PLAIN' &&
      !/:(?:str|binary)$/.test(node.tag ?? '')
    ) {
      // Far more likely a password than an anchor for null.
      const problem = 'an anchor has no value; quote a value that starts with "&"'
      throw new ImportError(problem, this.#positionAt(node.range[0], '&'))
    }
    if (node.anchor) this.#anchors.set(node.anchor, undefined)
    let tree: Tree
    if (isScalar(node)) tree = scalarOf(node, position)
    else if (isSeq(node)) {
      checkDepth(depth, position)
      tree = {
        kind: 'list',
        items: node.items.map((item) => this.convert(item, depth + 1)),
        ...position,
      }
    } else tree = this.#mapping(node, depth, position)
    if (node.anchor) this.#anchors.set(node.anchor, tree)
    return tree
  }

  #mapping({ items }: YAMLMap.Parsed, depth: number, start: Position): Mapping {
    checkDepth(depth, start)
    const mapping: Mapping = { kind: 'mapping', fields: new Map(), ...start }
    const merges: { source: Tree; position: Position }[] = []
    for (const pair of items) {
      const position = this.#positionAt(pair.key.range[0])
      const name = this.convert(pair.key, depth + 1)
      if (name.kind === 'list' || name.kind === 'mapping' || name.kind === 'binary') {
        throw new ImportError('a key must be text', position)
      }
      const isPlain = isScalar(pair.key) && pair.key.type === 'PLAIN'
      // YAML would take this indentation, common in pasted text, as part of the key.
      if (isPlain && /^[\p{Zs}\u200b]/u.test(name.text)) {
        throw new ImportError(
          'indented with a no-break or other special space; use spaces',
          position,
        )
      }
      if (pair.value === null) {
        throw new ImportError('a key has no value; quote a value that starts with "{"', position)
      }
      const value = this.convert(pair.value, depth + 1)
      if (name.text === '<<' && isPlain) {
        for (const source of value.kind === 'list' ? value.items : [value]) {
          this.#merged.use(1, position.line)
          merges.push({ source, position })
        }
      } else addField(mapping, name.text, { value, ...position })
    }
    for (const { source, position } of merges) {
      if (source.kind !== 'mapping') throw new ImportError('"<<" can only merge mappings', position)
      this.#merged.use(source.fields.size, position.line)
      for (const [name, field] of source.fields) {
        if (!mapping.fields.has(name)) mapping.fields.set(name, field)
      }
    }
    return mapping
  }
}

function scalarOf(
  { source: text, type, tag }: YamlScalar.Parsed,
  { line, column }: Position,
): Scalar {
  if (tag?.endsWith(':binary')) return { kind: 'binary', text, line, column }
  const isText = type === 'PLAIN' ? tag?.endsWith(':str') : !/:(?:int|float|bool)$/.test(tag ?? '')
  if (isText || looksLikeHash(text)) return { kind: 'string', text, line, column }
  if (nullSpelling.test(text)) return { kind: 'null', text, line, column }
  if (jsonLiteral.test(text)) return { kind: 'literal', text, line, column }
  if (capitalizedBoolean.test(text)) {
    return { kind: 'string', text, json: text.toLowerCase(), line, column }
  }
  const isAmbiguous = yaml11Boolean.test(text) || yaml11Number.test(text) || yaml12Number.test(text)
  return { kind: 'string', text, isAmbiguous, line, column }
}
