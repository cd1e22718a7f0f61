// How `client.config`, `run` and `export` combine several prefixes.

import { type KeyNode, type KeyTree, maxKeyDepth } from './key-tree.js'

/** Returns the fields of a value that is an object, and undefined for any other. */
type FieldsOf<T> = (value: T) => (readonly [name: string, value: T])[] | undefined

/** A key and its value each have a depth limit. Consumers reject what is deeper. */
const maxMergeDepth = 2 * maxKeyDepth

/** Whether a key that starts with `prefix` is in its layer, rather than in a longer prefix's. */
export function belongsTo(key: string, prefix: string, prefixes: readonly string[]): boolean {
  return !prefixes.some((other) => other.length > prefix.length && key.startsWith(other))
}

/** Merges folders and objects deeply. For any other value, the later layer wins. */
export function layerSettings<T>(layers: readonly KeyTree<T>[], fieldsOf: FieldsOf<T>): KeyTree<T> {
  const merge = (base: KeyTree<T>, override: KeyTree<T>, depth: number): KeyTree<T> => {
    const merged = new Map(base)
    for (const [name, node] of override) {
      const earlier = depth < maxMergeDepth && childrenOf(base.get(name), fieldsOf)
      const later = earlier && childrenOf(node, fieldsOf)
      merged.set(name, earlier && later ? merge(earlier, later, depth + 1) : node)
    }
    return merged
  }
  return layers.reduce((base, override) => merge(base, override, 0))
}

/** Returns the contents of a folder or an object. */
export function childrenOf<T>(
  node: KeyNode<T> | undefined,
  fieldsOf: FieldsOf<T>,
): KeyTree<T> | undefined {
  if (node === undefined || !('key' in node)) return node
  const fields = fieldsOf(node.value)
  return fields && new Map(fields.map(([name, value]) => [name, { key: node.key, value }]))
}
