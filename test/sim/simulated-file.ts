import type { Random } from '../../src/base/random.js'

export const sectorBytes = 512

interface Change {
  readonly position: number
  readonly bytes: Buffer
}

/** Backs every write of zeros up to this size. Most of a WAL segment is filled with them. */
const zeros = Buffer.alloc(2 * 1024 * 1024)

function copyOf(bytes: Uint8Array): Buffer {
  if (bytes[0] !== 0) return Buffer.from(bytes)
  const shared = zeros.subarray(0, bytes.length)
  return shared.equals(bytes) ? shared : Buffer.from(bytes)
}

/** A growable buffer with amortized appends. Trailing zeros take no memory. */
class Content {
  length = 0
  /** Zero-filled beyond the content. Content beyond it is zero. */
  private memory = Buffer.alloc(0)

  read(length: number, position: number): Buffer {
    const available = Math.max(0, Math.min(length, this.length - position))
    const held = this.memory.subarray(position, position + available)
    if (held.length === available) return Buffer.from(held)
    const padded = Buffer.alloc(available)
    held.copy(padded)
    return padded
  }

  patch({ position, bytes }: Change): void {
    const end = position + bytes.length
    if (end > this.memory.length && bytes.buffer !== zeros.buffer) {
      const larger = Buffer.alloc(Math.max(end, 2 * this.memory.length))
      this.memory.copy(larger, 0, 0, this.length)
      this.memory = larger
    }
    bytes.copy(this.memory, position)
    this.length = Math.max(this.length, end)
  }

  resize(length: number): void {
    this.memory.subarray(length, this.length).fill(0)
    this.length = length
  }

  become({ memory, length }: Content): void {
    this.memory = Buffer.from(memory.subarray(0, length))
    this.length = length
  }
}

/** One file's contents, both as a process sees them and as stored on disk. */
export class SimulatedFile {
  /** Only the order of these times is realistic. */
  modifiedMs = 0
  private readonly cached = new Content()
  private readonly stored = new Content()
  private unsynced: Change[] = []
  /** The correct contents of sectors with a flipped bit. */
  private flipped: Change[] = []

  get size(): number {
    return this.cached.length
  }

  read(length: number, position: number): Buffer {
    return this.cached.read(length, position)
  }

  write(bytes: Uint8Array, position: number): void {
    const change = { position, bytes: copyOf(bytes) }
    this.cached.patch(change)
    this.unsynced.push(change)
  }

  /** Immediately durable, although no caller relies on that. */
  truncate(length: number): void {
    this.cached.resize(length)
    this.stored.resize(Math.min(length, this.stored.length))
    this.unsynced = this.unsynced
      .filter(({ position }) => position < length)
      .map(({ position, bytes }) => ({ position, bytes: bytes.subarray(0, length - position) }))
  }

  sync(): void {
    for (const change of this.unsynced.splice(0)) this.stored.patch(change)
  }

  /** Simulates a failed sync: the kernel marks the pages clean and never writes them. */
  forgetUnsynced(random: Random): void {
    this.loseUnsynced(random)
  }

  /** Simulates a power loss: a random subset of the sectors of each unsynced write persists. */
  losePower(random: Random, flipsBits = false): void {
    this.loseUnsynced(random, flipsBits)
    this.cached.become(this.stored)
  }

  /** Inverts one bit, both on disk and in the page cache. */
  corrupt(position: number, bit: number): void {
    for (const content of [this.cached, this.stored]) {
      const [byte] = content.read(1, position)
      if (byte !== undefined) content.patch({ position, bytes: Buffer.of(byte ^ (1 << bit)) })
    }
  }

  /** Reverts the bit flips caused by power losses. Returns false if there were none. */
  undoBitFlips(): boolean {
    const { flipped: mended } = this
    this.flipped = []
    for (const sector of mended) this.stored.patch(sector)
    this.cached.become(this.stored)
    // Writes by a killed process are still in the page cache.
    for (const change of this.unsynced) this.cached.patch(change)
    return mended.length > 0
  }

  /** Makes the current bit flips permanent. */
  acceptBitFlips(): void {
    this.flipped = []
  }

  private loseUnsynced(random: Random, flipsBits = false): void {
    for (const change of this.unsynced.splice(0)) {
      const fate = random.below(3)
      for (const sector of sectorsOf(change)) {
        const persists = fate === 0 || (fate === 1 && random.below(2) === 0)
        if (!persists) continue
        const damaged = flipsBits && random.below(4) === 0
        if (damaged) this.flipped.push(sector)
        this.stored.patch(damaged ? flipped(sector, random) : sector)
      }
    }
  }
}

function sectorsOf({ position, bytes }: Change): Change[] {
  const sectors: Change[] = []
  let start = 0
  while (start < bytes.length) {
    const end = start + sectorBytes - ((position + start) % sectorBytes)
    sectors.push({ position: position + start, bytes: bytes.subarray(start, end) })
    start = end
  }
  return sectors
}

function flipped({ position, bytes }: Change, random: Random): Change {
  const damaged = Buffer.from(bytes)
  const at = random.below(damaged.length)
  damaged[at] = (damaged[at] ?? 0) ^ (1 << random.below(8))
  return { position, bytes: damaged }
}
