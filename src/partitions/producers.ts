import { MetastoreError } from '../base/errors.js'
import { ByteReader, ByteWriter } from '../node/wal/format.js'
import type { BatchHeader } from './record-batch.js'

/** So many appends of each producer can be repeated: the last ones. */
const keptOffsets = 16
const maxProducers = 10_000
/** A producer is remembered for so long at least after its last append. */
const keptMs = 60_000

interface Producer {
  readonly id: bigint
  nextSequence: number
  /** Of its last append. */
  dateMs: number
  /** Where the last appends begin, the newest one last. */
  offsets: number[]
}

/**
 * Who has appended to a partition, and how far each has come, so that an append that comes once more is not done again.
 * It depends on the log alone, so it is the same on all replicas.
 */
export class Producers {
  /** The one that has appended last comes last. */
  readonly #known = new Map<bigint, Producer>()

  /** Reads what {@link encode} has written. */
  static decode(bytes: Buffer): Producers {
    const producers = new Producers()
    const reader = new ByteReader(bytes)
    while (reader.remaining > 0) {
      const [id, nextSequence, dateMs] = [reader.uint64(), reader.uint53(), reader.uint53()]
      const offsets = Array.from({ length: reader.uint8() }, () => reader.uint53())
      producers.#known.set(id, { id, nextSequence, dateMs, offsets })
    }
    return producers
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

  /** The sequence number that the next append of a producer has; 0: nothing is known of it. */
  nextSequence(id: bigint): number {
    return this.#known.get(id)?.nextSequence ?? 0
  }

  /**
   * Takes in an append whose records are to begin at `offset`, and answers where they really begin: further ahead, if it
   * was done before. Or why it must not be done.
   */
  add({ producerId: id, sequence, dateMs }: BatchHeader, offset: number): number | MetastoreError {
    if (id === 0n) return offset
    const known = this.#known.get(id)
    const next = known?.nextSequence ?? 0
    if (sequence > next) return outOfOrder(id, sequence, next)
    if (sequence < next) {
      const before = known?.offsets.at(sequence - next)
      return before ?? outOfOrder(id, sequence, next)
    }
    if (known === undefined && !this.#makeRoom(dateMs)) {
      const message = `too many producers: ${maxProducers} appended to this partition in the last minute`
      return new MetastoreError('too-many-requests', message)
    }
    const offsets = [...(known?.offsets ?? []), offset].slice(-keptOffsets)
    this.#known.delete(id)
    this.#known.set(id, { id, nextSequence: next + 1, dateMs, offsets })
    return offset
  }

  #makeRoom(dateMs: number): boolean {
    if (this.#known.size < maxProducers) return true
    const [oldest] = this.#known.values()
    if (oldest === undefined || oldest.dateMs + keptMs > dateMs) return false
    return this.#known.delete(oldest.id)
  }
}

export function outOfOrder(id: bigint, sequence: number, next: number): MetastoreError {
  const message =
    sequence > next
      ? `sequence number ${sequence} of producer ${id} is out of order: expected ${next}`
      : `sequence number ${sequence} of producer ${id} is too old: only the last ${keptOffsets} appends can be retried`
  return new MetastoreError('sequence-out-of-order', message)
}
