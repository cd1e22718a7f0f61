import { createHash, type X509Certificate } from 'node:crypto'
import type { ObservedCa } from '../../domain/problems/observation.js'
import { parseCaName } from '../../domain/problems/rotation.js'
import { commonNameOf } from './certificate-fields.js'
import { vouchesFor } from './issuer-search.js'
import { parsable } from './validity.js'

/** Peers fetch the list every second, and a CA bundle can have hundreds. */
const maxCas = 16
const maxNameLength = 128

/** The SHA-256 of the public key, which stays the same when the CA is renewed. */
export function fingerprintOf({ publicKey }: X509Certificate): string {
  return createHash('sha256')
    .update(publicKey.export({ type: 'spki', format: 'der' }))
    .digest('hex')
}

/**
 * Describes the CAs in a file. Those from `init` come first, and then the issuers.
 * @param chains each local certificate in PEM format, followed by its intermediate CAs
 */
export function describeCas(chains: readonly Buffer[], trusted: Buffer | undefined): ObservedCa[] {
  const presented = chains.flatMap((chain) => parsable(chain))
  const describe = (ca: X509Certificate) => {
    try {
      return {
        fingerprint: fingerprintOf(ca),
        name: (commonNameOf(ca) ?? '').slice(0, maxNameLength),
        isIssuer: presented.some((each) => vouchesFor(ca, each)),
      }
    } catch {
      // OpenSSL cannot read this kind of key, so the CA vouches for nobody.
      return []
    }
  }
  const rank = ({ name, isIssuer }: ObservedCa) => (parseCaName(name) ? 2 : Number(isIssuer))
  return parsable(trusted)
    .flatMap(describe)
    .sort((one, other) => rank(other) - rank(one))
    .slice(0, maxCas)
}
