// smol-toml returns only values: it drops lines, the spelling of floats and microseconds.

import { type AST, ParseError, parseTOML } from 'toml-eslint-parser'
import { positionAt } from '../base/encoding/syntax-problems.js'
import { ImportError } from './file-entry.js'
import { addField, checkDepth, type Mapping, type Tree } from './tree.js'

/** Parses TOML 1.0 or 1.1. Integers become decimal; floats and dates keep their digits. */
export function parseTomlTree(text: string): Mapping {
  const root = emptyMapping(1)
  for (const node of parse(text).body[0].body) {
    if (node.type === 'TOMLKeyValue') assign(root, node, 1)
    else {
      const table = tableAt(root, node.resolvedKey, node.loc.start.line)
      for (const pair of node.body) assign(table, pair, node.resolvedKey.length + 1)
    }
  }
  return root
}

function parse(text: string): AST.TOMLProgram {
  try {
    return parseTOML(text, { tomlVersion: '1.1' })
  } catch (error) {
    // The library recurses into nested values, and spreads the characters of a string.
    if ((error as Partial<Error>).name === 'RangeError')
      throw new ImportError(
        'a TOML value is nested too deeply or has over 100,000 characters; use JSON',
      )
    if (!(error instanceof ParseError)) throw error
    // The library's messages are fixed, except for this number.
    const problem = error.message.replace(/(?<=code point) \S+/, '')
    throw new ImportError(`invalid TOML: ${problem}`, positionAt(text, error.index))
  }
}

function emptyMapping(line: number): Mapping {
  return { kind: 'mapping', fields: new Map(), line }
}

/** Finds or creates a table. A number in the path is an index into an array of tables. */
function tableAt(start: Mapping, path: readonly (string | number)[], line: number): Mapping {
  checkDepth(path.length, line)
  let tree: Tree = start
  for (const [at, step] of path.entries()) {
    const created: Tree =
      typeof path[at + 1] === 'number' ? { kind: 'list', items: [], line } : emptyMapping(line)
    if (tree.kind === 'list') {
      const items: Tree[] = tree.items
      if (step === items.length) items.push(created)
      tree = items[Number(step)] ?? created
    } else if (tree.kind === 'mapping') {
      const name = String(step)
      if (!tree.fields.has(name)) addField(tree, name, { value: created, line })
      tree = tree.fields.get(name)?.value ?? created
    }
  }
  if (tree.kind === 'mapping') return tree
  throw new ImportError('invalid TOML: a value is redefined as a table', line)
}

function assign(table: Mapping, { key, value, loc }: AST.TOMLKeyValue, depth: number): void {
  const { line } = loc.start
  const path = key.keys.map((part) => (part.type === 'TOMLBare' ? part.name : part.value))
  const field = { value: convert(value, depth + path.length), line }
  addField(tableAt(table, path.slice(0, -1), line), path.at(-1) ?? '', field)
}

function convert(node: AST.TOMLContentNode, depth: number): Tree {
  const { line } = node.loc.start
  if (node.type !== 'TOMLValue') {
    checkDepth(depth, line)
    if (node.type === 'TOMLArray') {
      return { kind: 'list', items: node.elements.map((item) => convert(item, depth + 1)), line }
    }
    const table = emptyMapping(line)
    for (const pair of node.body) assign(table, pair, depth)
    return table
  }
  switch (node.kind) {
    case 'string':
      return { kind: 'string', text: node.value, line }
    case 'boolean':
      return { kind: 'literal', text: String(node.value), line }
    case 'integer':
      return { kind: 'literal', text: String(node.bigint), line }
    case 'float': {
      const text = node.number.replace(/^\+|_/g, '')
      return { kind: /inf|nan/.test(text) ? 'string' : 'literal', text, line }
    }
    default:
      return { kind: 'string', text: node.datetime, line }
  }
}
