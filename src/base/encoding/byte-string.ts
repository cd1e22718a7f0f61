/**
 * Bytes as a string of code units 0 to 255. JavaScript compares and hashes such strings natively,
 * in byte order, which is several times faster than using buffers as tree or map keys.
 */
export type ByteString = string

/**
 * Returns the exclusive upper bound of the strings that start with `prefix`, or undefined if there
 * is none.
 */
export function prefixEnd(prefix: ByteString): ByteString | undefined {
  for (let index = prefix.length - 1; index >= 0; index--) {
    const unit = prefix.charCodeAt(index)
    if (unit < 255) return prefix.slice(0, index) + String.fromCharCode(unit + 1)
  }
  return undefined
}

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
