import { prefixEnd } from '../../base/encoding/byte-string.js'
import { escapeControls } from '../../base/encoding/quoting.js'
import { fromText as bytesOf, decodeUtf8 as textOf } from '../../transfer/utf8.js'

export { bytesOf, textOf }

/** A binary string with one character per byte, which sorts like keys on the server. */
export type Bytes = string

/** Formats bytes for display, escaping unprintable ones as `\x00` or `\u202e`. */
export function shown(bytes: Bytes): string {
  const text = textOf(bytes)
  const escaped = (unit: string) => `\\x${unit.charCodeAt(0).toString(16).padStart(2, '0')}`
  if (text === undefined) return bytes.replace(/[^\x20-\x7e]/g, escaped)
  // biome-ignore lint/suspicious/noControlCharactersInRegex: these are what nobody could see
  return escapeControls(text.replace(/[\x00-\x1f\x7f]/g, escaped))
}

/** Like {@link shown}, but text keeps its line breaks and tabs. */
export function shownValue(bytes: Bytes): string {
  const text = textOf(bytes)
  return text === undefined || /(?![\t\n\r])\p{Cc}/u.test(text) ? shown(bytes) : shownLines(text)
}

/** Escapes the controls in `text`, except line breaks and tabs. */
export function shownLines(text: string): string {
  return text.replace(/[^\n\r]+/g, escapeControls)
}

export function toBase64(bytes: Bytes): string {
  return btoa(bytes)
}

export function fromBase64(text = ''): Bytes {
  return atob(text)
}

/** Returns the request fields that select all keys with `prefix`. */
export function prefixRange(prefix: Bytes): { key: string; range_end: string } {
  const end = prefixEnd(prefix) ?? '\0'
  return { key: toBase64(prefix || '\0'), range_end: toBase64(end) }
}

/** Formats at most `maxBytes` for display, without splitting a UTF-8 character. */
export function excerpt(bytes: Bytes, maxBytes: number, format = shown): string {
  if (bytes.length <= maxBytes) return format(bytes)
  let end = maxBytes
  while (end > maxBytes - 3 && (bytes.charCodeAt(end) & 0xc0) === 0x80) end--
  return `${format(bytes.slice(0, end))}…`
}
