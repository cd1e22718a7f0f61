import {
  type ByteString,
  emptyBuffer,
  fromByteString,
  toByteString,
} from '../../../base/encoding/bytes.js'
import { belongsToClient } from '../../../domain/keys/client-keys.js'
import { isCoordinationEntry } from '../../../domain/keys/coordination-keys.js'
import type { PutRequest } from '../../../wire/index.js'
import { type KeyRange, KeySet } from '../key-set.js'
import { isOfClient } from '../reads/differences.js'
import {
  bytesPerTurn,
  factsOf,
  type KeyReader,
  otherWork,
  readKey,
  readVersion,
  walkKeys,
} from '../reads/key-reader.js'
import type { Steps } from '../steps.js'

interface PendingPut {
  readonly key: Buffer
  readonly value: Buffer
  readonly lease: bigint
}

/** The new value of a setting, or undefined if the key stops being one. */
export type Edit = readonly [key: ByteString, value: ByteString | undefined]

/** The puts and deletions of one command, as an overlay on the keys at a revision. */
export class PendingWrites {
  readonly #reader: KeyReader
  readonly #revision: number
  /** Each follows all deletions of its key. */
  readonly #puts = new Map<ByteString, PendingPut>()
  readonly #deleted = new KeySet()
  #keysInTurn = 0
  #bytesInTurn = 0

  constructor(reader: KeyReader, revision: number) {
    this.#reader = reader
    this.#revision = revision
  }

  /** Returns the value that is put, or undefined if the put needs a key that does not exist. */
  *put(
    request: Pick<PutRequest, 'key' | 'value'> & Partial<PutRequest>,
  ): Steps<Buffer | undefined> {
    const { key, ignoreValue, ignoreLease } = request
    let { value } = request
    let lease = request.lease ?? 0n
    yield* this.#pace()
    if (ignoreValue || ignoreLease) {
      const before = this.#current(key, ignoreValue === true)
      if (before === undefined) return undefined
      if (ignoreValue) value = before.value
      if (ignoreLease) lease = before.lease
    }
    this.#puts.set(toByteString(key), { key, value, lease })
    return value
  }

  *delete(range: KeyRange): Steps<void> {
    const { start, end } = range
    yield* this.#pace()
    this.#deleted.add(range)
    if (end === `${start}\0`) {
      this.#puts.delete(start)
      return
    }
    for (const key of this.#puts.keys()) {
      if (key >= start && (end === undefined || key < end)) this.#puts.delete(key)
    }
    this.#keysInTurn += this.#puts.size
  }

  /** The net changes to the settings among `keys`, in key order. */
  *edits(keys: KeySet): Steps<Edit[]> {
    const edits: Edit[] = []
    for (const [name, put] of this.#puts) {
      if (!keys.has(name)) continue
      yield* this.#pace()
      const stored = this.#read(put.key)
      const before = isOfClient(stored) ? undefined : stored?.value
      const after = put.lease !== 0n || belongsToClient(put) ? undefined : put.value
      const isSame = before && after ? before.equals(after) : before === after
      if (!isSame) edits.push([name, after && toByteString(after)])
      this.#bytesInTurn += put.value.length
    }
    for (const range of this.#deleted.intersect(keys)) {
      yield* this.#pace()
      yield* this.#addRemovals(edits, range)
    }
    return edits.sort(([left], [right]) => (left < right ? -1 : 1))
  }

  /** The first of `keys` that would be a leased setting, or a leased key in place of a setting. */
  *leasedSetting(keys: KeySet): Steps<ByteString | undefined> {
    for (const [name, put] of this.#puts) {
      if (put.lease === 0n || !keys.has(name)) continue
      yield* this.#pace()
      if (!isCoordinationEntry(put)) return name
      const stored = this.#read(put.key)
      if (stored !== undefined && !isOfClient(stored)) return name
    }
    return undefined
  }

  *#addRemovals(edits: Edit[], { start, end }: KeyRange): Steps<void> {
    const reader = this.#reader
    const span = {
      start: fromByteString(start),
      end: end === undefined ? undefined : fromByteString(end),
    }
    yield* walkKeys(reader, span, { revision: this.#revision, limit: 0 }, (record, version) => {
      this.#keysInTurn++
      const key = reader.index.records.key(record)
      const isLeased = factsOf(reader, record, version).lease !== 0n
      // The value matters only for a key that is named like consumer offsets.
      const value = { toString: () => readVersion(reader, record, version).value.toString() }
      if (belongsToClient({ key, value, isLeased })) return
      const name = toByteString(key)
      if (!this.#puts.has(name)) edits.push([name, undefined])
    })
  }

  #current(key: Buffer, needsValue: boolean): PendingPut | undefined {
    const name = toByteString(key)
    if (this.#puts.has(name) || this.#deleted.has(name)) return this.#puts.get(name)
    const { index } = this.#reader
    const record = index.find(key)
    const version = index.versionAt(record, this.#revision)
    if (version < 0) return undefined
    const value = (needsValue ? this.#read(key)?.value : undefined) ?? emptyBuffer
    return { key, value, lease: factsOf(this.#reader, record, version).lease }
  }

  #read(key: Buffer): ReturnType<typeof readKey> {
    const stored = readKey(this.#reader, key, this.#revision)
    this.#bytesInTurn += stored?.encoded.length ?? 0
    return stored
  }

  *#pace(): Steps<void> {
    if (++this.#keysInTurn <= this.#reader.keysPerTurn && this.#bytesInTurn < bytesPerTurn) return
    this.#keysInTurn = 0
    this.#bytesInTurn = 0
    yield* otherWork(this.#reader)
  }
}
