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

/** Anything but printable ASCII. Text without it has one byte per character, and no controls. */
const unusual = /[^ -~]/

/** Replaces the characters that a terminal would interpret, newline included, with JSON escapes. */
export function escapeControls(text: string): string {
  if (!unusual.test(text)) return text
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
  return `"${escapedPrefix(text, escapeAsJson)}"`
}

function escapeAsJson(text: string): string {
  return escapeControls(JSON.stringify(text).slice(1, -1))
}

/**
 * Quotes an argument for a shell. Control characters become escapes inside `$'...'`. dash reads that
 * as `$` and an ordinary quoted string, which `\'` would end, so an apostrophe becomes `\x27`.
 */
export function shellWord(word: string): string {
  // zsh expands `=name` to the path of a command.
  if (/^(?!=)[\w@%+=:,./-]+$/.test(word)) return word
  if (escapeControls(word) === word) return `'${word.replaceAll("'", `'\\''`)}'`
  const bytesOf = (character: string) => encodeURIComponent(character).replaceAll('%', '\\x')
  const escaped = word.replaceAll('\\', '\\\\').replaceAll("'", '\\x27')
  return `$'${escaped.replace(controls, bytesOf)}'`
}

/**
 * Truncates a message to `maxBytes` of UTF-8. Removes the middle, because the cause is usually at
 * the end. Shorter messages are returned unchanged, so clients can still match on them.
 */
export function abridge(text: string, maxBytes = maxMessageBytes): string {
  // A UTF-16 code unit takes at most three bytes.
  if (text.length * 3 <= maxBytes) return text
  if (text.length <= maxBytes && utf8Length(text) <= maxBytes) return text
  const tailBytes = Math.floor(maxBytes / 4)
  const head = fitting([...text.slice(0, maxBytes)], maxBytes - tailBytes - ellipsis.length)
  const tail = fitting([...text.slice(-maxBytes)].reverse(), tailBytes).reverse()
  return `${head.join('')}${ellipsis}${tail.join('')}`
}

/** Returns the leading characters that fit in `maxBytes`. */
function fitting(characters: readonly string[], maxBytes: number): string[] {
  let bytes = 0
  return characters.filter((character) => {
    bytes += utf8Length(character)
    return bytes <= maxBytes
  })
}

/** @param escapeText Escapes each character on its own, and never shortens one. */
function escapedPrefix(text: string, escapeText: (text: string) => string): string {
  // One more unit shows that the text is too long. If it is half of a pair, it never fits.
  const start = text.slice(0, maxQuotedBytes + 1)
  const escaped = escapeText(start)
  if (utf8Length(escaped) <= maxQuotedBytes) return escaped
  if (escaped === start && !unusual.test(start)) return start.slice(0, maxQuotedBytes) + ellipsis
  // Bisects for the longest start that fits, so that no escape sequence is cut.
  const characters = [...start]
  let fits = 0
  let exceeds = characters.length
  let prefix = ''
  while (exceeds - fits > 1) {
    const middle = (fits + exceeds) >>> 1
    const longer = prefix + escapeText(characters.slice(fits, middle).join(''))
    if (utf8Length(longer) > maxQuotedBytes) exceeds = middle
    else [fits, prefix] = [middle, longer]
  }
  return `${prefix}${ellipsis}`
}

/** The web UI shares this module, so it cannot use Buffer. */
function utf8Length(text: string): number {
  if (!unusual.test(text)) return text.length
  let bytes = 0
  for (const character of text) {
    const code = character.codePointAt(0) ?? 0
    bytes += code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x1_0000 ? 3 : 4
  }
  return bytes
}
