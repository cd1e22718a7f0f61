import type { Socket } from 'node:net'
import { FairQueue } from '../../base/budgets/fair-queue.js'
import { setImmediate } from '../../base/time/timers.js'

/**
 * Starts one handshake per event loop turn, because each blocks the loop for a millisecond or more.
 * Client hosts take turns.
 */
export class HandshakeQueue {
  readonly #waiting = new FairQueue<Socket>()
  readonly #start: (socket: Socket) => void
  readonly #timeoutMs: number
  #isScheduled = false

  /** A client that sends nothing for `timeoutMs` is disconnected. */
  constructor(start: (socket: Socket) => void, timeoutMs: number) {
    this.#start = start
    this.#timeoutMs = timeoutMs
  }

  /** The socket joins the queue with its first bytes, so that silent ones cannot save up turns. */
  add(socket: Socket): void {
    const disconnect = () => socket.destroy()
    socket.on('error', () => {}).setTimeout(this.#timeoutMs, disconnect)
    socket.once('end', disconnect)
    socket.once('data', (first: Buffer) => {
      socket.off('timeout', disconnect).setTimeout(0).pause().unshift(first)
      const ticket = this.#waiting.push(socket.remoteAddress ?? '', 1, socket)
      socket.once('close', () => this.#waiting.remove(ticket))
      this.#schedule()
    })
    socket.resume()
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.size === 0) return
    this.#isScheduled = true
    setImmediate(() => {
      this.#isScheduled = false
      const socket = this.#waiting.shift()
      this.#schedule()
      if (socket?.destroyed === false) this.#start(socket)
    })
  }
}
