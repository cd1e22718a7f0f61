import { ByteBudget, type ByteShare } from '../../base/byte-budget.js'
import { toByteString } from '../../base/bytes.js'
import { hasCode } from '../../base/errors.js'
import {
  type DeleteRangeRequest,
  Event,
  EventType,
  KeyValue,
  type PutRequest,
} from '../../wire/index.js'
import type { KeyIndex, KeySpan } from '../key-index/key-index.js'
import { type KeyRange, KeySet, singleKey } from '../key-set.js'
import type { LeaseTable } from '../lease-table.js'
import {
  bytesPerTurn,
  findVersion,
  type KeyReader,
  otherWork,
  readKey,
  readKeys,
  spanOf,
} from '../reads/key-reader.js'
import { Refusal } from '../refusal.js'
import type { RowCache } from '../rows/row-cache.js'
import { changeRow, isTombstone, tombstoneOf } from '../rows/rows.js'
import type { Pause, Steps } from '../steps.js'
import type { Stage } from './stage.js'

/** The most bytes of keys and values in the response to one write. */
const maxResponseBytes = 256 * 1024 * 1024

export interface WriteParts {
  readonly index: KeyIndex
  readonly cache: RowCache
  readonly stage: Stage
  readonly leases: LeaseTable
  /** Lets other work go on amid many deletions. */
  readonly pause: Pause | undefined
  readonly keysPerTurn: number
  /** See {@link Stage.handOverChanges}. */
  readonly handOverChanges: () => void
}

/**
 * All changes of one request: they share one revision, the one after `base`, and are ordered by
 * sub-revisions. A request that changes nothing does not move the revision. It reads what it has written; others read as
 * of the revisions that are committed, and so see none of it.
 */
export class WriteTransaction implements KeyReader {
  /** Set only in {@link forResponse}. Other reads decide what is written, and so must not be refused. */
  share: ByteShare | undefined
  readonly #isAwaited: boolean
  #responseBytes = 0
  readonly #parts: WriteParts
  readonly #base: number
  /** The changes, as they stand in their rows. */
  readonly #changes: KeyValue[] = []
  /** Maps the first sub-revision of a deletion of several keys to its last. The keys of a deletion are in order. */
  #deletionEnds: Map<number, number> | undefined

  /** `isAwaited`: whether a caller on this member waits for the response. */
  constructor(parts: WriteParts, base: number, isAwaited: boolean) {
    this.#isAwaited = isAwaited
    this.#parts = parts
    this.#base = base
  }

  get index(): KeyIndex {
    return this.#parts.index
  }

  get cache(): RowCache {
    return this.#parts.cache
  }

  get pause(): Pause | undefined {
    return this.#parts.pause
  }

  get keysPerTurn(): number {
    return this.#parts.keysPerTurn
  }

  get(row: string): Buffer | undefined {
    return this.#parts.stage.get(row)
  }

  getMany(rows: readonly string[]): Promise<(Buffer | undefined)[]> {
    return this.#parts.stage.getMany(rows)
  }

  /** There is nothing to do: a compaction goes through the log too, so it cannot come in between. */
  hold(): void {}

  /** The revision as this request sees it: moved as soon as it has written. */
  get revision(): number {
    return this.#changes.length === 0 ? this.#base : this.#base + 1
  }

  /** Runs a read that only the response needs. Answers undefined if nobody waits for that, or it is too large. */
  *forResponse<Result>(read: Steps<Result>): Steps<Result | undefined> {
    if (!this.#responds) return undefined
    const share = new ByteBudget(maxResponseBytes - this.#responseBytes).share()
    this.share = share
    try {
      if (this.#responseBytes > bytesPerTurn) yield* otherWork(this)
      return yield* read
    } catch (error) {
      if (hasCode(error, 'too-many-requests')) return undefined
      throw error
    } finally {
      this.#responseBytes += share.sizeBytes
      this.share = undefined
    }
  }

  /** Whether keys are missing from the response. The changes are made all the same. */
  get isResponseTooLarge(): boolean {
    return this.#responseBytes > maxResponseBytes
  }

  get #responds(): boolean {
    return this.#isAwaited && !this.isResponseTooLarge
  }

  /** As {@link forResponse}, for one key. */
  #keyForResponse(key: Uint8Array): KeyValue | undefined {
    const keyValue = this.#responds ? readKey(this, key, this.revision) : undefined
    this.#responseBytes += keyValue?.encoded.length ?? 0
    return keyValue
  }

  /**
   * Puts one key. Answers what was there, if the request asks for it.
   * @throws Refusal `lease-not-found`, `key-not-found`, before anything is changed
   */
  put(request: PutRequest): KeyValue | undefined {
    this.checkPut(request)
    const { index } = this.#parts
    const { key, prevKv, ignoreValue, ignoreLease } = request
    const previous = prevKv ? this.#keyForResponse(key) : undefined
    const before =
      ignoreValue || ignoreLease ? (previous ?? readKey(this, key, this.revision)) : undefined
    const value = ignoreValue && before !== undefined ? before.value : request.value
    const lease = ignoreLease && before !== undefined ? before.lease : request.lease
    const main = this.#base + 1
    const put = { main, sub: this.#changes.length, lease, valueBytes: value.length }
    const record = index.put(key, put)
    const { records } = index
    const createRevision = records.createRevision(record)
    const version = records.version(record)
    const keyValue = KeyValue.of({ key, value, createRevision, modRevision: main, version, lease })
    records.setCachedRow(record, this.#parts.cache.add(keyValue.encoded))
    this.#add(keyValue)
    return previous
  }

  /**
   * The checks of a put in etcd's order. `deleted`: keys that will be deleted before it.
   * @throws Refusal `lease-not-found`, `key-not-found`
   */
  checkPut({ key, lease, ignoreValue, ignoreLease }: PutRequest, deleted?: KeySet): void {
    if (lease !== 0n) this.#parts.leases.require(lease)
    if (!ignoreValue && !ignoreLease) return
    if (!this.index.has(key) || deleted?.has(toByteString(key))) throw new Refusal('key-not-found')
  }

  /** Deletes the keys of the range in order, with pauses. What they held is read where the request asks for it. */
  *deleteRange(
    request: DeleteRangeRequest,
  ): Steps<{ deleted: number; prevKvs: readonly KeyValue[] }> {
    const { key, rangeEnd, prevKv } = request
    if (rangeEnd.length === 0) {
      const before = prevKv ? this.#keyForResponse(key) : undefined
      return {
        deleted: this.#deleteKey(key) ? 1 : 0,
        prevKvs: before === undefined ? [] : [before],
      }
    }
    const span = spanOf(key, rangeEnd)
    const take = { revision: this.revision, limit: 0 }
    const before = prevKv ? yield* this.forResponse(readKeys(this, span, take)) : undefined
    const prevKvs = before?.keyValues.keyValues ?? []
    return { deleted: yield* this.#deleteSpan(span), prevKvs }
  }

  *#deleteSpan(span: KeySpan): Steps<number> {
    const before = this.#changes.length
    const main = this.#base + 1
    for (let rest = span; ; ) {
      const sub = this.#changes.length
      const next = this.index.deleteSpan(rest, main, sub, this.keysPerTurn, (record) => {
        this.#addTombstone(record)
      })
      if (next === undefined) return this.#endDeletion(before)
      rest = { start: next, end: span.end }
      yield* this.#otherWork()
    }
  }

  /** Deletes those of the keys that are there, with pauses. They must be in order. */
  *deleteKeys(keys: readonly Buffer[]): Steps<void> {
    const before = this.#changes.length
    for (const [at, key] of keys.entries()) {
      if (at > 0 && at % this.keysPerTurn === 0) yield* this.#otherWork()
      this.#deleteKey(key)
    }
    this.#endDeletion(before)
  }

  /** Answers how many keys were deleted from sub-revision `first` on. */
  #endDeletion(first: number): number {
    const count = this.#changes.length - first
    if (count > 1) {
      this.#deletionEnds ??= new Map()
      this.#deletionEnds.set(first, first + count - 1)
    }
    return count
  }

  *#otherWork(): Steps<void> {
    this.#parts.handOverChanges()
    yield* otherWork(this)
  }

  /** False: it is not there. */
  #deleteKey(key: Uint8Array): boolean {
    const record = this.index.delete(key, this.#base + 1, this.#changes.length)
    if (record === 0) return false
    this.#addTombstone(record)
    return true
  }

  get eventCount(): number {
    return this.#changes.length
  }

  /** All keys that were changed, and those between the keys of one deletion. */
  affectedKeys(): KeySet {
    const keyAt = (sub: number) => (this.#changes[sub] as KeyValue).byteKey
    const ranges: KeyRange[] = []
    for (let first = 0; first < this.#changes.length; ) {
      const last = this.#deletionEnds?.get(first) ?? first
      ranges.push({ start: keyAt(first), end: singleKey(keyAt(last)).end })
      first = last + 1
    }
    // Building the set is fastest with sorted ranges.
    return new KeySet(ranges.sort((left, right) => (left.start < right.start ? -1 : 1)))
  }

  /** Their previous values are looked up when somebody asks for them, which is often nobody. */
  events(): Event[] {
    const main = this.#base + 1
    return this.#changes.map((change) => {
      const previous = () => this.#before(change)
      if (isTombstone(change)) return Event.deletion(change, main, previous)
      const isCreation = change.createRevision === main
      return isCreation ? new Event(EventType.PUT, change) : Event.putOver(change, previous)
    })
  }

  #addTombstone(record: number): void {
    const { records } = this.#parts.index
    this.#add(tombstoneOf(records.key(record)))
  }

  #add(change: KeyValue): void {
    this.#parts.stage.set(changeRow(this.#base + 1, this.#changes.length), change.encoded)
    this.#changes.push(change)
  }

  /** What the key held before the request; undefined also after a compaction has removed it. */
  #before({ key }: KeyValue): KeyValue | undefined {
    const record = this.index.find(key)
    const version = this.index.versionAt(record, this.#base)
    return version < 0 ? undefined : findVersion(this, record, version)
  }
}
