import { abortable, readCanceledError } from '../../base/async/cancel-signal.js'
import { abridge } from '../../base/encoding/quoting.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { type Logger, RateLimitedLogger } from '../../base/logging/logger.js'
import type { Clock } from '../../base/time/clock.js'
import type { TokenBinding } from '../../wire/index.js'
import type { CallerOptions } from '../store.js'
import type { IssuerKeys } from './issuer-keys.js'
import { type JsonObject, readJwsHeader, verifyJws } from './jws.js'
import type { Passwords } from './passwords.js'

/** A system whose signed tokens log users in. */
export interface LoginIssuer {
  readonly issuer: string
  readonly audience: string
  readonly keys: IssuerKeys
}

export interface LoginIssuersParts {
  readonly issuers: readonly LoginIssuer[]
  readonly passwords: Pick<Passwords, 'inTurn'>
  readonly clock: Clock
  readonly dateMs: () => number
  readonly nextTurn: () => Promise<void>
  readonly logger: Logger
}

export interface TokenLogin {
  readonly user: string
  /** Whether the user is root or has its role. */
  readonly isRoot: boolean
  readonly binding: TokenBinding
  readonly token: string
}

const maxTokenBytes = 16 * 1024
const maxSessionMs = 24 * 3_600_000
/** How far the issuer's clock may be ahead. Expiry has no tolerance, as the session ends then. */
const notBeforeToleranceMs = 60_000
/** Anyone who can get a token from the issuer can get one with these, so they identify nobody. */
const generalClaims: readonly string[] = ['iss', 'aud', 'exp', 'nbf', 'iat', 'jti']

/** Verifies the tokens that bound users send as their password. */
export class LoginIssuers {
  readonly #parts: LoginIssuersParts
  readonly #warnings: RateLimitedLogger

  constructor(parts: LoginIssuersParts) {
    this.#parts = parts
    this.#warnings = new RateLimitedLogger(parts.logger, parts.clock)
  }

  get names(): string[] {
    return this.#parts.issuers.map(({ issuer }) => issuer)
  }

  /**
   * Returns the Unix time at which the session must end.
   * @throws MetastoreError `login-failed`, `login-keys-unavailable`, `too-many-requests`
   */
  async verify(login: TokenLogin, options: CallerOptions): Promise<{ notAfterMs: number }> {
    const { issuers, passwords, nextTurn } = this.#parts
    const { binding, token } = login
    if (login.isRoot) throw this.#rejection(login, 'the user has the root role')
    const issuer = issuers.find((each) => each.issuer === binding.issuer)
    if (issuer === undefined)
      throw this.#rejection(login, "no --login-issuer has the user's issuer")
    const requestBytes = Buffer.byteLength(token)
    if (requestBytes > maxTokenBytes) throw this.#rejection(login, 'the token exceeds 16 KiB')
    const header = readJwsHeader(token)
    if (header === undefined) throw this.#rejection(login, 'the password is not a supported JWT')
    // Outside the turn, so that a slow issuer delays no other login.
    await abortable(issuer.keys.prepareFor(header), options.signal, readCanceledError)
    return passwords.inTurn({ ...options, requestBytes }, async () => {
      try {
        return { notAfterMs: this.#checkClaims(login, issuer, this.#claimsOf(login, issuer)) }
      } finally {
        // Verification blocks the event loop, so other requests run before the next one.
        await nextTurn()
      }
    })
  }

  #claimsOf(login: TokenLogin, { keys }: LoginIssuer): JsonObject {
    if (!keys.isAvailable) throw new MetastoreError('login-keys-unavailable')
    const claims = verifyJws(login.token, (header) => keys.keyFor(header))
    if (claims === undefined) throw this.#rejection(login, 'no key of the issuer has signed it')
    return claims
  }

  /** Returns the end of the session. */
  #checkClaims(login: TokenLogin, { issuer, audience }: LoginIssuer, claims: JsonObject): number {
    const { iss, aud, exp, nbf = 0 } = claims
    const nowMs = this.#parts.dateMs()
    if (iss !== issuer) throw this.#rejection(login, 'the issuer differs')
    const audiences: readonly unknown[] = Array.isArray(aud) ? aud : [aud]
    if (!audiences.includes(audience)) throw this.#rejection(login, 'the audience differs')
    if (typeof exp !== 'number' || !Number.isFinite(exp)) {
      throw this.#rejection(login, 'the token has no expiry')
    }
    const notAfterMs = Math.floor(Math.min(exp * 1000, nowMs + maxSessionMs))
    if (notAfterMs <= nowMs) throw this.#rejection(login, 'the token has expired')
    if (typeof nbf !== 'number' || nbf * 1000 > nowMs + notBeforeToleranceMs) {
      throw this.#rejection(login, 'the token is not valid yet')
    }
    const bound = login.binding.claims
    if (bound.every(({ name }) => generalClaims.includes(name))) {
      throw this.#rejection(login, 'the user has no identifying claim')
    }
    const differing = bound.find(({ name, value }) => textOf(claims[name]) !== value)
    if (differing !== undefined) throw this.#rejection(login, 'a claim differs', differing.name)
    return notAfterMs
  }

  /** Only the log has the reason, which is a constant. It never has anything from the token. */
  #rejection({ user, binding }: TokenLogin, reason: string, claim?: string): MetastoreError {
    this.#warnings.warn(`rejected a token login: ${reason}`, {
      user: abridge(user),
      issuer: abridge(binding.issuer),
      ...(claim !== undefined && { claim: abridge(claim) }),
    })
    return new MetastoreError('login-failed')
  }
}

/** Larger integers were rounded by the parser. Inherited properties are of none of these types. */
function textOf(claim: unknown): string | undefined {
  if (typeof claim === 'string') return claim
  return typeof claim === 'boolean' || Number.isSafeInteger(claim) ? String(claim) : undefined
}
