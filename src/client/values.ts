import { inspect, types } from 'node:util'
import { isSignal } from '../base/async/cancel-signal.js'
import { excerpt, quote } from '../base/encoding/quoting.js'
import { nativeJsonProblem } from '../base/encoding/syntax-problems.js'
import { MetastoreError } from '../base/errors/errors.js'
import { maxReasonBytes } from '../base/reason.js'
import { isPromise, isUint8Array } from '../base/runtime/realm.js'

/** Encodes and decodes client values. Only an asynchronous schema makes it return promises. */
export interface ValueCodec<Value> {
  /**
   * Writers must also call {@link check}, as {@link encodeChecked} does.
   * @throws TypeError for a value of another type
   */
  encode(value: unknown): Buffer
  /**
   * Present if there is a schema.
   * @throws TypeError if the encoded value does not match it
   */
  check?(bytes: Buffer): unknown
  /** @throws MetastoreError `value-unreadable` when the bytes are not of this type */
  decode(bytes: Buffer): Value | Promise<Value>
}

/** @throws TypeError for a value that is of another type or does not match the schema */
export function encodeChecked(
  values: ValueCodec<unknown>,
  value: unknown,
): Buffer | Promise<Buffer> {
  const bytes = values.encode(value)
  return andThen(values.check?.(bytes), () => bytes)
}

/** Calls `next` at once unless `value` is a promise, so that requests keep the order of the calls. */
export function andThen<T, Result>(
  value: T | Promise<T>,
  next: (value: T) => Result | Promise<Result>,
): Result | Promise<Result> {
  return isPromise(value) ? (value as Promise<T>).then(next) : next(value)
}

/** A `value-unreadable` error for one version of a key. */
export class UnreadableValueError extends MetastoreError {
  readonly key: string
  readonly revision: number
  /** @internal The message without the key. */
  readonly reason: string

  constructor(key: string, revision: number, reason: string, options?: { cause?: unknown }) {
    super('value-unreadable', `${quote(key)}: ${reason}`, options)
    this.key = key
    this.revision = revision
    this.reason = reason
  }
}

export const textValues: ValueCodec<string> = {
  encode: (value) => {
    return textBytes(value, 'the value', '; use json() or bytes() for other value types')
  },
  decode: (bytes) => bytes.toString(),
}

export const byteValues: ValueCodec<Uint8Array> = {
  /** Copies the bytes, because the caller may modify them later. */
  encode: (value) => {
    if (!isUint8Array(value)) throw new TypeError('the value must be a Uint8Array')
    return Buffer.from(value)
  },
  /** Copies the bytes, because a view would keep the whole message in memory. */
  decode: (bytes) => Uint8Array.from(bytes),
}

export function jsonValues<Value>(): ValueCodec<Value> {
  return {
    encode: (value) => {
      const text: string | undefined = JSON.stringify(value)
      if (text === undefined)
        throw new TypeError(`cannot serialize a value of type ${typeof value} as JSON`)
      return Buffer.from(text)
    },
    decode: (bytes) => {
      try {
        return JSON.parse(bytes.toString()) as Value
      } catch (error) {
        throw new MetastoreError(
          'value-unreadable',
          `the value is not valid JSON: ${nativeJsonProblem(error as Error)}`,
        )
      }
    },
  }
}

type OptionRule = readonly [expected: string, holds: (value: unknown) => boolean]

const positiveInteger: OptionRule = ['an integer greater than 0', (value) => isWhole(value, 1)]

const boolean: OptionRule = ['a boolean', (value) => typeof value === 'boolean']

const pointInTime: OptionRule = [
  'a Date after 1970, a revision or a string such as "15m"',
  (value) => typeof value === 'string' || isWhole(types.isDate(value) ? value.getTime() : value, 1),
]

const optionRules: Readonly<Record<string, OptionRule>> = {
  ttlSeconds: [
    'a number greater than 0',
    (value) => typeof value === 'number' && isWhole(Math.ceil(value), 1),
  ],
  ifRevision: ['a revision or 0', (value) => isWhole(value, 0)],
  from: ['a revision', (value) => isWhole(value, 1)],
  revision: ['a revision', (value) => isWhole(value, 1)],
  ifUnchangedSince: ['a revision', (value) => isWhole(value, 1)],
  at: pointInTime,
  since: pointInTime,
  until: pointInTime,
  to: pointInTime,
  time: pointInTime,
  author: ['a non-empty string', (value) => typeof value === 'string' && value !== ''],
  cacheFile: ['a path', (value) => typeof value === 'string' && value !== ''],
  required: [
    'a boolean or an array of prefixes',
    (value) => typeof value === 'boolean' || Array.isArray(value),
  ],
  rolling: [
    'a boolean or an object',
    (value) => typeof value === 'boolean' || (typeof value === 'object' && value !== null),
  ],
  minReadyMs: ['a non-negative integer', (value) => isWhole(value, 0)],
  job: ['a boolean', (value) => typeof value === 'boolean'],
  bakeTimeMs: ['a non-negative integer', (value) => isWhole(value, 0)],
  ready: ['a function', (value) => typeof value === 'function'],
  reason: [
    `a well-formed string of at most ${maxReasonBytes} bytes`,
    (value) =>
      typeof value === 'string' &&
      Buffer.byteLength(value) <= maxReasonBytes &&
      !/\p{Surrogate}/u.test(value),
  ],
  limit: positiveInteger,
  pageSize: positiveInteger,
  maxAttempts: positiveInteger,
  all: boolean,
  only: ['a non-empty array of names', (value) => Array.isArray(value) && value.length > 0],
  except: ['an array of names', Array.isArray],
  singleKey: boolean,
  prune: boolean,
  force: boolean,
  dryRun: boolean,
  previous: boolean,
  expand: boolean,
  signal: ['an AbortSignal', isSignal],
  onGap: ['a function', (value) => typeof value === 'function'],
  onError: ['a function', (value) => typeof value === 'function'],
}

function isWhole(value: unknown, least: number): boolean {
  return Number.isSafeInteger(value) && (value as number) >= least
}

/**
 * Validates options for plain JavaScript callers, whose mistakes would otherwise go unnoticed.
 * @throws TypeError for an unknown option or an invalid value
 */
export function checkOptions(options: unknown, ...known: readonly string[]): void {
  if (typeof options !== 'object' || options === null) {
    throw new TypeError(`options must be an object (valid options: ${known.join(', ')})`)
  }
  for (const [name, value] of Object.entries(options)) {
    if (!known.includes(name)) {
      throw new TypeError(`unknown option ${excerpt(name)} (valid options: ${known.join(', ')})`)
    }
    const [expected, holds] = optionRules[name] ?? []
    if (value !== undefined && holds?.(value) === false) {
      throw new TypeError(
        `${name} must be ${expected}, not ${inspect(value, { depth: -1, maxStringLength: 50 })}`,
      )
    }
  }
}

/** @throws TypeError if `text` is not a string or cannot be encoded as UTF-8 */
export function textBytes(text: unknown, what: string, hint = ''): Buffer {
  if (typeof text !== 'string') {
    throw new TypeError(
      `${what} must be a string, not ${text === null ? 'null' : typeof text}${hint}`,
    )
  }
  if (/\p{Surrogate}/u.test(text)) throw new TypeError(`${what} must not contain a lone surrogate`)
  return Buffer.from(text)
}
