import { toByteString } from '../../base/encoding/bytes.js'
import { isBookkeeping } from '../../domain/keys/client-keys.js'
import { isCoordinationEntry } from '../../domain/keys/coordination-keys.js'
import { belongsTo, isFolderMarker } from '../../transfer/keys/index.js'
import type { KeyValue } from '../../wire/index.js'

export interface PrefixEntry {
  /** The stored key, including the prefix. */
  readonly key: Buffer
  readonly value: Buffer
  readonly modRevision: number
  readonly isLeased?: boolean
  /** Set for a leased key that is no setting, such as a lock. No schema has checked it. */
  readonly isCoordination?: boolean
}

/** Copies the bytes, because a view would keep the whole message in memory. */
export function prefixEntryOf(keyValue: KeyValue): PrefixEntry {
  const { key, value, modRevision, lease } = keyValue
  const isLeased = lease !== 0n
  const entry = { key: Buffer.from(key), value: Buffer.from(value), modRevision, isLeased }
  return isCoordinationEntry(keyValue) ? { ...entry, isCoordination: true } : entry
}

/** The keys of several prefixes at one revision. */
export interface PrefixSnapshot {
  readonly revision: number
  /** The revision of the last put or deletion in the prefixes, if it is known. */
  readonly changedAt?: number | undefined
  readonly fromCache: boolean
  /** One layer per prefix, each sorted by key. */
  readonly layers: readonly (readonly PrefixEntry[])[]
}

/** Compares keys and values. Revisions prove nothing, as a restored cluster reuses them. */
export function hasSameContents(a: PrefixSnapshot, b: PrefixSnapshot): boolean {
  return a.layers.every((layer, index) => {
    const other = b.layers[index]
    return layer.length === other?.length && layer.every((entry, at) => isSame(entry, other[at]))
  })
}

export function hasDeletions(before: PrefixSnapshot, after: PrefixSnapshot): boolean {
  const keys = new Set(after.layers.flat().map(({ key }) => toByteString(key)))
  return before.layers.flat().some(({ key }) => !keys.has(toByteString(key)))
}

export function hasSettings({ layers }: PrefixSnapshot): boolean {
  return layers.some((layer) => layer.some(isSetting))
}

/** Whether an entry is no folder marker, coordination key or bookkeeping, which no schema checks. */
export function isSetting({ key, value, isCoordination }: PrefixEntry): boolean {
  if (isCoordination) return false
  const name = toByteString(key)
  return !isFolderMarker(name, value) && !isBookkeeping({ key: name, value })
}

/** Returns the prefixes that have no settings. A key under several belongs to the longest. */
export function emptyPrefixes({ layers }: PrefixSnapshot, prefixes: readonly Buffer[]): Buffer[] {
  const all = prefixes.map((prefix) => toByteString(prefix))
  return prefixes.filter((prefix, index) => {
    const isOwn = ({ key }: PrefixEntry) => belongsTo(toByteString(key), toByteString(prefix), all)
    return !layers[index]?.some((entry) => isSetting(entry) && isOwn(entry))
  })
}

function isSame(a: PrefixEntry, b: PrefixEntry | undefined): boolean {
  if (a === b) return true
  if (b === undefined || !a.isCoordination !== !b.isCoordination) return false
  return a.key.equals(b.key) && a.value.equals(b.value)
}
