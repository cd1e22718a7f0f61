import type { PeerCertificate } from 'node:tls'
import { isPeerUrl, parsePeerUrl } from '../../consensus/peers/index.js'
import { hasHostsOf, isValidFor, type TlsServerOptions, x509Of } from '../../net/tls/index.js'

/** What a verified peer certificate says about its machine. */
export interface CallerCertificate {
  /** The common name. */
  readonly name: string | undefined
  readonly isValidAt: (peerUrl: string) => boolean
  /** Whether this member presents one for the same hosts, so that it identifies no machine. */
  readonly isShared: () => boolean
}

/** A certificate has no IPv6 zone. */
export function hostOf(peerUrl: string): string {
  return parsePeerUrl(peerUrl).host.replace(/%.*/, '')
}

export function callerCertificate(
  shown: PeerCertificate,
  tls: Pick<TlsServerOptions, 'credentials'> | undefined,
): CallerCertificate {
  const certificate = x509Of(shown)
  const name = shown.subject?.CN
  return {
    name: typeof name === 'string' ? name : undefined,
    isValidAt: (url) => isPeerUrl(url) && isValidFor(certificate, hostOf(url)),
    isShared: () => {
      const own = tls?.credentials.current.clientContext.cert
      return Buffer.isBuffer(own) && hasHostsOf(certificate, own)
    },
  }
}
