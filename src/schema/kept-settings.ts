// The settings of earlier checks, so that the next write under a schema costs only its changes.

import type { ByteString } from '../base/encoding/bytes.js'
import { ruleLimits } from '../domain/rules/rule-limits.js'
import type { SchemaCheck, SchemaRecheck } from '../domain/rules/schema-checker.js'
import { overwrite, readTree, type SettingsTree } from './settings-tree.js'

/** Parsed JSON can take twenty times its size, and a check must still fit into its worker's heap. */
const maxKeptBytes = 6 * 1024 * 1024
const overheadBytes = 64

interface Kept {
  readonly id: number
  readonly values: Map<ByteString, ByteString>
  readonly tree: SettingsTree
  readonly bytes: number
}

export class KeptSettings {
  /** By prefix, least recently used first. */
  readonly #kept = new Map<ByteString, Kept>()

  read({ prefix, settings, id }: SchemaCheck): SettingsTree {
    this.#kept.delete(prefix)
    const bytes = settings.reduce((sum, { key, value }) => sum + sizeOf(key, value), 0)
    const fits = this.#makeRoom(bytes)
    const tree = readTree(prefix, settings)
    if (id === undefined || !fits) return tree
    const values = new Map(settings.map(({ key, value }) => [key, value]))
    this.#kept.set(prefix, { id, values, tree, bytes })
    return tree
  }

  /** Returns undefined if the base is not kept, or if the result is too large to keep. */
  edit({ prefix, baseId, id, edits }: SchemaRecheck): SettingsTree | undefined {
    const base = this.#kept.get(prefix)
    this.#kept.delete(prefix)
    if (base?.id !== baseId) return undefined
    const { values } = base
    const changes = [...edits].filter(([key, value]) => values.get(key) !== value)
    let { bytes } = base
    for (const [key, value] of changes) {
      bytes += sizeOf(key, value) - sizeOf(key, values.get(key))
      if (value === undefined) values.delete(key)
      else values.set(key, value)
    }
    if (values.size > ruleLimits.settings || !this.#makeRoom(bytes)) return undefined
    const isPatched = changes.every(
      ([key, value]) => value !== undefined && overwrite(base.tree, { key, value }),
    )
    const settings = isPatched ? undefined : Array.from(values, ([key, value]) => ({ key, value }))
    const tree = settings === undefined ? base.tree : readTree(prefix, settings)
    this.#kept.set(prefix, { id, values, tree, bytes })
    return tree
  }

  /** Returns false if `bytes` do not fit even alone. */
  #makeRoom(bytes: number): boolean {
    let total = this.#kept.values().reduce((sum, kept) => sum + kept.bytes, bytes)
    for (const [prefix, kept] of this.#kept) {
      if (total <= maxKeptBytes) break
      this.#kept.delete(prefix)
      total -= kept.bytes
    }
    return total <= maxKeptBytes
  }
}

function sizeOf(key: ByteString, value: ByteString | undefined): number {
  return value === undefined ? 0 : key.length + value.length + overheadBytes
}
