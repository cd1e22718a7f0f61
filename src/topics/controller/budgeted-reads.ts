import { emptyBuffer } from '../../base/bytes.js'
import {
  abortable,
  type CancelSignal,
  CancelSource,
  readCanceledError,
} from '../../base/cancel-signal.js'
import type { Delivery } from '../../base/delivery.js'
import { MetastoreError } from '../../base/errors.js'
import type { CallOptions } from '../../store/index.js'
import { ReadRequest, ReadResponse } from '../../wire/index.js'
import { bytesOf, maxReadBytes } from './leader-reads.js'
import type { Reader, ReadMemory } from './read-memory.js'

const mebibyte = 1024 * 1024
/** Covers a read with the default size, and one record with the default request limit. */
const minRoomBytes = 2 * mebibyte
/** Covers the largest record. */
const maxRoomBytes = 8 * mebibyte
/** A long poll reserves no memory, so it returns only this much. More takes a second request. */
const pollRoomBytes = 16 * 1024
const maxWaitMs = 30_000
/** How long a Read waits for memory. */
const maxQueueMs = 10_000
const busyMessage = 'too many topic reads are in progress on this member: try again later'
/** A following reader re-resolves the leader at this interval. */
const followWaitMs = 5_000

export interface ReadCallOptions extends CallOptions {
  /** Makes a response count against the budget until the client has read it. */
  readonly delivery?: Delivery
}

/** Sends a read to the leader found for this attempt, and returns the encoded response. */
export type SendRead = (read: ReadRequest, roomBytes: number) => Promise<Buffer>

/** Calls `attempt` for each presumed leader until one responds. `waitMs` extends the timeout. */
export type AskLeader = (
  attempt: (send: SendRead) => Promise<Buffer>,
  waitMs: number,
) => Promise<Buffer>

/** Serves one Read or Follow request within the member's {@link ReadMemory}. */
export class BudgetedReads {
  readonly #memory: ReadMemory
  readonly #reader: Reader
  readonly #askLeader: AskLeader
  readonly #request: ReadRequest
  #roomBytes: number
  #offset: number
  /** Whether records are known to exist at the offset, so that a long poll would be wasted. */
  #isBehind = false

  constructor(memory: ReadMemory, askLeader: AskLeader, request: ReadRequest, delivery?: Delivery) {
    this.#memory = memory
    this.#reader = memory.reader(delivery)
    this.#askLeader = askLeader
    this.#request = request
    this.#offset = request.offset
    this.#roomBytes = Math.max(Math.min(request.maxBytes, maxReadBytes), minRoomBytes)
  }

  /** @throws MetastoreError `too-many-requests` if no memory becomes free in time */
  read(signal: CancelSignal | undefined): Promise<ReadResponse> {
    return this.#next(Math.min(Math.max(this.#request.waitMs, 0), maxWaitMs), signal, maxQueueMs)
  }

  /** Waits for memory for as long as it takes. Yields empty responses while idle. */
  async *follow(signal: CancelSignal | undefined): AsyncGenerator<ReadResponse, void> {
    while (signal?.aborted !== true) yield await this.#next(followWaitMs, signal)
  }

  async #next(waitMs: number, signal?: CancelSignal, queueMs?: number): Promise<ReadResponse> {
    if (waitMs > 0 && !this.#isBehind) {
      const roomBytes = this.#memory.isShort ? 1 : pollRoomBytes
      const polled = await this.#askLeader((send) => send(this.#readOf(waitMs), roomBytes), waitMs)
      const found = this.#accept(polled)
      if (found.records.length > 0 || !this.#isBehind) return found
    }
    const found = this.#accept(await this.#fetch(signal, queueMs))
    if (found.records.length > 0 || !this.#isBehind) return found
    this.#roomBytes = maxRoomBytes
    return this.#accept(await this.#fetch(signal, queueMs))
  }

  /**
   * Reserves only once a leader is known, so that the readers of a leaderless partition hold no
   * memory. The leader's timeout restarts after a wait: otherwise the oldest waiters would be
   * admitted just in time to fail, and an overloaded member would complete nothing.
   */
  async #fetch(signal: CancelSignal | undefined, queueMs: number | undefined): Promise<Buffer> {
    let isReserved = false
    let waiting: Promise<void> | undefined
    const attempt = async (send: SendRead): Promise<Buffer> => {
      waiting = isReserved ? undefined : this.#reserve(signal, queueMs)
      if (waiting !== undefined) return emptyBuffer
      isReserved = false
      return send(this.#readOf(0), this.#roomBytes).catch((error: unknown) => this.#fail(error))
    }
    for (;;) {
      const response = await this.#askLeader(attempt, 0).catch((error) => this.#fail(error))
      if (waiting === undefined) return response
      await waiting
      isReserved = true
    }
  }

  /** Returns a promise only if it has to wait. */
  #reserve(
    signal: CancelSignal | undefined,
    queueMs: number | undefined,
  ): Promise<void> | undefined {
    const source = new CancelSource()
    const waiting = this.#reader.reserve(this.#roomBytes, source)
    if (waiting === undefined) return undefined
    const giveUp = () => source.abort(new MetastoreError('too-many-requests', busyMessage))
    const timer = queueMs === undefined ? undefined : this.#memory.clock.schedule(queueMs, giveUp)
    return abortable(waiting, signal, readCanceledError)
      .catch((error: unknown) => {
        source.abort(error)
        return this.#fail(error)
      })
      .finally(() => timer?.cancel())
  }

  #fail(error: unknown): never {
    this.#reader.release()
    throw error
  }

  #readOf(waitMs: number): ReadRequest {
    return ReadRequest.create({ ...this.#request, topic: '', offset: this.#offset, waitMs })
  }

  #accept(response: Buffer): ReadResponse {
    const found = ReadResponse.decode(response)
    this.#reader.keep(bytesOf(found.records))
    this.#offset = found.nextOffset
    this.#isBehind = found.nextOffset < found.endOffset
    return found
  }
}
