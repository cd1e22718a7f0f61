// Decodes text that users write, in whichever encoding and line endings their editor chose. Also
// runs in the browser.

/** What {@link decodeText} puts in place of bytes that are invalid in the detected encoding. */
export const undecodable = '\ufffd'

/**
 * Decodes UTF-8, UTF-16 or UTF-32 into text with `\n` line endings. Without a byte order mark,
 * UTF-16 and UTF-32 must start with a Latin character. Legacy code pages cannot be told apart, so
 * their non-ASCII bytes become {@link undecodable}, which callers must reject outside comments.
 * @throws if the bytes are not text
 */
export function decodeText(bytes: Uint8Array): string {
  const text = decodeUnicode(bytes, false)
  if (text.includes('\0')) throw new Error('the file contains NUL bytes; save it as UTF-8 text')
  // Concatenated files have byte order marks in the middle, and DOS tools append Ctrl-Z.
  const lines = text.replace(/\r\n?/g, '\n').replace(/(?<=^|\n)\ufeff+/g, '')
  return lines.endsWith('\x1a') ? lines.slice(0, -1) : lines
}

/** What each `\n` from {@link decodeText} replaced, in order. */
export function originalLineBreaks(bytes: Uint8Array): string[] {
  return decodeUnicode(bytes, false).match(/(?:\r\n?|\n)\ufeff*/g) ?? []
}

/** Tells a file that really contains {@link undecodable} from one with invalid bytes. */
export function isValidUnicode(bytes: Uint8Array): boolean {
  try {
    decodeUnicode(bytes, true)
    return true
  } catch {
    return false
  }
}

function decodeUnicode(bytes: Uint8Array, fatal: boolean): string {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  const startsText = (unit: number) => unit === 0xfeff || (unit > 0 && unit <= 0xff)
  for (const unitBytes of [4, 2]) {
    if (bytes.length < unitBytes) continue
    for (const isLittle of [true, false]) {
      const first = unitBytes === 4 ? view.getUint32(0, isLittle) : view.getUint16(0, isLittle)
      if (!startsText(first)) continue
      if (bytes.length % unitBytes !== 0) {
        throw new Error(
          `the file is truncated or not all UTF-${unitBytes * 8}; save it as UTF-8 text`,
        )
      }
      if (unitBytes === 4) return decodeUtf32(view, isLittle, fatal)
      return new TextDecoder(isLittle ? 'utf-16le' : 'utf-16be', { fatal }).decode(bytes)
    }
  }
  return new TextDecoder('utf-8', { fatal }).decode(bytes)
}

function decodeUtf32(view: DataView, isLittleEndian: boolean, fatal: boolean): string {
  let text = ''
  for (let at = 0; at < view.byteLength; at += 4) {
    const codePoint = view.getUint32(at, isLittleEndian)
    text += codePoint > 0x10ffff && !fatal ? undecodable : String.fromCodePoint(codePoint)
  }
  return text
}
