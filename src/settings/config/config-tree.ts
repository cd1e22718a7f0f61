// Builds the object that a configuration's schema receives, and prepares the one that it returns.

import { isUtf8 } from 'node:buffer'
import type { KeyCodec } from '../../client/keys.js'
import { UnreadableValueError } from '../../client/values.js'
import {
  belongsTo,
  describeProblems,
  type KeyTree,
  layerSettings,
  maxKeyDepth,
  nestKeys,
  parseSetting,
  setField,
  toObject,
} from '../../transfer/keys/index.js'
import { isSetting, type PrefixEntry, type PrefixSnapshot } from '../source/prefix-snapshot.js'

type Fields = Record<string, unknown>

export interface Setting {
  /** The key as the client's other methods take it. */
  readonly key: string
  /** The key without the prefix. */
  readonly name: string
  readonly bytes: Buffer
  readonly revision: number
  /** The parsed value, kept only if it is a primitive, which no schema can modify. */
  primitive?: unknown
  /** Lists the texts that references have put into `bytes`. */
  readonly inserted?: (() => string[]) | undefined
}

/** The snapshots of a configuration share the entries of unchanged keys. */
const knownSettings = new WeakMap<PrefixEntry, Setting>()

/**
 * Returns the settings of each prefix. A key under several prefixes belongs to the longest.
 * @throws UnreadableValueError for a key that is not UTF-8
 */
export function settingsOf(
  { layers }: PrefixSnapshot,
  prefixes: readonly string[],
  keys: KeyCodec,
): Setting[][] {
  return prefixes.map((prefix, index) => {
    const settings: Setting[] = []
    for (const entry of layers[index] ?? []) {
      if (entry.isCoordination) continue
      const known = knownSettings.get(entry)
      if (known !== undefined) {
        settings.push(known)
        continue
      }
      const { key: stored, value: bytes, modRevision: revision } = entry
      const key = keys.decode(stored)
      if (!isUtf8(stored))
        throw new UnreadableValueError(key, revision, 'the key is not valid UTF-8')
      if (!isSetting(entry) || !belongsTo(key, prefix, prefixes)) continue
      const setting = { key, name: key.slice(prefix.length), bytes, revision, primitive: undefined }
      knownSettings.set(entry, setting)
      settings.push(setting)
    }
    return settings
  })
}

/**
 * Nests the settings of each prefix, and merges the results in order.
 * @throws UnreadableValueError for keys that do not form a tree
 */
export function mergeSettings(layers: readonly (readonly Setting[])[]): unknown {
  const fieldsOf = (value: unknown) => (isPlain(value) ? Object.entries(value) : undefined)
  return toObject(layerSettings(layers.map(nest), fieldsOf))
}

function nest(settings: readonly Setting[]): KeyTree<unknown> {
  const { tree, problems } = nestKeys(
    settings.map((each) => [each.name, parsedValue(each)] as const),
  )
  const [problem] = problems
  if (problem === undefined) return tree
  const { key, name, revision } = settings
    .filter(({ name }) => problem.keys.includes(name))
    .reduce((newest, each) => (each.revision > newest.revision ? each : newest))
  const prefix = key.slice(0, key.length - name.length)
  const isAlone = problems.length === 1 && problem.keys.length === 1
  const reason = isAlone ? problem.reason : `conflict: ${describeProblems(problems, prefix)}`
  throw new UnreadableValueError(key, revision, reason)
}

/** Binary data stays binary, so that it fails a schema that expects text and no other. */
export function parsedValue(setting: Setting): unknown {
  const { key, bytes, revision, primitive } = setting
  if (primitive !== undefined) return primitive
  if (!isUtf8(bytes)) return Uint8Array.from(bytes)
  const value = parseSetting(bytes.toString())
  if (typeof value !== 'object') setting.primitive = value
  if (!isDeeperThan(maxKeyDepth, value)) return value
  throw new UnreadableValueError(
    key,
    revision,
    `nesting exceeds the limit of ${maxKeyDepth} levels`,
  )
}

function isDeeperThan(levels: number, value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false
  return levels === 0 || Object.values(value).some((child) => isDeeperThan(levels - 1, child))
}

/** Also recognizes the objects of another realm, such as Jest's. */
function isPlain(value: unknown): value is Fields {
  if (typeof value !== 'object' || value === null) return false
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype === null || Object.getPrototypeOf(prototype) === null
}

/** Returns an own property, and never an inherited one such as `__proto__`. */
export function fieldOf(value: unknown, name: PropertyKey): unknown {
  const isOwn = typeof value === 'object' && value !== null && Object.hasOwn(value, name)
  return isOwn ? Reflect.get(value, name) : undefined
}

/**
 * Returns a frozen copy of `value` that shares its unchanged parts with `previous`. Instances of
 * classes are neither copied nor frozen, and never count as unchanged, as they can hide their state.
 */
export function frozenCopy(value: unknown, previous: unknown): unknown {
  const isArray = Array.isArray(value)
  if (!isArray && !isPlain(value)) return value
  const names = Object.keys(value)
  let isUnchanged =
    (isArray ? Array.isArray(previous) : isPlain(previous)) &&
    Object.keys(previous as Fields).length === names.length
  const children = names.map((name) => {
    const old = fieldOf(previous, name)
    const child = frozenCopy((value as Fields)[name], old)
    isUnchanged &&=
      Object.is(child, old) && (old !== undefined || Object.hasOwn(previous as Fields, name))
    return child
  })
  if (isUnchanged) return previous
  if (isArray) return Object.freeze(children)
  const copy: Fields = {}
  for (const [at, name] of names.entries()) setField(copy, name, children[at])
  return Object.freeze(copy)
}
