import type { Socket } from 'node:net'
import { endpointOf } from '../../base/network/address.js'
import type { Interceptor } from './interceptor.js'

/** A connection budget shared by several limits, such as those of all members in one process. */
export interface ConnectionPool {
  readonly max: number
  open: number
}

export interface ConnectionLimitOptions {
  readonly max: number
  /** Applies in addition to `max`. */
  readonly pool?: ConnectionPool
  /**
   * Which connection to close at the limit. `oldest` prevents idle connections from locking out new
   * ones. Use it where connections are short-lived or protected by
   * {@link ConnectionLimit.protectStreams}.
   */
  readonly closes: 'newest' | 'oldest'
  /** Called with the address of each connection that is closed because of the limit. */
  readonly onRejected: (address: string) => void
}

/**
 * Limits a host's connections. A connection counts from accept to close, including the TLS
 * handshake.
 */
export class ConnectionLimit {
  /** Connections closed because of the limit. */
  rejected = 0
  readonly #options: ConnectionLimitOptions
  /** Remote addresses, oldest connection first. */
  readonly #sockets = new Map<Socket, string>()
  /** The number of open streaming calls by remote address. */
  readonly #streams = new Map<string, number>()

  constructor(options: ConnectionLimitOptions) {
    this.#options = options
  }

  get max(): number {
    return this.#options.max
  }

  get open(): number {
    return this.#sockets.size
  }

  /** Counts a new connection. If it returns false, the caller must close the socket. */
  readonly admit = (socket: Socket): boolean => {
    const { max, pool, closes } = this.#options
    const { remoteAddress: host = 'unknown', remotePort: port = 0 } = socket
    const address = endpointOf({ host, port })
    const isFull = this.open >= max || (pool !== undefined && pool.open >= pool.max)
    if (isFull && !(closes === 'oldest' && this.#evictOldest())) {
      this.#reject(address)
      return false
    }
    this.#sockets.set(socket, address)
    if (pool !== undefined) pool.open++
    socket.once('close', () => this.#release(socket))
    return true
  }

  /** Exempts a connection from eviction while it has a streaming call open. */
  readonly protectStreams: Interceptor = ({ kind }) => {
    if (kind === 'unary') return undefined
    return {
      onCall: (context) => {
        const { address } = context.peer
        this.#countStreams(address, 1)
        context.onEnd(() => this.#countStreams(address, -1))
      },
    }
  }

  #countStreams(address: string, change: number): void {
    const count = (this.#streams.get(address) ?? 0) + change
    if (count === 0) this.#streams.delete(address)
    else this.#streams.set(address, count)
  }

  /** Returns false if all connections are protected. */
  #evictOldest(): boolean {
    for (const [socket, address] of this.#sockets) {
      if (this.#streams.has(address)) continue
      // The descriptor is freed at once, but `close` is emitted only after a whole burst has been accepted.
      this.#release(socket)
      socket.destroy()
      this.#reject(address)
      return true
    }
    return false
  }

  #release(socket: Socket): void {
    const { pool } = this.#options
    if (this.#sockets.delete(socket) && pool !== undefined) pool.open--
  }

  #reject(address: string): void {
    this.rejected++
    this.#options.onRejected(address)
  }
}
