import { invariant, MetastoreError } from '../../../base/errors/errors.js'

const lengthBytes = 4
/** Record count, timestamp, producer ID and sequence number. */
const headerBytes = 28

/** Identifies an append for deduplication. */
export interface AppendOrigin {
  /** 0n disables deduplication. */
  readonly producerId: bigint
  /** The producer's zero-based append counter for this partition. */
  readonly sequence: number
}

export interface BatchHeader extends AppendOrigin {
  readonly count: number
  /** When the leader received the records, in Unix milliseconds. */
  readonly dateMs: number
}

/** Encodes a log entry: the batch header, then the length-prefixed records. */
export function encodeRecords(
  records: readonly Uint8Array[],
  { producerId, sequence }: AppendOrigin,
  dateMs: number,
): Buffer {
  // An empty batch would be decoded as a removal.
  invariant(records.length > 0, 'a batch has records')
  const bytes = Buffer.allocUnsafe(encodedBytes(records))
  bytes.writeUInt32LE(records.length, 0)
  bytes.writeDoubleLE(dateMs, 4)
  bytes.writeBigUInt64LE(producerId, 12)
  let at = bytes.writeDoubleLE(sequence, 20)
  for (const record of records) {
    at = bytes.writeUInt32LE(record.length, at)
    bytes.set(record, at)
    at += record.length
  }
  invariant(at === bytes.length, 'a batch contains no uninitialized memory')
  return bytes
}

/** Removes a partition's oldest records. Encoded in the log as an empty batch. */
export interface Removal {
  /** The partition's first offset before (`from`) and after (`to`) the removal. */
  readonly from: number
  readonly to: number
  /** The total size of the removed batches. */
  readonly bytes: number
}

export function encodeRemoval({ from, to, bytes }: Removal): Buffer {
  invariant(from <= to && bytes >= 0, 'a removal moves the first offset forward')
  const data = Buffer.alloc(headerBytes)
  data.writeDoubleLE(from, 4)
  data.writeDoubleLE(to, 12)
  data.writeDoubleLE(bytes, 20)
  return data
}

/** Forgets a partition's least recently used producers. Encoded like a removal from offset -1. */
export interface ProducerExpiry {
  /** Producers that appended after this time stay. */
  readonly idleSinceMs: number
  /** At least this many stay. */
  readonly keptCount: number
}

const expiryMark = -1

export function encodeExpiry({ idleSinceMs, keptCount }: ProducerExpiry): Buffer {
  const data = Buffer.alloc(headerBytes)
  data.writeDoubleLE(expiryMark, 4)
  data.writeDoubleLE(idleSinceMs, 12)
  data.writeDoubleLE(keptCount, 20)
  return data
}

/** Returns undefined for any other entry. */
export function decodeExpiry(data: Buffer): ProducerExpiry | undefined {
  if (countRecords(data) > 0 || data.readDoubleLE(4) !== expiryMark) return undefined
  return { idleSinceMs: data.readDoubleLE(12), keptCount: data.readDoubleLE(20) }
}

/** Returns undefined for a record batch. */
export function decodeRemoval(data: Buffer): Removal | undefined {
  if (countRecords(data) > 0) return undefined
  const from = data.readDoubleLE(4)
  const to = data.readDoubleLE(12)
  const bytes = data.readDoubleLE(20)
  return { from, to, bytes }
}

/** Stands for `count` records whose loss was accepted: a batch header without records. */
export function encodeGap(count: number, dateMs: number): Buffer {
  invariant(count > 0, 'a gap covers at least one offset')
  const data = Buffer.alloc(headerBytes)
  data.writeUInt32LE(count, 0)
  data.writeDoubleLE(dateMs, 4)
  return data
}

export function isGap(batch: Buffer): boolean {
  return batch.length === headerBytes && countRecords(batch) > 0
}

export function encodedBytes(records: readonly Uint8Array[]): number {
  let bytes = headerBytes
  for (const record of records) bytes += lengthBytes + record.length
  return bytes
}

/** @throws MetastoreError `data-corrupt` */
export function countRecords(batch: Buffer): number {
  if (batch.length < headerBytes) throw new MetastoreError('data-corrupt')
  return batch.readUInt32LE(0)
}

/** @throws MetastoreError `data-corrupt` */
export function headerOf(batch: Buffer): BatchHeader {
  return {
    count: countRecords(batch),
    dateMs: batch.readDoubleLE(4),
    producerId: batch.readBigUInt64LE(12),
    sequence: batch.readDoubleLE(20),
  }
}

/**
 * Calls `take` for each record, starting at `first`, until it returns false. The records are views
 * into the batch.
 * @throws MetastoreError `data-corrupt`
 */
export function visitRecords(
  batch: Buffer,
  first: number,
  take: (record: Buffer) => boolean,
): void {
  const count = countRecords(batch)
  let at = headerBytes
  for (let position = 0; position < count; position++) {
    const start = at + lengthBytes
    if (start > batch.length) throw new MetastoreError('data-corrupt')
    at = start + batch.readUInt32LE(at)
    if (at > batch.length) throw new MetastoreError('data-corrupt')
    if (position >= first && !take(batch.subarray(start, at))) return
  }
}
