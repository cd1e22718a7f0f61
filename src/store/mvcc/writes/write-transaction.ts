import { toByteString } from '../../../base/encoding/bytes.js'
import { hasCode } from '../../../base/errors/errors.js'
import {
  type DeleteRangeRequest,
  DeleteRangeResponse,
  EncodedDeleteRangeResponse,
  Event,
  EventType,
  KeyValue,
  PutRequest,
  ResponseHeader,
} from '../../../wire/index.js'
import type { KeyIndex, KeySpan } from '../key-index/key-index.js'
import { type KeyRange, KeySet, singleKey } from '../key-set.js'
import { ByteLimit, type ByteShare, type ResponseRoom } from '../reads/byte-budget.js'
import {
  bytesPerTurn,
  findVersion,
  type KeyReader,
  otherWork,
  readKey,
  readKeys,
  spanOf,
} from '../reads/key-reader.js'
import { PreviousValues } from '../reads/previous-values.js'
import { Rejection } from '../rejection.js'
import type { RowCache } from '../rows/row-cache.js'
import { changeRow, isTombstone, tombstoneOf } from '../rows/rows.js'
import type { Pause, Steps } from '../steps.js'
import type { LeaseTable } from '../tables/lease-table.js'
import { PackedRows } from './packed-rows.js'
import type { Stage } from './stage.js'

/** Maximum size of the keys and values in a write's response. */
const maxResponseBytes = 256 * 1024 * 1024

/** A put without a lease, or a deletion if there is no value. */
export interface KeyWrite {
  readonly key: Buffer
  readonly value: Buffer | undefined
}

/** A request with this many changes stores further tombstones in {@link PackedRows}. */
const packedFromChanges = 20_000

export interface WriteParts {
  readonly index: KeyIndex
  readonly cache: RowCache
  readonly stage: Stage
  readonly leases: LeaseTable
  /** Yields to the event loop during large deletions. */
  readonly pause: Pause | undefined
  readonly keysPerTurn: number
  readonly responseRoom: ResponseRoom | undefined
  readonly maxPreviousBytes: number | undefined
  /** See {@link Stage.handOverChanges}. */
  readonly handOverChanges: () => void
}

/**
 * The changes of one request. They share revision `base + 1` and are ordered by sub-revision. A
 * request that changes nothing does not advance the revision. The transaction reads its own writes;
 * other readers see them only after the commit.
 */
export class WriteTransaction implements KeyReader {
  /**
   * Set only in {@link forResponse}. Other reads determine the writes, so they must never be
   * rejected.
   */
  share: ByteShare | undefined
  /** The stored values that it has written again. */
  copiedBytes = 0
  #drainedBytes = 0
  readonly #isAwaited: boolean
  /** Most writes return no keys, and need none. */
  #responseLimit: ByteLimit | undefined
  readonly #parts: WriteParts
  readonly #base: number
  /** Indexed by sub-revision. */
  readonly #changes: KeyValue[] = []
  /** Maps the first sub-revision of each run of sorted keys, such as a range deletion, to its last. */
  #runEnds: Map<number, number> | undefined
  #packed: PackedRows | undefined
  /** The cached row that the last change probably superseded. */
  #superseded = 0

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

  /** No-op: compactions are applied from the log too, so none can run concurrently. */
  hold(): void {}

  /** The revision seen by this request, which advances on its first write. */
  get revision(): number {
    return this.#changes.length === 0 ? this.#base : this.#base + 1
  }

  /**
   * Runs a read needed only for the response. Returns undefined if no caller is waiting or the
   * response is too large.
   */
  *forResponse<Result>(read: Steps<Result>): Steps<Result | undefined> {
    if (!this.#responds) return undefined
    this.share = this.#response
    try {
      if (this.#response.sizeBytes > bytesPerTurn) yield* otherWork(this)
      return yield* read
    } catch (error) {
      if (hasCode(error, 'too-many-requests')) return undefined
      throw error
    } finally {
      this.share = undefined
    }
  }

  /** Whether keys were omitted from the response. The changes are still applied. */
  get isResponseTooLarge(): boolean {
    return this.#responseLimit?.isExceeded === true
  }

  get responseBytes(): number {
    return this.#responseLimit?.sizeBytes ?? 0
  }

  get #response(): ByteLimit {
    this.#responseLimit ??= new ByteLimit(maxResponseBytes, this.#parts.responseRoom)
    return this.#responseLimit
  }

  get #responds(): boolean {
    return this.#isAwaited && !this.isResponseTooLarge
  }

  /** As {@link forResponse}, for one key. */
  #keyForResponse(key: Uint8Array): KeyValue | undefined {
    const keyValue = this.#responds ? readKey(this, key, this.revision) : undefined
    if (keyValue !== undefined) this.#response.add(keyValue.encoded.length)
    return keyValue
  }

  /**
   * Puts one key. Returns the previous value if requested.
   * @throws Rejection `lease-not-found`, `key-not-found`, before anything is changed
   */
  put(request: PutRequest): KeyValue | undefined {
    this.checkPut(request)
    const { index } = this.#parts
    const { key, prevKv, ignoreValue, ignoreLease } = request
    const previous = prevKv ? this.#keyForResponse(key) : undefined
    const kept = ignoreValue ? (previous ?? readKey(this, key, this.revision)) : undefined
    const value = kept?.value ?? request.value
    if (kept !== undefined) this.copiedBytes += value.length
    const lease = ignoreLease ? index.records.lease(index.find(key)) : request.lease
    const main = this.#base + 1
    const put = { main, sub: this.#changes.length, lease, valueBytes: value.length }
    const record = index.put(key, put)
    const { records } = index
    const createRevision = records.createRevision(record)
    const version = records.version(record)
    const keyValue = KeyValue.of({ key, value, createRevision, modRevision: main, version, lease })
    this.#parts.cache.add(record, keyValue.encoded)
    this.#add(keyValue)
    return previous
  }

  /**
   * The checks of a put in etcd's order. `deleted`: keys that will be deleted before it.
   * @throws Rejection `lease-not-found`, `key-not-found`
   */
  checkPut({ key, lease, ignoreValue, ignoreLease }: PutRequest, deleted?: KeySet): void {
    if (lease !== 0n) this.#parts.leases.require(lease)
    if (!ignoreValue && !ignoreLease) return
    if (!this.index.has(key) || deleted?.has(toByteString(key)))
      throw new Rejection('key-not-found')
  }

  /**
   * Deletes the range in key order, yielding periodically. Returns previous values if requested.
   */
  *deleteRange(request: DeleteRangeRequest): Steps<DeleteRangeResponse> {
    const { key, rangeEnd, prevKv } = request
    if (rangeEnd.length === 0) {
      const before = prevKv ? this.#keyForResponse(key) : undefined
      const deleted = this.#deleteKey(key) ? 1 : 0
      const prevKvs = before === undefined ? [] : [before]
      return DeleteRangeResponse.create({ header: this.#header(), deleted, prevKvs })
    }
    const span = spanOf(key, rangeEnd)
    const take = { revision: this.revision, limit: 0 }
    const before = prevKv ? yield* this.forResponse(readKeys(this, span, take)) : undefined
    const deleted = yield* this.#deleteSpan(span)
    if (before === undefined) return DeleteRangeResponse.create({ header: this.#header(), deleted })
    return new EncodedDeleteRangeResponse(this.#header(), deleted, before.keyValues)
  }

  #header(): ResponseHeader {
    return ResponseHeader.create({ revision: this.revision })
  }

  *#deleteSpan(span: KeySpan): Steps<number> {
    const before = this.#changes.length
    const main = this.#base + 1
    for (let rest = span; ;) {
      const sub = this.#changes.length
      const next = this.index.deleteSpan(rest, main, sub, this.keysPerTurn, (record) => {
        this.#addTombstone(record)
      })
      if (next === undefined) return this.#endRun(before)
      rest = { start: next, end: span.end }
      yield* this.#otherWork()
    }
  }

  /** Deletes the given sorted keys, skipping missing ones and yielding periodically. */
  *deleteKeys(keys: readonly Buffer[]): Steps<void> {
    const before = this.#changes.length
    for (const [at, key] of keys.entries()) {
      if (at > 0 && at % this.keysPerTurn === 0) yield* this.#otherWork()
      this.#deleteKey(key)
    }
    this.#endRun(before)
  }

  /** Applies writes that are sorted by key, yielding periodically. Empties `writes`, to free their values early. */
  *writeKeys(writes: KeyWrite[]): Steps<void> {
    const before = this.#changes.length
    let keys = 0
    let bytes = 0
    writes.reverse()
    for (let write = writes.pop(); write !== undefined; write = writes.pop()) {
      const { key, value } = write
      if (this.isDrainDue) yield* this.drain()
      if (keys >= this.keysPerTurn || bytes >= bytesPerTurn) {
        yield* this.#otherWork()
        keys = 0
        bytes = 0
      }
      keys++
      bytes += key.length + (value?.length ?? 0)
      this.copiedBytes += value?.length ?? 0
      if (value === undefined) this.#deleteKey(key)
      else this.put(PutRequest.create({ key, value }))
    }
    this.#endRun(before)
  }

  /** Returns the number of keys changed since sub-revision `first`. */
  #endRun(first: number): number {
    const count = this.#changes.length - first
    if (count > 1) {
      this.#runEnds ??= new Map()
      this.#runEnds.set(first, first + count - 1)
    }
    return count
  }

  /** Whether to {@link drain} before the next put. */
  get isDrainDue(): boolean {
    return this.copiedBytes - this.#drainedBytes >= bytesPerTurn
  }

  /** Waits for the disk to take the changes so far, because the engine copies a batch several times. */
  *drain(): Steps<void> {
    this.#drainedBytes = this.copiedBytes
    this.#parts.handOverChanges()
    yield this.#parts.stage.drained()
  }

  *#otherWork(): Steps<void> {
    this.#parts.handOverChanges()
    yield* otherWork(this)
  }

  /** Returns false if the key does not exist. */
  #deleteKey(key: Uint8Array): boolean {
    const record = this.index.delete(key, this.#base + 1, this.#changes.length)
    if (record === 0) return false
    this.#addTombstone(record)
    return true
  }

  get eventCount(): number {
    return this.#changes.length
  }

  /** The key of the change with this sub-revision. */
  keyAt(sub: number): Buffer {
    return (this.#changes[sub] as KeyValue).key
  }

  /** All keys that were changed, and those between the keys of one run. */
  affectedKeys(): KeySet {
    const keyAt = (sub: number) => (this.#changes[sub] as KeyValue).byteKey
    const ranges: KeyRange[] = []
    for (let first = 0; first < this.#changes.length;) {
      const last = this.#runEnds?.get(first) ?? first
      ranges.push({ start: keyAt(first), end: singleKey(keyAt(last)).end })
      first = last + 1
    }
    // Building the set is fastest with sorted ranges.
    return new KeySet(ranges.sort((left, right) => (left.start < right.start ? -1 : 1)))
  }

  /** Previous values are loaded lazily because they are rarely needed. */
  events(): Event[] {
    const main = this.#base + 1
    // One value always passes, so most writes need no bound.
    const values =
      this.#changes.length > 1 ? new PreviousValues(this.#parts.maxPreviousBytes) : undefined
    return this.#changes.map((change) => {
      const previous = () =>
        values ? values.load(() => this.#before(change)) : this.#before(change)
      if (isTombstone(change)) return Event.deletion(change, main, previous)
      const isCreation = change.createRevision === main
      return isCreation ? new Event(EventType.PUT, change) : Event.putOver(change, previous)
    })
  }

  #addTombstone(record: number): void {
    const { records } = this.#parts.index
    const tombstone = tombstoneOf(records.key(record))
    if (this.#changes.length >= packedFromChanges) this.#packed ??= new PackedRows()
    this.#add(this.#packed ? KeyValue.fromEncoded(this.#packed.copy(tombstone.encoded)) : tombstone)
  }

  #add(change: KeyValue): void {
    this.#parts.stage.set(changeRow(this.#base + 1, this.#changes.length), change.encoded)
    this.#changes.push(change)
    this.#superseded = this.#parts.cache.lastDropped
  }

  /** The key's value before this request. Undefined if it did not exist or has been compacted. */
  #before(change: KeyValue): KeyValue | undefined {
    const { key } = change
    const record = this.index.find(key)
    const version = this.index.versionAt(record, this.#base)
    if (version < 0) return undefined
    // Kubernetes watches with previous values, and a LevelDB read can wait for a file deletion.
    if (change === this.#changes.at(-1) && this.cache.has(this.#superseded)) {
      const cached = KeyValue.fromEncoded(this.cache.get(this.#superseded))
      const isSameRevision = cached.modRevision === this.index.main(record, version)
      if (isSameRevision && cached.key.equals(key)) return cached
    }
    return findVersion(this, record, version)
  }
}
