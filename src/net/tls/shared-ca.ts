// Tells the certificates that only the peer port trusts from those that could be a user's.
import type { X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import { isValidFor } from './certificate-check.js'
import { alternativeNamesOf, chainOf } from './certificate-fields.js'
import type { LoadedCredentials } from './credentials.js'
import { maxChainLength } from './issuer-search.js'
import { leadsTo } from './lost-trust.js'
import { parsable } from './validity.js'

type Files = Pick<LoadedCredentials, 'context' | 'clientContext'>
type Certificates = readonly X509Certificate[]

const serverAuth = '1.3.6.1.5.5.7.3.1'

/** Judges certificates by one version of the TLS files of both ports. */
export class SharedCa {
  /** The certificate that this member presents when it connects to a peer. */
  readonly own: X509Certificate | undefined
  readonly #clientCas: Certificates
  /** The certificates that may connect the two CA files. */
  readonly #links: Certificates
  readonly #filesOverlap: boolean
  readonly #verdicts = new WeakMap<X509Certificate, boolean>()

  constructor(clients: Files | undefined, peers: Files) {
    const clientCas = listed(clients?.context.ca)
    const peerCas = listed(peers.context.ca)
    const served = listed(clients?.context.cert)
    const presented = listed(peers.clientContext.cert)
    this.own = presented[0]
    this.#clientCas = clientCas
    this.#links = [...served, ...listed(peers.context.cert), ...presented]
    // A member without a client CA takes only passwords, but others may trust its server certificate's.
    const ofClients = clientCas.length > 0 ? clientCas : served.slice(0, 1)
    this.#filesOverlap =
      ofClients.some((each) => mayLeadTo(peerCas, each, this.#links)) ||
      peerCas.some((each) => mayLeadTo(clientCas, each, this.#links))
  }

  /**
   * Whether a certificate that the peer port has accepted could be a user's. Revocations, allowed names
   * and dates do not count, because a user who is locked out must not become a peer.
   */
  covers(certificate: X509Certificate): boolean {
    if (this.#filesOverlap) return true
    if (this.#clientCas.length === 0) return false
    const chain = chainOf(certificate)
    // The caller chooses its chain, so one that is too long to search does not clear it.
    if (chain.length > maxChainLength) return true
    return this.#verdicts.getOrInsertComputed(certificate, () =>
      mayLeadTo(this.#clientCas, certificate, [...chain, ...this.#links]),
    )
  }

  /**
   * Whether a certificate could be that of a member at `host`. A user's often cannot serve, and its common
   * name is the user's name. So both are excused only if this member's own certificate needs that.
   */
  identifies(certificate: X509Certificate, host: string): boolean {
    const { own } = this
    if (own === undefined || (canServe(own) && !canServe(certificate))) return false
    const name = host.replace(/\.$/, '')
    if (isIP(host) !== 0 || alternativeNamesOf(own) !== undefined)
      return isValidFor(certificate, name)
    return certificate.checkHost(name) !== undefined
  }
}

function canServe(certificate: X509Certificate): boolean {
  const usages: readonly string[] | undefined = certificate.keyUsage
  return usages?.includes(serverAuth) ?? true
}

/** True if a certificate is too malformed to tell. */
function mayLeadTo(cas: Certificates, certificate: X509Certificate, links: Certificates): boolean {
  try {
    return leadsTo(cas, certificate, links)
  } catch {
    return true
  }
}

function listed(pem: unknown): Certificates {
  return Buffer.isBuffer(pem) ? parsable(pem) : []
}
