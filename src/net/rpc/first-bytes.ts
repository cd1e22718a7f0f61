import type { Socket } from 'node:net'

/** The start of the HTTP/2 preface, which no HTTP/1.1 method shares. */
const http2Start = Buffer.from('PRI')

/** Clients that take longer to send their first bytes are disconnected. */
const timeoutMs = 20_000

/**
 * Detects HTTP/1.1 from the first bytes of a connection. When `onKnown` is called, the socket is
 * paused and those bytes have been unshifted.
 */
export function detectHttp1(socket: Socket, onKnown: (isHttp1: boolean) => void): void {
  let first: Buffer | undefined
  const onTimeout = () => socket.destroy()
  const onData = (chunk: Buffer): void => {
    first = first === undefined ? chunk : Buffer.concat([first, chunk])
    const isStartOfHttp2 = http2Start.subarray(0, first.length).equals(first.subarray(0, 3))
    if (isStartOfHttp2 && first.length < http2Start.length) return
    socket.off('data', onData).off('timeout', onTimeout).setTimeout(0)
    socket.pause().unshift(first)
    onKnown(!isStartOfHttp2 && isUpperCase(first[0]))
  }
  socket.on('error', () => {})
  socket.setTimeout(timeoutMs, onTimeout)
  socket.on('data', onData)
}

function isUpperCase(byte = 0): boolean {
  return byte >= 0x41 && byte <= 0x5a
}
