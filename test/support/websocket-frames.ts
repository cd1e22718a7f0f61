export const upgradeRequest = (route: string) =>
  `GET /v3/${route} HTTP/1.1\r\nhost: 127.0.0.1\r\nconnection: upgrade\r\nupgrade: websocket\r\n` +
  `sec-websocket-version: 13\r\nsec-websocket-key: ${'A'.repeat(22)}==\r\n\r\n`

/** A client's frame with a mask of zeros, for JSON of up to 125 bytes. */
export function textFrame(message: object): Buffer {
  const payload = Buffer.from(JSON.stringify(message))
  return Buffer.concat([Buffer.of(0x81, 0x80 | payload.length, 0, 0, 0, 0), payload])
}

/** By the first byte of an unfragmented frame. */
const kinds: Record<number, string> = { 129: 'text', 130: 'binary', 136: 'close', 138: 'pong' }

/** Returns the complete frames that a server has sent. */
export function readFrames(bytes: Buffer): { kind: string; payload: Buffer }[] {
  const frames = []
  for (let rest = bytes; rest.length >= 2;) {
    const short = rest.readUInt8(1)
    const start = { 126: 4, 127: 10 }[short] ?? 2
    if (rest.length < start) break
    const size = start === 2 ? short : start === 4 ? rest.readUInt16BE(2) : rest.readUInt32BE(6)
    if (rest.length < start + size) break
    const kind = kinds[rest.readUInt8(0)] ?? 'fragmented'
    frames.push({ kind, payload: rest.subarray(start, start + size) })
    rest = rest.subarray(start + size)
  }
  return frames
}
