// Converts between `--issuer` with `--claim` and the tokens that a user logs in with.

import { quote } from '../../../base/encoding/quoting.js'
import { configurationError } from '../../../base/errors/errors.js'
import type { TokenBinding } from '../../../wire/index.js'

/** Every token of an issuer has these, so they identify nobody. */
const commonClaims = ['iss', 'aud', 'exp', 'nbf', 'iat', 'jti']

interface TokenFlags {
  readonly issuer: string | undefined
  readonly claim: readonly string[]
}

export function bindingOf({ issuer, claim }: TokenFlags): TokenBinding | undefined {
  if (issuer === undefined && claim.length === 0) return undefined
  const fail = (problem: string) => configurationError(`user add: ${problem}`)
  if (!issuer) throw fail('a token login needs --issuer, with the "iss" claim of the tokens')
  const values = new Map<string, string>()
  for (const text of claim) {
    // An empty value is what an unset variable leaves.
    const [, name, value] = /^([^=]+)=(.+)$/s.exec(text) ?? []
    if (name === undefined || value === undefined) {
      throw fail(`invalid --claim ${quote(text)}: use NAME=VALUE, such as repository_id=42`)
    }
    if (values.has(name)) {
      throw fail(`the claim ${quote(name)} is repeated; all must match, so add a user per value`)
    }
    values.set(name, value)
  }
  if (values.keys().every((name) => commonClaims.includes(name))) {
    throw fail(
      `anyone with a token from this issuer could log in; add a --claim other than ${commonClaims.join(', ')}, such as sub=VALUE`,
    )
  }
  const claims = [...values].map(([name, value]) => ({ name, value }))
  claims.sort((one, other) => Buffer.compare(Buffer.from(one.name), Buffer.from(other.name)))
  return { issuer, claims }
}

export function describeBinding({ issuer, claims }: TokenBinding): string {
  const conditions = claims.map(({ name, value }) => quote(`${name}=${value}`))
  return `tokens from ${quote(issuer)} with ${conditions.join(' and ')}`
}

/** Only a warning, because the members may get the issuer later. */
export function issuerWarnings({ issuer }: TokenBinding, known: readonly string[]): string[] {
  if (known.includes(issuer)) return []
  const remedy =
    known.length > 0
      ? `use ${known.map((each) => quote(each)).join(' or ')}, or have it added to every member`
      : 'have it added to every member'
  return [
    `warning: logins will fail, because this member has no --login-issuer ${quote(issuer)}; ${remedy}`,
  ]
}

export function bindingJson(binding: TokenBinding | undefined): object {
  if (binding === undefined) return {}
  const claims = Object.fromEntries(binding.claims.map(({ name, value }) => [name, value]))
  return { issuer: binding.issuer, claims }
}
