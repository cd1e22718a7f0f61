/**
 * Off-heap memory that grows without copying and adds no GC cost. A segment consists of 8-byte
 * units and can be viewed as doubles, 32-bit words or bytes.
 */
export class Segments {
  readonly numbers: Float64Array[] = []
  readonly words: Uint32Array[] = []
  readonly bytes: Uint8Array[] = []

  /** Adds a zeroed segment. */
  add(units: number): void {
    const memory = new ArrayBuffer(units * 8)
    this.numbers.push(new Float64Array(memory))
    this.words.push(new Uint32Array(memory))
    this.bytes.push(new Uint8Array(memory))
  }

  /** Takes ownership of a filled segment. */
  adopt(filled: Uint8Array): void {
    const isAligned = filled.byteOffset % 8 === 0
    const { buffer, byteOffset, length } = isAligned ? filled : new Uint8Array(filled)
    this.numbers.push(new Float64Array(buffer, byteOffset, length / 8))
    this.words.push(new Uint32Array(buffer, byteOffset, length / 4))
    this.bytes.push(new Uint8Array(buffer, byteOffset, length))
  }

  dropFirst(count: number): void {
    this.numbers.splice(0, count)
    this.words.splice(0, count)
    this.bytes.splice(0, count)
  }
}
