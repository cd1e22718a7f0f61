// Signs and verifies compact JSON Web Signatures, for `--auth-token jwt` and `--login-issuer`.
//
// This uses Node's synchronous crypto functions instead of the jose library, which cannot load
// everywhere that the package must: it has no CommonJS build for Jest, and it needs `crypto.subtle`,
// which jsdom lacks. It is also asynchronous, while the caller of each request is identified
// synchronously. Verifying an RS256 token takes 240 µs with jose against 80 µs here (ES256: 400
// against 160), on the thread pool that WAL I/O also uses. And it rejects RSA keys under 2048 bits,
// which etcd accepts. The tests sign their tokens with jose.

import {
  constants,
  createHmac,
  type KeyObject,
  type SigningOptions,
  sign,
  timingSafeEqual,
  verify,
} from 'node:crypto'

/** Signing parameters and key type of an algorithm. */
export interface SignMethod {
  readonly digest: string | null
  /** Node's name for the key type. */
  readonly keyType: 'secret' | 'rsa' | 'ec' | 'ed25519'
  readonly curve?: string | undefined
  readonly options?: SigningOptions
}

/** What a token says about its key, before anything is verified. */
export interface JwsHeader {
  readonly alg: string
  readonly kid: string | undefined
}

export type JsonObject = Readonly<Record<string, unknown>>

const curves: Readonly<Record<string, string>> = {
  256: 'prime256v1',
  384: 'secp384r1',
  512: 'secp521r1',
}

/** Returns undefined for an unsupported algorithm, such as `none`. */
export function signMethodOf(alg: string): SignMethod | undefined {
  if (alg === 'EdDSA') return { digest: null, keyType: 'ed25519' }
  const [, family, bits = ''] = /^(HS|RS|PS|ES)(256|384|512)$/.exec(alg) ?? []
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
  return undefined
}

/** Whether the key has the method's type and curve. */
export function fitsMethod(key: KeyObject, { keyType, curve }: SignMethod): boolean {
  const type = key.asymmetricKeyType ?? key.type
  return type === keyType && key.asymmetricKeyDetails?.namedCurve === curve
}

export function signatureOf(text: string, method: SignMethod, key: KeyObject): Buffer {
  const { digest, keyType, options } = method
  if (keyType !== 'secret') return sign(digest, Buffer.from(text), { key, ...options })
  return createHmac(digest ?? '', key)
    .update(text)
    .digest()
}

/**
 * Returns undefined unless the token has three parts and a usable header. The header's own keys and
 * URLs (`jwk`, `jku`, `x5c`, `x5u`) are never read.
 */
export function readJwsHeader(token: string): JwsHeader | undefined {
  const [header = '', ...rest] = token.split('.', 4)
  if (rest.length !== 2) return undefined
  // `crit` lists required extensions, and none are supported.
  const { alg, kid, crit } = decode(header) ?? {}
  if (typeof alg !== 'string' || crit !== undefined) return undefined
  return { alg, kid: typeof kid === 'string' ? kid : undefined }
}

/** Returns the payload if the key that `keyFor` selects has signed it. Checks no claim. */
export function verifyJws(
  token: string,
  keyFor: (header: JwsHeader) => KeyObject | undefined,
): JsonObject | undefined {
  const header = readJwsHeader(token)
  const method = header && signMethodOf(header.alg)
  const key = header && keyFor(header)
  // The key limits the algorithm: forgeries use `none`, or a public key as an HMAC secret.
  if (method === undefined || key === undefined || !fitsMethod(key, method)) return undefined
  const [head, payload = '', signature = ''] = token.split('.')
  const isValid = isSigned(`${head}.${payload}`, Buffer.from(signature, 'base64url'), method, key)
  return isValid ? decode(payload) : undefined
}

function isSigned(text: string, signature: Buffer, method: SignMethod, key: KeyObject): boolean {
  const { digest, keyType, options } = method
  if (keyType !== 'secret') return verify(digest, Buffer.from(text), { key, ...options }, signature)
  const expected = signatureOf(text, method, key)
  return expected.length === signature.length && timingSafeEqual(expected, signature)
}

function decode(part: string): JsonObject | undefined {
  return parseJsonObject(Buffer.from(part, 'base64url').toString())
}

/** Drops the parser's error, which quotes the input. */
export function parseJsonObject(text: string): JsonObject | undefined {
  try {
    const value: unknown = JSON.parse(text)
    return typeof value === 'object' && value !== null ? (value as JsonObject) : undefined
  } catch {
    return undefined
  }
}
