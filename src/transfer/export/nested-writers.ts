// Serializers take numbers as doubles, which loses `1.10` and `9007199254740993`, and the yaml
// package leaves strings unquoted that YAML 1.1 reads as something else, such as `=`. These writers
// copy the spelling of numbers and use JSON's string syntax, which YAML and TOML share.

import { quotedString } from '../export-file.js'
import { ImportError, importLimits } from '../file-entry.js'
import { parseJsonTree } from '../json-tree.js'
import { isJson, type KeyTree, nestKeys } from '../keys/index.js'
import { isFolder } from '../nested-entries.js'
import type { Mapping, Tree } from '../tree.js'
import { checkedText, type WriterInput } from './writer.js'

export function writeJson(input: WriterInput): string {
  return `${json(treeOf(input), '\n')}\n`
}

export function writeYaml(input: WriterInput): string {
  return `${yaml(treeOf(input), '\n').trimStart()}\n`
}

export function writeToml(input: WriterInput): string {
  const root = treeOf(input, (key, { kind, text }) => {
    if (kind === 'null') input.reject('TOML has no null', key)
    if (kind === 'literal' && /^-?\d{19,}$/.test(text) && !isInt64(text)) {
      input.warn('many TOML parsers reject an integer beyond 64 bits', key)
    }
  })
  return [...tomlTable(root, '')].join('').trimStart()
}

function isInt64(digits: string): boolean {
  return digits.length <= 20 && BigInt.asIntN(64, BigInt(digits)) === BigInt(digits)
}

type ScalarCheck = (key: string, scalar: { kind: string; text: string }) => void

function treeOf(input: WriterInput, checkScalar?: ScalarCheck): Mapping {
  const { tree, problems } = nestKeys(input.values)
  for (const { keys, reason } of problems) input.reject(reason, ...keys)
  const check = (key: string, node: Tree, depth: number): void => {
    if (node.kind !== 'list' && node.kind !== 'mapping') {
      checkedText(input, key, node.text)
      checkScalar?.(key, node)
    } else if (depth >= importLimits.depth) {
      input.reject(`nesting exceeds the limit of ${importLimits.depth} levels`, key)
    } else if (node.kind === 'list') for (const item of node.items) check(key, item, depth + 1)
    else {
      for (const [name, { value }] of node.fields) {
        checkedText(input, key, name)
        check(key, value, depth + 1)
      }
    }
  }
  const convert = (branch: KeyTree<string>, depth: number): Mapping => {
    const mapping: Mapping = { kind: 'mapping', fields: new Map(), line: 0, column: 0 }
    for (const [name, child] of branch) {
      const value = 'key' in child ? leafOf(input, child.key) : convert(child, depth + 1)
      if ('key' in child) check(child.key, value, depth)
      mapping.fields.set(name, { value, line: 0, column: 0 })
    }
    return mapping
  }
  return convert(tree, 1)
}

function leafOf(input: WriterInput, key: string): Tree {
  const text = input.values.get(key) ?? ''
  const string: Tree = { kind: 'string', text, line: 0, column: 0 }
  // The tree parser also accepts comments and trailing commas.
  if (!input.isTyped || !isJson(text)) return string
  try {
    const tree = parseJsonTree(text) ?? string
    if (tree.kind === 'mapping' && isFolder(tree, true)) {
      input.warn('an import would split this JSON object into several keys', key)
    }
    return tree
  } catch (error) {
    if (!(error instanceof ImportError)) throw error
    input.reject(`in the JSON value, ${error.message}`, key)
    return string
  }
}

function isBranch(tree: Tree): boolean {
  return tree.kind === 'mapping' && tree.fields.size > 0
}

/** @param newline a line break with the indentation of `tree` */
function json(tree: Tree, newline: string): string {
  const inner = `${newline}  `
  const block = (lines: string[]) =>
    lines.length === 0 ? '' : inner + lines.join(`,${inner}`) + newline
  if (tree.kind === 'list') return `[${block(tree.items.map((item) => json(item, inner)))}]`
  if (tree.kind !== 'mapping') return tree.kind === 'string' ? quotedString(tree.text) : tree.text
  const fields = [...tree.fields].map(
    ([name, { value }]) => `${quotedString(name)}: ${json(value, inner)}`,
  )
  return `{${block(fields)}}`
}

const yamlPlain = /^[a-z][\w./-]*$/i
/** The words that YAML 1.1 or 1.2 does not read as strings. Some parsers take `e3` for a float. */
const yamlReserved = /^(?:y|n|yes|no|on|off|true|false|null|e-?\d+)$/i
/** YAML allows 1,024 characters in a key without `?`. */
const yamlSimpleKeyLength = 1000

/** Returns what follows `name:` or `-`, which starts with a space or `newline`. */
function yaml(tree: Tree, newline: string): string {
  const inner = `${newline}  `
  if (tree.kind === 'list') {
    const items = tree.items.map((item) => `${newline}- ${yaml(item, inner).trimStart()}`)
    return items.join('') || ' []'
  }
  if (tree.kind === 'mapping') {
    const fields = [...tree.fields].map(([name, { value }]) => {
      const key = yamlString(name)
      const head = key.length > yamlSimpleKeyLength ? `? ${key}${newline}` : key
      return `${newline}${head}:${yaml(value, inner)}`
    })
    return fields.join('') || ' {}'
  }
  if (tree.kind === 'string') return ` ${yamlString(tree.text)}`
  // In YAML 1.1, a float needs a point and a signed exponent: `1e3` is a string.
  const needsTag = /\de/i.test(tree.text) && !/\.\d+e[+-]/i.test(tree.text)
  return needsTag ? ` !!float ${tree.text}` : ` ${tree.text}`
}

function yamlString(text: string): string {
  return yamlPlain.test(text) && !yamlReserved.test(text) ? text : quotedString(text)
}

function* tomlTable({ fields }: Mapping, path: string): Generator<string> {
  const pairs = [...fields].filter(([, { value }]) => !isBranch(value))
  if (path !== '' && pairs.length > 0) yield `\n[${path}]\n`
  for (const [name, { value }] of pairs) yield `${tomlPair(name, value)}\n`
  for (const [name, { value }] of fields) {
    if (value.kind === 'mapping') yield* tomlTable(value, (path && `${path}.`) + tomlKey(name))
  }
}

function tomlPair(name: string, value: Tree): string {
  return `${tomlKey(name)} = ${tomlValue(value)}`
}

function tomlKey(name: string): string {
  return /^[\w-]+$/.test(name) ? name : quotedString(name)
}

function tomlValue(tree: Tree): string {
  if (tree.kind === 'list') return `[${tree.items.map(tomlValue).join(', ')}]`
  if (tree.kind !== 'mapping') return json(tree, '')
  const pairs = [...tree.fields].map(([name, { value }]) => tomlPair(name, value))
  return pairs.length === 0 ? '{}' : `{ ${pairs.join(', ')} }`
}
