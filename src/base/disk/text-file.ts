import { closeSync, openSync, readSync } from 'node:fs'
import '../runtime/missing-globals.js'
import { decodeText } from '../encoding/text-decoding.js'

/**
 * Reads and decodes a small file, which may also be a pipe.
 * @throws if the file cannot be read, exceeds `maxBytes` or is not text
 */
export function readTextFile(path: string, maxBytes: number): string {
  const buffer = Buffer.allocUnsafe(maxBytes + 1)
  const descriptor = openSync(path, 'r')
  try {
    let length = 0
    while (length <= maxBytes) {
      const count = readSync(descriptor, buffer, length, buffer.length - length, null)
      if (count === 0) return decodeText(buffer.subarray(0, length))
      length += count
    }
    throw new Error(`the file exceeds the limit of ${maxBytes} bytes`)
  } finally {
    closeSync(descriptor)
  }
}
