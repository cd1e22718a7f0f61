import { isError } from '../../base/runtime/realm.js'

/** Descriptions of remote certificate errors, by Node error code. */
const certificateProblems: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'has expired',
  CERT_NOT_YET_VALID: 'is not valid yet; check for clock skew',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'is self-signed and not trusted',
  SELF_SIGNED_CERT_IN_CHAIN: 'is signed by an untrusted CA',
  UNABLE_TO_GET_ISSUER_CERT: 'is signed by an untrusted CA',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: 'is signed by an untrusted CA',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'is signed by an untrusted CA',
  CERT_SIGNATURE_FAILURE: 'is signed by a different CA with the same name',
  INVALID_PURPOSE: 'has the wrong extended key usage',
  ERR_TLS_CERT_ALTNAME_INVALID: 'is not valid for this host',
}

export function certificateProblem(code: string): string {
  return certificateProblems[code] ?? `failed verification (${code})`
}

const rejected = 'the remote side rejected the local certificate'

/** Descriptions of handshake failures, by OpenSSL error code pattern. */
const handshakeProblems: readonly (readonly [RegExp, string])[] = [
  [
    /^ERR_SSL_(HTTP_REQUEST|WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG|HTTPS_PROXY_REQUEST)$/,
    'the remote side is not using TLS; use http:// on both sides, or https:// on both',
  ],
  [/^ERR_TLS_HANDSHAKE_TIMEOUT$/, 'the handshake timed out'],
  [/ALERT_CERTIFICATE_REQUIRED$/, 'the remote side requires a client certificate'],
  [/ALERT_UNKNOWN_CA$/, `${rejected}: it is signed by an untrusted CA`],
  [/ALERT_CERTIFICATE_EXPIRED$/, `${rejected}: it has expired or is not valid yet`],
  [/ALERT_CERTIFICATE_REVOKED$/, `${rejected}: it has been revoked`],
  [/ALERT_UNSUPPORTED_CERTIFICATE$/, `${rejected}: its type or key usage is not supported`],
  [/ALERT_ACCESS_DENIED$/, `${rejected}: its name is not allowed`],
  [/ALERT_(BAD_CERTIFICATE|CERTIFICATE_UNKNOWN)$/, `${rejected}; see its log for the reason`],
  [
    /ALERT_HANDSHAKE_FAILURE$/,
    'no TLS version or cipher suite in common, or the remote side requires a client certificate',
  ],
  [/NO_APPLICATION_PROTOCOL$/, 'no application protocol in common (ALPN); HTTP/2 is required'],
  [
    /(UNSUPPORTED_PROTOCOL|PROTOCOL_VERSION|VERSION_TOO_LOW|NO_SHARED_CIPHER)$/,
    'no TLS version or cipher suite in common',
  ],
]

/** Returns a readable description of a TLS error, or undefined for other errors. */
export function describeTlsFailure(error: unknown): string | undefined {
  const code = codeOf(error)
  const problem = handshakeProblems.find(([pattern]) => pattern.test(code))?.[1]
  if (problem !== undefined) return problem
  if (!Object.hasOwn(certificateProblems, code)) return undefined
  return `the remote certificate ${certificateProblem(code)}`
}

/** `certificate-rejected`: the remote side rejected or missed the local certificate. */
export type TlsFailure = 'certificate-rejected' | 'other'

const certificateAlert =
  /ALERT_(CERTIFICATE_(REQUIRED|EXPIRED|REVOKED|UNKNOWN)|UNKNOWN_CA|(UNSUPPORTED|BAD)_CERTIFICATE|ACCESS_DENIED)$/

/** Classifies the errors that {@link describeTlsFailure} describes, except a timeout. */
export function tlsFailureOf(error: unknown): TlsFailure | undefined {
  const code = codeOf(error)
  if (describeTlsFailure(error) === undefined || code === 'ERR_TLS_HANDSHAKE_TIMEOUT')
    return undefined
  return certificateAlert.test(code) ? 'certificate-rejected' : 'other'
}

function codeOf(error: unknown): string {
  return isError(error) && 'code' in error ? String(error.code) : ''
}

/**
 * Describes a connection that closed without an error, which is also how some servers reject
 * a client certificate.
 */
export function closedReason(mayBeRejected: boolean): string {
  return mayBeRejected
    ? 'the remote side closed the connection; if it rejected the local certificate, see its log for the reason'
    : 'the connection was closed'
}
