// Combines the keys of several prefixes as `metastore run` does.

import type { ByteString, StoredEntry } from '../../../transfer/index.js'

/** A key under overlapping prefixes belongs to the longest. */
export function ownEntries(
  prefix: ByteString,
  prefixes: readonly ByteString[],
  entries: readonly StoredEntry[],
): StoredEntry[] {
  const longer = prefixes.filter(({ length }) => length > prefix.length)
  return entries.filter(({ key }) => !longer.some((other) => key.startsWith(other)))
}

/**
 * Returns the entries in key order, without their prefixes. A later layer overrides the keys that
 * get the same name in the file. Collisions within a layer stay, for the writer to report.
 */
export function mergeLayers(
  prefixes: readonly ByteString[],
  layers: readonly (readonly StoredEntry[])[],
  namesOf: (keys: readonly string[]) => ReadonlyMap<string, string>,
): StoredEntry[] {
  let merged: { entry: StoredEntry; name: string }[] = []
  for (const [index, { length }] of prefixes.entries()) {
    const entries = (layers[index] ?? []).map((each) => ({ ...each, key: each.key.slice(length) }))
    const names = namesOf(entries.map(({ key }) => key))
    const layer = entries.map((entry) => ({ entry, name: names.get(entry.key) ?? entry.key }))
    const overridden = new Set(layer.map(({ name }) => name))
    merged = merged.filter(({ name }) => !overridden.has(name)).concat(layer)
  }
  return merged.map(({ entry }) => entry).sort((a, b) => (a.key < b.key ? -1 : 1))
}
