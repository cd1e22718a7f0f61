import { type IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'

/**
 * Whether a request opens a WebSocket to the gateway. By default, Node would stop parsing HTTP at
 * any `Upgrade` header, such as the `h2c` that curl and Java send with ordinary requests.
 */
export function opensWebSocket({ method, url = '', headers }: IncomingMessage): boolean {
  const hasBody = Number(headers['content-length'] ?? 0) > 0 || 'transfer-encoding' in headers
  const isWebSocket = headers.upgrade?.toLowerCase() === 'websocket'
  return method === 'GET' && isWebSocket && !hasBody && /^\/v3(?:beta)?\//.test(url)
}

/**
 * Creates the response that declines an upgrade and closes the connection. Returns undefined if an
 * earlier, pipelined request is still being served.
 */
export function decliningResponse(
  request: IncomingMessage,
  socket: Socket,
): ServerResponse | undefined {
  const response = new ServerResponse(request)
  response.shouldKeepAlive = false
  try {
    response.assignSocket(socket)
  } catch {
    return undefined
  }
  response.once('finish', () => socket.destroySoon())
  return response
}
