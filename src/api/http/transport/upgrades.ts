import { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'

/** The requests that Node's parser has flagged as upgrades. */
const flagged = new WeakSet<IncomingMessage>()

/**
 * A request that counts as an upgrade only if it opens a WebSocket to the gateway.
 *
 * Once a server has an `upgrade` listener, Node stops parsing HTTP at any `Upgrade` header, such as
 * the `h2c` that curl and Java send with ordinary requests. Node 20 lacks `shouldUpgradeCallback`, so
 * this overrides the property that Node consults.
 */
export class UpgradableRequest extends IncomingMessage {
  get upgrade(): boolean {
    return flagged.has(this) && (this.method === 'CONNECT' || opensWebSocket(this))
  }

  set upgrade(isUpgrade: boolean) {
    if (isUpgrade) flagged.add(this)
    else flagged.delete(this)
  }
}

function opensWebSocket({ method, url = '', headers }: IncomingMessage): boolean {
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
