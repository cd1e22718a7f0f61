import { maskSecrets } from '../../domain/keys/secrets.js'
import { type Bytes, bytesOf, excerpt, shown } from '../base/bytes.js'
import { findMatch, type SearchTerm } from '../base/match.js'

const maxShownBytes = 200
/** Shown before a match. */
const leadCharacters = 10

/** The start of a value, or the part that matches a search, on one line. */
export interface ValuePreview {
  readonly text: string
  /** Replaces `text` until it is revealed. Undefined if `text` has no secret. */
  readonly masked: string | undefined
  /** Set if the value is shortened, unless its size would say something about a secret. */
  readonly fullBytes: number | undefined
}

export function previewOf(key: Bytes, value: Bytes, term?: SearchTerm): ValuePreview {
  // Masks before it shortens, because what follows a secret can be what identifies it.
  const masked = maskSecrets(key, value)
  const text = lineOf(value, term)
  const maskedText = masked === undefined ? text : lineOf(masked, term)
  return {
    text,
    masked: maskedText === text ? undefined : maskedText,
    fullBytes: masked === undefined && value.length > maxShownBytes ? value.length : undefined,
  }
}

function lineOf(value: Bytes, term: SearchTerm | undefined): string {
  const line = term === undefined ? '' : shownOnOneLine(value)
  const start = (findMatch(line, term)?.start ?? 0) - leadCharacters
  if (start <= leadCharacters) return excerpt(value, maxShownBytes, shownOnOneLine)
  return `…${excerpt(bytesOf(line.slice(start, start + maxShownBytes + 1)), maxShownBytes)}`
}

function shownOnOneLine(bytes: Bytes): string {
  return shown(bytes.replace(/[\t\r\n][ \t\r\n]*/g, ' '))
}
