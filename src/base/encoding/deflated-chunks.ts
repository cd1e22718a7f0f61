import { deflateSync, inflateSync } from 'node:zlib'

const lengthBytes = 4

/** Returns a zlib stream of `bytes`, preceded by its length (4 bytes, little-endian). */
export function deflateChunk(bytes: Buffer): Buffer {
  const stream = deflateSync(bytes, { level: 1 })
  const length = Buffer.allocUnsafe(lengthBytes)
  length.writeUInt32LE(stream.length)
  return Buffer.concat([length, stream])
}

/** Reads one or more results of {@link deflateChunk}. Throws if one is malformed or too large. */
export function* inflateChunks(bytes: Buffer, maxChunkBytes: number): Generator<Buffer> {
  let at = 0
  do {
    const start = at + lengthBytes
    at = start + bytes.readUInt32LE(at)
    yield inflateSync(bytes.subarray(start, at), { maxOutputLength: maxChunkBytes })
  } while (at < bytes.length)
}
