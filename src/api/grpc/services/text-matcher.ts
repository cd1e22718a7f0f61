import { isAscii, isUtf8 } from 'node:buffer'

/** Returns a test for bytes that contain `text`. Text that is not UTF-8 has no case. */
export function textMatcher(text: Buffer, ignoresCase: boolean): (bytes: Buffer) => boolean {
  if (!ignoresCase || !isUtf8(text)) return (bytes) => bytes.includes(text)
  // Latin-1 decodes much faster, and is enough to find ASCII.
  const encoding = isAscii(text) ? 'latin1' : 'utf8'
  // Sigma is the only letter whose lower case depends on its position in a word.
  const fold = (bytes: Buffer) => bytes.toString(encoding).toLowerCase().replaceAll('ς', 'σ')
  const folded = fold(text)
  return (bytes) => fold(bytes).includes(folded)
}
