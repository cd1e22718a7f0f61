// Reads text that users write, in whichever encoding and line endings their editor chose.

import { closeSync, openSync, readSync } from 'node:fs'

/** What {@link decodeText} puts in place of bytes that are invalid in the detected encoding. */
export const undecodable = '\ufffd'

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

/**
 * Decodes UTF-8, UTF-16 or UTF-32 into text with `\n` line endings. Without a byte order mark,
 * UTF-16 and UTF-32 must start with a Latin character. Legacy code pages cannot be told apart, so
 * their non-ASCII bytes become {@link undecodable}, which callers must reject outside comments.
 * @throws if the bytes are not text
 */
export function decodeText(bytes: Uint8Array): string {
  const text = decodeUnicode(Buffer.from(bytes))
  if (text.includes('\0')) throw new Error('the file contains NUL bytes; save it as UTF-8 text')
  // Concatenated files have byte order marks in the middle, and DOS tools append Ctrl-Z.
  const lines = text.replace(/\r\n?/g, '\n').replace(/^\ufeff+/gm, '')
  return lines.endsWith('\x1a') ? lines.slice(0, -1) : lines
}

function decodeUnicode(bytes: Buffer): string {
  const startsText = (unit: number) => unit === 0xfeff || (unit > 0 && unit <= 0xff)
  if (bytes.length >= 4) {
    if (startsText(bytes.readUInt32LE())) return decodeUtf32(bytes)
    if (startsText(bytes.readUInt32BE())) return decodeUtf32(wholeUnits(bytes, 4).swap32())
  }
  if (bytes.length >= 2) {
    if (startsText(bytes.readUInt16LE())) return wholeUnits(bytes, 2).toString('utf16le')
    if (startsText(bytes.readUInt16BE())) return wholeUnits(bytes, 2).swap16().toString('utf16le')
  }
  return bytes.toString('utf8')
}

function decodeUtf32(littleEndian: Buffer): string {
  const { length } = wholeUnits(littleEndian, 4)
  let text = ''
  for (let at = 0; at < length; at += 4) {
    const codePoint = littleEndian.readUInt32LE(at)
    text += codePoint > 0x10ffff ? undecodable : String.fromCodePoint(codePoint)
  }
  return text
}

function wholeUnits(bytes: Buffer, unitBytes: number): Buffer {
  if (bytes.length % unitBytes === 0) return bytes
  throw new Error(`the file is truncated or not all UTF-${unitBytes * 8}; save it as UTF-8 text`)
}
