// Whether reloaded files still trust a chain. Unlike a handshake, this ignores the time.
import type { X509Certificate } from 'node:crypto'
import type { SecureContextOptions } from 'node:tls'
import { serialNumberOf } from './certificate-fields.js'
import { authoritiesIn, maxChainLength, vouchesFor } from './issuer-search.js'
import type { RevokedSerialNumbers } from './revocation-list.js'

/** A certificate, followed by the others that are presented with it. */
type Chain = readonly X509Certificate[]

interface Trust {
  readonly context: SecureContextOptions
  readonly revokedSerialNumbers: RevokedSerialNumbers
}

/** Whether signatures lead from the first certificate to a trusted CA, and nothing is revoked. */
export function isTrusted(chain: Chain, trust: Trust): boolean {
  const [leaf, ...issuers] = chain.slice(0, maxChainLength)
  try {
    const authorities = authoritiesIn(trust.context.ca)
    return leaf !== undefined && leadsTo(authorities, leaf, issuers) && !isRevoked(chain, trust)
  } catch {
    // A malformed certificate.
    return false
  }
}

/**
 * Whether signatures lead from `leaf` to one of `authorities`, through any of `issuers`.
 * @throws if a certificate is malformed
 */
export function leadsTo(authorities: Chain, leaf: X509Certificate, issuers: Chain): boolean {
  const cas = issuers.filter(({ ca }) => ca)
  const reached = new Set([leaf])
  for (const each of reached) {
    if (authorities.some((ca) => vouchesFor(ca, each))) return true
    for (const issuer of cas) if (vouchesFor(issuer, each)) reached.add(issuer)
  }
  return false
}

/** For a chain that was accepted under `before`. */
export function hasLostTrust(chain: Chain, before: Trust, now: Trust): boolean {
  const keepsAllCas = String(now.context.ca).includes(String(before.context.ca))
  return keepsAllCas ? isRevoked(chain, now) : !isTrusted(chain, now)
}

/** Also true if an intermediate CA has been revoked. */
export function isRevoked(
  chain: Chain,
  { revokedSerialNumbers: revoked }: Pick<Trust, 'revokedSerialNumbers'>,
): boolean {
  return revoked.size > 0 && chain.some((each) => revoked.has(serialNumberOf(each).toString(16)))
}
