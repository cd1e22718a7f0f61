// Bounds and escapes untrusted text before it goes into an error, a log line or a terminal.

/** Maximum length of user input quoted in an error or log line. */
export const maxQuotedBytes = 200

/**
 * Maximum length of an error message. Even percent-encoded, it fits gRPC's default 8 KiB trailer
 * limit.
 */
export const maxMessageBytes = 1024

const ellipsis = '...'

/** C0 and C1 controls except tab, DEL, line separators, and bidirectional overrides and isolates. */
const controls = /(?!\t)[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu

/** Replaces the characters that a terminal would interpret, newline included, with JSON escapes. */
export function escapeControls(text: string): string {
  return text.replace(controls, (character) => {
    if (character === '\n') return '\\n'
    if (character === '\r') return '\\r'
    return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
  })
}

/** Escapes user input for use in a message and truncates it to {@link maxQuotedBytes}. */
export function excerpt(text: string): string {
  return escapedPrefix(text, escapeControls)
}

/** Like {@link excerpt}, as a JSON string in double quotes. */
export function quote(text: string): string {
  const escapeCharacter = (character: string) =>
    escapeControls(JSON.stringify(character).slice(1, -1))
  return `"${escapedPrefix(text, escapeCharacter)}"`
}

/**
 * Truncates a message to `maxBytes` of UTF-8. Removes the middle, because the cause is usually at
 * the end. Shorter messages are returned unchanged, so clients can still match on them.
 */
export function abridge(text: string, maxBytes = maxMessageBytes): string {
  // A UTF-16 code unit takes at most three bytes.
  if (text.length * 3 <= maxBytes) return text
  if (text.length <= maxBytes && Buffer.byteLength(text) <= maxBytes) return text
  const tailBytes = Math.floor(maxBytes / 4)
  const head = Buffer.from(text.slice(0, maxBytes))
  const tail = Buffer.from(text.slice(-maxBytes))
  let headEnd = maxBytes - tailBytes - ellipsis.length
  let tailStart = tail.length - tailBytes
  while (isContinuationByte(head[headEnd])) headEnd--
  while (isContinuationByte(tail[tailStart])) tailStart++
  return `${head.toString('utf8', 0, headEnd)}${ellipsis}${tail.toString('utf8', tailStart)}`
}

function escapedPrefix(text: string, escapeCharacter: (character: string) => string): string {
  let prefix = ''
  let bytes = 0
  for (const character of text) {
    const escaped = escapeCharacter(character)
    bytes += Buffer.byteLength(escaped)
    if (bytes > maxQuotedBytes) return `${prefix}${ellipsis}`
    prefix += escaped
  }
  return prefix
}

function isContinuationByte(byte = 0): boolean {
  return (byte & 0xc0) === 0x80
}
