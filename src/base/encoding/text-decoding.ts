// Turns the files that users write into text. Also runs in the browser.

import { positionAt } from './syntax-problems.js'

const byteOrderMark = '\ufeff'
/** The byte order mark in a byte string of UTF-8. */
export const markBytes = '\xef\xbb\xbf'

/** The encoding that the byte order mark names. Without one it is UTF-8: nothing is guessed. */
export function encodingOf([first, second]: Uint8Array): 'UTF-8' | 'UTF-16LE' | 'UTF-16BE' {
  if (first === 0xff && second === 0xfe) return 'UTF-16LE'
  return first === 0xfe && second === 0xff ? 'UTF-16BE' : 'UTF-8'
}

function decode(bytes: Uint8Array, fatal = false): string {
  return new TextDecoder(encodingOf(bytes), { fatal }).decode(bytes)
}

/**
 * Decodes a file into text with `\n` line endings.
 * @throws if the bytes are not text in the encoding of {@link encodingOf}
 */
export function decodeText(bytes: Uint8Array): string {
  const text = decodeLossy(bytes)
  if (text.includes('\0')) {
    throw new Error(
      'the file contains NUL bytes, so it is binary, UTF-32, or UTF-16 without a byte order mark; save it as UTF-8',
    )
  }
  const replaced = text.indexOf('\ufffd')
  try {
    // The file may really contain the replacement character.
    if (replaced >= 0) decode(bytes, true)
    return text
  } catch {
    const { line, column } = positionAt(text, replaced)
    throw new Error(
      `line ${line} is not valid ${encodingOf(bytes)} at column ${column}; save the file with the UTF-8 encoding`,
    )
  }
}

/**
 * Like {@link decodeText}, but invalid bytes become U+FFFD. Only for PEM, whose data is ASCII and
 * can be surrounded by anything.
 */
export function decodeLossy(bytes: Uint8Array): string {
  // Concatenated files have byte order marks in the middle, and DOS tools append Ctrl-Z.
  const text = withLineFeeds(decode(bytes)).replace(/(?<=^|\n)\ufeff+/g, '')
  return text.endsWith('\x1a') ? text.slice(0, -1) : text
}

/** What each `\n` from {@link decodeText} replaced, in order. */
export function originalLineBreaks(bytes: Uint8Array): string[] {
  return decode(bytes).match(/(?:\r\n?|\n)\ufeff*/g) ?? []
}

export function withLineFeeds(text: string): string {
  return text.replace(/\r\n?/g, '\n')
}

/** Splits a stored value, which keeps its byte order mark. `mark` is empty if it has none. */
export function splitMark(text: string): { mark: string; body: string } {
  const mark = text.startsWith(byteOrderMark) ? byteOrderMark : ''
  return { mark, body: text.slice(mark.length) }
}
