import type { ServerResponse } from 'node:http'
import { nextTick } from '../../../base/time/timers.js'

/**
 * Writes a chunked HTTP/1.1 body with chosen chunk boundaries. It writes to the socket, because
 * `response.write` cannot send a chunk in pieces, and newer Node versions may merge its writes.
 */
export class ChunkedBody {
  readonly #response: ServerResponse
  /** What a pipelined response does when its turn comes. */
  #deferred: (() => void)[] | undefined
  #sizeLine = ''
  #missingBytes = 0

  constructor(response: ServerResponse) {
    this.#response = response
    response.flushHeaders()
    if (response.socket !== null) return
    this.#deferred = []
    // Node writes the headers after this event.
    response.once('socket', () => nextTick(() => this.#runDeferred()))
  }

  /** The following writes must add up to `sizeBytes`. */
  startChunk(sizeBytes: number): void {
    this.#sizeLine = `${sizeBytes.toString(16)}\r\n`
    this.#missingBytes = sizeBytes
  }

  /** `onSent` may never be called if the connection closes. */
  write(bytes: Buffer, onSent: () => void): void {
    const sizeLine = this.#sizeLine
    this.#sizeLine = ''
    this.#missingBytes -= bytes.length
    const endsChunk = this.#missingBytes === 0
    this.#inTurn(() => {
      const { socket } = this.#response
      if (!socket?.writable) return
      if (socket.writableCorked === 0) {
        socket.cork()
        nextTick(() => socket.uncork())
      }
      if (sizeLine !== '') socket.write(sizeLine)
      socket.write(bytes, onSent)
      if (endsChunk) socket.write('\r\n')
    })
  }

  end(): void {
    this.#inTurn(() => this.#response.end())
  }

  #inTurn(action: () => void): void {
    if (this.#deferred === undefined) action()
    else this.#deferred.push(action)
  }

  #runDeferred(): void {
    for (const action of this.#deferred ?? []) action()
    this.#deferred = undefined
  }
}
