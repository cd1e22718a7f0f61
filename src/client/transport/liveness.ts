import type { Clock, Timer } from '../../base/time/clock.js'

const tickMs = 500
/** Silence after a request that leads to a probe, which tells a slow request from a frozen server. */
const probeAfterMs = 1000
const pingTimeoutMs = 9000
/** The slowest upload that is waited for. Operating system buffers hide its real progress. */
const minUploadBytesPerMs = 1

export interface LivenessOptions {
  readonly clock: Clock
  /** Infinite if no pings are sent. */
  readonly pingIntervalMs: number
  /** How long the response to a probe may take. */
  readonly probeTimeoutMs: () => number
  /** The total received on the socket. */
  readonly bytesRead: () => number
  /** The size of the requests without a response, or undefined if no call is open. */
  readonly unansweredBytes: () => number | undefined
  /** Other requests wait for a login, so none would reveal that the server has frozen since. */
  readonly isLoggingIn: () => boolean
  /** Sends a request that any running server responds to at once. */
  readonly probe: () => void
  /** Called repeatedly while a probe is overdue. */
  readonly onStalled: () => void
  readonly onDead: () => void
}

/**
 * Judges a connection by the bytes that arrive on it, because the reply to a ping can wait behind
 * a large message for any length of time. Time is counted in ticks, so that a pause of this process
 * is not held against the server.
 */
export class Liveness {
  readonly #options: LivenessOptions
  #timer: Timer | undefined
  #bytesRead = 0
  #silentMs = 0
  /** How long a reply has been due, if one is. */
  #waitingMs: number | undefined
  #hasProbed = false

  constructor(options: LivenessOptions) {
    this.#options = options
  }

  get isStalled(): boolean {
    this.#noteProgress()
    return (this.#waitingMs ?? 0) > probeAfterMs + this.#options.probeTimeoutMs()
  }

  /** Call for each message sent. */
  expectReply(): void {
    this.#noteProgress()
    this.#waitingMs ??= 0
    this.#timer ??= this.#options.clock.schedule(tickMs, this.#tick)
  }

  /** Idempotent. */
  stop(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#reset()
  }

  #noteProgress(): void {
    const bytesRead = this.#options.bytesRead()
    if (bytesRead === this.#bytesRead) return
    this.#bytesRead = bytesRead
    this.#reset()
    if (this.#options.isLoggingIn()) this.#waitingMs = 0
  }

  #reset(): void {
    this.#silentMs = 0
    this.#waitingMs = undefined
    this.#hasProbed = false
  }

  readonly #tick = (): void => {
    const { clock, pingIntervalMs, unansweredBytes, probe, onStalled, onDead } = this.#options
    const uploadBytes = unansweredBytes()
    if (uploadBytes === undefined) {
      this.stop()
      return
    }
    this.#timer = clock.schedule(tickMs, this.#tick)
    this.#silentMs += tickMs
    if (this.#waitingMs !== undefined) this.#waitingMs += tickMs
    else if (this.#silentMs > pingIntervalMs) this.#waitingMs = 0
    this.#noteProgress()
    if (this.#silentMs > pingIntervalMs + pingTimeoutMs + uploadBytes / minUploadBytesPerMs) {
      this.stop()
      onDead()
    } else if (this.isStalled) {
      onStalled()
    } else if (!this.#hasProbed && (this.#waitingMs ?? 0) >= probeAfterMs) {
      this.#hasProbed = true
      probe()
    }
  }
}
