import { type CancelSignal, readCanceledError } from '../../base/cancel-signal.js'
import { hasCode, MetastoreError } from '../../base/errors.js'
import { type RangeRequest, RangeResponse } from '../../wire/index.js'
import type { StoreContext } from '../context.js'
import type { RangePiece, RangePieces } from '../mvcc/index.js'
import type { CallOptions } from '../store.js'
import type { ReadBudget } from './read-budget.js'
import { checkRangeStream } from './request-checks.js'

/** Limits for one response, small enough to keep each event loop turn short. */
const pieceSize = { maxKeys: 1000, maxBytes: 1024 * 1024 }

/** Each open stream holds one response and an engine view until it is fully consumed. */
const maxOpenStreams = 100

interface RangeStreamsParts extends StoreContext {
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

/** Only sorted ranges are fully buffered, so only they can exhaust the memory budget. */
function explainLackOfMemory(error: unknown): never {
  if (!hasCode(error, 'too-many-requests')) throw error
  const message =
    'not enough memory to buffer this sorted range: ' + 'request fewer keys or sort by key'
  throw new MetastoreError('too-many-requests', message)
}
