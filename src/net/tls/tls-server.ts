import type { Socket } from 'node:net'
import { createServer, type Server, type TLSSocket } from 'node:tls'
import { messageOf } from '../../base/errors/errors.js'
import { endpointOf } from '../../base/network/address.js'
import { onIdleReport, reportIdle } from '../../base/network/idle-sockets.js'
import { systemClock } from '../../base/time/clock.js'
import { type Alert, AlertSender, verificationAlert } from './alerts.js'
import { type CertificateCheck, problemOf, revoked } from './certificate-check.js'
import {
  chainOf,
  guardPeerCertificate,
  peerCertificateOf,
  subjectText,
} from './certificate-fields.js'
import type { LoadedCredentials } from './credentials.js'
import { certificateProblem, describeTlsFailure } from './failures.js'
import { HandshakeQueue } from './handshake-queue.js'
import { clientVerificationError } from './issuer-search.js'
import { isTrusted } from './lost-trust.js'
import { markWithoutCertificate } from './missing-certificate.js'
import { applyTrust } from './trust.js'
import { TrustMonitor, type TrustMonitorOptions } from './trust-monitor.js'

/** Which clients may connect. */
export interface ClientCheck extends CertificateCheck {
  /** Whether clients must present a certificate signed by a trusted CA. */
  readonly isRequired: boolean
  /**
   * How many connections without a certificate to accept despite `isRequired`. Their handler
   * must check `lacksCertificate`. Further ones are closed without an alert, so that their
   * clients try again.
   */
  readonly maxWithoutCertificate?: number | undefined
}

export interface TlsServerOptions extends TrustMonitorOptions {
  readonly clients: ClientCheck
  /** Clients that take longer to complete the handshake are disconnected. Default: 10 s. */
  readonly handshakeTimeoutMs?: number
  /** Whether to offer HTTP/1.1 in addition to HTTP/2. Default: false. */
  readonly alsoHttp1?: boolean
}

/** With more handshakes in progress, new ones are paced. */
const maxUnpacedHandshakes = 4

interface Rejection {
  readonly reason: string
  readonly alert: Alert
}

/** Performs server-side TLS handshakes on connections accepted elsewhere. */
export class TlsServer {
  readonly #options: TlsServerOptions
  readonly #onSecure: (socket: TLSSocket) => void
  readonly #server: Server
  readonly #alerts: AlertSender
  readonly #queue: HandshakeQueue
  /** Handshakes in progress, by client address or, without one, by socket. */
  readonly #pending = new Map<string | Socket, Socket>()
  /** The files may change during a handshake. */
  readonly #startedWith = new WeakMap<Socket, LoadedCredentials>()
  readonly #monitor: TrustMonitor
  #loaded: LoadedCredentials
  #openWithoutCertificate = 0

  /** `onSecure` receives each accepted connection after protocol negotiation. */
  constructor(options: TlsServerOptions, onSecure: (socket: TLSSocket) => void) {
    const { credentials, clients, handshakeTimeoutMs = 10_000, alsoHttp1 = false } = options
    this.#options = options
    this.#onSecure = onSecure
    this.#monitor = new TrustMonitor(options, systemClock)
    this.#loaded = credentials.current
    this.#server = createServer({
      ...this.#loaded.context,
      ALPNProtocols: alsoHttp1 ? ['h2', 'http/1.1'] : ['h2'],
      handshakeTimeout: handshakeTimeoutMs,
      requestCert: clients.isRequired,
      // Verify manually, because Node would close the connection without an alert, and before the
      // certificate could be logged.
      rejectUnauthorized: false,
    })
    applyTrust(this.#server, this.#loaded.context)
    this.#alerts = new AlertSender(this.#server)
    this.#queue = new HandshakeQueue(
      (socket) => this.#guard(socket, () => this.#start(socket)),
      handshakeTimeoutMs,
    )
    this.#server.on('secureConnection', (socket) => {
      this.#guard(socket, () => this.#onHandshakeDone(socket))
    })
    this.#server.on('tlsClientError', (error, socket) => {
      this.#guard(socket, () => this.#onHandshakeFailed(error, socket))
    })
  }

  accept(socket: Socket): void {
    const client = addressOf(socket)
    const key = socket.remoteAddress === undefined ? socket : client
    // Two connections share a client address if they go to different local addresses or have
    // already been reset.
    this.#pending.get(key)?.destroy()
    this.#pending.set(key, socket)
    socket.unref()
    socket.once('close', () => {
      if (this.#pending.get(key) !== socket) return
      this.#pending.delete(key)
      // A client that connects and sends nothing is just a TCP probe.
      if (socket.bytesRead === 0) return
      this.#warn(
        client,
        'the client disconnected during the handshake; it may not trust the server certificate',
      )
    })
    if (this.#pending.size > maxUnpacedHandshakes) this.#queue.add(socket)
    else this.#start(socket)
  }

  #start(socket: Socket): void {
    const loaded = this.#options.credentials.current
    if (loaded !== this.#loaded) {
      this.#loaded = loaded
      this.#server.setSecureContext(loaded.context)
      applyTrust(this.#server, loaded.context)
    }
    this.#startedWith.set(socket, loaded)
    this.#server.emit('connection', socket)
  }

  /** Aborts handshakes in progress. Established connections are unaffected. */
  close(): void {
    const sockets = [...this.#pending.values()]
    this.#pending.clear()
    for (const socket of sockets) socket.destroy()
    this.#alerts.close()
  }

  /** An exception in `handle` closes this connection only. */
  #guard(socket: Socket, handle: () => void): void {
    const client = addressOf(socket)
    socket.on('error', () => {})
    try {
      handle()
    } catch (error) {
      socket.destroy()
      this.#options.warnings.warn('closed a TLS connection after an internal error', {
        client,
        error,
      })
    }
  }

  #onHandshakeDone(socket: TLSSocket): void {
    const client = addressOf(socket)
    const key = keyOf(socket)
    const transport = this.#pending.get(key)
    if (transport === undefined) {
      socket.destroy()
      return
    }
    this.#pending.delete(key)
    const rejection = this.#rejectionOf(socket)
    if (rejection === undefined) {
      this.#alerts.forget(socket)
      const isMissing = this.#options.clients.isRequired && peerCertificateOf(socket) === undefined
      if (isMissing && !this.#admitWithoutCertificate(socket)) return
      guardPeerCertificate(socket)
      this.#monitor.add(socket, this.#startedWith.get(transport) ?? this.#loaded)
      onIdleReport(socket, (isIdle) => reportIdle(transport, isIdle))
      this.#onSecure(socket)
      return
    }
    this.#warn(client, rejection.reason, socket)
    this.#alerts.reject(socket, transport, rejection.alert)
  }

  /** Marks and counts the connection, or closes it and returns false. */
  #admitWithoutCertificate(socket: TLSSocket): boolean {
    const { maxWithoutCertificate: max = 0 } = this.#options.clients
    if (this.#openWithoutCertificate >= max) {
      const reason = max === 0 ? 'this member has no data yet' : 'too many others have none'
      this.#warn(addressOf(socket), `the client sent no certificate, and ${reason}`)
      socket.destroy()
      return false
    }
    markWithoutCertificate(socket)
    this.#openWithoutCertificate++
    socket.once('close', () => this.#openWithoutCertificate--)
    return true
  }

  #onHandshakeFailed(error: NodeJS.ErrnoException, socket: TLSSocket): void {
    const client = addressOf(socket)
    const key = keyOf(socket)
    socket.destroy()
    // The `close` handler logs the failure of a broken connection.
    const isBroken = key !== client && error.code === 'ECONNRESET'
    if (isBroken || !this.#pending.delete(key)) return
    this.#warn(client, describeTlsFailure(error) ?? `the handshake failed: ${messageOf(error)}`)
  }

  /** Returns why the client is rejected, or undefined if it is accepted. */
  #rejectionOf(socket: TLSSocket): Rejection | undefined {
    const { clients, alsoHttp1 } = this.#options
    if (socket.alpnProtocol !== 'h2' && !alsoHttp1) {
      return { reason: 'the client does not offer HTTP/2 (ALPN)', alert: 'noApplicationProtocol' }
    }
    if (!clients.isRequired) return undefined
    const certificate = peerCertificateOf(socket)
    if (certificate === undefined) {
      if (clients.maxWithoutCertificate !== undefined) return undefined
      return { reason: 'the client sent no certificate', alert: 'certificateRequired' }
    }
    const code = clientVerificationError(socket, this.#loaded.context)
    // Strangers must not be able to raise a problem.
    if (
      Date.parse(certificate.validTo) < Date.now() &&
      isTrusted(chainOf(certificate), this.#loaded)
    ) {
      this.#monitor.report(certificate, 'rejected')
    }
    if (code !== undefined) {
      const reason = `the client's certificate ${certificateProblem(code)}`
      return { reason, alert: verificationAlert(code) }
    }
    const problem = problemOf(certificate, clients, this.#loaded.revokedSerialNumbers)
    if (problem === undefined) return undefined
    const alert = problem === revoked ? 'certificateRevoked' : 'accessDenied'
    return { reason: `the client's certificate ${problem}`, alert }
  }

  #warn(client: string, reason: string, socket?: TLSSocket): void {
    const certificate = socket && peerCertificateOf(socket)
    this.#options.warnings.warn(`rejected TLS connection: ${reason}`, {
      client,
      ...(certificate && {
        certificate: subjectText(certificate),
        serialNumber: certificate.serialNumber,
        validUntil: certificate.validTo,
      }),
    })
  }
}

/**
 * Clients of a Unix socket have no address, so they are told apart by the underlying socket. Node
 * has no public API for finding it.
 */
function keyOf(socket: TLSSocket): string | Socket {
  const { _parent: parent } = socket as { _parent?: Socket }
  return (socket.remoteAddress === undefined ? parent : undefined) ?? addressOf(socket)
}

function addressOf({ remoteAddress: host = 'unknown', remotePort: port = 0 }: Socket): string {
  return endpointOf({ host, port })
}
