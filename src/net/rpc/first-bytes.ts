import type { Socket } from 'node:net'

/** The start of the HTTP/2 preface, which no HTTP/1.1 method shares. */
const http2Start = Buffer.from('PRI')

/** The first byte that a TLS client sends (RFC 8446, section 5.1). */
const tlsHandshakeRecord = 22

/** Clients that take longer to send their first bytes are disconnected. */
const timeoutMs = 20_000

/**
 * Detects HTTP/1.1 from the first bytes of a connection. When `onKnown` is called, the socket is
 * paused and those bytes have been unshifted.
 */
export function detectHttp1(socket: Socket, onKnown: (isHttp1: boolean) => void): void {
  detect(socket, onKnown, (first) => {
    const isStartOfHttp2 = http2Start.subarray(0, first.length).equals(first.subarray(0, 3))
    if (isStartOfHttp2 && first.length < http2Start.length) return undefined
    return !isStartOfHttp2 && isUpperCase(first[0])
  })
}

/** Like {@link detectHttp1}, for a TLS handshake. */
export function detectTls(socket: Socket, onKnown: (isTls: boolean) => void): void {
  detect(socket, onKnown, (first) => first[0] === tlsHandshakeRecord)
}

/** `matches` returns undefined if it needs more bytes. */
function detect(
  socket: Socket,
  onKnown: (isMatch: boolean) => void,
  matches: (first: Buffer) => boolean | undefined,
): void {
  let first: Buffer | undefined
  const onTimeout = () => socket.destroy()
  const onData = (chunk: Buffer): void => {
    first = first === undefined ? chunk : Buffer.concat([first, chunk])
    const isMatch = matches(first)
    if (isMatch === undefined) return
    socket.off('data', onData).off('timeout', onTimeout).setTimeout(0)
    socket.pause().unshift(first)
    onKnown(isMatch)
  }
  socket.on('error', () => {})
  socket.setTimeout(timeoutMs, onTimeout)
  socket.on('data', onData).resume()
}

function isUpperCase(byte = 0): boolean {
  return byte >= 0x41 && byte <= 0x5a
}
