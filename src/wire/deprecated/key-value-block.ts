// Frozen: keeps the behaviour of release cabc7d8.

import { firstIndex } from '../../base/collections/collections.js'
import type { ByteString } from '../../base/encoding/bytes.js'
import type { KeyValue } from '../key-value.js'

/** Tag of `RangeResponse.kvs`. */
const fieldTag = 18
/** The size of one entry of the offset table. */
const offsetBytes = 4
/** Estimated memory overhead per block. */
const blockOverheadBytes = 256

/** @deprecated Part of {@link KeyValueBlock}. */
export interface BlockPart {
  readonly block: KeyValueBlock
  readonly from: number
  readonly to: number
}

/** @deprecated Part of {@link KeyValueBlock}. An undefined `keyValue` deletes the key. */
export interface KeyChange {
  readonly key: ByteString
  readonly keyValue: KeyValue | undefined
}

/**
 * An immutable, sorted run of key-values, encoded as the field `kvs` of a RangeResponse.
 * @deprecated Belonged to the range cache of 0.1.0, which the server no longer has.
 */
export class KeyValueBlock {
  /** The encoded fields, followed by a table of their start offsets and the end offset. */
  readonly bytes: Buffer
  readonly #encoded: Buffer
  readonly #offsets: Uint32Array

  private constructor(bytes: Buffer, count: number) {
    this.bytes = bytes
    this.#offsets = offsetsIn(bytes, count)
    this.#encoded = bytes.subarray(0, this.#offsets[count])
  }

  /** Wraps the {@link bytes} of a block of `count` keys. They must be 4-byte aligned and in native byte order. */
  static over(bytes: Buffer, count: number): KeyValueBlock {
    return new KeyValueBlock(bytes, count)
  }

  /** Copies the sorted `keyValues` in [from, to). */
  static of(keyValues: readonly KeyValue[], from: number, to: number): KeyValueBlock {
    let size = 0
    for (let index = from; index < to; index++) size += fieldBytes(keyValues[index] as KeyValue)
    const draft = new Draft(to - from, size)
    for (let index = from; index < to; index++) draft.add(keyValues[index] as KeyValue)
    return new KeyValueBlock(draft.bytes, draft.size)
  }

  get count(): number {
    return this.#offsets.length - 1
  }

  /** Estimated memory use. */
  get memoryBytes(): number {
    return this.bytes.length + blockOverheadBytes
  }

  /** The size of the fields in [from, to). */
  sizeOf(from: number, to: number): number {
    return (this.#offsets[to] as number) - (this.#offsets[from] as number)
  }

  /** A view of the fields in [from, to). */
  fields(from: number, to: number): Buffer {
    return this.#encoded.subarray(this.#offsets[from], this.#offsets[to])
  }

  /** Returns the index of the first key greater than or equal to `key`. */
  indexOf(key: ByteString): number {
    return firstIndex(this.count, (at) => this.#compare(at, key) >= 0)
  }

  /** A copy of the keys in [from, to). */
  slice(from: number, to: number): KeyValueBlock {
    const draft = new Draft(to - from, this.sizeOf(from, to))
    draft.copy(this.#encoded, this.#offsets, from, to)
    return new KeyValueBlock(draft.bytes, draft.size)
  }

  /** A copy with `changes` applied, which must be sorted by key. */
  changed(changes: readonly KeyChange[]): KeyValueBlock {
    const places = changes.map(({ key }) => {
      const index = this.indexOf(key)
      const next = index < this.count && this.#compare(index, key) === 0 ? index + 1 : index
      return { index, next }
    })
    let { count } = this
    let size = this.#encoded.length
    for (const [at, { keyValue }] of changes.entries()) {
      const { index, next } = places[at] as Place
      size += (keyValue === undefined ? 0 : fieldBytes(keyValue)) - this.sizeOf(index, next)
      count += (keyValue === undefined ? 0 : 1) - (next - index)
    }
    const draft = new Draft(count, size)
    let kept = 0
    for (const [at, { keyValue }] of changes.entries()) {
      const { index, next } = places[at] as Place
      draft.copy(this.#encoded, this.#offsets, kept, index)
      if (keyValue !== undefined) draft.add(keyValue)
      kept = next
    }
    draft.copy(this.#encoded, this.#offsets, kept, this.count)
    return new KeyValueBlock(draft.bytes, draft.size)
  }

  /** Returns a negative number if the key at `index` sorts before `key`. */
  #compare(index: number, key: ByteString): number {
    const encoded = this.#encoded
    // Skip the tag and length of the field, and the tag of the key, which canonical encoding puts first.
    let at = (this.#offsets[index] as number) + 1
    while ((encoded[at++] as number) > 127);
    at++
    let length = 0
    for (let shift = 0; ; shift += 7) {
      const byte = encoded[at++] as number
      length |= (byte & 127) << shift
      if (byte < 128) break
    }
    const shared = Math.min(length, key.length)
    for (let offset = 0; offset < shared; offset++) {
      const difference = (encoded[at + offset] as number) - key.charCodeAt(offset)
      if (difference !== 0) return difference
    }
    return length - key.length
  }
}

/** The position of a changed key, and that of its successor. */
interface Place {
  readonly index: number
  readonly next: number
}

/** Builds a block of a known size. */
class Draft {
  readonly bytes: Buffer
  /** The final number of keys. */
  readonly size: number
  readonly #encoded: Buffer
  readonly #offsets: Uint32Array
  #count = 0
  #position = 0

  constructor(count: number, size: number) {
    const paddedBytes = Math.ceil(size / offsetBytes) * offsetBytes
    // Unpooled, because a long-lived block would keep the whole pool in memory.
    this.bytes = Buffer.allocUnsafeSlow(paddedBytes + offsetBytes * (count + 1))
    this.size = count
    this.#encoded = this.bytes.subarray(0, size)
    this.#offsets = offsetsIn(this.bytes, count)
    this.#offsets[0] = 0
  }

  add({ encoded }: KeyValue): void {
    const target = this.#encoded
    let at = this.#position
    target[at++] = fieldTag
    let rest = encoded.length
    for (; rest > 127; rest >>>= 7) target[at++] = (rest & 127) | 128
    target[at++] = rest
    target.set(encoded, at)
    this.#position = at + encoded.length
    this.#offsets[++this.#count] = this.#position
  }

  copy(encoded: Buffer, offsets: Uint32Array, from: number, to: number): void {
    if (from === to) return
    const start = offsets[from] as number
    const shift = this.#position - start
    encoded.copy(this.#encoded, this.#position, start, offsets[to])
    for (let index = from + 1; index <= to; index++) {
      this.#offsets[++this.#count] = (offsets[index] as number) + shift
    }
    this.#position = (offsets[to] as number) + shift
  }
}

function offsetsIn({ buffer, byteOffset, length }: Buffer, count: number): Uint32Array {
  return new Uint32Array(buffer, byteOffset + length - offsetBytes * (count + 1), count + 1)
}

function fieldBytes({ encoded }: KeyValue): number {
  let size = 2 + encoded.length
  for (let rest = encoded.length; rest > 127; rest >>>= 7) size++
  return size
}
