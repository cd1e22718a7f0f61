import { getCiphers } from 'node:tls'
import * as v from 'valibot'
import {
  parseGoBoolean,
  parseGoDuration,
  parseGoInteger,
} from '../../../base/encoding/go-syntax.js'
import { excerpt } from '../../../base/encoding/quoting.js'
import type { CompactionRetention } from '../../../store/index.js'

/**
 * Parses a setting's text into its value. Error messages are predicates, such as "must be true or
 * false".
 */
export type ValueSchema<T> = v.GenericSchema<string, T>

/** Returns the parsed value, or the first error. */
export function readValue<T>(
  schema: ValueSchema<T>,
  text: string,
): { readonly value: T } | { readonly problem: string } {
  const result = v.safeParse(schema, text, { abortEarly: true, abortPipeEarly: true })
  return result.success ? { value: result.output } : { problem: result.issues[0].message }
}

export function anyText(): ValueSchema<string> {
  return v.string()
}

export function commaList(): ValueSchema<readonly string[]> {
  return v.pipe(
    v.string(),
    v.transform((text) => text.split(',').map((part) => part.trim())),
  )
}

/** Parses with `read`, which returns a string to report an error. */
export function readWith<T extends object>(read: (text: string) => T | string): ValueSchema<T> {
  return v.pipe(
    v.string(),
    v.rawTransform(({ dataset, addIssue, NEVER }) => {
      const result = read(dataset.value)
      if (typeof result !== 'string') return result
      addIssue({ message: result })
      return NEVER
    }),
  )
}

/** Go rejects a number such as 089, which is accepted as decimal. */
function integerOf(text: string): number {
  return Number(parseGoInteger(text) ?? (/^-?[0-9]{1,19}$/.test(text) ? text : Number.NaN))
}

/** A number from `smallest` to `largest`, inclusive. `parse` returns NaN for invalid text. */
function numberIn(
  parse: (text: string) => number,
  [smallest, largest]: readonly [number, number],
  problem: string,
): ValueSchema<number> {
  return v.pipe(
    v.string(),
    v.transform(parse),
    v.check((value) => value >= smallest && value <= largest, problem),
  )
}

/** An integer in Go syntax, from `smallest` to `largest`, inclusive. */
export function integer(smallest: number, largest: number): ValueSchema<number> {
  const problem = `must be an integer from ${smallest} to ${largest}`
  return numberIn(integerOf, [smallest, largest], problem)
}

/** As in etcd, a negative value disables the quota. */
export function quotaBytes(): ValueSchema<number> {
  const problem = `must be an integer no greater than ${Number.MAX_SAFE_INTEGER}`
  return numberIn((text) => Math.max(0, integerOf(text)), [0, Number.MAX_SAFE_INTEGER], problem)
}

export function oneOf<const Word extends string>(words: readonly Word[]): ValueSchema<Word> {
  return v.picklist(words, `must be one of ${words.join(', ')}`)
}

/** Returns the words of a `oneOf` schema, also inside `emptyOr`, and none for any other schema. */
export function wordsOf(schema: ValueSchema<unknown>): readonly string[] {
  const { options = [], getter } = schema as {
    options?: readonly unknown[]
    getter?: (text: string) => ValueSchema<unknown>
  }
  return getter ? wordsOf(getter('word')) : options.filter((each) => typeof each === 'string')
}

/** A boolean in Go syntax. */
export function booleanValue(): ValueSchema<boolean> {
  return v.pipe(v.string(), v.transform(parseGoBoolean), v.boolean('must be true or false'))
}

/** Parses an empty string as undefined, and anything else with `schema`. */
export function emptyOr<T>(schema: ValueSchema<T>): ValueSchema<T | undefined> {
  const nothing = v.pipe(
    v.string(),
    v.transform(() => undefined),
  )
  return v.lazy((text): ValueSchema<T | undefined> => (text === '' ? nothing : schema))
}

/** A positive duration in Go syntax, such as `10m` or `1h30m`, converted to milliseconds. */
export function duration(): ValueSchema<number> {
  const problem = 'must be a positive duration, such as 10m, 90s or 1h30m'
  return v.pipe(
    durationOrZero(problem),
    v.check((value) => value > 0, problem),
  )
}

/** A duration in Go syntax, converted to milliseconds. `problem` is the error message. */
export function durationOrZero(problem: string): ValueSchema<number> {
  const parse = (text: string) => parseGoDuration(text) ?? Number.NaN
  return numberIn(parse, [0, Number.MAX_SAFE_INTEGER], problem)
}

const periodProblem = 'must be a duration, such as 30m or 8h, or a whole number of hours'

/** How much history to keep, in the unit of `mode`. Undefined for 0, which means all of it. */
export function retention(
  mode: CompactionRetention['mode'],
): ValueSchema<CompactionRetention | undefined> {
  if (mode === 'revision') {
    return v.pipe(
      v.string(),
      // etcd reads this number as decimal, even with leading zeros.
      v.transform((text) => text.replace(/^0+(?=[0-9])/, '')),
      integer(0, Number.MAX_SAFE_INTEGER),
      v.transform((revisions) =>
        revisions === 0 ? undefined : { mode: 'revision' as const, revisions },
      ),
    )
  }
  return v.pipe(
    v.string(),
    v.transform((text) => (/^[0-9]+$/.test(text) ? `${text}h` : text)),
    durationOrZero(periodProblem),
    v.transform((periodMs) =>
      periodMs === 0 ? undefined : { mode: 'periodic' as const, periodMs },
    ),
  )
}

/** TLS 1.3 suites are always allowed, as in Go. */
const tls13Suites = [
  'TLS_AES_256_GCM_SHA384',
  'TLS_CHACHA20_POLY1305_SHA256',
  'TLS_AES_128_GCM_SHA256',
] as const

/**
 * An OpenSSL cipher list. It includes the TLS 1.3 suites, without which Node would disable that
 * version.
 */
export interface CipherSuites {
  readonly openSslList: string
}

/** TLS 1.2 cipher suites, by their Go (as in etcd) or OpenSSL names. */
export function cipherSuites(): ValueSchema<CipherSuites> {
  return readWith((text) => {
    const names: string[] = [...tls13Suites]
    for (const part of text.split(',').map((each) => each.trim())) {
      if (names.includes(part)) continue
      const name = openSslName(part)
      if (!getCiphers().includes(name.toLowerCase()))
        return `${excerpt(part)} is not a cipher suite`
      names.push(name)
    }
    return { openSslList: names.join(':') }
  })
}

/** `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256` is `ECDHE-RSA-AES128-GCM-SHA256`. */
function openSslName(name: string): string {
  return name
    .replace(/^TLS_(RSA_WITH_)?/, '')
    .replace('_WITH_', '_')
    .replace(/AES_(\d+)_/, 'AES$1_')
    .replace('_CBC_', '_')
    .replace(/(CHACHA20_POLY1305)_SHA256$/, '$1')
    .replaceAll('_', '-')
}

export interface AuthTokenConfiguration {
  /** Undefined for simple tokens, which the members store. */
  readonly jwt: JwtConfiguration | undefined
}

export interface JwtConfiguration {
  readonly signMethod: string
  readonly publicKeyPath: string | undefined
  readonly privateKeyPath: string | undefined
  readonly ttlMs: number
}

const defaultTtl = '5m'
export const jwtOptionNames = ['sign-method', 'pub-key', 'priv-key', 'ttl'] as const

/** Reads `simple`, or `jwt` and its options: `jwt,sign-method=RS256,priv-key=jwt.key`. */
export function authToken(): ValueSchema<AuthTokenConfiguration> {
  return readWith((text) => {
    const [kind, ...parts] = text.split(',').map((part) => part.trim())
    // etcd ignores options of simple tokens.
    if (kind === 'simple') return { jwt: undefined }
    if (kind !== 'jwt') return 'must begin with simple or jwt'
    const given = new Map<string, string>()
    for (const part of parts) {
      const [name = '', value = '', ...rest] = part.split('=')
      const isKnown = jwtOptionNames.some((option) => option === name)
      if (!isKnown || value === '' || rest.length > 0) {
        return `must have options of the form name=value, where name is one of ${jwtOptionNames.join(', ')}`
      }
      if (given.has(name)) return `must not repeat ${name}`
      given.set(name, value)
    }
    const signMethod = given.get('sign-method')
    if (signMethod === undefined) return 'must have a sign-method, such as sign-method=RS256'
    const ttl = readValue(duration(), given.get('ttl') ?? defaultTtl)
    if ('problem' in ttl) return 'must have a ttl such as 5m, 90s or 1h30m'
    const publicKeyPath = given.get('pub-key')
    const privateKeyPath = given.get('priv-key')
    return { jwt: { signMethod, publicKeyPath, privateKeyPath, ttlMs: ttl.value } }
  })
}
