import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Clock } from '../../../base/time/clock.js'

/** Requests that can wait forever without writing anything. */
const openEnded =
  /^\/v3(?:beta)?\/(?:watch|lock\/lock|election\/(?:campaign|observe)|metastore\/topics\/follow)(?:\?|$)/

/** Most responses are sent before the first probe. The wait then doubles. */
const firstProbeMs = 100
const maxProbeIntervalMs = 2000

/**
 * Makes `server` respond to clients that close their sending side after the request, as `nc -N`
 * does. Such a client looks exactly like one that has gone, so open-ended requests are still
 * cancelled. Otherwise a lock could be granted to nobody. Other requests are cancelled once a probe
 * fails.
 */
export function respondAfterHalfClose(server: Server, clock: Clock): void {
  // Without this undocumented switch, Node aborts all requests when the client's FIN arrives.
  Object.assign(server, { httpAllowHalfOpen: true })
  const unanswered = new WeakMap<Socket, Set<ServerResponse>>()
  server.on('connection', (socket: Socket) => {
    const responses = new Set<ServerResponse>()
    unanswered.set(socket, responses)
    socket.allowHalfOpen = true
    socket.once('end', () => {
      if (responses.values().some(({ req }) => openEnded.test(req.url ?? ''))) socket.destroy()
      else if (responses.size > 0) probe(socket, responses, clock)
    })
  })
  server.on('request', ({ socket }: IncomingMessage, response: ServerResponse) => {
    const responses = unanswered.get(socket)
    responses?.add(response)
    response.once('close', () => responses?.delete(response))
  })
}

/**
 * Sends `100 Continue`, which a client skips, while a response is outstanding. If the client has gone,
 * its host resets the connection, and the next write closes the socket. HTTP/1.0 has no such response.
 */
function probe(socket: Socket, responses: ReadonlySet<ServerResponse>, clock: Clock): void {
  let waitedMs = firstProbeMs
  const send = (): void => {
    const [next] = responses
    if (next?.headersSent === false && next.req.httpVersion === '1.1') next.writeContinue()
    timer = clock.schedule(Math.min(waitedMs, maxProbeIntervalMs), send)
    waitedMs *= 2
  }
  let timer = clock.schedule(firstProbeMs, send)
  socket.once('close', () => timer.cancel())
}
