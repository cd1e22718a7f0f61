import type { Socket } from 'node:net'
import { onIdleReport } from '../base/network/idle-sockets.js'
import type { ConnectionLimit, ConnectionPool } from '../net/rpc/connection-limit.js'

/** At a connection limit, gives a new connection the place of the one that has been idle longest. */
export class IdleConnections {
  readonly #pool: ConnectionPool | undefined
  /** Longest idle first, each with the limit that counts it. */
  readonly #idle = new Map<Socket, ConnectionLimit>()

  /** `pool` is the one that the limits share, if any. */
  constructor(pool?: ConnectionPool) {
    this.#pool = pool
  }

  /** If it returns false, the caller must close the socket. */
  admit(socket: Socket, limit: ConnectionLimit): boolean {
    onIdleReport(socket, (isIdle) => {
      if (isIdle && !socket.destroyed) this.#idle.set(socket, limit)
      else this.#idle.delete(socket)
    })
    socket.once('close', () => this.#idle.delete(socket))
    const replaced = this.#findReplaced(limit)
    if (replaced === undefined) return limit.admit(socket)
    this.#idle.delete(replaced)
    // The limit frees the place in an earlier listener for this event.
    replaced.destroy().once('close', () => {
      if (!socket.destroyed && !limit.admit(socket)) socket.destroy()
    })
    return true
  }

  /** Returns undefined if there is room, or if closing an idle connection would make none. */
  #findReplaced(limit: ConnectionLimit): Socket | undefined {
    const isLimitFull = limit.open >= limit.max
    const isPoolFull = this.#pool !== undefined && this.#pool.open >= this.#pool.max
    if (!isLimitFull && !isPoolFull) return undefined
    for (const [socket, owner] of this.#idle) if (owner === limit || !isLimitFull) return socket
    return undefined
  }
}
