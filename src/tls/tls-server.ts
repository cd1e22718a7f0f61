import type { Socket } from 'node:net'
import { createServer, type Server, type TLSSocket } from 'node:tls'
import { endpointOf } from '../base/address.js'
import { messageOf } from '../base/errors.js'
import type { RateLimitedLogger } from '../base/logger.js'
import { type CertificateCheck, problemOf } from './certificate-check.js'
import { subjectText } from './certificate-fields.js'
import type { Credentials, LoadedCredentials } from './credentials.js'
import { certificateProblem, describeTlsFailure } from './failures.js'

/** Which clients may connect. */
export interface ClientCheck extends CertificateCheck {
  /** Clients have to show a certificate that an authority of the credentials has signed. */
  readonly isRequired: boolean
}

export interface TlsServerOptions {
  readonly credentials: Credentials
  readonly clients: ClientCheck
  /** Hears of refused connections. */
  readonly warnings: RateLimitedLogger
  /** A client that has not finished its handshake by then is disconnected. Default: 10 s. */
  readonly handshakeTimeoutMs?: number
  /** Whether connections may speak HTTP/1.1 too. Default: HTTP/2 alone. */
  readonly alsoHttp1?: boolean
}

/** Does the server's side of TLS handshakes, for connections that somebody else accepts. */
export class TlsServer {
  readonly #options: TlsServerOptions
  readonly #onSecure: (socket: TLSSocket) => void
  readonly #server: Server
  /** Connections whose handshake goes on, by the client's address. */
  readonly #pending = new Map<string, Socket>()
  #loaded: LoadedCredentials

  /** `onSecure` takes each connection that was not refused, which has settled on its protocol. */
  constructor(options: TlsServerOptions, onSecure: (socket: TLSSocket) => void) {
    const { credentials, clients, handshakeTimeoutMs = 10_000, alsoHttp1 = false } = options
    this.#options = options
    this.#onSecure = onSecure
    this.#loaded = credentials.current
    this.#server = createServer({
      ...this.#loaded.context,
      ALPNProtocols: alsoHttp1 ? ['h2', 'http/1.1'] : ['h2'],
      handshakeTimeout: handshakeTimeoutMs,
      requestCert: clients.isRequired,
      // Node would close the connection before anybody could say whose certificate it was.
      rejectUnauthorized: false,
    })
    this.#server.on('secureConnection', (socket) => {
      this.#guard(socket, () => this.#onHandshakeDone(socket))
    })
    this.#server.on('tlsClientError', (error, socket) => {
      this.#guard(socket, () => this.#onHandshakeFailed(error, socket))
    })
  }

  accept(socket: Socket): void {
    const client = addressOf(socket)
    // Two connections share a client address if they go to different local addresses, or were reset already.
    this.#pending.get(client)?.destroy()
    this.#pending.set(client, socket)
    socket.unref()
    socket.once('close', () => {
      if (this.#pending.get(client) !== socket) return
      this.#pending.delete(client)
      // Who connects and sends nothing only looks whether somebody listens.
      if (socket.bytesRead === 0) return
      this.#warn(
        client,
        'the client disconnected during the handshake; it may not trust the server certificate',
      )
    })
    const loaded = this.#options.credentials.current
    if (loaded !== this.#loaded) {
      this.#loaded = loaded
      this.#server.setSecureContext(loaded.context)
    }
    this.#server.emit('connection', socket)
  }

  /** Ends the handshakes that go on. Connections that have done theirs are not touched. */
  close(): void {
    const sockets = [...this.#pending.values()]
    this.#pending.clear()
    for (const socket of sockets) socket.destroy()
  }

  /** An exception in `handle` closes this connection only. */
  #guard(socket: TLSSocket, handle: () => void): void {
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
    if (!this.#pending.delete(client)) {
      socket.destroy()
      return
    }
    const problem = this.#problemOf(socket)
    if (problem === undefined) {
      this.#onSecure(socket)
      return
    }
    this.#warn(client, problem, socket)
    socket.destroy()
  }

  #onHandshakeFailed(error: Error, socket: TLSSocket): void {
    const client = addressOf(socket)
    socket.destroy()
    // A connection that broke has no address any more; its `close` tells of it.
    if (!this.#pending.delete(client)) return
    this.#warn(client, describeTlsFailure(error) ?? `the handshake failed: ${messageOf(error)}`)
  }

  /** Why the client is refused; undefined: it is not. */
  #problemOf(socket: TLSSocket): string | undefined {
    const { clients, alsoHttp1 } = this.#options
    if (socket.alpnProtocol !== 'h2' && !alsoHttp1) return 'the client does not offer HTTP/2 (ALPN)'
    if (!clients.isRequired) return undefined
    const certificate = socket.getPeerX509Certificate()
    if (certificate === undefined) return 'the client sent no certificate'
    const problem = socket.authorized
      ? problemOf(certificate, clients, this.#loaded.revokedSerialNumbers)
      : certificateProblem(String(socket.authorizationError))
    return problem && `the client's certificate ${problem}`
  }

  #warn(client: string, reason: string, socket?: TLSSocket): void {
    const certificate = socket?.getPeerX509Certificate()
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

function addressOf({ remoteAddress: host = 'unknown', remotePort: port = 0 }: Socket): string {
  return endpointOf({ host, port })
}
