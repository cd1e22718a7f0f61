import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'

/** Requests that can wait forever without writing anything. */
const openEnded =
  /^\/v3(?:beta)?\/(?:watch|lock\/lock|election\/(?:campaign|observe)|metastore\/topics\/follow)(?:\?|$)/

/**
 * Makes `server` respond to clients that close their sending side after the request, as `nc -N`
 * does. Such a client looks exactly like one that has gone, so open-ended requests are still
 * cancelled. Otherwise a lock could be granted to nobody.
 */
export function respondAfterHalfClose(server: Server): void {
  // Without this undocumented switch, Node aborts all requests when the client's FIN arrives.
  Object.assign(server, { httpAllowHalfOpen: true })
  const waiting = new WeakMap<Socket, number>()
  const count = (socket: Socket, change: number) =>
    waiting.set(socket, (waiting.get(socket) ?? 0) + change)
  server.on('connection', (socket: Socket) => {
    socket.allowHalfOpen = true
    socket.once('end', () => {
      if ((waiting.get(socket) ?? 0) > 0) socket.destroy()
    })
  })
  server.on('request', ({ socket, url = '' }: IncomingMessage, response: ServerResponse) => {
    if (!openEnded.test(url)) return
    count(socket, 1)
    response.once('close', () => count(socket, -1))
  })
}
