// Builds the object under a prefix, as `client.config` would read it.

import { isUtf8 } from 'node:buffer'
import { fromByteString } from '../base/encoding/bytes.js'
import { quote } from '../base/encoding/quoting.js'
import type { StoredSetting, Violation } from '../domain/rules/schema-checker.js'
import { type ByteString, isTransferred } from '../transfer/index.js'
import {
  describeProblems,
  isFolderMarker,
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
  if (problems.length === 0) return { prefix, leaves, object: toObject(tree) }
  const [first = '', ...others] = problems.flatMap(({ keys }) => keys)
  const key = others.length === 0 ? leaves.get(first)?.key : undefined
  return { violation: { key, message: describeProblems(problems, textOf(prefix)) } }
}

/** Gives a leaf another value. Returns false, and changes nothing, if the key is not a leaf. */
export function overwrite(tree: SettingsTree, setting: StoredSetting): boolean {
  if ('violation' in tree) return false
  const name = textOf(setting.key.slice(tree.prefix.length))
  if (tree.leaves.get(name)?.key !== setting.key) return false
  const folders = name.split('/')
  const last = folders.pop() ?? ''
  const parent = folders.reduce((fields, folder) => fields[folder] as Fields, tree.object)
  setField(parent, last, settingOf(setting.value))
  tree.leaves.set(name, setting)
  return true
}

/** Most settings are ASCII, which needs no conversion. */
const nonAscii = /[\x80-\xff]/

function isText(bytes: ByteString): boolean {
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
