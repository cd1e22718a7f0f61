import { parseJson } from '../../base/encoding/parse-json.js'
import { splitMark, withLineFeeds } from '../../base/encoding/text-decoding.js'

export type Language = 'json' | 'yaml' | 'text'

/** Guesses a value's language. */
export function languageOf(text: string): Language {
  if (/^\s*[[{]/.test(text) && isJson(text)) return 'json'
  return /^(?:---|[\w.-]+:(?: .*)?)$/m.test(bareText(text.slice(0, 2000))) && /[\r\n]/.test(text)
    ? 'yaml'
    : 'text'
}

/** Removes a byte order mark and converts line ends to LF. */
export function bareText(text: string): string {
  return withLineFeeds(splitMark(text).body)
}

export function isJson(text: string): boolean {
  return parseJson(bareText(text)) !== undefined
}

/**
 * Pretty-prints JSON, changing only the whitespace between tokens. Returns undefined if it is
 * already formatted or not JSON.
 */
export function tidied(text: string): string | undefined {
  if (languageOf(text) !== 'json') return undefined
  // Placeholders keep JSON.parse from rounding numbers, and from reordering or merging keys.
  const tokens: string[] = []
  const outline = text
    .trim()
    .replace(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g, (token) => `"#${tokens.push(token) - 1}"`)
  const body = JSON.stringify(JSON.parse(outline), null, 2)
    .replaceAll('\n', /\r\n?|\n/.exec(text)?.[0] ?? '\n')
    .replace(/"#(\d+)"/g, (_, index) => tokens[index] ?? '')
  const tidy = splitMark(text).mark + body + text.slice(text.trimEnd().length)
  return tidy === text ? undefined : tidy
}
