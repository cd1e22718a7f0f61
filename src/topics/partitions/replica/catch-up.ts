import { CancelSource } from '../../../base/async/cancel-signal.js'
import type { Semaphore } from '../../../base/async/semaphore.js'
import { emptyBuffer } from '../../../base/encoding/bytes.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import type { Clock } from '../../../base/time/clock.js'
import type { SnapshotRequest, Transport } from '../../../consensus/driver/index.js'
import type { MemberId } from '../../../consensus/raft/index.js'
import type { Records, RecordTransfer } from '../records/records.js'

const pieceBytes = 1024 * 1024
/** A transfer is aborted after this long without progress. */
const stallMs = 15_000
/** Maximum concurrent transfers per process. */
export const maxTransfers = 4

interface RecordSenderOptions {
  readonly records: Records
  readonly transport: Transport
  readonly clock: Clock
  readonly queue: Semaphore
  /** Called when a transfer succeeds or fails. */
  readonly onEnded: (to: MemberId, arrived: boolean) => void
}

/**
 * Sends a follower the records missing from the leader's compacted log. Committed records are
 * immutable, so it starts at the follower's end offset.
 */
export class RecordSender {
  readonly #options: RecordSenderOptions
  readonly #transfers = new Map<MemberId, CancelSource>()

  constructor(options: RecordSenderOptions) {
    this.#options = options
  }

  /** Sends all current records, which end at the snapshot index. */
  start(request: SnapshotRequest): void {
    const { queue, onEnded, records } = this.#options
    const { firstOffset, endOffset, summary } = records
    const { to } = request
    this.stop(to)
    const source = new CancelSource()
    this.#transfers.set(to, source)
    const sending = queue.run(() =>
      this.#send(request, { offset: firstOffset, endOffset, summary }, source),
    )
    const ended = (arrived: boolean) => {
      if (this.#transfers.get(to) !== source) return
      this.#transfers.delete(to)
      onEnded(to, arrived)
    }
    sending.then(
      () => ended(true),
      () => ended(false),
    )
  }

  stop(to: MemberId): void {
    this.#transfers.get(to)?.abort(new MetastoreError('leader-changed'))
  }

  stopAll(): void {
    for (const to of this.#transfers.keys()) this.stop(to)
  }

  async #send(request: SnapshotRequest, all: RecordTransfer, source: CancelSource): Promise<void> {
    if (source.aborted) throw source.reason
    const { transport, records, clock } = this.#options
    const stall = () => source.abort(new MetastoreError('request-timed-out'))
    let timer = clock.schedule(stallMs, stall)
    const progress = () => {
      timer.cancel()
      timer = clock.schedule(stallMs, stall)
    }
    try {
      const response = await transport.sendRequest(request.to, endOffsetRequest, source)
      const offset = Math.min(Math.max(readOffset(response), all.offset), all.endOffset)
      const pieces = piecesOf(records, { ...all, offset }, progress)
      await transport.sendSnapshot(request, pieces, source, progress)
    } finally {
      timer.cancel()
    }
  }
}

/** Asks a replica for its end offset. */
const endOffsetRequest = Buffer.from('end-offset')

/** @throws MetastoreError `malformed-message` */
export function handleReplicaRequest(request: Buffer, records: Records): Buffer {
  if (!request.equals(endOffsetRequest)) throw new MetastoreError('malformed-message')
  return offsetBytes(records.endOffset)
}

/**
 * Receives a header and batches from {@link RecordSender}, then calls `install`.
 * @throws MetastoreError `malformed-message`, `leader-changed`
 */
export async function receiveRecords(
  records: Records,
  pieces: AsyncIterable<Buffer>,
  install: () => void,
): Promise<void> {
  let transfer: RecordTransfer | undefined
  try {
    for await (const parts of partsOf(pieces)) {
      if (transfer === undefined) {
        transfer = readHeader(parts.shift() as Buffer)
        await records.beginTransfer(transfer)
      }
      if (parts.length > 0) await records.addTransferred(transfer, parts)
    }
    if (transfer === undefined) throw new MetastoreError('malformed-message')
    // Synchronous from here on, so records and Raft stay consistent.
    if (!records.hasTransferred(transfer)) throw new MetastoreError('leader-changed')
    install()
  } finally {
    if (transfer !== undefined) await records.abandonTransfer(transfer)
  }
}

/** Reassembles length-prefixed parts from chunks. */
async function* partsOf(pieces: AsyncIterable<Buffer>): AsyncGenerator<Buffer[]> {
  let rest: Buffer = emptyBuffer
  for await (const piece of pieces) {
    rest = rest.length === 0 ? piece : Buffer.concat([rest, piece])
    const parts: Buffer[] = []
    let at = 0
    while (at + lengthBytes <= rest.length) {
      const end = at + lengthBytes + rest.readUInt32LE(at)
      if (end > rest.length) break
      parts.push(Buffer.from(rest.subarray(at + lengthBytes, end)))
      at = end
    }
    rest = rest.subarray(at)
    if (parts.length > 0) yield parts
  }
  if (rest.length > 0) throw new MetastoreError('malformed-message')
}

const lengthBytes = 4
const offsetLength = 8

/** Yields length-prefixed parts: the header, then the batches. */
async function* piecesOf(
  records: Records,
  transfer: RecordTransfer,
  onProgress: () => void,
): AsyncGenerator<Buffer> {
  const { offset, endOffset, summary } = transfer
  yield joined([Buffer.concat([offsetBytes(offset), offsetBytes(endOffset), summary])])
  for await (const batches of records.batches(offset, endOffset, pieceBytes)) {
    onProgress()
    yield joined(batches)
  }
}

function joined(parts: readonly Buffer[]): Buffer {
  const withLengths = parts.flatMap((part) => {
    const length = Buffer.alloc(lengthBytes)
    length.writeUInt32LE(part.length)
    return [length, part]
  })
  return Buffer.concat(withLengths)
}

/** @throws MetastoreError `malformed-message` */
function readHeader(header: Buffer): RecordTransfer {
  return {
    offset: readOffset(header.subarray(0, offsetLength)),
    endOffset: readOffset(header.subarray(offsetLength, 2 * offsetLength)),
    summary: header.subarray(2 * offsetLength),
  }
}

function offsetBytes(offset: number): Buffer {
  const bytes = Buffer.alloc(offsetLength)
  bytes.writeDoubleLE(offset)
  return bytes
}

/** @throws MetastoreError `malformed-message` */
function readOffset(bytes: Buffer): number {
  const offset = bytes.length === offsetLength ? bytes.readDoubleLE() : -1
  if (!Number.isSafeInteger(offset) || offset < 0) throw new MetastoreError('malformed-message')
  return offset
}
