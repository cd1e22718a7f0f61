import {
  constants,
  createHmac,
  createPrivateKey,
  createPublicKey,
  createSecretKey,
  type KeyObject,
  type SigningOptions,
  sign,
  timingSafeEqual,
  verify,
} from 'node:crypto'
import { quote } from '../../base/encoding/quoting.js'
import { MetastoreError, messageOf } from '../../base/errors/errors.js'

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

/** Signing parameters and key type of an algorithm. */
interface SignMethod {
  readonly digest: string | null
  /** Node's name for the key type. */
  readonly keyType: 'secret' | 'rsa' | 'ec' | 'ed25519'
  readonly curve?: string | undefined
  readonly options?: SigningOptions
}

/** Size of the cache of verified tokens. Verifying a signature costs more than a put. */
const maxCacheEntries = 10_000

const curves: Readonly<Record<string, string>> = {
  256: 'prime256v1',
  384: 'secp384r1',
  512: 'secp521r1',
}

/**
 * Issues and verifies signed, self-contained tokens with Node's synchronous crypto functions.
 *
 * The jose library is not used because it is asynchronous, and the caller of each request is
 * identified synchronously. Verifying a new RS256 token takes 240 µs with jose against 80 µs here
 * (ES256: 400 against 160), on the thread pool that WAL I/O also uses; a cached token takes 1 µs.
 * jose also rejects RSA keys under 2048 bits, which etcd accepts, and has no CommonJS build.
 */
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
    this.#method = signMethodOf(signMethod)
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
    const { asymmetricKeyType, asymmetricKeyDetails } = this.#checkingKey
    const { curve } = this.#method
    if (asymmetricKeyType !== keyType || asymmetricKeyDetails?.namedCurve !== curve) {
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
    return `${signed}.${this.#sign(signed, this.#signingKey).toString('base64url')}`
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
    const [header = '', payload = '', signature = '', ...rest] = token.split('.')
    // Never let the token choose the algorithm: forgeries use `none`, or the public key as an HMAC
    // secret. `crit` lists required extensions, and none are supported.
    const { alg, crit } = decode(header)
    if (rest.length > 0 || alg !== this.#name || crit !== undefined) return undefined
    if (!this.#isSigned(`${header}.${payload}`, Buffer.from(signature, 'base64url'))) {
      return undefined
    }
    const checked = readPayload(decode(payload))
    if (checked !== undefined) this.#remember(token, checked)
    return checked
  }

  #remember(token: string, checked: Checked): void {
    this.#checked.set(token, checked)
    if (this.#checked.size <= maxCacheEntries) return
    const [oldest = ''] = this.#checked.keys()
    this.#checked.delete(oldest)
  }

  #sign(text: string, key: KeyObject): Buffer {
    const { digest, keyType, options } = this.#method
    if (keyType === 'secret') {
      return createHmac(digest ?? '', key)
        .update(text)
        .digest()
    }
    return sign(digest, Buffer.from(text), { key, ...options })
  }

  #isSigned(text: string, signature: Buffer): boolean {
    const { digest, keyType, options } = this.#method
    const key = this.#checkingKey
    if (keyType !== 'secret') {
      return verify(digest, Buffer.from(text), { key, ...options }, signature)
    }
    const expected = this.#sign(text, key)
    return expected.length === signature.length && timingSafeEqual(expected, signature)
  }
}

function signMethodOf(name: string): SignMethod {
  if (name === 'EdDSA') return { digest: null, keyType: 'ed25519' }
  const [, family, bits = ''] = /^(HS|RS|PS|ES)(256|384|512)$/.exec(name) ?? []
  const digest = `sha${bits}`
  const { RSA_PKCS1_PSS_PADDING, RSA_PSS_SALTLEN_DIGEST } = constants
  switch (family) {
    case 'HS':
      return { digest, keyType: 'secret' }
    case 'RS':
      return { digest, keyType: 'rsa' }
    case 'PS': {
      const options = { padding: RSA_PKCS1_PSS_PADDING, saltLength: RSA_PSS_SALTLEN_DIGEST }
      return { digest, keyType: 'rsa', options }
    }
    case 'ES':
      return { digest, keyType: 'ec', curve: curves[bits], options: { dsaEncoding: 'ieee-p1363' } }
  }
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
function readPayload(payload: Record<string, unknown>): Checked | undefined {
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

/** Returns an empty object unless the part is a JSON object. */
function decode(part: string): Record<string, unknown> {
  try {
    const value: unknown = JSON.parse(Buffer.from(part, 'base64url').toString())
    return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {}
  } catch {
    return {}
  }
}
