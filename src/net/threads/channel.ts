import { emptyBuffer } from '../../base/encoding/bytes.js'
import { setImmediate } from '../../base/time/timers.js'

/** The kinds of record, with what each carries in `a`, `b` and its bytes. `id` names its subject. */
export const records = {
  /** Either direction. Bytes: a serialized request or response of `remote.ts`. */
  control: 0,

  // To the main thread.
  /** Describes the sender of the next call or body. `id`: the peer, `a`: prefix size. Bytes: changed metadata. */
  sender: 1,
  /** `a`: method index, `b`: timeout or -1. */
  open: 2,
  /** `a`: 1 if it has not been charged to the memory budget. Bytes: the message. */
  request: 3,
  halfClose: 4,
  deadline: 5,
  cancel: 6,
  /** Bytes: the status, as JSON. */
  rejected: 7,
  /** `a`: bytes given to the transport, `b`: bytes that it has sent, since the last report. */
  progress: 8,
  /** The call has ended, and has nothing left to send. */
  release: 9,
  /** `a`: method index. */
  openBody: 10,
  /** `a`: bytes. */
  setBuffered: 11,
  /** `a`: bytes, `b`: 1 if the message is complete. */
  admit: 12,
  /** `a`: bytes. */
  runBody: 13,
  finishBody: 14,
  closeBody: 15,

  // To an I/O thread.
  read: 16,
  /** `a`: 1 if the main thread waits for progress, `b`: 1 to keep it for `repeat`. Bytes: the message. */
  response: 17,
  /** Sends the last kept response. `a`: as for `response`. */
  repeat: 18,
  /** Bytes: the status as JSON, unless it is OK. */
  status: 19,
  reset: 20,
  /** `a`: as for `response`, `b`: the size of the message. Bytes: its next chunk. */
  chunk: 21,
  admitted: 22,
  /** Bytes: the status, as JSON. */
  dropped: 23,
} as const

/** `bytes` is a view of the batch, which is never reused. Must not throw. */
export type RecordListener = (kind: number, id: number, a: number, b: number, bytes: Buffer) => void

/** What a `Worker` and its `parentPort` have in common. */
export interface Port {
  postMessage(batch: ArrayBuffer, transfer: ArrayBuffer[]): void
  on(event: 'message', listener: (batch: ArrayBuffer) => void): unknown
}

export interface ChannelOptions {
  readonly onRecord: RecordListener
  /** May add records to the batch. */
  readonly beforeFlush?: () => void
  /** Called with the size of each batch. */
  readonly beforeSend?: (bytes: number) => void
  readonly afterRead?: (bytes: number) => void
}

/** A header holds kind, id, a, b and length. They are doubles, so that no ID or size overflows. */
const headerWords = 5
const wordBytes = 8
const minTransferBytes = 16 * 1024
/** A record's bytes keep their whole batch in memory, so a batch is no larger than a socket read. */
export const maxBatchBytes = 64 * 1024

/**
 * An ordered exchange of binary records between two threads. The records of one event loop turn form
 * a batch, which costs one message and one wake-up.
 */
export class Channel {
  readonly #port: Port
  readonly #options: ChannelOptions
  readonly #batch = new Batch(maxBatchBytes)
  /** Set once a batch has been read in this event loop turn. */
  #deferred: ArrayBuffer[] | undefined
  #isScheduled = false
  #isClosed = false

  constructor(port: Port, options: ChannelOptions) {
    this.#port = port
    this.#options = options
    port.on('message', (batch) => this.#onBatch(batch))
  }

  /** Copies `bytes`. */
  write(kind: number, id: number, a = 0, b = 0, bytes: Buffer = emptyBuffer): void {
    const batch = this.#batchFor(bytes.length)
    const at = batch.add(kind, id, a, b, bytes.length)
    if (bytes.length > 0) batch.bytes.set(bytes, at)
    this.#written(batch)
  }

  /** Like {@link write}, for bytes in several parts that add up to `length`. */
  writeParts(kind: number, id: number, a: number, parts: readonly Buffer[], length: number): void {
    const batch = this.#batchFor(length)
    let at = batch.add(kind, id, a, 0, length)
    for (const part of parts) {
      batch.bytes.set(part, at)
      at += part.length
    }
    this.#written(batch)
  }

  writeJson(kind: number, id: number, value: unknown): void {
    this.write(kind, id, 0, 0, Buffer.from(JSON.stringify(value)))
  }

  /** Sends a batch at the end of this event loop turn. */
  schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    setImmediate(this.#flush)
  }

  /** Drops all further records, in both directions. */
  close(): void {
    this.#isClosed = true
  }

  /** A record that exceeds a batch gets its own. */
  #batchFor(length: number): Batch {
    const bytes = recordWords(length) * wordBytes
    if (this.#batch.usedBytes + bytes > maxBatchBytes) this.#sendBatch()
    return bytes > maxBatchBytes ? new Batch(bytes) : this.#batch
  }

  #written(batch: Batch): void {
    if (batch === this.#batch) this.schedule()
    else this.#send(batch.buffer)
  }

  readonly #flush = (): void => {
    this.#options.beforeFlush?.()
    this.#isScheduled = false
    this.#sendBatch()
  }

  #sendBatch(): void {
    if (this.#batch.usedBytes > 0) this.#send(this.#batch.take())
  }

  #send(buffer: ArrayBuffer): void {
    if (this.#isClosed) return
    this.#options.beforeSend?.(buffer.byteLength)
    // Transferring costs more than copying a few bytes.
    this.#port.postMessage(buffer, buffer.byteLength < minTransferBytes ? [] : [buffer])
  }

  /**
   * Node delivers up to 1,000 messages in a row, including those that arrive meanwhile. Reading more
   * than the first at once would let a busy client hold off timers and Raft.
   */
  #onBatch(batch: ArrayBuffer): void {
    if (this.#deferred !== undefined) this.#deferred.push(batch)
    else {
      this.#deferred = []
      setImmediate(this.#readDeferred)
      this.#read(batch)
    }
  }

  readonly #readDeferred = (): void => {
    for (const batch of this.#deferred ?? []) this.#read(batch)
    this.#deferred = undefined
  }

  #read(batch: ArrayBuffer): void {
    if (this.#isClosed) return
    const { onRecord, afterRead } = this.#options
    const words = new Float64Array(batch)
    for (let at = 0; at < words.length;) {
      const length = words[at + 4] as number
      const start = (at + headerWords) * wordBytes
      onRecord(
        words[at] as number,
        words[at + 1] as number,
        words[at + 2] as number,
        words[at + 3] as number,
        length === 0 ? emptyBuffer : Buffer.from(batch, start, length),
      )
      at += recordWords(length)
    }
    afterRead?.(batch.byteLength)
  }
}

function recordWords(length: number): number {
  return headerWords + Math.ceil(length / wordBytes)
}

class Batch {
  readonly buffer: ArrayBuffer
  readonly bytes: Uint8Array
  readonly #words: Float64Array
  #usedWords = 0

  constructor(capacityBytes: number) {
    this.buffer = new ArrayBuffer(capacityBytes)
    this.bytes = new Uint8Array(this.buffer)
    this.#words = new Float64Array(this.buffer)
  }

  get usedBytes(): number {
    return this.#usedWords * wordBytes
  }

  /** Writes a header, and returns the offset of the record's bytes. */
  add(kind: number, id: number, a: number, b: number, length: number): number {
    const words = this.#words
    const at = this.#usedWords
    words[at] = kind
    words[at + 1] = id
    words[at + 2] = a
    words[at + 3] = b
    words[at + 4] = length
    this.#usedWords += recordWords(length)
    return (at + headerWords) * wordBytes
  }

  /** Returns a copy of the records, and starts again. */
  take(): ArrayBuffer {
    const copy = this.buffer.slice(0, this.usedBytes)
    this.#usedWords = 0
    return copy
  }
}
