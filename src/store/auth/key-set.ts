// Reads a JSON Web Key Set, and selects the key for a token.

import { createPublicKey, type KeyObject } from 'node:crypto'
import {
  fitsMethod,
  type JsonObject,
  type JwsHeader,
  parseJsonObject,
  signMethodOf,
} from './jws.js'

interface IssuerKey {
  readonly key: KeyObject
  readonly kid: unknown
  /** If defined, the only algorithm that the key may be used with. */
  readonly alg: unknown
}

export interface KeySet {
  readonly keys: readonly IssuerKey[]
  /** The number of entries that are not public signature keys of a supported type and size. */
  readonly ignored: number
}

const maxKeys = 100
const minRsaBits = 2048
/** Bounds the work of one verification. */
const maxRsaBits = 8192

/** @throws Error whose message quotes nothing from the text */
export function parseKeySet(text: string): KeySet {
  const { keys: entries } = parseJsonObject(text) ?? {}
  if (!Array.isArray(entries)) throw new Error('not a JSON Web Key Set: expected {"keys": [...]}')
  if (entries.length > maxKeys) throw new Error(`the key set has more than ${maxKeys} keys`)
  const keys = entries.flatMap((entry) => usableKey(entry ?? {}) ?? [])
  return { keys, ignored: entries.length - keys.length }
}

function usableKey(jwk: JsonObject): IssuerKey | undefined {
  const { kid, alg, use = 'sig', d: privatePart } = jwk
  if (use !== 'sig' || privatePart !== undefined) return undefined
  const key = publicKeyOf(jwk)
  if (key === undefined) return undefined
  const bits = key.asymmetricKeyDetails?.modulusLength
  return bits !== undefined && (bits < minRsaBits || bits > maxRsaBits)
    ? undefined
    : { key, kid, alg }
}

/** Returns undefined for an HMAC secret, too. */
function publicKeyOf(jwk: JsonObject): KeyObject | undefined {
  try {
    return createPublicKey({ key: jwk, format: 'jwk' })
  } catch {
    return undefined
  }
}

/** Selects one key, so that a token costs one verification: by its ID, or else the only key. */
export function selectKey({ keys }: KeySet, { alg, kid }: JwsHeader): KeyObject | undefined {
  const method = signMethodOf(alg)
  if (method === undefined) return undefined
  const isNamed = (each: IssuerKey): boolean =>
    kid !== undefined && each.kid !== undefined ? each.kid === kid : keys.length === 1
  return keys.find(
    (each) => isNamed(each) && (each.alg ?? alg) === alg && fitsMethod(each.key, method),
  )?.key
}
