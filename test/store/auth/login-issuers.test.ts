import { createSecretKey, generateKeyPairSync, sign } from 'node:crypto'
import { CompactSign } from 'jose'
import { describe, expect, test } from 'vitest'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { anonymous } from '../../../src/base/caller.js'
import { IssuerKeys } from '../../../src/store/auth/issuer-keys.js'
import { verifyJws } from '../../../src/store/auth/jws.js'
import { LoginIssuers } from '../../../src/store/auth/login-issuers.js'
import { BcryptPasswords } from '../../../src/store/auth/passwords.js'
import { FakeClock, settled } from '../../support/fake-clock.js'
import { type Line, recordingLogger } from '../../support/recording-logger.js'

const issuer = 'https://ci.example'
const nowSeconds = 1_800_000_000
const dayMs = 24 * 3_600_000
const [first, second] = [0, 1].map(() => generateKeyPairSync('ec', { namedCurve: 'P-256' }))
const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 })
const jwkOf = (key, fields = {}) => ({ ...key.export({ format: 'jwk' }), kid: 'one', ...fields })
const setOf = (...keys) => JSON.stringify({ keys })
const claims = { iss: issuer, aud: 'shop', exp: nowSeconds + 300, id: '42', ref: 'main' }
const bound = (values: object) => ({
  issuer,
  claims: Object.entries(values).map(([name, value]) => ({ name, value })),
})

function signed(payload: object | string = {}, header = {}, key = first.privateKey) {
  const text = typeof payload === 'string' ? payload : JSON.stringify({ ...claims, ...payload })
  return new CompactSign(Buffer.from(text))
    .setProtectedHeader({ alg: 'ES256', kid: 'one', ...header })
    .sign(key, { crit: { extension: true } })
}

/** For the tokens that jose does not sign. */
function signedAs(alg: string, key): string {
  const parts = [{ alg, kid: 'one' }, claims].map((part) => Buffer.from(JSON.stringify(part)))
  const text = parts.map((part) => part.toString('base64url')).join('.')
  const signature = sign('sha256', Buffer.from(text), { key, dsaEncoding: 'ieee-p1363' })
  return `${text}.${signature.toString('base64url')}`
}

async function start(text = setOf(jwkOf(first.publicKey)), isFile = false) {
  const clock = new FakeClock()
  const lines: Line[] = []
  const logger = recordingLogger(lines)
  const source = { reads: 0, read: async (): Promise<string> => text }
  const read = () => {
    source.reads++
    return source.read()
  }
  const keys = new IssuerKeys({ read, isFile, clock, logger })
  await keys.load()
  const passwords = new BcryptPasswords(4)
  const issuers = new LoginIssuers({
    issuers: [{ issuer, audience: 'shop', keys }],
    passwords,
    clock,
    dateMs: () => nowSeconds * 1000,
    nextTurn: async () => {},
    logger,
  })
  /** Returns the length of the session in seconds, or the error code. */
  const login = async (token: string | Promise<string> = signed(), fields = {}, signal?) => {
    const user = { user: 'ci', isRoot: false, binding: bound({ id: '42', ref: 'main' }) }
    return issuers
      .verify({ ...user, token: await token, ...fields }, { caller: anonymous, signal })
      .then(
        ({ notAfterMs }) => notAfterMs / 1000 - nowSeconds,
        (error) => error.code,
      )
  }
  return { clock, lines, source, keys, passwords, login }
}

const down = () => Promise.reject(new Error('HTTP status 503'))
const rotated = () => signed({}, { kid: 'two' }, second.privateKey)
const rotatedSet = async () => setOf(jwkOf(second.publicKey, { kid: 'two' }))

describe('a token', () => {
  test.each([
    [{}, 300],
    [{ aud: ['other', 'shop'] }, 300],
    [{ id: 42 }, 300],
    [{ nbf: nowSeconds + 60 }, 300],
    [{ exp: nowSeconds + 1e6 }, dayMs / 1000],
  ])('with %j logs in for %d s', async (payload, seconds) => {
    expect(await (await start()).login(signed(payload))).toBe(seconds)
  })

  test.each([
    [{ iss: `${issuer}/` }, 'the issuer differs'],
    [{ aud: 'shop-2' }, 'the audience differs'],
    [{ aud: undefined }, 'the audience differs'],
    [{ exp: undefined }, 'no expiry'],
    [{ exp: `${nowSeconds + 300}` }, 'no expiry'],
    [JSON.stringify(claims).replace(/"exp":\d+/, '"exp":1e999'), 'no expiry'],
    [{ exp: nowSeconds }, 'has expired'],
    [{ nbf: nowSeconds + 61 }, 'not valid yet'],
    [{ nbf: 'soon' }, 'not valid yet'],
    [{ id: '43' }, 'a claim differs'],
    [{ id: ['42'] }, 'a claim differs'],
    [{ ref: undefined }, 'a claim differs'],
    ['null', 'no key'],
  ])('with %j is rejected: %s', async (payload, reason) => {
    const { login, lines } = await start()
    const token = await signed(payload)
    expect([await login(token), await login(token)]).toEqual(['login-failed', 'login-failed'])
    expect(lines.slice(1)).toMatchObject([{ message: expect.stringContaining(reason) }])
    for (const part of token.split('.')) expect(JSON.stringify(lines)).not.toContain(part)
  })

  test('is rejected if it is forged, malformed or too large', async () => {
    const { login } = await start()
    const [header, payload, signature] = (await signed()).split('.')
    const tokens = [
      signed({}, { jwk: jwkOf(second.publicKey) }, second.privateKey),
      signed({}, { crit: ['extension'], extension: 1 }),
      signed({ padding: 'x'.repeat(16 * 1024) }),
      signedAs('none', first.privateKey),
      signedAs('RS256', first.privateKey),
      `${header}.${payload}.`,
      `${header}.${payload}.${signature.slice(4)}`,
      `${header}.${payload}.${signature}.`,
      'password',
      '',
    ]
    for (const token of tokens) expect(await login(token)).toBe('login-failed')
  })

  test('needs a user without the root role, with a known issuer and an identifying claim', async () => {
    const { login } = await start()
    for (const fields of [
      { isRoot: true },
      { binding: { ...bound({ id: '42' }), issuer: 'https://other.example' } },
      { binding: bound({}) },
      { binding: bound({ iss: issuer, aud: 'shop' }) },
    ]) {
      expect(await login(signed(), fields)).toBe('login-failed')
    }
  })

  test('matches a boolean as text, but no rounded number', async () => {
    const { login } = await start()
    const token = await signed({ safe: true, large: 2 ** 53 })
    expect(await login(token, { binding: bound({ safe: 'true' }) })).toBe(300)
    expect(await login(token, { binding: bound({ large: `${2 ** 53}` }) })).toBe('login-failed')
  })

  test('waits for its turn among the password checks', async () => {
    const { login, passwords } = await start()
    const { promise, resolve } = Promise.withResolvers<void>()
    void passwords.inTurn({}, () => promise)
    const result = login(await signed())
    expect(await Promise.race([result, settled().then(() => 'waiting')])).toBe('waiting')
    resolve()
    expect(await result).toBe(300)
  })
})

describe('a key', () => {
  test.each([
    ['RS256', rsa],
    ['PS384', rsa],
    ['ES384', generateKeyPairSync('ec', { namedCurve: 'P-384' })],
    ['EdDSA', generateKeyPairSync('ed25519')],
  ])('for %s is found among others', async (alg, { publicKey, privateKey }) => {
    const others = [null, { kty: 'new' }, jwkOf(first.publicKey)]
    const { login } = await start(setOf(...others, jwkOf(publicKey, { alg, use: 'sig' })))
    expect(await login(signed({}, { alg }, privateKey))).toBe(300)
  })

  test('is ignored if it is secret, private, weak or for another purpose', async () => {
    const secret = createSecretKey(Buffer.alloc(32, 1))
    const weak = generateKeyPairSync('rsa', { modulusLength: 1024 })
    for (const [jwk, token] of [
      [jwkOf(secret), signed({}, { alg: 'HS256' }, secret)],
      [jwkOf(first.privateKey), signed()],
      [jwkOf(weak.publicKey), signedAs('RS256', weak.privateKey)],
      [jwkOf(first.publicKey, { use: 'enc' }), signed()],
      [jwkOf(rsa.publicKey, { alg: 'RS256' }), signed({}, { alg: 'PS256' }, rsa.privateKey)],
    ]) {
      expect(await (await start(setOf(jwk))).login(token)).toBe('login-failed')
    }
    const huge = jwkOf(rsa.publicKey, { n: Buffer.alloc(1025, 255).toString('base64url') })
    expect((await start(setOf(huge))).lines[0].fields).toEqual({ keys: 0, ignored: 1 })
  })

  test('verifies only the algorithms of its type and curve', () => {
    const verified = (alg: string) => verifyJws(signedAs(alg, rsa.privateKey), () => rsa.publicKey)
    expect(['RS256', 'ES256', 'HS256'].map(verified)).toEqual([claims, undefined, undefined])
  })

  test('needs its ID, unless it is the only one', async () => {
    const unnamed = signed({}, { kid: undefined })
    expect(await (await start()).login(unnamed)).toBe(300)
    expect(await (await start()).login(signed({}, { kid: 'two' }))).toBe('login-failed')
    const both = setOf(jwkOf(first.publicKey), jwkOf(second.publicKey, { kid: 'two' }))
    expect(await (await start(both)).login(unnamed)).toBe('login-failed')
    expect(await (await start(both)).login(rotated())).toBe(300)
  })
})

describe('the key set', () => {
  test('is fetched once for many tokens with a new key, and never for a known one', async () => {
    const { clock, source, login } = await start()
    await clock.advance(30_000)
    source.read = rotatedSet
    expect([await login(), await login('password'), source.reads]).toEqual([300, 'login-failed', 1])
    const token = await rotated()
    expect(await Promise.all([login(token), login(token)])).toEqual([300, 300])
    expect([await login(), source.reads]).toEqual(['login-failed', 2])
  })

  test('is not fetched sooner after a failure', async () => {
    const { clock, source, login } = await start()
    source.read = down
    await clock.advance(30_000)
    await login(rotated())
    await clock.advance(29_999)
    expect([await login(rotated()), source.reads]).toEqual(['login-failed', 2])
  })

  test('serves logins for 24 hours of an outage, and again after it', async () => {
    const { clock, source, keys, login } = await start()
    const { read } = source
    source.read = down
    await clock.advance(dayMs - 1000)
    expect(keys.failure).toEqual({ reason: 'HTTP status 503', leftMs: 1000 })
    expect(await login()).toBe(300)
    await clock.advance(1000)
    expect(await login()).toBe('login-keys-unavailable')
    source.read = read
    await clock.advance(30_000)
    expect([keys.failure, await login()]).toEqual([undefined, 300])
  })

  test.each([
    ['{"keys":[]}', 'login-failed'],
    ['<html>', 300],
    ['{"keys":{}}', 300],
    [setOf(...Array(101).fill({})), 300],
  ])('is replaced after 5 minutes only by a valid one (%#)', async (text, result) => {
    const { clock, source, keys, login } = await start()
    source.read = async () => text
    await clock.advance(300_000)
    expect([await login(), keys.failure !== undefined]).toEqual([result, result === 300])
  })

  test('is reread from a file at a login, at most once per second', async () => {
    const { clock, source, login } = await start(undefined, true)
    source.read = rotatedSet
    expect(await login()).toBe(300)
    await clock.advance(1000)
    expect([await login(), await login(rotated()), source.reads]).toEqual(['login-failed', 300, 2])
  })

  test('that hangs delays only the tokens with an unknown key, for 5 s', async () => {
    const { clock, source, keys, login } = await start()
    source.read = () => new Promise(() => {})
    await clock.advance(30_000)
    const [token, signal] = [await rotated(), new CancelSource()]
    const [waiting, canceled] = [login(token), login(token, {}, signal)]
    expect(await login()).toBe(300)
    signal.abort(undefined)
    expect(await canceled).toBe('context-canceled')
    await clock.advance(5000)
    expect([await waiting, keys.failure?.reason]).toEqual(['login-failed', 'timed out after 5 s'])
    await clock.advance(30_000)
    keys.close()
    await settled()
    expect([source.reads, clock.timerCount]).toEqual([2, 0])
  })
})
