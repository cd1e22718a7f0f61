// Builds the object that a configuration's schema receives, and prepares the one that it returns.

import { isUtf8 } from 'node:buffer'
import {
  describeProblems,
  maxKeyDepth,
  nestKeys,
  parseSetting,
  toObject,
} from '../../transfer/keys/index.js'
import type { KeyCodec } from '../keys.js'
import { UnreadableValueError } from '../values.js'
import type { PrefixSnapshot } from './prefix-snapshot.js'

type Fields = Record<string, unknown>

export interface Setting {
  /** The key as the client's other methods take it. */
  readonly key: string
  /** The key without the prefix. */
  readonly name: string
  readonly bytes: Buffer
  readonly revision: number
}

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
    const nested = prefixes.filter((other) => other !== prefix && other.startsWith(prefix))
    const settings: Setting[] = []
    for (const { key: stored, value: bytes, modRevision: revision } of layers[index] ?? []) {
      const key = keys.decode(stored)
      if (!isUtf8(stored))
        throw new UnreadableValueError(key, revision, 'the key is not valid UTF-8')
      const isFolderMarker = bytes.length === 0 && key.endsWith('/')
      if (isFolderMarker || nested.some((other) => key.startsWith(other))) continue
      settings.push({ key, name: key.slice(prefix.length), bytes, revision })
    }
    return settings
  })
}

/**
 * Nests the settings of each prefix, and merges the results in order.
 * @throws UnreadableValueError for keys that do not form a tree
 */
export function mergeSettings(layers: readonly (readonly Setting[])[]): unknown {
  return layers.map(nest).reduce(merge)
}

function nest(settings: readonly Setting[]): unknown {
  const { tree, problems } = nestKeys(
    settings.map((each) => [each.name, parsedValue(each)] as const),
  )
  const [problem] = problems
  if (problem === undefined) return toObject(tree)
  const { key, name, revision } = settings
    .filter(({ name }) => problem.keys.includes(name))
    .reduce((newest, each) => (each.revision > newest.revision ? each : newest))
  const prefix = key.slice(0, key.length - name.length)
  const isAlone = problems.length === 1 && problem.keys.length === 1
  const reason = isAlone ? problem.reason : `conflict: ${describeProblems(problems, prefix)}`
  throw new UnreadableValueError(key, revision, reason)
}

/** Binary data stays binary, so that it fails a schema that expects text and no other. */
export function parsedValue({ key, bytes, revision }: Setting): unknown {
  if (!isUtf8(bytes)) return Uint8Array.from(bytes)
  const value = parseSetting(bytes.toString())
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

function merge(base: unknown, override: unknown): unknown {
  if (!isPlain(base) || !isPlain(override)) return override
  const fields = new Map(Object.entries(base))
  for (const [name, value] of Object.entries(override)) {
    fields.set(name, merge(fields.get(name), value))
  }
  return Object.fromEntries(fields)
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
  const fields = Object.entries(value).map(
    ([name, child]) => [name, frozenCopy(child, fieldOf(previous, name))] as const,
  )
  const isUnchanged =
    (isArray ? Array.isArray(previous) : isPlain(previous)) &&
    Object.keys(previous as Fields).length === fields.length &&
    fields.every(
      ([name, child]) =>
        Object.hasOwn(previous as Fields, name) && Object.is(child, fieldOf(previous, name)),
    )
  if (isUnchanged) return previous
  return Object.freeze(isArray ? fields.map(([, child]) => child) : Object.fromEntries(fields))
}
