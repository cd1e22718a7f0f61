// Guesses which values are secrets, to keep them off screens. The web UI shares this module.

import { parseJson } from '../../base/encoding/parse-json.js'
import { markBytes } from '../../base/encoding/text-decoding.js'
import {
  bracketSecrets,
  commentedSecrets,
  doubleQuoted,
  labelledSecrets,
  settingSecrets,
  xmlSecrets,
} from './secrets/fields.js'
import { namesSecret } from './secrets/names.js'
import { isBareWord, patternSecrets } from './secrets/patterns.js'
import type { Span } from './secrets/span.js'

export { looksSecret } from './secrets/names.js'

/** Replaces a secret of any length. */
export const secretMask = '********'

/** Each level of JSON within a JSON string is scanned again, so deeper ones are masked whole. */
const maxStringDepth = 4
const strings = new RegExp(doubleQuoted, 'g')
/** These start with a bracket too: TOML's `[[servers]]`, or a template's `{{ name }}`. */
const sectionOrTemplate = String.raw`\[\[?[\w."' :-]{1,200}\]\]?[ \t]*(?:#.*)?[\r\n]|\{[{%#]`
/** Matches text, where `\s` includes the byte order mark, and byte strings. */
const jsonStart = new RegExp(
  String.raw`^(?:${markBytes})?\s*(?!${sectionOrTemplate})(?:\{|\[\s*[^\sa-zA-Z])`,
)

/** Returns a value's secrets in order, with overlapping ones merged. */
function findSecrets(key: string, value: string): Span[] {
  if (namesSecret(key, value)) return [{ start: 0, end: value.length, name: '' }]
  if (isBareWord(value)) return []
  // An import may store text as a JSON string.
  return secretsInString(key, value, 0) ?? secretsInText(key, value, 0)
}

/** Returns the secrets in the text that a JSON string spells, or undefined if it is not one. */
function secretsInString(key: string, spelling: string, depth: number, at = 0): Span[] | undefined {
  const text = spelling.startsWith('"') ? parseJson(spelling) : undefined
  if (typeof text !== 'string') return undefined
  // Converts ascending offsets in the text to offsets in its JSON spelling.
  let inText = 0
  let inSpelling = 1
  const spelled = (offset: number): number => {
    for (; inText < offset; inText++) {
      if (spelling[inSpelling] !== '\\') inSpelling++
      else inSpelling += spelling[inSpelling + 1] === 'u' ? 6 : 2
    }
    return at + inSpelling
  }
  return secretsInText(key, text, depth + 1).map(({ start, end, name }) => ({
    start: spelled(start),
    end: spelled(end),
    name,
  }))
}

/** A shorter string has no room for a name, an escape and a value. */
const mayHideSecret = (string: string) => string.length > 8 && string.includes('\\')

function secretsInText(key: string, value: string, depth: number): Span[] {
  if (depth > maxStringDepth) return [{ start: 0, end: value.length, name: '' }]
  const isJson = jsonStart.test(value)
  const escaped: Span[][] = []
  // Escapes would mislead the patterns, so such a string is searched as the text that it spells.
  const unescaped = value.replace(strings, (string: string, at: number) => {
    const spans = mayHideSecret(string) ? secretsInString('', string, depth, at) : undefined
    if (spans === undefined) return string
    escaped.push(spans)
    return `"${'.'.repeat(string.length - 2)}"`
  })
  const text = isJson ? unescaped : value
  const found = [
    ...(isJson ? [] : [...settingSecrets(value), ...labelledSecrets(value)]),
    ...commentedSecrets(value),
    ...bracketSecrets(key, value),
    ...xmlSecrets(text),
    ...patternSecrets(text, isJson),
    ...escaped.flat(),
  ]
  const spans: Span[] = []
  for (const span of found.sort((a, b) => a.start - b.start)) {
    const last = spans.at(-1)
    if (last === undefined || span.start >= last.end) spans.push(span)
    else spans[spans.length - 1] = { ...last, end: Math.max(last.end, span.end) }
  }
  return spans
}

/**
 * Masks the whole value if its key looks secret, and otherwise its secret-looking fields, PEM
 * private keys and secrets in URLs. Takes text or byte strings, and returns undefined if there is
 * nothing to mask. Secrets that differ from those in `previous` are marked, for a diff.
 */
export function maskSecrets(key: string, value: string, previous?: string): string | undefined {
  const spans = findSecrets(key, value)
  if (spans.length === 0) return undefined
  const earlier = new Map<string, string[]>()
  const earlierSpans = previous === undefined ? [] : findSecrets(key, previous)
  for (const { start, end, name } of earlierSpans.reverse()) {
    if (!earlier.has(name)) earlier.set(name, [])
    earlier.get(name)?.push(previous?.slice(start, end) ?? '')
  }
  let masked = ''
  let at = 0
  for (const { start, end, name, isJson } of spans) {
    const secret = value.slice(start, end)
    const isChanged = (earlier.get(name)?.pop() ?? secret) !== secret
    const mask = isChanged ? `${secretMask} (changed)` : secretMask
    masked += value.slice(at, start) + (isJson ? `"${mask}"` : mask)
    at = end
  }
  return masked + value.slice(at)
}

/** Returns the parts of a value that {@link maskSecrets} would mask. */
export function secretsIn(key: string, value: string): string[] {
  return findSecrets(key, value).map(({ start, end }) => value.slice(start, end))
}

/** A shorter value, such as `1` or `true`, would match unrelated text. */
const minQuotedSecretLength = 5

/** Masks what looks like a secret in a command's output, and the secret variables that the command was given. */
export function maskOutput(output: string, variables: Iterable<readonly [string, string]>): string {
  const text = [...variables]
    .filter(([name, value]) => value.length >= minQuotedSecretLength && namesSecret(name, value))
    .sort(([, a], [, b]) => b.length - a.length)
    .reduce((text, [, value]) => text.replaceAll(value, secretMask), output)
  return maskSecrets('', text) ?? text
}

/** Two versions of a value. Undefined means that the key does not exist. */
export interface ValuePair {
  readonly before: string | undefined
  readonly after: string | undefined
}

/**
 * Masks both sides of a diff. Returns undefined if neither has a secret.
 * @param counterpart Another key of the same value, as in a copy, which may look secret instead.
 */
export function maskDiff(
  key: string,
  { before, after }: ValuePair,
  counterpart?: string,
): ValuePair | undefined {
  const keyOf = (value: string) =>
    counterpart !== undefined && namesSecret(counterpart, value) ? counterpart : key
  const old = before === undefined ? undefined : maskSecrets(keyOf(before), before)
  const wanted = after === undefined ? undefined : maskSecrets(keyOf(after), after, before)
  if (old === undefined && wanted === undefined) return undefined
  return { before: old ?? before, after: wanted ?? after }
}
