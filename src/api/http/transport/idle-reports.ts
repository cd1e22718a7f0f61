import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { stallMs } from '../../../base/budgets/progress.js'
import { reportIdle } from '../../../base/network/idle-sockets.js'

/**
 * Reports the connections that have had no request open for `stallMs`. Closing one sooner would
 * often race with its next request.
 */
export function reportIdleConnections(server: Server): void {
  const idle = new WeakSet<Socket>()
  const openRequests = new WeakMap<Socket, number>()
  const count = (socket: Socket, change: number) => {
    openRequests.set(socket, (openRequests.get(socket) ?? 0) + change)
    if (idle.delete(socket)) reportIdle(socket, false)
  }
  server.on('upgrade', ({ socket }: IncomingMessage) => count(socket, 1))
  server.on('request', ({ socket }: IncomingMessage, response: ServerResponse) => {
    count(socket, 1)
    response.once('close', () => count(socket, -1))
  })
  // With a callback, Node leaves the socket open.
  server.setTimeout(stallMs, (socket: Socket) => {
    if ((openRequests.get(socket) ?? 0) > 0) return
    idle.add(socket)
    reportIdle(socket, true)
  })
}
