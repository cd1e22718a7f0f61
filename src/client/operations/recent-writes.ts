import { crc32 } from '../../base/encoding/crc32.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import type { KeyValue } from '../../wire/index.js'
import { readPages } from '../concurrency/index.js'
import type { KeyRange } from '../keys.js'
import type { Position, Read } from '../live/live-session.js'

/** How many keys are compared. Up to twice as many are held. */
const maxKeys = 32

/**
 * The keys of a range that were written or deleted last, which identify its history. A restore can
 * keep the cluster ID and reuse revisions, but it always loses the latest writes.
 */
export class RecentWrites {
  #latest = new Map<string, KeyValue>()
  /** The newest put that was dropped from `#latest`, which has every key that was written later. */
  #lastForgotten: KeyValue | undefined
  /** Covers all keys until the first change, since a restore may have come between their pages. */
  #checksum: number | undefined = 0

  /** Takes the keys of the range, in order. */
  addRead(keyValue: KeyValue): void {
    if (this.#checksum !== undefined) this.#checksum = checksumWith(keyValue, this.#checksum)
    this.#add(keyValue)
  }

  /** Takes the key of an event, which has version 0 if it was deleted. */
  addChange(keyValue: KeyValue): void {
    this.#checksum = undefined
    this.#add(keyValue)
  }

  /** Whether the server agrees on the range at `position`. It always does on the same history. */
  async matches(
    read: Read,
    range: Required<KeyRange>,
    { revision, keyCount }: Position,
  ): Promise<boolean> {
    this.#trim()
    const readThen: Read = (request) => read({ ...request, revision })
    const areSame = await Promise.all([
      this.#hasLastForgotten(read),
      ...[...this.#latest.values()].map(async (known) => {
        const [found] = (await readThen({ key: known.key })).kvs
        return isSameWrite(known, found) && (found?.value.equals(known.value) ?? true)
      }),
    ])
    if (areSame.includes(false)) return false
    // Another history may have the same latest writes, and others in between.
    const forgotten = this.#lastForgotten?.modRevision ?? 0
    let count = 0
    let checksum = 0
    for await (const { kvs } of readPages((page) => readThen({ ...page, keysOnly: true }), range)) {
      for (const found of kvs) {
        if (found.modRevision > forgotten && !this.#latest.has(nameOf(found))) return false
        if (this.#checksum !== undefined) checksum = checksumWith(found, checksum)
      }
      count += kvs.length
    }
    return count === keyCount && checksum === (this.#checksum ?? 0)
  }

  /**
   * Looks for the latest write with one read, at `anyKey` if there is none. All changes up to
   * `revision` must have been added. Returns the server's revision, unless a compaction came first.
   * @throws MetastoreError `cluster-mismatch` or `future-revision` if the server has lost it
   */
  async confirmLatest(read: Read, anyKey: Buffer, revision: number): Promise<number | undefined> {
    this.#trim()
    const [known] = this.#latest.values()
    const response = await read({
      key: known?.key ?? anyKey,
      revision: Math.max(revision, known?.modRevision ?? 0),
      keysOnly: true,
    }).catch(ignoreCompacted)
    if (known && response && !isSameWrite(known, response.kvs[0])) {
      throw new MetastoreError('cluster-mismatch')
    }
    return response?.header?.revision
  }

  async #hasLastForgotten(read: Read): Promise<boolean> {
    const known = this.#lastForgotten
    if (known === undefined) return true
    const request = { key: known.key, revision: known.modRevision, keysOnly: true }
    const response = await read(request).catch(ignoreCompacted)
    return response === undefined || isSameWrite(known, response.kvs[0])
  }

  #add(keyValue: KeyValue): void {
    this.#latest.set(nameOf(keyValue), keyValue)
    if (this.#latest.size >= 2 * maxKeys) this.#trim()
  }

  #trim(): void {
    const sorted = [...this.#latest].sort(([, a], [, b]) => b.modRevision - a.modRevision)
    this.#latest = new Map(sorted.slice(0, maxKeys))
    // Deleted keys are not found by a scan anyway.
    const put = sorted.slice(maxKeys).find(([, { version }]) => version > 0)?.[1]
    if (put && put.modRevision > (this.#lastForgotten?.modRevision ?? 0)) this.#lastForgotten = put
  }
}

function nameOf({ key }: KeyValue): string {
  return key.toString('latin1')
}

function checksumWith({ key, modRevision, version }: KeyValue, checksum: number): number {
  return crc32(key, crc32(`${modRevision} ${version} `, checksum))
}

function isSameWrite(known: KeyValue, found: KeyValue | undefined): boolean {
  if (found === undefined) return known.version === 0
  return found.modRevision === known.modRevision && found.version === known.version
}

function ignoreCompacted(error: unknown): undefined {
  if (!hasCode(error, 'compacted')) throw error
}
