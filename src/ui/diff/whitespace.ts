const marks: Readonly<Record<string, string>> = { ' ': '·', '\t': '\\t', '\r': '\\r', '\n': '\\n' }

/** Line ends and a byte order mark count as whitespace. */
export function differOnlyInWhitespace(
  one: string | undefined,
  other: string | undefined,
): boolean {
  if (one === undefined || other === undefined || one === other) return false
  return one.replace(/\s+/g, '') === other.replace(/\s+/g, '')
}

/** Replaces each whitespace character with a visible mark, which leaves a single line. */
export function markWhitespace(text: string): string {
  return text.replace(
    /\s/g,
    (unit) => marks[unit] ?? `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )
}

/** Like {@link markWhitespace}, but keeps the lines. */
export function markWhitespaceInLines(text: string): string {
  return text
    .split(/(?<=\n|\r(?!\n))/)
    .map(markWhitespace)
    .join('\n')
}
