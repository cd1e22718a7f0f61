import { invariant, MetastoreError } from '../../../base/errors/errors.js'
import { ByteReader, ByteWriter } from '../../../consensus/wal/format.js'
import type { AppendOrigin, BatchHeader, ProducerExpiry } from './record-batch.js'

/** How many recent appends per producer can be retried. */
export const maxAppendsInFlight = 16
export const maxProducers = 10_000
/** So many fit in the memory that the replica limit allows for each replica. */
export const includedProducers = 64
/** Minimum time a producer is retained after its last append. */
const keptMs = 60_000

interface Producer {
  readonly id: bigint
  nextSequence: number
  /** Time of the last append. */
  dateMs: number
  /** Base offsets of recent appends, oldest first. */
  offsets: number[]
}

/**
 * Per-producer state for deduplicating appends. Derived from the log, so identical on all replicas.
 */
export class Producers {
  /** Least recently used first. */
  readonly #known = new Map<bigint, Producer>()

  /** The inverse of {@link encode}. */
  static decode(bytes: Buffer): Producers {
    const producers = new Producers()
    const reader = new ByteReader(bytes)
    while (reader.remaining > 0) {
      const id = reader.uint64()
      const nextSequence = reader.uint53()
      const dateMs = reader.uint53()
      const offsets = Array.from({ length: reader.uint8() }, () => reader.uint53())
      producers.#known.set(id, { id, nextSequence, dateMs, offsets })
    }
    return producers
  }

  get count(): number {
    return this.#known.size
  }

  has(id: bigint): boolean {
    return this.#known.has(id)
  }

  encode(): Buffer {
    const writer = new ByteWriter()
    for (const { id, nextSequence, dateMs, offsets } of this.#known.values()) {
      writer.uint64(id)
      writer.uint53(nextSequence)
      writer.uint53(dateMs)
      writer.uint8(offsets.length)
      for (const offset of offsets) writer.uint53(offset)
    }
    return Buffer.from(writer.view())
  }

  /**
   * Returns the append's base offset (the original one for a duplicate), or the rejection error.
   */
  add({ producerId: id, sequence, dateMs }: BatchHeader, offset: number): number | MetastoreError {
    if (id === 0n) return offset
    const known = this.#known.get(id)
    const next = known?.nextSequence ?? 0
    if (sequence > next) return outOfOrder(id, sequence, next)
    if (sequence < next) {
      return this.offsetOf({ producerId: id, sequence }) ?? outOfOrder(id, sequence, next)
    }
    if (known === undefined && !this.#makeRoom(dateMs)) {
      const message = `too many producers: ${maxProducers} appended to this partition in the last minute`
      return new MetastoreError('too-many-requests', message)
    }
    const lastOffset = known?.offsets.at(-1) ?? -1
    invariant(lastOffset < offset, "a producer's offsets increase with its sequence numbers")
    const offsets = [...(known?.offsets ?? []), offset].slice(-maxAppendsInFlight)
    this.#known.delete(id)
    this.#known.set(id, { id, nextSequence: next + 1, dateMs, offsets })
    return offset
  }

  /** Notes a batch that the partition once accepted. Its predecessors may be gone, or it may be known already. */
  recall(header: BatchHeader, offset: number): void {
    const { producerId: id, sequence, dateMs } = header
    const known = this.#known.get(id)
    if (id === 0n || (known?.offsets.at(-1) ?? -1) >= offset) return
    if (known === undefined) this.#makeRoom(Number.POSITIVE_INFINITY)
    if (known?.nextSequence !== sequence)
      this.#known.set(id, { id, nextSequence: sequence, dateMs, offsets: [] })
    this.add(header, offset)
  }

  /** Returns the base offset of an append that was applied and is still remembered. */
  offsetOf({ producerId, sequence }: AppendOrigin): number | undefined {
    const known = this.#known.get(producerId)
    if (known === undefined || sequence >= known.nextSequence) return undefined
    return known.offsets.at(sequence - known.nextSequence)
  }

  /** Whether every remembered append starts before `endOffset`. */
  areBefore(endOffset: number): boolean {
    return [...this.#known.values()].every(({ offsets }) => Math.max(...offsets) < endOffset)
  }

  /** What to propose to free memory: up to the older half expires. Undefined if none is idle. */
  expiryAt(dateMs: number): ProducerExpiry | undefined {
    const keptCount = Math.max(includedProducers, Math.ceil(this.count / 2))
    const expiry = { idleSinceMs: dateMs - keptMs, keptCount }
    const [oldest] = this.#known.values()
    return oldest !== undefined && this.#expires(oldest, expiry) ? expiry : undefined
  }

  expire(expiry: ProducerExpiry): void {
    for (const oldest of this.#known.values()) {
      if (!this.#expires(oldest, expiry)) return
      this.#known.delete(oldest.id)
    }
  }

  #expires({ dateMs }: Producer, { idleSinceMs, keptCount }: ProducerExpiry): boolean {
    return this.count > keptCount && dateMs <= idleSinceMs
  }

  #makeRoom(dateMs: number): boolean {
    if (this.#known.size < maxProducers) return true
    const [oldest] = this.#known.values()
    if (oldest === undefined || oldest.dateMs + keptMs > dateMs) return false
    return this.#known.delete(oldest.id)
  }
}

function outOfOrder(id: bigint, sequence: number, next: number): MetastoreError {
  const message =
    sequence > next
      ? `sequence number ${sequence} of producer ${id} is out of order: expected ${next}`
      : `sequence number ${sequence} of producer ${id} is too old: only the last ${maxAppendsInFlight} appends can be retried`
  return new MetastoreError('sequence-out-of-order', message, {
    fields: { expectedSequence: next },
  })
}
