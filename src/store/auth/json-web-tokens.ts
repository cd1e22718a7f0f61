import { createPrivateKey, createPublicKey, createSecretKey, type KeyObject } from 'node:crypto'
import { quote } from '../../base/encoding/quoting.js'
import { MetastoreError, messageOf } from '../../base/errors/errors.js'
import {
  fitsMethod,
  type JsonObject,
  type SignMethod,
  signatureOf,
  signMethodOf,
  verifyJws,
} from './jws.js'

export interface JsonWebTokenOptions {
  /** JWT algorithm name, such as `RS256`. Tokens that use any other algorithm are rejected. */
  readonly signMethod: string
  /**
   * Key file contents: PEM, or raw bytes for HMAC algorithms. Issuing tokens requires the private
   * key.
   */
  readonly publicKey?: Buffer | undefined
  readonly privateKey?: Buffer | undefined
  readonly ttlMs: number
  /** Wall time. Defaults to the system's. */
  readonly dateMs?: () => number
}

/** Token claims, compatible with etcd's. */
export interface Claims {
  readonly user: string
  /** The auth revision at issue time. The next change to users or roles invalidates the token. */
  readonly authRevision: number
  /** See `Caller.notAfterMs`. The claim `not_after_ms` is metastore's own. */
  readonly notAfterMs?: number | undefined
}

interface Checked {
  readonly claims: Claims
  readonly fromSeconds: number
  readonly untilSeconds: number
}

/** Size of the cache of verified tokens. Verifying a signature costs more than a put. */
const maxCacheEntries = 10_000

/** Issues and verifies signed, self-contained session tokens. */
export class JsonWebTokens {
  readonly #name: string
  readonly #method: SignMethod
  /** Undefined if this member only verifies tokens. */
  readonly #signingKey: KeyObject | undefined
  readonly #checkingKey: KeyObject
  readonly #ttlMs: number
  readonly #dateMs: () => number
  readonly #checked = new Map<string, Checked>()

  /** @throws MetastoreError `configuration-invalid` */
  constructor({ signMethod, publicKey, privateKey, ttlMs, dateMs }: JsonWebTokenOptions) {
    this.#name = signMethod
    this.#method = requireSignMethod(signMethod)
    this.#ttlMs = ttlMs
    this.#dateMs = dateMs ?? (() => Date.now())
    const { keyType } = this.#method
    if (keyType === 'secret') {
      this.#signingKey = createSecretKey(
        given(privateKey?.length ? privateKey : undefined, 'priv-key'),
      )
      this.#checkingKey = this.#signingKey
      return
    }
    this.#signingKey = privateKey && readKey('priv-key', () => createPrivateKey(privateKey))
    const ofPrivateKey = this.#signingKey && createPublicKey(this.#signingKey)
    const ofPublicKey = publicKey && readKey('pub-key', () => createPublicKey(publicKey))
    this.#checkingKey = given(ofPublicKey ?? ofPrivateKey, 'pub-key or priv-key')
    if (ofPrivateKey?.equals(this.#checkingKey) === false) {
      throw unusable('pub-key does not match priv-key')
    }
    const { curve } = this.#method
    if (!fitsMethod(this.#checkingKey, this.#method)) {
      throw unusable(`${signMethod} requires a key of type ${[keyType, curve].join(' ').trim()}`)
    }
  }

  /** @throws MetastoreError `no-signing-key` */
  make({ user, authRevision, notAfterMs }: Claims): string {
    if (this.#signingKey === undefined) throw new MetastoreError('no-signing-key')
    const exp = Math.floor(Math.min(this.#dateMs() + this.#ttlMs, notAfterMs ?? Infinity) / 1000)
    const payload = { exp, revision: authRevision, username: user, not_after_ms: notAfterMs }
    const header = encode({ alg: this.#name, typ: 'JWT' })
    const signed = `${header}.${encode(payload)}`
    return `${signed}.${signatureOf(signed, this.#method, this.#signingKey).toString('base64url')}`
  }

  /** Returns the token's claims, or undefined if it is invalid or expired. */
  read(token: string): Claims | undefined {
    const checked = this.#checked.get(token) ?? this.#check(token)
    if (checked === undefined) return undefined
    const { claims, fromSeconds, untilSeconds } = checked
    const nowSeconds = this.#dateMs() / 1000
    if (fromSeconds <= nowSeconds && nowSeconds < untilSeconds) return claims
    this.#checked.delete(token)
    return undefined
  }

  #check(token: string): Checked | undefined {
    const payload = verifyJws(token, ({ alg }) =>
      alg === this.#name ? this.#checkingKey : undefined,
    )
    const checked = payload && readPayload(payload)
    if (checked !== undefined) this.#remember(token, checked)
    return checked
  }

  #remember(token: string, checked: Checked): void {
    this.#checked.set(token, checked)
    if (this.#checked.size <= maxCacheEntries) return
    const [oldest = ''] = this.#checked.keys()
    this.#checked.delete(oldest)
  }
}

function requireSignMethod(name: string): SignMethod {
  const method = signMethodOf(name)
  if (method !== undefined) return method
  throw unusable(
    `sign-method must be EdDSA, or one of HS, RS, PS and ES with 256, 384 or 512, not ${quote(name)}`,
  )
}

function readKey(option: string, read: () => KeyObject): KeyObject {
  try {
    return read()
  } catch (error) {
    throw unusable(`${option} is not a valid PEM key: ${messageOf(error)}`)
  }
}

function given<T extends object>(key: T | undefined, option: string): T {
  if (key === undefined) throw unusable(`${option} is missing`)
  return key
}

function unusable(problem: string): MetastoreError {
  return new MetastoreError('configuration-invalid', problem)
}

/** As in etcd, a token without `exp` never expires. */
function readPayload(payload: JsonObject): Checked | undefined {
  const { username: user, revision, nbf = 0, exp = Number.POSITIVE_INFINITY } = payload
  if (typeof user !== 'string' || !Number.isSafeInteger(revision)) return undefined
  if (typeof nbf !== 'number' || typeof exp !== 'number') return undefined
  const { not_after_ms: notAfterMs } = payload
  if (notAfterMs !== undefined && typeof notAfterMs !== 'number') return undefined
  const claims = { user, authRevision: revision as number, notAfterMs }
  return { claims, fromSeconds: nbf, untilSeconds: exp }
}

function encode(part: object): string {
  return Buffer.from(JSON.stringify(part)).toString('base64url')
}
