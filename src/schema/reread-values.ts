// Validates a tree with the values that `client.config` cannot express: large integers as numbers,
// binary data as no JSON type, and references as deferred.

import type { ValidateFunction } from 'ajv'
import { parseExactJson, setSpelling, spellingAt } from '../base/encoding/exact-json.js'
import { quote } from '../base/encoding/quoting.js'
import type { Violation } from '../domain/rules/schema-checker.js'
import type { ByteString } from '../transfer/index.js'
import { decodeValue, parseSetting, partsOf, setField } from '../transfer/keys/index.js'
import { type CheckedEntry, isText, type SettingsTree, textOf } from './settings-tree.js'
import { deferred, type Fields, resetValidation, validation } from './validation-state.js'

export interface ReadingOptions {
  /** Defers the values with references. The validator must be compiled for that. */
  readonly expands?: boolean | undefined
  /** See `SchemaTarget.written`. */
  readonly written?: readonly ByteString[] | undefined
}

type Tree = Exclude<SettingsTree, { violation: Violation }>

interface Reading {
  readonly expands: boolean
  readonly value: unknown
  /** Of a value that is a large number. */
  readonly spelling?: string | undefined
  readonly hasBadReference?: boolean
}

const binary = Symbol('binary')
const readings = new WeakMap<CheckedEntry, Reading>()

/** Returns the values whose references no instance can expand. */
export function badReferences(tree: Tree): Violation[] {
  return [...tree.unusual]
    .filter(([, entry]) => readingOf(entry, true).hasBadReference)
    .map(([, { key }]) => ({
      key,
      foundAt: key,
      message: `${quote(textOf(key))} has an unclosed or unsupported reference; correct it, or write $\${ for the text \${`,
    }))
}

/** Leaves the errors in `validate.errors`. */
export function matches(validate: ValidateFunction, tree: Tree, options: ReadingOptions): boolean {
  const { expands = false, written } = options
  if (tree.unusual.size === 0) return validate(tree.object)
  if (matchesAs(validate, reread(tree, tree.unusual, expands))) return true
  if (written === undefined || expands) return false
  // 0.11.0 admitted values as `client.config` reads them, and those must not block other writes.
  const { errors } = validate
  const keys = new Set(written)
  const own = [...tree.unusual].filter(([, { key }]) => keys.has(key))
  if (own.length < tree.unusual.size && matchesAs(validate, reread(tree, own, false))) return true
  validate.errors = errors ?? null
  return false
}

/** `client.config` reads a large integer as a string, so it is one where the schema asks for that. */
function matchesAs(validate: ValidateFunction, object: Fields): boolean {
  // The parents may be cached.
  using restore = new DisposableStack()
  restore.defer(resetValidation)
  for (;;) {
    resetValidation()
    validation.hasRereadValues = true
    if (validate(object)) return true
    let isChanged = false
    for (const { parent, name } of validation.wantedAsText) {
      const number = parent[name]
      const text = parseSetting(spellingAt(parent, name) ?? '0')
      if (typeof number !== 'number' || typeof text !== 'string') continue
      parent[name] = text
      restore.defer(() => {
        parent[name] = number
      })
      isChanged = true
    }
    if (!isChanged) return false
  }
}

/** Copies only the folders above these leaves. */
function reread(tree: Tree, leaves: Iterable<[string, CheckedEntry]>, expands: boolean): Fields {
  const root = { ...tree.object }
  const copies = new Set<unknown>()
  for (const [name, entry] of leaves) {
    const folders = name.split('/')
    const last = folders.pop() ?? ''
    let parent = root
    for (const folder of folders) {
      if (!copies.has(parent[folder])) setField(parent, folder, { ...(parent[folder] as Fields) })
      parent = parent[folder] as Fields
      copies.add(parent)
    }
    const { value, spelling } = readingOf(entry, expands)
    setField(parent, last, value)
    setSpelling(parent, last, spelling)
  }
  return root
}

function readingOf(entry: CheckedEntry, expands: boolean): Reading {
  const known = readings.get(entry)
  if (known?.expands === expands) return known
  const reading = isText(entry.value)
    ? readText(textOf(entry.value), expands)
    : { expands, value: binary }
  readings.set(entry, reading)
  return reading
}

function readText(text: string, expands: boolean): Reading {
  const isJson = decodeValue(text).type !== 'text'
  const holder = (isJson ? parseExactJson(`{"value":${text}}`) : { value: text }) as Fields
  let hasBadReference = false
  const parents = expands ? [holder] : []
  for (const parent of parents) {
    for (const [name, child] of Object.entries(parent)) {
      if (typeof child === 'object' && child !== null) parents.push(child as Fields)
      if (typeof child !== 'string') continue
      const parts = [...partsOf(child, undefined)]
      const isLiteral = parts.every((part) => typeof part === 'string')
      parent[name] = isLiteral ? parts.join('') : deferred
      hasBadReference ||= parts.some((part) => typeof part !== 'string' && part.fault !== undefined)
    }
  }
  return { expands, value: holder.value, spelling: spellingAt(holder, 'value'), hasBadReference }
}
