import { isError } from '../base/realm.js'

/** What is wrong with the other side's certificate, by Node's code. */
const certificateProblems: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'has expired',
  CERT_NOT_YET_VALID: 'is not valid yet; do the clocks agree?',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'is signed by itself, and not among those that are trusted',
  SELF_SIGNED_CERT_IN_CHAIN: 'is signed by an authority that is not trusted',
  UNABLE_TO_GET_ISSUER_CERT: 'is signed by an authority that is not trusted',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: 'is signed by an authority that is not trusted',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'is signed by an authority that is not trusted',
  CERT_SIGNATURE_FAILURE: 'is signed by another authority of the same name',
  INVALID_PURPOSE: 'is not meant for this side of a connection (extended key usage)',
  ERR_TLS_CERT_ALTNAME_INVALID: 'does not name this host',
}

export function certificateProblem(code: string): string {
  return certificateProblems[code] ?? `is not accepted (${code})`
}

/** Why a handshake failed, by what OpenSSL's code begins with. */
const handshakeProblems: readonly (readonly [RegExp, string])[] = [
  [
    /^ERR_SSL_(HTTP_REQUEST|WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG|HTTPS_PROXY_REQUEST)$/,
    'the other side speaks plain text, not TLS; its URL has to begin with https://',
  ],
  [/^ERR_TLS_HANDSHAKE_TIMEOUT$/, 'the handshake took too long'],
  [
    /ALERT_(UNKNOWN_CA|BAD_CERTIFICATE|CERTIFICATE_UNKNOWN|CERTIFICATE_EXPIRED|CERTIFICATE_REVOKED|UNSUPPORTED_CERTIFICATE)$/,
    'the other side does not accept the certificate of this one',
  ],
  [/NO_APPLICATION_PROTOCOL$/, 'the two sides have no protocol in common; this one speaks HTTP/2'],
  [
    /(UNSUPPORTED_PROTOCOL|PROTOCOL_VERSION|VERSION_TOO_LOW|NO_SHARED_CIPHER|HANDSHAKE_FAILURE)$/,
    'the two sides have no version of TLS or no cipher suite in common',
  ],
]

/** A sentence for a person, about an error that a TLS connection failed with; undefined: it is of another kind. */
export function describeTlsFailure(error: unknown): string | undefined {
  const code = isError(error) && 'code' in error ? String(error.code) : ''
  const problem = handshakeProblems.find(([pattern]) => pattern.test(code))?.[1]
  if (problem !== undefined) return problem
  if (!Object.hasOwn(certificateProblems, code)) return undefined
  return `the certificate of the other side ${certificateProblem(code)}`
}
