/**
 * Off-heap memory that grows without copying and adds no GC cost. A segment consists of 8-byte
 * units and can be viewed as doubles, 32-bit words or bytes.
 */
export class Segments {
  readonly numbers: Float64Array[] = []
  readonly words: Uint32Array[] = []
  readonly bytes: Uint8Array[] = []
  #sizeBytes = 0

  get sizeBytes(): number {
    return this.#sizeBytes
  }

  /** Adds a zeroed segment, at the end or in place of a released one. */
  add(units: number, at = this.bytes.length): void {
    const memory = new ArrayBuffer(units * 8)
    this.#sizeBytes += memory.byteLength - (this.bytes[at]?.length ?? 0)
    this.numbers[at] = new Float64Array(memory)
    this.words[at] = new Uint32Array(memory)
    this.bytes[at] = new Uint8Array(memory)
  }

  /** Drops a segment's memory. The other segments keep their positions. */
  release(at: number): void {
    this.add(0, at)
  }

  /** Takes ownership of a filled segment. */
  adopt(filled: Uint8Array): void {
    const isAligned = filled.byteOffset % 8 === 0
    const { buffer, byteOffset, length } = isAligned ? filled : new Uint8Array(filled)
    this.#sizeBytes += length
    this.numbers.push(new Float64Array(buffer, byteOffset, length / 8))
    this.words.push(new Uint32Array(buffer, byteOffset, length / 4))
    this.bytes.push(new Uint8Array(buffer, byteOffset, length))
  }

  dropFirst(count: number): void {
    this.numbers.splice(0, count)
    this.words.splice(0, count)
    for (const { length } of this.bytes.splice(0, count)) this.#sizeBytes -= length
  }
}
