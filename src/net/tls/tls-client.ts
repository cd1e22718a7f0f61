import { isIP } from 'node:net'
import { type ConnectionOptions, checkServerIdentity, connect, type TLSSocket } from 'node:tls'
import { containErrors } from '../../base/errors/contain-errors.js'
import { messageOf } from '../../base/errors/errors.js'
import type { Address } from '../../base/network/address.js'
import { setImmediate } from '../../base/time/timers.js'
import { type CertificateCheck, problemOf, x509Of } from './certificate-check.js'
import { guardPeerCertificate } from './certificate-fields.js'
import type { Credentials } from './credentials.js'
import { retryServerVerification } from './issuer-search.js'

export interface TlsClientOptions extends ConnectionOptions {
  /** Called once the server's certificate has been verified. */
  readonly onVerified?: (socket: TLSSocket) => void
}

/** Connects to an HTTP/2 server over TLS. Its certificate must be valid for the host, or for `options.servername`. */
export function connectTls({ host, port }: Address, options: TlsClientOptions): TLSSocket {
  const socket = connect({
    ...options,
    host,
    port,
    ALPNProtocols: ['h2'],
    // SNI does not allow IP addresses (RFC 6066).
    ...(isIP(host) === 0 && options.servername === undefined && { servername: host }),
  })
  guardPeerCertificate(socket)
  retryServerVerification(socket, options.ca)
  socket.once('secureConnect', () => {
    if (socket.authorized) options.onVerified?.(socket)
  })
  // Node inspects the server's certificate in a listener, and throws on some malformed ones.
  containErrors(socket, (cause) => {
    socket.destroy(new Error(`the TLS connection failed: ${messageOf(cause)}`, { cause }))
  })
  // Node leaves the socket open after a TLS 1.3 alert, and an HTTP/2 session would never close.
  socket.once('error', () => setImmediate(() => socket.destroy()))
  return socket.setNoDelay(true)
}

/** Returns connection options for the current credentials. */
export function connectionOptions(
  credentials: Pick<Credentials, 'current'>,
  check: CertificateCheck,
): ConnectionOptions {
  const { clientContext, revokedSerialNumbers } = credentials.current
  return {
    ...clientContext,
    checkServerIdentity: (host, shown) => {
      const error = checkServerIdentity(host, shown)
      if (error !== undefined) return error
      const problem = problemOf(x509Of(shown), check, revokedSerialNumbers)
      return problem === undefined ? undefined : new Error(`the remote certificate ${problem}`)
    },
  }
}
