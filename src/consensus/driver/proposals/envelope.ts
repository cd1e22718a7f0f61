import { asBuffer } from '../../../base/encoding/bytes.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { decodeChange, type Entry, type MemberId } from '../../raft/index.js'

/**
 * Size of the ID that precedes a payload in the log and matches the entry to its waiter: member ID
 * (8 bytes), run (4), counter (4).
 */
export const proposalIdBytes = 16

/**
 * A payload with reserved space for its proposal ID, so that it becomes an entry without a copy.
 */
export interface Envelope {
  /** {@link proposalIdBytes} reserved bytes, followed by the payload. */
  readonly bytes: Buffer
}

/** Copies a payload into a new envelope. */
export function envelopeOf(payload: Uint8Array): Envelope {
  const bytes = Buffer.allocUnsafe(proposalIdBytes + payload.length)
  bytes.set(payload, proposalIdBytes)
  return { bytes }
}

export interface ProposalId {
  readonly memberId: MemberId
  readonly run: number
  readonly counter: number
}

/** Prefixes each payload with its proposal ID. */
export class ProposalEncoder {
  readonly #memberId: MemberId
  /** The last proposal's counter. Wraps at 32 bits. */
  counter = 0
  readonly #id = Buffer.alloc(proposalIdBytes)

  constructor(
    memberId: MemberId,
    /** A random number chosen at startup. */
    readonly run: number,
  ) {
    this.#memberId = memberId
    this.#id.writeBigUInt64LE(memberId, 0)
    this.#id.writeUInt32LE(run, 8)
  }

  /** Writes the next ID into the envelope and returns it as entry data. */
  encode({ bytes }: Envelope): Buffer {
    this.counter = (this.counter + 1) >>> 0
    this.#id.writeUInt32LE(this.counter, 12)
    bytes.set(this.#id, 0)
    return bytes
  }

  /**
   * Returns the counter if the proposal belongs to this member's current run, otherwise undefined.
   */
  ownCounter(data: Uint8Array): number | undefined {
    const buffer = asBuffer(data)
    if (buffer.length <= proposalIdBytes || buffer.readUInt32LE(8) !== this.run) return undefined
    return buffer.readBigUInt64LE(0) === this.#memberId ? buffer.readUInt32LE(12) : undefined
  }
}

/**
 * Returns an entry's proposal ID and payload. A membership change stores them in its context, which
 * is empty if the state machine is not involved.
 */
export function proposalDataOf({ kind, data }: Entry): Buffer {
  return asBuffer(kind === 'configuration' ? decodeChange(data).context : data)
}

/** Returns the proposal ID in an entry's data, or undefined if there is no payload. */
export function proposalIdOf(data: Uint8Array): ProposalId | undefined {
  const buffer = asBuffer(data)
  if (buffer.length <= proposalIdBytes) return undefined
  return {
    memberId: buffer.readBigUInt64LE(0),
    run: buffer.readUInt32LE(8),
    counter: buffer.readUInt32LE(12),
  }
}

/** Returns a view of the payload in an entry's data. Empty if the entry has no data. */
export function payloadOf(data: Buffer): Buffer {
  if (data.length === 0) return data
  if (data.length > proposalIdBytes) return data.subarray(proposalIdBytes)
  throw new MetastoreError('log-corrupt', 'write-ahead log is damaged: an entry has no payload')
}
