import { types } from 'node:util'
import { type CancelSignal, CancelSource, isSignal } from '../base/async/cancel-signal.js'
import { MetastoreError } from '../base/errors/errors.js'
import type { MembersOptions, SnapshotCallOptions } from '../store/store.js'
import type { WatchSink } from '../store/watch/index.js'
import { Compare, CompareTarget } from '../wire/index.js'
import type { Field, MessageFields } from '../wire/message-fields.js'

/** Maximum nesting depth, in path steps. A nested transaction takes three. */
const maxPathSteps = 600
/** Longer paths and names are truncated in error messages. */
const maxShownSteps = 12
const maxShownCharacters = 40

/** The field compared for each target. */
const comparedFields: Readonly<Record<number, keyof Compare>> = {
  [CompareTarget.VERSION]: 'version',
  [CompareTarget.CREATE]: 'createRevision',
  [CompareTarget.MOD]: 'modRevision',
  [CompareTarget.VALUE]: 'value',
  [CompareTarget.LEASE]: 'lease',
}

/** The built-in getter, which still works if the caller has shadowed `byteLength`. */
const byteLengthOf = Object.getOwnPropertyDescriptor(
  Object.getPrototypeOf(Uint8Array.prototype),
  'byteLength',
)?.get as (this: Uint8Array) => number

type Values = Readonly<Record<string, unknown>>

/** Validated request options. */
export interface CheckedOptions {
  readonly values: Omit<MembersOptions & SnapshotCallOptions, 'signal'>
  readonly signal: ProgramSignal | undefined
}

/**
 * Validates and copies the arguments of one embedded API call. Each value is read only once, so the
 * caller cannot change it after validation. Methods throw a TypeError that names the invalid value
 * and the expected type, or a MetastoreError `request-too-large`.
 */
export class ArgumentReader {
  readonly #method: string
  /** Path to the current value, for error messages. */
  readonly #path: (string | number)[] = []
  #bytesLeft: number

  /**
   * `maxBytes` is the approximate request size limit. It also bounds the traversal of circular
   * objects.
   */
  constructor(method: string, maxBytes: number) {
    this.#method = method
    this.#bytesLeft = maxBytes
  }

  /** Omitted fields take their defaults, including in nested messages. */
  message<Message>(value: unknown, description: MessageFields<Message>): Message {
    return this.#withPath(() => this.#message(value, description))
  }

  id(name: string, value: unknown): bigint {
    return this.#withPath(() => {
      this.#path.push(name)
      return typeof value === 'bigint' ? value : readId(value)
    })
  }

  sink(value: unknown): WatchSink {
    return this.#withPath(() => {
      this.#path.push('sink')
      const isSink = typeof value === 'object' && value !== null && 'send' in value
      if (!isSink || typeof value.send !== 'function') {
        throw invalidValue(value, 'an object with a send method')
      }
      return value as WatchSink
    })
  }

  /** `flags` lists the boolean options. The caller must release the returned signal. */
  options(value: unknown, flags: readonly (keyof CheckedOptions['values'])[] = []): CheckedOptions {
    return this.#withPath(() => {
      if (value === undefined) return { values: {}, signal: undefined }
      this.#path.push('options')
      const given = valuesOf(value, [...flags, 'signal', 'reason'])
      const values: Record<string, boolean | string> = {}
      for (const name of flags) {
        const flag = this.#enter(given, name)
        if (flag !== undefined) values[name] = readBool(flag)
        this.#path.pop()
      }
      const reason = this.#enter(given, 'reason')
      if (typeof reason === 'string') values.reason = reason
      else if (reason !== undefined) throw invalidValue(reason, 'a string')
      this.#path.pop()
      const signal = this.#enter(given, 'signal')
      return { values, signal: signal === undefined ? undefined : ProgramSignal.listenTo(signal) }
    })
  }

  /** Prefixes errors with the method name and value path. */
  #withPath<Result>(read: () => Result): Result {
    try {
      return read()
    } catch (error) {
      if (error instanceof MetastoreError) throw error
      const place = `${this.#method}: ${pathOf(this.#path)}`
      if (error instanceof InvalidValue) throw new TypeError(`${place} ${error.message}`)
      throw new TypeError(`${place} cannot be read`, { cause: error })
    }
  }

  /** Extends the path first, because a user-defined getter may throw. */
  #enter(values: Values, name: string): unknown {
    this.#path.push(name)
    return values[name]
  }

  #message<Message>(value: unknown, { codec, fields }: MessageFields<Message>): Message {
    this.#countBytes(1)
    if (this.#path.length > maxPathSteps) throw new InvalidValue('is circular or nested too deeply')
    const known: Readonly<Record<string, Field>> = fields
    const names = Object.keys(known)
    const given = valuesOf(value, names)
    const message: Record<string, unknown> = {}
    let chosen: string | undefined
    for (const name of names) {
      const field = known[name] as Field
      const fieldValue = this.#enter(given, name)
      if (fieldValue !== undefined) {
        if (field.oneof !== undefined) {
          if (chosen !== undefined) throw new InvalidValue(`cannot be combined with ${chosen}`)
          chosen = name
        }
        message[name] = field.isList
          ? this.#list(fieldValue, field)
          : this.#value(fieldValue, field)
      }
      this.#path.pop()
    }
    const whole = codec.create(message as Partial<Message>)
    if (codec.create === Compare.create) checkTarget(whole as Compare, chosen)
    return whole
  }

  #list(value: unknown, field: Field): unknown[] {
    if (!Array.isArray(value)) throw invalidValue(value, 'an array')
    const { length } = value
    this.#countBytes(length)
    const list: unknown[] = []
    for (let index = 0; index < length; index++) {
      this.#path.push(index)
      list.push(this.#value(value[index], field))
      this.#path.pop()
    }
    return list
  }

  #value(value: unknown, field: Field): unknown {
    switch (field.type) {
      case 'bytes':
        return this.#bytes(value)
      case 'bool':
        return readBool(value)
      case 'int64':
        if (!Number.isSafeInteger(value)) throw invalidValue(value, 'a safe integer')
        return value
      case 'signedId':
        return readId(value)
      case 'unsignedId':
        return readId(value, BigInt.asUintN)
      case 'string':
        if (typeof value !== 'string') throw invalidValue(value, 'a string')
        this.#countBytes(value.length)
        return value
      case 'enum':
        return readEnum(value, field.values)
      case 'message':
        return this.#message(value, field.of())
    }
  }

  #bytes(value: unknown): Buffer {
    if (typeof value === 'string') {
      this.#countBytes(value.length)
      // UTF-8 cannot encode lone surrogates, so distinct strings would map to the same key.
      if (/\p{Surrogate}/u.test(value)) throw new InvalidValue('must not contain a lone surrogate')
      return Buffer.from(value, 'utf8')
    }
    if (!types.isUint8Array(value)) throw invalidValue(value, 'a string or Uint8Array')
    const size = byteLengthOf.call(value)
    this.#countBytes(size)
    const copy = Buffer.allocUnsafe(size)
    // Throws if the buffer is detached, in which case its length reads as 0.
    copy.set(value)
    return copy
  }

  #countBytes(bytes: number): void {
    this.#bytesLeft -= bytes
    // Also catches NaN, which results from an array with a non-numeric length.
    if (!(this.#bytesLeft >= 0)) throw new MetastoreError('request-too-large')
  }
}

function pathOf(steps: readonly (string | number)[]): string {
  if (steps.length === 0) return 'the request'
  const shown = steps.slice(0, maxShownSteps)
  const path = shown.map((step) => (typeof step === 'number' ? `[${step}]` : `.${step}`)).join('')
  return `${path.slice(1)}${steps.length > maxShownSteps ? '…' : ''}`
}

function valuesOf(value: unknown, known: readonly string[]): Values {
  if (typeof value !== 'object' || value === null || typeNameOf(value) !== 'Object') {
    throw invalidValue(value, `an object with ${known.join(', ')}`)
  }
  for (const name of Object.keys(value)) {
    if (!known.includes(name)) {
      throw new InvalidValue(
        `has unknown field ${shortened(name)}; valid fields are ${known.join(', ')}`,
      )
    }
  }
  return value as Values
}

function readBool(value: unknown): boolean {
  if (typeof value !== 'boolean') throw invalidValue(value, 'true or false')
  return value
}

/** `wrap` truncates to 64 bits. A value that it changes is out of range. */
function readId(value: unknown, wrap = BigInt.asIntN): bigint {
  const id = Number.isSafeInteger(value) ? BigInt(value as number) : value
  if (typeof id === 'bigint' && wrap(64, id) === id) return id
  const expected = 'a 64-bit bigint or a safe integer'
  throw invalidValue(
    value,
    expected,
    typeof value === 'bigint' ? 'an out-of-range bigint' : undefined,
  )
}

function readEnum(value: unknown, values: Readonly<Record<string, number>>): number {
  if (typeof value === 'number' && Object.values(values).includes(value)) return value
  const choices = Object.entries(values).map(([name, number]) => `${number} (${name})`)
  const shown = typeof value === 'number' ? `${value}` : undefined
  throw invalidValue(value, `one of ${choices.join(', ')}`, shown)
}

/**
 * Rejects a compare whose target does not match the given field, as it would silently compare with
 * a default.
 */
function checkTarget({ target }: Compare, given: string | undefined): void {
  const compared = comparedFields[target]
  if (given === undefined || given === compared) return
  throw new InvalidValue(`has ${given}, but its target ${target} compares ${compared}`)
}

/**
 * Wraps a caller-supplied signal. The server sees only `source`, which mirrors it, because the
 * caller's object may misbehave.
 */
class ProgramSignal {
  readonly source = new CancelSource()
  readonly #signal: CancelSignal

  private constructor(signal: CancelSignal) {
    this.#signal = signal
  }

  static listenTo(value: unknown): ProgramSignal {
    if (!isSignal(value)) throw invalidValue(value, 'an AbortSignal')
    const signal = new ProgramSignal(value)
    if (value.aborted) signal.#abort()
    else value.addEventListener('abort', signal.#abort)
    return signal
  }

  release(): void {
    try {
      this.#signal.removeEventListener('abort', this.#abort)
    } catch {
      // A faulty signal must not change the result of a completed call.
    }
  }

  readonly #abort = (): void => this.source.abort(this.#reason())

  #reason(): unknown {
    try {
      return this.#signal.reason
    } catch (error) {
      return error
    }
  }
}

/** Describes an invalid value. {@link ArgumentReader} prepends its path. */
class InvalidValue extends Error {}

function invalidValue(
  value: unknown,
  expected: string,
  shown: string = described(value),
): InvalidValue {
  return new InvalidValue(`must be ${expected}, not ${shown}`)
}

function shortened(name: string): string {
  return name.length > maxShownCharacters ? `${name.slice(0, maxShownCharacters)}…` : name
}

function described(value: unknown): string {
  switch (typeof value) {
    case 'string':
      return 'a string'
    case 'number':
      return Number.isSafeInteger(value) ? 'a number' : `${value}`
    case 'object':
      return value === null ? 'null' : withArticle(typeNameOf(value))
    case 'undefined':
      return 'undefined'
    default:
      return withArticle(typeof value)
  }
}

/** Returns the built-in type tag, such as `Object`, `Map` or `Promise`. */
function typeNameOf(value: object): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1)
}

function withArticle(kind: string): string {
  const name = kind === 'Object' || kind === 'Array' ? kind.toLowerCase() : shortened(kind)
  return /^[aeiou]/i.test(name) ? `an ${name}` : `a ${name}`
}
