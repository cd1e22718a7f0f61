import { ByteBudget, type ByteShare } from '../base/byte-budget.js'
import { type CancelSignal, readCanceledError } from '../base/cancel-signal.js'
import type { Clock } from '../base/clock.js'
import { hasCode, MetastoreError } from '../base/errors.js'
import { isPromise } from '../base/realm.js'
import type { RangePiece, RangePieces } from '../mvcc/index.js'
import type { RaftNode } from '../node/index.js'
import { type RangeRequest, RangeResponse } from '../wire/index.js'
import type { Headers, ReplicatedState } from './replicated-state.js'
import { checkRangeStream } from './request-checks.js'
import type { CallOptions } from './store.js'

/** The keys of one response: few enough that a turn of the event loop stays short. */
const pieceSize = { maxKeys: 1000, maxBytes: 1024 * 1024 }

/** Each open stream holds one response and a view of the engine until its reader has taken all. */
const maxOpenStreams = 100

interface RangeStreamsParts {
  readonly state: ReplicatedState
  readonly node: RaftNode
  readonly headers: Headers
  readonly reads: ReadBudget
  /** Lets other work of the process go on. */
  readonly nextTurn: () => Promise<void>
}

/** Serves RangeStream: the next part of a range is read when the client has taken the last one. */
export class RangeStreams {
  readonly #parts: RangeStreamsParts
  #openCount = 0
  #closed = false

  constructor(parts: RangeStreamsParts) {
    this.#parts = parts
  }

  /** Streams that are open end with `server-stopped`. */
  close(): void {
    this.#closed = true
  }

  /** As {@link Store.rangeStream}. */
  async *read(
    request: RangeRequest,
    options: CallOptions = {},
  ): AsyncGenerator<RangeResponse, void> {
    checkRangeStream(request)
    if (this.#openCount >= maxOpenStreams) throw new MetastoreError('too-many-requests')
    this.#openCount++
    const share = this.#parts.reads.share()
    try {
      if (!request.serializable) await this.#parts.node.readIndex(options)
      const view = this.#parts.state.readsOf(options.caller)
      const pieces = view.rangePieces(request, pieceSize, share)
      try {
        yield* this.#respond(pieces, options.signal)
      } finally {
        pieces.close()
      }
    } finally {
      share.release()
      this.#openCount--
    }
  }

  async *#respond(
    pieces: RangePieces,
    signal: CancelSignal | undefined,
  ): AsyncGenerator<RangeResponse, void> {
    for (;;) {
      if (signal?.aborted) throw readCanceledError(signal.reason)
      if (this.#closed) throw new MetastoreError('server-stopped')
      const piece = await pieces.next().catch(explainLackOfMemory)
      if (piece === undefined) return
      yield this.#responseOf(piece, pieces.revision)
      if (piece.end === undefined) await this.#parts.nextTurn()
    }
  }

  #responseOf({ keyValues: kvs, end }: RangePiece, revision: number): RangeResponse {
    if (end === undefined) return RangeResponse.create({ kvs })
    const { more, count } = end
    return RangeResponse.create({ header: this.#parts.headers.at(revision), kvs, more, count })
  }
}

/**
 * Only a sorted range is held in memory as a whole, so it is the only one for which memory can run
 * out.
 */
function explainLackOfMemory(error: unknown): never {
  if (!hasCode(error, 'too-many-requests')) throw error
  const message =
    'not enough memory to buffer this sorted range: ' + 'request fewer keys or sort by key'
  throw new MetastoreError('too-many-requests', message)
}

const defaultMaxReadBytes = 256 * 1024 * 1024
/** Smaller answers do not count against the budget while they are encoded. */
const smallAnswerBytes = 64 * 1024

/**
 * After an answer of this size that came from memory, other requests get time before the next read.
 */
const largeAnswerBytes = 1024 * 1024
/** Reading, encoding and sending so many bytes takes the process about a millisecond. */
const bytesPerMs = 1024 * 1024

/**
 * How long other requests go first after so many bytes were read: as long as reading and sending
 * them takes.
 */
function restMsAfter(bytes: number): number {
  return bytes / bytesPerMs
}

/**
 * Limits the memory of all reads together, and makes reads wait after a large one so that other
 * requests are served.
 */
export class ReadBudget {
  readonly #budget: ByteBudget
  readonly #clock: Clock
  readonly #nextTurn: () => Promise<void>
  /** Whether reads have to wait now, because a large answer was just read. */
  #rests = false
  /** Reads that wait for that, in order. */
  #waiting: (() => void)[] = []

  /** `nextTurn` lets other work of the process go on. */
  constructor(clock: Clock, nextTurn: () => Promise<void>, maxReadBytes = defaultMaxReadBytes) {
    this.#budget = new ByteBudget(maxReadBytes)
    this.#clock = clock
    this.#nextTurn = nextTurn
  }

  /** Await it before reading several keys; undefined: the read may begin at once. */
  turn(): Promise<void> | undefined {
    if (!this.#rests && this.#waiting.length === 0) return undefined
    return new Promise((resolve) => this.#waiting.push(resolve))
  }

  /**
   * For a read that lasts over several responses. The caller must release the share, also after
   * errors.
   */
  share(): ByteShare {
    return this.#budget.share()
  }

  /**
   * Runs a read with its own share of the memory.
   * @throws MetastoreError `too-many-requests`, and the errors of `read`
   */
  async run<T>(read: (share: ByteShare) => T | Promise<T>): Promise<T> {
    const share = this.#budget.share()
    try {
      const answer = read(share)
      if (isPromise(answer)) return await answer
      if (share.sizeBytes >= largeAnswerBytes) this.#restAfter(share.sizeBytes)
      return answer
    } catch (error) {
      share.release()
      throw error
    } finally {
      if (share.sizeBytes <= smallAnswerBytes) share.release()
      else void this.#releaseEncoded(share)
    }
  }

  #restAfter(bytes: number): void {
    if (this.#rests) return
    this.#rests = true
    this.#clock.schedule(restMsAfter(bytes), () => {
      this.#rests = false
      void this.#admit()
    })
  }

  /** Lets one read begin in each turn of the event loop, until one of them is large again. */
  async #admit(): Promise<void> {
    while (!this.#rests) {
      const begin = this.#waiting.shift()
      if (begin === undefined) return
      begin()
      await this.#nextTurn()
    }
  }

  /**
   * The caller encodes the answer in this turn of the event loop, so its memory is free in the
   * next.
   */
  async #releaseEncoded(share: ByteShare): Promise<void> {
    await this.#nextTurn()
    share.release()
  }
}
