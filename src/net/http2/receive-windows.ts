import type { Clock, Timer } from '../../base/time/clock.js'

/** The stream window while memory is short, and so all that a waiting request then holds. */
export const narrowWindowBytes = 16 * 1024
/** The least connection window. A client can send this much before it learns of a narrower one. */
export const connectionWindowBytes = 4 * 1024 * 1024
const checkIntervalMs = 1000

export interface WindowedConnection {
  /** Whether any stream holds back its sender. */
  readonly hasWaitingStreams: boolean
  /** Advertises narrow or wide stream windows. */
  setNarrow(isNarrow: boolean): void
  /** Stops or resumes reading the socket. */
  setSuspended(isSuspended: boolean): void
}

/**
 * Bounds the excess: what waiting requests have received beyond a narrow window. Windows are wide
 * until the excess reaches its limit. A connection that then adds to it goes through these states:
 *
 * 1. `suspended`: its windows are narrowed, and what it has already sent stays in the kernel.
 * 2. `settling`: there is room for that, so it is read up to the client's acknowledgement.
 * 3. `narrow`: flow control holds it back, until none of its requests waits.
 */
export class ReceiveWindows {
  readonly #clock: Clock
  readonly #maxExcessBytes: number
  /** With their excess, which cannot shrink while they are not read. Oldest first. */
  readonly #suspended = new Map<WindowedConnection, number>()
  readonly #settling = new Set<WindowedConnection>()
  /** The connections in any of the three states. */
  readonly #narrowed = new Set<WindowedConnection>()
  #excessBytes = 0
  #suspendedBytes = 0
  #timer: Timer | undefined
  #resumeTimer: Timer | undefined

  constructor(clock: Clock, maxExcessBytes: number) {
    this.#clock = clock
    this.#maxExcessBytes = maxExcessBytes
  }

  /** Records a change in a connection's excess. */
  count(connection: WindowedConnection, bytes: number): void {
    this.#excessBytes += bytes
    const held = this.#suspended.get(connection)
    if (held !== undefined) {
      this.#suspended.set(connection, held + bytes)
      this.#suspendedBytes += bytes
    }
    if (bytes < 0) this.#resumeSoon()
  }

  /** Call after a read that leaves the connection with an excess. */
  check(connection: WindowedConnection, excessBytes: number): void {
    if (this.#excessBytes <= this.#maxExcessBytes || this.#narrowed.has(connection)) return
    this.#narrowed.add(connection)
    this.#suspended.set(connection, excessBytes)
    this.#suspendedBytes += excessBytes
    connection.setNarrow(true)
    connection.setSuspended(true)
    this.#resumeSoon()
    this.#timer ??= this.#clock.schedule(checkIntervalMs, () => this.#review())
  }

  /** The client has acknowledged all settings. */
  onSettled(connection: WindowedConnection): void {
    if (this.#settling.delete(connection)) this.#resumeSoon()
  }

  /** Call after the connection's streams are closed. */
  remove(connection: WindowedConnection): void {
    this.#suspended.delete(connection)
    this.#narrowed.delete(connection)
    this.onSettled(connection)
    if (this.#narrowed.size > 0) return
    this.#timer?.cancel()
    this.#timer = undefined
  }

  get #canResume(): boolean {
    const expectedBytes = this.#settling.size * connectionWindowBytes
    const activeBytes = this.#excessBytes - this.#suspendedBytes + expectedBytes
    return this.#suspended.size > 0 && activeBytes <= this.#maxExcessBytes
  }

  /** Deferred, because resuming runs requests and the caller is in the middle of another. */
  #resumeSoon(): void {
    if (!this.#canResume) return
    this.#resumeTimer ??= this.#clock.schedule(0, () => {
      this.#resumeTimer = undefined
      while (this.#canResume) this.#resumeOldest()
    })
  }

  #resumeOldest(): void {
    const [oldest] = this.#suspended
    if (oldest === undefined) return
    const [connection, bytes] = oldest
    this.#suspended.delete(connection)
    this.#suspendedBytes -= bytes
    this.#settling.add(connection)
    connection.setSuspended(false)
  }

  #review(): void {
    for (const connection of this.#narrowed) {
      if (this.#suspended.has(connection) || connection.hasWaitingStreams) continue
      this.#narrowed.delete(connection)
      connection.setNarrow(false)
    }
    // Neither a client that never acknowledges nor a stream that is never read may block the others.
    this.#settling.clear()
    this.#resumeOldest()
    this.#resumeSoon()
    const isNeeded = this.#narrowed.size > 0
    this.#timer = isNeeded ? this.#clock.schedule(checkIntervalMs, () => this.#review()) : undefined
  }
}
