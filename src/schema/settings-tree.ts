// Builds the object under a prefix, as `client.config` would read it.

import { isUtf8 } from 'node:buffer'
import { fromByteString } from '../base/encoding/bytes.js'
import { mayHaveLargeNumber } from '../base/encoding/exact-json.js'
import { quote } from '../base/encoding/quoting.js'
import type { StoredSetting, Violation } from '../domain/rules/schema-checker.js'
import { type ByteString, isTransferred } from '../transfer/index.js'
import {
  describeProblems,
  isFolderMarker,
  mayHaveSyntax,
  nestKeys,
  parseSetting,
  setField,
  toObject,
} from '../transfer/keys/index.js'

export interface CheckedEntry extends StoredSetting {
  /** Undefined for a key that is only in the store. */
  readonly line?: number | undefined
}

type Fields = Record<string, unknown>

export type SettingsTree =
  | {
      readonly prefix: ByteString
      /** By name without the prefix. */
      readonly leaves: Map<string, CheckedEntry>
      /** The leaves that may have a large number, binary data or a reference. */
      readonly unusual: Map<string, CheckedEntry>
      readonly object: Fields
    }
  /** The keys do not form a tree. */
  | { readonly violation: Violation }

/** Of two entries with the same key, the later one counts. */
export function readTree(importPrefix: ByteString, entries: readonly CheckedEntry[]): SettingsTree {
  // An export of `app` holds the folder `app/`.
  const isFolder =
    /[^/]$/.test(importPrefix) && entries.every(({ key }) => key.startsWith(`${importPrefix}/`))
  const prefix = isFolder ? `${importPrefix}/` : importPrefix
  const leaves = new Map<string, CheckedEntry>()
  const latest = new Map<ByteString, CheckedEntry>()
  for (const entry of entries) latest.set(entry.key, entry)
  for (const entry of latest.values()) {
    const { key, value } = entry
    if (isFolderMarker(key, value) || !isTransferred(key, prefix)) continue
    if (!isText(key)) {
      return { violation: { key, foundAt: key, message: `${quote(key)} is not valid UTF-8` } }
    }
    leaves.set(textOf(key.slice(prefix.length)), entry)
  }
  const { tree, problems } = nestKeys(
    Array.from(leaves, ([name, { value }]) => [name, settingOf(value)] as const),
  )
  if (problems.length === 0) {
    const unusual = new Map(leaves.entries().filter(([, { value }]) => isUnusual(value)))
    return { prefix, leaves, unusual, object: toObject(tree) }
  }
  const [first = '', ...others] = problems.flatMap(({ keys }) => keys)
  const key = others.length === 0 ? leaves.get(first)?.key : undefined
  return { violation: { key, message: describeProblems(problems, textOf(prefix)) } }
}

/** Adds or overwrites a leaf. Returns false, and changes nothing, if only {@link readTree} can tell the result. */
export function setLeaf(tree: SettingsTree, setting: StoredSetting): boolean {
  const { key, value } = setting
  if ('violation' in tree || !isText(key) || !isTransferred(key, tree.prefix)) return false
  const name = textOf(key.slice(tree.prefix.length))
  if (nestKeys([[name, value]]).problems.length > 0) return false
  const folders = name.split('/')
  const last = folders.pop() ?? ''
  if (folders.some((_, at) => tree.leaves.has(folders.slice(0, at + 1).join('/')))) return false
  let parent = tree.object
  for (const folder of folders) {
    if (!Object.hasOwn(parent, folder)) setField(parent, folder, {})
    parent = parent[folder] as Fields
  }
  const isFolder = Object.hasOwn(parent, last) && !tree.leaves.has(name)
  if (isFolder) return false
  setField(parent, last, settingOf(value))
  tree.leaves.set(name, setting)
  if (isUnusual(value)) tree.unusual.set(name, setting)
  else tree.unusual.delete(name)
  return true
}

/** Also removes the folders that it leaves empty. Returns false if the key is not a leaf. */
export function removeLeaf(tree: SettingsTree, key: ByteString): boolean {
  if ('violation' in tree) return false
  const name = textOf(key.slice(tree.prefix.length))
  if (tree.leaves.get(name)?.key !== key) return false
  tree.leaves.delete(name)
  tree.unusual.delete(name)
  removeField(tree.object, name.split('/'))
  return true
}

function removeField(parent: Fields, [name = '', ...rest]: readonly string[]): void {
  const folder = parent[name] as Fields
  if (rest.length > 0) removeField(folder, rest)
  if (rest.length === 0 || Object.keys(folder).length === 0) delete parent[name]
}

/** Most settings are ASCII, which needs no conversion. */
const nonAscii = /[\x80-\xff]/

function isUnusual(value: ByteString): boolean {
  return mayHaveLargeNumber.test(value) || mayHaveSyntax.test(value) || !isText(value)
}

export function isText(bytes: ByteString): boolean {
  return !nonAscii.test(bytes) || isUtf8(fromByteString(bytes))
}

export function textOf(bytes: ByteString): string {
  return nonAscii.test(bytes) ? fromByteString(bytes).toString() : bytes
}

function settingOf(bytes: ByteString): unknown {
  if (!nonAscii.test(bytes)) return parseSetting(bytes)
  const buffer = fromByteString(bytes)
  return isUtf8(buffer) ? parseSetting(buffer.toString()) : buffer
}
