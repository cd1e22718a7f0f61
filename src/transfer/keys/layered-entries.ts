// Turns merged prefixes back into keys and values, for files and variables. Values stay text, so
// that numbers keep their spelling.

import { type ByteString, decodeUtf8, fromText } from '../../base/encoding/byte-string.js'
import { type FlatOptions, isJson, splitsValues } from './flat-settings.js'
import { describeProblems } from './key-problems.js'
import { type KeyNode, type KeyTree, nestKeys } from './key-tree.js'
import { childrenOf, layerSettings } from './layers.js'

type Entry = readonly [key: ByteString, value: ByteString]

/** The keys under one prefix, relative to it. */
export interface Layer {
  readonly prefix: string
  readonly entries: readonly Entry[]
}

/**
 * Returns keys that nest to the merged tree.
 * @throws if the keys of one prefix do not form a tree
 */
export function mergeNested(layers: readonly Layer[], isTyped: boolean): Entry[] {
  const trees = layers.map(({ prefix, entries }) => {
    const { tree, problems } = nestKeys(entries)
    if (problems.length === 0) return tree
    const readable = problems.map(({ keys, reason }) => ({ keys: keys.map(textOf), reason }))
    throw new Error(`cannot merge the prefixes: ${describeProblems(readable, prefix)}`)
  })
  return mergedEntries(trees, isTyped)
}

/** Like {@link mergeNested}, as one layer, but leaves out the keys that do not fit. */
export function visibleNested(layers: readonly Layer[], isTyped: boolean): Layer[] {
  const trees = layers.map(({ entries }) => nestKeys(entries).tree)
  return [{ prefix: '', entries: mergedEntries(trees, isTyped) }]
}

function mergedEntries(trees: readonly KeyTree<ByteString>[], isTyped: boolean): Entry[] {
  return entriesOf(layerSettings(trees, isTyped ? jsonFields : () => undefined), '')
}

/**
 * Returns the layers without the keys that a later layer overrides under the same `idOf`. Unlike a
 * tree, a flat format can hold both `db` and `db/host`. Collisions within a layer stay.
 */
export function mergeFlat(
  layers: readonly Layer[],
  options: FlatOptions,
  idOf: (key: string) => string,
): readonly Layer[] {
  if (layers.length === 1) return layers
  const owners = new Map(
    layers.flatMap((layer) => layer.entries.map(([key]) => [idOf(textOf(key)), layer])),
  )
  const merged = options.isTyped ? mergedValues(layers) : new Map<ByteString, ByteString>()
  const visible = layers.map((layer) => ({
    prefix: layer.prefix,
    entries: layer.entries
      .filter(([key]) => owners.get(idOf(textOf(key))) === layer)
      .map(([key, value]): Entry => [key, merged.get(key) ?? value]),
  }))
  if (!splitsValues(options.names)) return visible
  // Splitting a merged object already yields the keys below it.
  const keys = visible.flatMap(({ entries }) => entries.map(([key]) => key))
  const whole = new Set(keys.filter((key) => merged.has(key)))
  const isRepeated = (key: string): boolean =>
    whole.has(key) && [...key.matchAll(/\//g)].some(({ index }) => whole.has(key.slice(0, index)))
  return visible.map(({ prefix, entries }) => ({
    prefix,
    entries: entries.filter(([key]) => !isRepeated(key)),
  }))
}

/** Returns the value in the merged tree for each key that has a place in it. */
function mergedValues(layers: readonly Layer[]): Map<ByteString, ByteString> {
  const nested = layers.map(({ entries }) => nestKeys(entries))
  const trees = nested.map(({ tree }) => tree)
  const root = layerSettings(trees, jsonFields)
  const misfits = new Set(nested.flatMap(({ problems }) => problems.flatMap(({ keys }) => keys)))
  const values = new Map<ByteString, ByteString>()
  for (const [key, stored] of new Map(layers.flatMap(({ entries }) => entries))) {
    let node: KeyNode<ByteString> | undefined = root
    for (const name of key.split('/')) node = childrenOf<ByteString>(node, jsonFields)?.get(name)
    if (node === undefined || misfits.has(key)) continue
    if ('key' in node) values.set(key, node.value)
    else if (isObject(stored)) values.set(key, jsonOf(node))
  }
  return values
}

function entriesOf(tree: KeyTree<ByteString>, folder: ByteString): Entry[] {
  return [...tree].flatMap(([name, node]): Entry[] => {
    if ('key' in node) return [[folder + name, node.value]]
    const isFolder = node.size > 0 && [...node.keys()].every((each) => /^[^/\0]+$/.test(each))
    return isFolder ? entriesOf(node, `${folder}${name}/`) : [[folder + name, jsonOf(node)]]
  })
}

function jsonOf(node: KeyNode<ByteString>): ByteString {
  if ('key' in node) return isJson(node.value) ? node.value : JSON.stringify(node.value)
  return `{${[...node].map(([name, child]) => `${JSON.stringify(name)}:${jsonOf(child)}`).join()}}`
}

function isObject(value: ByteString): boolean {
  return /^\s*\{/.test(value) && isJson(value) && decodeUtf8(value) !== undefined
}

const stringOrPunctuation = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\]:,]/g

/** Splits a JSON object into the text of its fields. */
function jsonFields(value: ByteString): Entry[] | undefined {
  if (!isObject(value)) return undefined
  const fields: Entry[] = []
  let name: ByteString | undefined
  let depth = 0
  let start = 0
  for (const { 0: token, index } of value.matchAll(stringOrPunctuation)) {
    if (depth === 1) {
      if (token.startsWith('"')) name ??= fromText(JSON.parse(textOf(token)))
      else if (token === ':') start = index + 1
      else if (name !== undefined && ',}'.includes(token)) {
        fields.push([name, value.slice(start, index).trim()])
        name = undefined
      }
    }
    if ('{['.includes(token)) depth++
    else if ('}]'.includes(token)) depth--
  }
  return fields
}

export function textOf(bytes: ByteString): string {
  return decodeUtf8(bytes) ?? bytes
}
