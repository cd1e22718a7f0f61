// The settings of earlier checks, so that the next write under a schema costs only its changes.

import type { ByteString } from '../base/encoding/bytes.js'
import { ruleLimits } from '../domain/rules/rule-limits.js'
import type { SchemaCheck, SchemaRecheck, StoredSetting } from '../domain/rules/schema-checker.js'
import { HeapEstimator } from './heap-estimate.js'
import { readTree, removeLeaf, type SettingsTree, setLeaf } from './settings-tree.js'

const maxKeptBytes = 64 * 1024 * 1024
const maxPatchedRemovals = 16

/** The heap that checks may use. */
export interface HeapRoom {
  readonly capacityBytes: number
  /** Announces an allocation. Throws if it does not fit. */
  readonly reserve: (bytes: number) => void
}

export const unlimitedRoom: HeapRoom = { capacityBytes: Number.POSITIVE_INFINITY, reserve() {} }

interface SizedSetting extends StoredSetting {
  readonly heapBytes: number
}

interface Kept {
  readonly id: number
  readonly settings: Map<ByteString, SizedSetting>
  readonly tree: SettingsTree
  readonly heapBytes: number
  /** Of the keys and values. */
  readonly storedBytes: number
}

export class KeptSettings {
  /** By prefix, least recently used first. */
  readonly #kept = new Map<ByteString, Kept>()
  readonly #room: HeapRoom

  constructor(room: HeapRoom = unlimitedRoom) {
    this.#room = room
  }

  /** An estimate for all prefixes. */
  get heapBytes(): number {
    return this.#kept.values().reduce((sum, kept) => sum + kept.heapBytes, 0)
  }

  /** @throws the error of {@link HeapRoom.reserve} */
  read(check: SchemaCheck): SettingsTree {
    const { prefix, id } = check
    this.#kept.delete(prefix)
    const estimator = new HeapEstimator(prefix)
    const sized = check.settings.map((setting) => withSize(setting, estimator))
    const heapBytes = sized.reduce((sum, each) => sum + each.heapBytes, 0)
    this.#room.reserve(heapBytes)
    const fits = this.#makeRoom(heapBytes)
    const tree = readTree(prefix, sized)
    if (id === undefined || !fits) return tree
    const settings = new Map(sized.map((setting) => [setting.key, setting]))
    const storedBytes = sized.reduce((sum, each) => sum + storedBytesOf(each), 0)
    this.#kept.set(prefix, { id, settings, tree, heapBytes, storedBytes })
    return tree
  }

  /**
   * Returns undefined if the base is not kept, or if the result is too large to keep.
   * @throws the error of {@link HeapRoom.reserve}
   */
  edit({ prefix, baseId, id, edits }: SchemaRecheck): SettingsTree | undefined {
    const base = this.#kept.get(prefix)
    this.#kept.delete(prefix)
    if (base?.id !== baseId) return undefined
    const { settings } = base
    let { heapBytes, storedBytes } = base
    const estimator = new HeapEstimator(prefix)
    const written: SizedSetting[] = []
    const removed: ByteString[] = []
    for (const [key, value] of edits) {
      const before = settings.get(key)
      if (before?.value === value) continue
      const after = value === undefined ? undefined : withSize({ key, value }, estimator)
      heapBytes += (after?.heapBytes ?? 0) - (before?.heapBytes ?? 0)
      storedBytes += storedBytesOf(after) - storedBytesOf(before)
      if (after === undefined) removed.push(key)
      else written.push(after)
    }
    for (const key of removed) settings.delete(key)
    for (const setting of written) settings.set(setting.key, setting)
    if (settings.size > ruleLimits.settings || storedBytes > ruleLimits.settingsBytes)
      return undefined
    // The old values are still in the heap while the new ones are parsed.
    const addedBytes = written.reduce((sum, each) => sum + each.heapBytes, 0)
    if (base.heapBytes + addedBytes > this.#room.capacityBytes) return undefined
    if (!this.#makeRoom(heapBytes)) return undefined
    this.#room.reserve(addedBytes)
    // Removing a leaf lists its folder, so many removals cost more than a new tree.
    const isPatched =
      removed.length <= maxPatchedRemovals &&
      removed.every((key) => removeLeaf(base.tree, key)) &&
      written.every((setting) => setLeaf(base.tree, setting))
    if (!isPatched) this.#room.reserve(heapBytes)
    const tree = isPatched ? base.tree : readTree(prefix, [...settings.values()])
    this.#kept.set(prefix, { id, settings, tree, heapBytes, storedBytes })
    return tree
  }

  /** Returns false if `bytes` do not fit even alone. */
  #makeRoom(bytes: number): boolean {
    const capacity = Math.min(this.#room.capacityBytes, maxKeptBytes)
    let total = this.heapBytes + bytes
    for (const [prefix, kept] of this.#kept) {
      if (total <= capacity) break
      this.#kept.delete(prefix)
      total -= kept.heapBytes
    }
    return total <= capacity
  }
}

function withSize(setting: StoredSetting, estimator: HeapEstimator): SizedSetting {
  return { key: setting.key, value: setting.value, heapBytes: estimator.heapBytesOf(setting) }
}

function storedBytesOf(setting: StoredSetting | undefined): number {
  return setting === undefined ? 0 : setting.key.length + setting.value.length
}
