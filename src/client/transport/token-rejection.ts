// The server gives every failed login the same text, so that strangers learn nothing from it.

import { hasCode, MetastoreError } from '../../base/errors/errors.js'

/** If the rejected password is a JWT, adds why, or where to find that. Quotes nothing of it. */
export function explainTokenRejection(error: unknown, password: string, dateMs: number): unknown {
  if (!hasCode(error, 'login-failed')) return error
  const claims = claimsOf(password)
  if (claims === undefined) return error
  const advice =
    typeof claims.exp === 'number' && claims.exp * 1000 <= dateMs
      ? 'the token has expired, so get a new one'
      : 'if the user logs in with tokens, the member\'s log has the reason, after "rejected a token login"'
  return new MetastoreError('login-failed', `${error.message}; ${advice}`, { cause: error })
}

function claimsOf(password: string): { readonly exp?: unknown } | undefined {
  const [, payload] = /^eyJ[\w-]+\.([\w-]+)\.[\w-]*$/.exec(password.trim()) ?? []
  if (payload === undefined) return undefined
  try {
    const claims: unknown = JSON.parse(Buffer.from(payload, 'base64url').toString())
    return typeof claims === 'object' && claims !== null ? claims : undefined
  } catch {
    return undefined
  }
}
