import { readCanceledError } from '../../base/async/cancel-signal.js'
import { MetastoreError } from '../../base/errors/errors.js'
import type { Timer } from '../../base/time/clock.js'
import { type RangeRequest, RangeResponse } from '../../wire/index.js'
import type { StoreContext } from '../context.js'
import type { RangePiece, RangePieces } from '../mvcc/index.js'
import type { CallerOptions } from '../store.js'
import type { ReadBudget, ReadShare } from './read-budget.js'
import { checkRangeStream } from './request-checks.js'

/** Limits for one response, small enough to keep each event loop turn short. */
const maxKeys = 1000
const maxPieceBytes = 1024 * 1024
/** Responses shrink to this when many streams are open, because each may hold one unread. */
const minPieceBytes = 128 * 1024
/** A stream that is idle for this long stops holding up compaction and defragmentation. */
const maxIdleMs = 5_000

interface RangeStreamsParts
  extends Pick<StoreContext, 'state' | 'node' | 'headers' | 'budget' | 'clock' | 'nextTurn'> {
  readonly reads: ReadBudget
}

/** Serves RangeStream. Each chunk is read only after the client has consumed the previous one. */
export class RangeStreams {
  readonly #parts: RangeStreamsParts
  #openCount = 0
  #closed = false

  constructor(parts: RangeStreamsParts) {
    this.#parts = parts
  }

  /** Open streams fail with `server-stopped`. */
  close(): void {
    this.#closed = true
  }

  /** See {@link Store.rangeStream}. */
  async *read(request: RangeRequest, options: CallerOptions): AsyncGenerator<RangeResponse, void> {
    checkRangeStream(request)
    const stream = new OpenStream(this.#parts, request, options)
    this.#openCount++
    try {
      if (!request.serializable) await this.#parts.node.readIndex(options)
      // No variable holds the response, which would keep it in memory while the client is slow.
      while (!stream.isDone) yield await this.#next(stream, options)
    } finally {
      stream.close()
      this.#openCount--
    }
  }

  async #next(stream: OpenStream, options: CallerOptions): Promise<RangeResponse> {
    const { signal } = options
    await stream.settled
    for (;;) {
      const turn = this.#parts.reads.turn(options)
      if (turn !== undefined) await turn
      if (signal?.aborted) throw readCanceledError(signal.reason)
      if (this.#closed) throw new MetastoreError('server-stopped')
      const fairBytes = this.#parts.budget.responses.medium.capacity / 4 / this.#openCount
      const response = await stream.tryRead(
        Math.max(minPieceBytes, Math.min(fairBytes, maxPieceBytes)),
      )
      if (response !== undefined) return response
    }
  }
}

/** One stream's position, engine view and memory. */
class OpenStream {
  isDone = false
  /** Resolves in the event loop turn after a response, when the host has encoded it. */
  settled: Promise<void> | undefined
  readonly #parts: RangeStreamsParts
  readonly #request: RangeRequest
  readonly #options: CallerOptions
  readonly #share: ReadShare
  #pieces: RangePieces | undefined
  #idleTimer: Timer | undefined

  constructor(parts: RangeStreamsParts, request: RangeRequest, options: CallerOptions) {
    this.#parts = parts
    this.#request = request
    this.#options = options
    this.#share = parts.reads.share(options)
  }

  /** Returns undefined if it had to wait for memory instead. */
  async tryRead(maxBytes: number): Promise<RangeResponse | undefined> {
    this.#idleTimer?.cancel()
    const pieces = this.#open()
    let piece: RangePiece | undefined
    try {
      piece = await pieces.next({ maxKeys, maxBytes })
    } catch (error) {
      if (!this.#share.isShort) throw error
    }
    this.#idleTimer = this.#parts.clock.schedule(maxIdleMs, () => this.#suspend(pieces))
    if (piece !== undefined) return this.#respond(piece, pieces)
    await this.#share.waitForRoom()
    return undefined
  }

  close(): void {
    this.#idleTimer?.cancel()
    this.#pieces?.close()
    this.#share.release()
  }

  #open(): RangePieces {
    const previous = this.#pieces
    if (previous !== undefined && !previous.isClosed) return previous
    const reads = this.#parts.state.readsOf(this.#options.caller)
    this.#pieces = reads.rangePieces(this.#request, this.#share, previous?.position)
    return this.#pieces
  }

  /** The stream continues at the same revision, unless that is compacted meanwhile. */
  #suspend(pieces: RangePieces): void {
    if (pieces.isBuffered) this.#share.release()
    pieces.close()
  }

  #respond({ keyValues: kvs, end }: RangePiece, pieces: RangePieces): RangeResponse {
    if (end === undefined) {
      this.settled = this.#parts.nextTurn().then(() => {
        if (!pieces.isBuffered) this.#share.release()
      })
      return RangeResponse.create({ kvs })
    }
    this.isDone = true
    this.#idleTimer?.cancel()
    pieces.close()
    void this.#parts.nextTurn().then(() => this.#share.release())
    return RangeResponse.create({ ...end, header: this.#parts.headers.at(pieces.revision), kvs })
  }
}
