import {
  type DescField,
  type DescMessage,
  type JsonObject,
  type JsonValue,
  ScalarType,
} from '@bufbuild/protobuf'
import { messageOf } from '../../../base/errors/errors.js'

/** Bounds the work that parsing one request may cause. */
export interface ElementLimit {
  /** Maximum number of list elements and unknown fields, across all nesting levels. */
  readonly maxElements: number
  /** Creates the error for a request that exceeds the limit. */
  tooManyElements(): Error
}

/**
 * Maximum nesting of objects and arrays. Protobuf allows 100 message levels, each of which may be
 * in a list.
 */
const maxDepth = 200

/**
 * Parses the JSON form of a message into the input of protobuf's `fromJson`. Unlike `JSON.parse`, it
 * keeps every digit of 64-bit integers (as strings), rejects duplicate fields, and stops at the first
 * element beyond the limit. Unknown fields and null fields are dropped.
 * @throws Error if the text is malformed or exceeds a limit
 */
export function parseMessage(type: DescMessage, text: string, limit: ElementLimit): JsonObject {
  return new MessageParser(text, limit).parse(type)
}

const fieldTables = new WeakMap<DescMessage, ReadonlyMap<string, DescField>>()

/**
 * Returns a message's fields keyed by both proto and JSON name, such as `range_end` and `rangeEnd`.
 */
export function fieldsByName(type: DescMessage): ReadonlyMap<string, DescField> {
  return fieldTables.getOrInsertComputed(
    type,
    () =>
      new Map(
        type.fields.flatMap((field) => [
          [field.name, field],
          [field.jsonName, field],
        ]),
      ),
  )
}

const quote = 0x22
const backslash = 0x5c
const comma = 0x2c
const openBracket = 0x5b
const closeBracket = 0x5d
const openBrace = 0x7b
const closeBrace = 0x7d

/** Parses messages and lists directly, and delegates other values to `JSON.parse`. */
class MessageParser {
  readonly #text: string
  readonly #limit: ElementLimit
  #at = 0
  #depth = 0
  #elements = 0

  constructor(text: string, limit: ElementLimit) {
    this.#text = text
    this.#limit = limit
  }

  parse(type: DescMessage): JsonObject {
    this.#expect('{')
    const message = this.#message(type)
    if (this.#peek() !== undefined) throw this.#unexpected()
    return message
  }

  /** Parses a message, starting after its opening brace. */
  #message(type: DescMessage): JsonObject {
    const message: JsonObject = {}
    if (this.#take('}')) return message
    this.#enter()
    const fields = fieldsByName(type)
    const seen: DescField[] = []
    do {
      const name = this.#name()
      const field = fields.get(name)
      if (field === undefined) {
        this.#countElement()
        parseJson(this.#valueText())
        continue
      }
      if (seen.includes(field)) throw new Error(`proto: duplicate field "${name}"`)
      seen.push(field)
      const isList = field.fieldKind === 'list' && this.#take('[')
      const value = isList ? this.#list(field) : this.#value(field)
      if (value !== null) message[field.name] = value
    } while (this.#take(','))
    this.#expect('}')
    this.#depth--
    return message
  }

  /** Parses a list, starting after its opening bracket. */
  #list(field: DescField): JsonValue[] {
    const list: JsonValue[] = []
    if (this.#take(']')) return list
    this.#enter()
    do {
      this.#countElement()
      list.push(this.#value(field))
    } while (this.#take(','))
    this.#expect(']')
    this.#depth--
    return list
  }

  #value(field: DescField): JsonValue {
    if (field.message !== undefined && this.#take('{')) return this.#message(field.message)
    const text = this.#valueText()
    const value = parseJson(text)
    if (field.scalar === undefined || !longTypes.has(field.scalar)) return value
    if (typeof value === 'number') return exactInteger(field, text.trim())
    return typeof value === 'string' ? exactInteger(field, value) : value
  }

  /** Reads a field name and its colon. */
  #name(): string {
    if (this.#peek() !== '"') throw this.#unexpected()
    const start = this.#at
    this.#skipString()
    const name = parseJson(this.#text.slice(start, this.#at)) as string
    this.#expect(':')
    return name
  }

  /** Finds the end of any value, and applies the limits to its contents. Does not check its syntax. */
  #valueText(): string {
    const text = this.#text
    const start = this.#at
    const outerDepth = this.#depth
    while (this.#at < text.length) {
      const code = text.charCodeAt(this.#at)
      if (code === quote) {
        this.#skipString()
        continue
      }
      if (code === openBrace || code === openBracket) {
        this.#enter()
        this.#countElement()
      } else if (code === comma || code === closeBrace || code === closeBracket) {
        if (this.#depth === outerDepth) break
        if (code === comma) this.#countElement()
        else this.#depth--
      }
      this.#at++
    }
    return text.slice(start, this.#at)
  }

  #skipString(): void {
    const text = this.#text
    for (let at = this.#at; ;) {
      at = text.indexOf('"', at + 1)
      let backslashes = 0
      while (text.charCodeAt(at - backslashes - 1) === backslash) backslashes++
      if (backslashes % 2 === 1) continue
      this.#at = at === -1 ? text.length : at + 1
      return
    }
  }

  #enter(): void {
    if (++this.#depth > maxDepth)
      throw new Error(`JSON is nested more than ${maxDepth} levels deep`)
  }

  #countElement(): void {
    if (++this.#elements > this.#limit.maxElements) throw this.#limit.tooManyElements()
  }

  /** Skips whitespace, and returns the next character without consuming it. */
  #peek(): string | undefined {
    for (;;) {
      const next = this.#text[this.#at]
      if (next !== ' ' && next !== '\n' && next !== '\r' && next !== '\t') return next
      this.#at++
    }
  }

  #take(character: string): boolean {
    if (this.#peek() !== character) return false
    this.#at++
    return true
  }

  #expect(character: string): void {
    if (!this.#take(character)) throw this.#unexpected()
  }

  #unexpected(): Error {
    const found = JSON.stringify(this.#peek()) ?? 'end'
    return new Error(`malformed JSON: unexpected ${found} at position ${this.#at}`)
  }
}

function parseJson(text: string): JsonValue {
  try {
    return JSON.parse(text) as JsonValue
  } catch (error) {
    throw new Error(`malformed JSON: ${messageOf(error)}`)
  }
}

const longTypes: ReadonlySet<ScalarType> = new Set([
  ScalarType.INT64,
  ScalarType.UINT64,
  ScalarType.SINT64,
  ScalarType.FIXED64,
  ScalarType.SFIXED64,
])

/** `BigInt` takes seconds for megabytes of digits, so longer numbers never reach it. */
const maxNumberLength = 100
const maxLongDigits = 20

/**
 * Rewrites a number such as `1.5e3` as plain digits, without rounding. `fromJson` checks the range
 * and validates non-decimal text.
 */
function exactInteger(field: DescField, text: string): string {
  if (text.length > maxNumberLength) throw invalidInteger(field, text)
  const match = /^(-?)(\d+)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/.exec(text)
  if (match === null) return text
  const [, sign, whole, fraction = '', exponent = '0'] = match
  const digits = `${whole}${fraction}`
  const significant = digits.replace(/0+$/, '')
  if (significant === '') return '0'
  const zeros = digits.length - significant.length + Number(exponent) - fraction.length
  if (zeros < 0 || zeros > maxLongDigits) throw invalidInteger(field, text)
  return `${sign}${significant}${'0'.repeat(zeros)}`
}

function invalidInteger(field: DescField, text: string): Error {
  const shown = JSON.stringify(text.slice(0, maxNumberLength))
  return new Error(`proto: invalid value for 64-bit integer field ${field.name}: ${shown}`)
}
