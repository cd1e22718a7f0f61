import { quote } from '../base/encoding/quoting.js'
import type { ByteString } from './stored-entry.js'

const nonAscii = /[\u0080-\uffff]/
const chunkBytes = 8192

/** Encodes text as UTF-8. */
export function fromText(text: string): ByteString {
  if (!nonAscii.test(text)) return text
  const bytes = new TextEncoder().encode(text)
  let result = ''
  for (let at = 0; at < bytes.length; at += chunkBytes) {
    result += Reflect.apply(String.fromCharCode, null, bytes.subarray(at, at + chunkBytes))
  }
  return result
}

/** Decodes UTF-8. Returns undefined for invalid UTF-8 and for control bytes that text lacks. */
export function toText(bytes: ByteString): string | undefined {
  return /[^\t\n\r -\xff]/.test(bytes) ? undefined : decodeUtf8(bytes)
}

/** Returns undefined for invalid UTF-8. */
export function decodeUtf8(bytes: ByteString): string | undefined {
  if (!nonAscii.test(bytes)) return bytes
  const array = new Uint8Array(bytes.length)
  for (let at = 0; at < bytes.length; at++) array[at] = bytes.charCodeAt(at)
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(array)
  } catch {
    return undefined
  }
}

/** Quotes a key for a message. */
export function quoteKey(key: ByteString): string {
  return quote(toText(key) ?? key)
}
