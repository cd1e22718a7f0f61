import type { CancelSignal } from '../../base/cancel-signal.js'
import type { Delivery } from '../../base/delivery.js'
import { hasCode, MetastoreError } from '../../base/errors.js'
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
  attempt: (send: SendRead, signal: CancelSignal) => Promise<Buffer>,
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
  /** Whether the wait for memory has used some of the timeout, so that the leader is not to blame. */
  #hasQueued = false

  constructor(memory: ReadMemory, askLeader: AskLeader, request: ReadRequest, delivery?: Delivery) {
    this.#memory = memory
    this.#reader = memory.reader(delivery)
    this.#askLeader = askLeader
    this.#request = request
    this.#offset = request.offset
    this.#roomBytes = Math.max(Math.min(request.maxBytes, maxReadBytes), minRoomBytes)
  }

  /** @throws MetastoreError `too-many-requests` if no memory becomes free before the timeout */
  async read(): Promise<ReadResponse> {
    const found = await this.#next(Math.min(Math.max(this.#request.waitMs, 0), maxWaitMs))
    if (found !== undefined) return found
    const message = 'too many topic reads are in progress on this member: try again later'
    throw new MetastoreError('too-many-requests', message)
  }

  /** Waits for memory for as long as it takes. Yields empty responses while idle. */
  async *follow(signal: CancelSignal | undefined): AsyncGenerator<ReadResponse, void> {
    while (signal?.aborted !== true) {
      const found = await this.#next(followWaitMs)
      if (found !== undefined) yield found
    }
  }

  /** Returns undefined if the wait for memory timed out. */
  async #next(waitMs: number): Promise<ReadResponse | undefined> {
    if (waitMs > 0 && !this.#isBehind) {
      const roomBytes = this.#memory.isShort ? 1 : pollRoomBytes
      const polled = await this.#askLeader((send) => send(this.#readOf(waitMs), roomBytes), waitMs)
      const found = this.#accept(polled)
      if (found.records.length > 0 || !this.#isBehind) return found
    }
    try {
      const found = this.#accept(await this.#fetch())
      if (found.records.length > 0 || !this.#isBehind) return found
      this.#roomBytes = maxRoomBytes
      return this.#accept(await this.#fetch())
    } catch (error) {
      if (this.#hasQueued && hasCode(error, 'partition-leaderless')) return undefined
      throw error
    }
  }

  /** Reserves per attempt, so that the readers of a leaderless partition hold no memory. */
  #fetch(): Promise<Buffer> {
    this.#hasQueued = false
    return this.#askLeader(async (send, signal) => {
      const waiting = this.#reader.reserve(this.#roomBytes, signal)
      if (waiting !== undefined) this.#hasQueued = true
      await waiting
      try {
        return await send(this.#readOf(0), this.#roomBytes)
      } catch (error) {
        this.#reader.release()
        throw error
      }
    }, 0)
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
