import { Slabs } from '../slabs.js'

/**
 * Off-heap memory that grows without copying and adds no GC cost. A segment consists of 8-byte
 * units and can be viewed as doubles, 32-bit words or bytes. Removing a segment can move the
 * others, so do not write to a view from before that.
 */
export class Segments {
  readonly numbers: Float64Array[] = []
  readonly words: Uint32Array[] = []
  readonly bytes: Uint8Array[] = []
  readonly #slabs = new Slabs()
  #ownedBytes = 0

  /** Includes removed segments whose memory cannot be freed yet. */
  get sizeBytes(): number {
    return this.#ownedBytes + this.#slabs.wastedBytes
  }

  /** Adds a zeroed segment, at the end or in place of a released one. */
  add(units: number, at = this.bytes.length): void {
    this.#set(at, this.#slabs.take(units * 8, this.#ownedBytes))
    this.#ownedBytes += units * 8
  }

  /** Drops a segment's memory. The other segments keep their positions. */
  release(at: number): void {
    const segment = this.bytes[at] as Uint8Array
    this.add(0, at)
    this.#free([segment])
  }

  /** Takes ownership of a filled segment. */
  adopt(filled: Uint8Array): void {
    this.#set(this.bytes.length, filled.byteOffset % 8 === 0 ? filled : new Uint8Array(filled))
    this.#ownedBytes += filled.length
  }

  dropFirst(count: number): void {
    this.numbers.splice(0, count)
    this.words.splice(0, count)
    this.#free(this.bytes.splice(0, count))
  }

  #set(at: number, { buffer, byteOffset, length }: Uint8Array): void {
    this.numbers[at] = new Float64Array(buffer, byteOffset, length / 8)
    this.words[at] = new Uint32Array(buffer, byteOffset, length / 4)
    this.bytes[at] = new Uint8Array(buffer, byteOffset, length)
  }

  #free(segments: readonly Uint8Array[]): void {
    for (const segment of segments) {
      this.#ownedBytes -= segment.length
      this.#slabs.release(segment)
    }
    this.#slabs.compact(this.bytes, (at, copy) => this.#set(at, copy))
  }
}
