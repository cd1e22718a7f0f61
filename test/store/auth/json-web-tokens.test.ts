import { createSecretKey, generateKeyPairSync, type KeyObject } from 'node:crypto'
import { type JWTPayload, jwtVerify, SignJWT, UnsecuredJWT } from 'jose'
import { describe, expect, test, vi } from 'vitest'
import { JsonWebTokens } from '../../../src/store/auth/json-web-tokens.js'
import type { WatchResponse } from '../../../src/wire/index.js'
import { openMemberStore } from '../../support/member-store.js'
import { bytes, rejection } from '../../support/requests.js'
import { logIn, turnOnAuth } from '../../support/users.js'
import { waitFor } from '../../support/wait-for.js'

interface KeyPair {
  readonly publicKey: KeyObject
  readonly privateKey: KeyObject
}

const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 })
const ed25519 = generateKeyPairSync('ed25519')
const keyPairs: Readonly<Record<string, KeyPair>> = {
  RS256: rsa,
  RS384: rsa,
  RS512: rsa,
  PS256: rsa,
  PS384: rsa,
  PS512: rsa,
  ES256: generateKeyPairSync('ec', { namedCurve: 'P-256' }),
  ES384: generateKeyPairSync('ec', { namedCurve: 'P-384' }),
  ES512: generateKeyPairSync('ec', { namedCurve: 'P-521' }),
  EdDSA: ed25519,
}
const ttlMs = 60_000
const ann = { user: 'ann', authRevision: 7 }
const annsClaims = { username: 'ann', revision: 7 }

function pemOf(key: KeyObject): Buffer {
  const type = key.type === 'private' ? 'pkcs8' : 'spki'
  return Buffer.from(key.export({ type, format: 'pem' } as { type: 'spki'; format: 'pem' }))
}

function tokensFor(signMethod: string, keys: Partial<KeyPair>): JsonWebTokens {
  const { publicKey, privateKey } = keys
  return new JsonWebTokens({
    signMethod,
    ttlMs,
    publicKey: publicKey && pemOf(publicKey),
    privateKey: privateKey && pemOf(privateKey),
  })
}

/** Signs a token with an independent library. */
function signed(alg: string, key: KeyObject, claims: JWTPayload = annsClaims): Promise<string> {
  return new SignJWT(claims).setProtectedHeader({ alg }).sign(key)
}

describe('tokens', () => {
  test.each(Object.entries(keyPairs))(
    'signed with %s interoperate with jose',
    async (alg, keys) => {
      const token = tokensFor(alg, { privateKey: keys.privateKey }).make(ann)
      const { payload } = await jwtVerify(token, keys.publicKey, { algorithms: [alg] })
      expect(payload).toMatchObject(annsClaims)
      expect((payload.exp ?? 0) * 1000 - Date.now()).toBeGreaterThan(ttlMs - 5000)
      const reader = tokensFor(alg, { publicKey: keys.publicKey })
      expect(reader.read(token)).toEqual(ann)
      expect(reader.read(await signed(alg, keys.privateKey))).toEqual(ann)
      expect(() => reader.make(ann)).toThrow('verify-only key')
    },
  )

  test.each(['HS256', 'HS384', 'HS512'])(
    'signed with %s also interoperate with jose',
    async (signMethod) => {
      const privateKey = Buffer.from(
        'a secret of sixty-four bytes or more, which HS512 wants to have!!',
      )
      const tokens = new JsonWebTokens({ signMethod, privateKey, ttlMs })
      const key = createSecretKey(privateKey)
      const token = tokens.make(ann)
      expect((await jwtVerify(token, key)).payload).toMatchObject(annsClaims)
      expect(tokens.read(token)).toEqual(ann)
      expect(tokens.read(await signed(signMethod, key))).toEqual(ann)
      expect(
        tokens.read(await signed(signMethod, createSecretKey(bytes('x'.repeat(64))))),
      ).toBeUndefined()
    },
  )

  const { publicKey, privateKey } = rsa
  const now = Math.floor(Date.now() / 1000)
  const ofOthers = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey
  const publicSecret = createSecretKey(pemOf(publicKey))

  test.each<readonly [string, () => string | Promise<string>]>([
    ['has expired', () => signed('RS256', privateKey, { ...annsClaims, exp: now - 1 })],
    [
      'has a future nbf claim',
      () => signed('RS256', privateKey, { ...annsClaims, nbf: now + 600 }),
    ],
    [
      'has an exp claim that is not a number',
      () => signed('RS256', privateKey, { ...annsClaims, exp: `${now + 600}` }),
    ],
    ['is signed with a foreign key', () => signed('RS256', ofOthers)],
    ['is unsigned', () => new UnsecuredJWT(annsClaims).encode()],
    ['uses the public key as an HMAC secret', () => signed('HS256', publicSecret)],
    ['uses the right key with another algorithm', () => signed('PS256', privateKey)],
    ['has no user name', () => signed('RS256', privateKey, { revision: 7 })],
    ['has no revision', () => signed('RS256', privateKey, { username: 'ann' })],
    ['has an extra segment', async () => `${await signed('RS256', privateKey)}.x`],
    ['is empty', () => ''],
    ['is not JSON', () => 'x.y.z'],
  ])('a token that %s is invalid', async (_, make) => {
    const tokens = tokensFor('RS256', { publicKey })
    expect(tokens.read(await signed('RS256', privateKey))).toEqual(ann)
    expect(tokens.read(await make())).toBeUndefined()
  })

  test('a token with tampered claims is invalid', async () => {
    const tokens = tokensFor('RS256', { publicKey })
    const [header, , signature] = (await signed('RS256', privateKey)).split('.')
    const claims = Buffer.from(JSON.stringify({ ...annsClaims, username: 'root' }))
    expect(tokens.read(`${header}.${claims.toString('base64url')}.${signature}`)).toBeUndefined()
  })

  test('a valid token expires on time', async () => {
    const tokens = new JsonWebTokens({
      signMethod: 'RS256',
      privateKey: pemOf(privateKey),
      ttlMs: 1000,
    })
    const token = tokens.make(ann)
    vi.useFakeTimers({ toFake: ['Date'], now: Date.now() })
    try {
      vi.setSystemTime(Date.now() - 900)
      expect(tokens.read(token)).toEqual(ann)
      vi.setSystemTime(Date.now() + 2000)
      expect(tokens.read(token)).toBeUndefined()
    } finally {
      vi.useRealTimers()
    }
  })

  test('unsuitable keys are rejected with the reason', () => {
    const p384 = keyPairs.ES384?.publicKey
    expect(() => tokensFor('none', rsa)).toThrow('sign-method must be EdDSA, or one of')
    expect(() => tokensFor('RS256', {})).toThrow('pub-key or priv-key is missing')
    expect(() => tokensFor('HS256', { publicKey })).toThrow('priv-key is missing')
    expect(() => tokensFor('RS256', ed25519)).toThrow('RS256 requires a key of type rsa')
    expect(() => tokensFor('ES256', { ...(p384 && { publicKey: p384 }) })).toThrow(
      'ES256 requires a key of type ec prime256v1',
    )
    expect(() => tokensFor('RS256', { publicKey, privateKey: ofOthers })).toThrow(
      'pub-key does not match priv-key',
    )
    const options = { signMethod: 'RS256', publicKey: bytes('x'), ttlMs }
    expect(() => new JsonWebTokens(options)).toThrow('pub-key is not a valid PEM key')
  })
})

test('an auth change invalidates a token but does not cancel its watches', async () => {
  const store = await openMemberStore({
    jsonWebTokens: tokensFor('ES256', keyPairs.ES256 ?? {}),
  })
  try {
    await turnOnAuth(store)
    const caller = await logIn(store, 'ann', 'hers')
    await store.put({ key: bytes('a') }, { caller })
    expect((await store.range({ key: bytes('a') }, { caller })).count).toBe(1)
    expect(await rejection(store.put({ key: bytes('b') }, { caller }))).toBe('permission-denied')
    expect(await rejection(logIn(store, 'ann', 'his'))).toBe('login-failed')
    const seen: WatchResponse[] = []
    const watches = store.watch({ send: (response) => seen.push(response) > 0 }, { caller })
    watches.create({ key: bytes('a') })

    await store.auth.change({ roleAdd: { name: 'new' } })
    expect(await rejection(store.put({ key: bytes('a') }, { caller }))).toBe('auth-revision-old')
    expect(await rejection(store.range({ key: bytes('a') }, { caller }))).toBe('auth-revision-old')
    watches.create({ key: bytes('a') })
    await waitFor('the denial', () => seen.length === 2)
    expect(seen.map(({ canceled }) => canceled)).toEqual([false, true])
    const again = await logIn(store, 'ann', 'hers')
    await store.put({ key: bytes('a') }, { caller: again })
    expect(seen.at(-1)?.events).toHaveLength(1)

    await store.auth.change({ userDelete: { name: 'ann' } })
    expect(seen.at(-1)?.canceled).toBe(true)
    const { authRevision } = store.auth.status()
    for (const [revision, code] of [
      [authRevision - 1, 'auth-revision-old'],
      [authRevision, 'permission-denied'],
      [authRevision + 100, 'permission-denied'],
    ] as const) {
      const claims = { username: 'ann', revision }
      const token = await signed('ES256', (keyPairs.ES256 as KeyPair).privateKey, claims)
      const deleted = store.auth.identify(() => ({ token }))
      expect(await rejection(store.put({ key: bytes('a') }, { caller: deleted }))).toBe(code)
      expect(await rejection(store.range({ key: bytes('a') }, { caller: deleted }))).toBe(code)
    }
  } finally {
    await store.close()
  }
})
