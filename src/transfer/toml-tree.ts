// smol-toml returns only values: it drops lines, the spelling of floats and microseconds.

import { type AST, ParseError, parseTOML } from 'toml-eslint-parser'
import { type Position, positionAt } from '../base/encoding/syntax-problems.js'
import { ImportError } from './file-entry.js'
import { looksLikeHash } from './keys/index.js'
import { addField, checkDepth, type Mapping, type Tree } from './tree.js'

/** Parses TOML 1.0 or 1.1. Numbers and dates keep their digits. */
export function parseTomlTree(text: string): Mapping {
  const root = emptyMapping({ line: 1, column: 1 })
  for (const node of parse(text).body[0].body) {
    if (node.type === 'TOMLKeyValue') assign(root, node, 1, text)
    else {
      const table = tableAt(root, node.resolvedKey, startOf(node))
      for (const pair of node.body) assign(table, pair, node.resolvedKey.length + 1, text)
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

function startOf({ loc: { start } }: AST.TOMLNode): Position {
  return { line: start.line, column: start.column + 1 }
}

function emptyMapping(at: Position): Mapping {
  return { kind: 'mapping', fields: new Map(), ...at }
}

/** Finds or creates a table. A number in the path is an index into an array of tables. */
function tableAt(start: Mapping, path: readonly (string | number)[], at: Position): Mapping {
  checkDepth(path.length, at)
  let tree: Tree = start
  for (const [index, step] of path.entries()) {
    const created: Tree =
      typeof path[index + 1] === 'number' ? { kind: 'list', items: [], ...at } : emptyMapping(at)
    if (tree.kind === 'list') {
      const items: Tree[] = tree.items
      if (step === items.length) items.push(created)
      tree = items[Number(step)] ?? created
    } else if (tree.kind === 'mapping') {
      const name = String(step)
      if (!tree.fields.has(name)) addField(tree, name, { value: created, ...at })
      tree = tree.fields.get(name)?.value ?? created
    }
  }
  if (tree.kind === 'mapping') return tree
  throw new ImportError('invalid TOML: a value is redefined as a table', at)
}

function assign(
  table: Mapping,
  { key, value }: AST.TOMLKeyValue,
  depth: number,
  source: string,
): void {
  const at = startOf(key)
  const path = key.keys.map((part) => (part.type === 'TOMLBare' ? part.name : part.value))
  const field = { value: convert(value, depth + path.length, source), ...at }
  addField(tableAt(table, path.slice(0, -1), at), path.at(-1) ?? '', field)
}

function convert(node: AST.TOMLContentNode, depth: number, source: string): Tree {
  const at = startOf(node)
  if (node.type !== 'TOMLValue') {
    checkDepth(depth, at)
    if (node.type === 'TOMLArray') {
      return {
        kind: 'list',
        items: node.elements.map((item) => convert(item, depth + 1, source)),
        ...at,
      }
    }
    const table = emptyMapping(at)
    for (const pair of node.body) assign(table, pair, depth, source)
    return table
  }
  switch (node.kind) {
    case 'string':
      return { kind: 'string', text: node.value, ...at }
    case 'boolean':
      return { kind: 'literal', text: String(node.value), ...at }
    case 'integer':
    case 'float': {
      const text = source.slice(...node.range)
      if (/inf|nan/.test(text)) return { kind: 'string', text, ...at }
      const digits = text.replace(/^\+|_/g, '')
      // In JSON, `0x1F` would have other digits, and `+49` would be no dialing code.
      const isAmbiguous = /^(?:0[xob]|\+[\d_]+$)/.test(text) || looksLikeHash(digits)
      return isAmbiguous
        ? { kind: 'string', text, isAmbiguous, ...at }
        : { kind: 'literal', text: digits, ...at }
    }
    default:
      return { kind: 'string', text: node.datetime, ...at }
  }
}
