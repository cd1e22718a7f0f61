// The one encoding of settings: a value that is valid JSON is read as JSON, and any other as text.

import { parseJson } from '../../base/encoding/parse-json.js'

/** Spares most text the cost of an exception, including IDs, addresses and dates that start with a digit. */
const mayBeJson = /^\s*(?:["[{]|(?:-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null)\s*$)/
export const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g

/** `text` and `quoted` are the two spellings of a string. */
export const valueTypes = [
  'text',
  'quoted',
  'number',
  'boolean',
  'null',
  'array',
  'object',
] as const

export type ValueType = (typeof valueTypes)[number]

export interface DecodedValue {
  readonly type: ValueType
  readonly value: unknown
  /** What a variable holds: a string without quotes, nothing for `null`, and the rest as spelled. */
  readonly text: string
}

/** Every reader of settings decodes with this function. */
export function decodeValue(stored: string): DecodedValue {
  const value = mayBeJson.test(stored) ? parseJson(stored) : undefined
  if (value === undefined) return { type: 'text', value: stored, text: stored }
  if (value === null) return { type: 'null', value, text: '' }
  if (typeof value === 'string') return { type: 'quoted', value, text: value }
  return { type: Array.isArray(value) ? 'array' : (typeof value as ValueType), value, text: stored }
}

/** Quotes a string only if it would be decoded as something else. Also takes UTF-8 bytes. */
export function encodeString(text: string): string {
  return decodeValue(text).type === 'text' ? text : JSON.stringify(text)
}

/**
 * Encodes a value of a format without types. `80` may be read as a number, but `1.10` and `null`
 * are quoted, because they would come back as other text. Also takes UTF-8 bytes.
 */
export function encodeUntyped(text: string): string {
  const { type } = decodeValue(text)
  const isRespelled = (type === 'number' || type === 'boolean') && `${parseSetting(text)}` !== text
  const needsQuotes = isRespelled || type === 'quoted' || type === 'null' || looksLikeHash(text)
  return needsQuotes && type !== 'text' ? JSON.stringify(text) : text
}

/**
 * Whether digits around an `e`, such as `4521e87`, are more likely hexadecimal than a number with an
 * exponent. A short commit hash has seven characters and a color six, but `1000e6` is a number.
 */
export function looksLikeHash(text: string): boolean {
  return /^\d+e\d+$/i.test(text) && text.length >= (Number.isSafeInteger(Number(text)) ? 7 : 6)
}

/**
 * Returns the JavaScript value of a setting. An integer that a double would round, a number outside
 * its range, and one that {@link looksLikeHash} become a string of the same spelling.
 */
export function parseSetting(stored: string): unknown {
  const { type, value } = decodeValue(stored)
  return type !== 'text' && /\d{16}|\d[eE]/.test(stored)
    ? JSON.parse(stored.replace(stringOrNumber, quoteInexact))
    : value
}

function quoteInexact(token: string): string {
  return token.startsWith('"') || fitsDouble(token) ? token : `"${token}"`
}

function fitsDouble(token: string): boolean {
  const number = Number(token)
  if (/^-?\d+$/.test(token)) return Number.isSafeInteger(number)
  const underflows = number === 0 && /^[-0.]*[1-9]/.test(token)
  return Number.isFinite(number) && !underflows && !looksLikeHash(token)
}
