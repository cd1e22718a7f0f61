import { type CipherGCMTypes, createCipheriv, createHmac } from 'node:crypto'
import type { Socket } from 'node:net'
import type { Server, TLSSocket } from 'node:tls'
import { clearTimeout, setTimeout } from '../../base/time/timers.js'
import { contentTypes, plainRecords, recordHeader, vector } from './records.js'

/** RFC 8446, section 6. */
const descriptions = {
  handshakeFailure: 40,
  badCertificate: 42,
  unsupportedCertificate: 43,
  certificateRevoked: 44,
  certificateExpired: 45,
  unknownCa: 48,
  accessDenied: 49,
  certificateRequired: 116,
  noApplicationProtocol: 120,
} as const

export type Alert = keyof typeof descriptions

const fatal = 2
const tagBytes = 16
const nonceBytes = 12

/** How long a rejected client has to read its alert and disconnect. */
const lingerMs = 1000

/**
 * The major versions on which Node is known to have sent no record yet when a client is rejected.
 * On any other, the alert could reuse a nonce, or arrive in the wrong state.
 */
export const testedNodeVersions: readonly number[] = [26]

function isTestedRuntime({ node, bun, deno }: NodeJS.ProcessVersions): boolean {
  // Other runtimes report a Node version too.
  if (bun !== undefined || deno !== undefined) return false
  return testedNodeVersions.includes(Number.parseInt(node, 10))
}

interface CipherSuite {
  readonly cipher: string
  readonly keyBytes: number
  readonly hash: string
}

const tls13Suites: Readonly<Record<string, CipherSuite>> = {
  TLS_AES_128_GCM_SHA256: { cipher: 'aes-128-gcm', keyBytes: 16, hash: 'sha256' },
  TLS_AES_256_GCM_SHA384: { cipher: 'aes-256-gcm', keyBytes: 32, hash: 'sha384' },
  TLS_CHACHA20_POLY1305_SHA256: { cipher: 'chacha20-poly1305', keyBytes: 32, hash: 'sha256' },
}

/** Returns the alert for one of Node's verification error codes. */
export function verificationAlert(code: string): Alert {
  if (code === 'CERT_HAS_EXPIRED' || code === 'CERT_NOT_YET_VALID') return 'certificateExpired'
  if (code === 'INVALID_PURPOSE') return 'unsupportedCertificate'
  return /SELF_SIGNED|ISSUER_CERT|SIGNATURE$|SIGNATURE_FAILURE/.test(code)
    ? 'unknownCa'
    : 'badCertificate'
}

/**
 * Rejects clients with a fatal alert. Node lets OpenSSL complete the handshake with any certificate
 * and has no API for alerts. But it emits `secureConnection` before it sends the server's last
 * messages (Finished in TLS 1.2, session tickets in TLS 1.3), so an alert can take their place.
 * On an untested runtime, it only disconnects them.
 */
export class AlertSender {
  /** The server's TLS 1.3 traffic secrets, kept until the client is accepted or rejected. */
  readonly #secrets = new WeakMap<TLSSocket, Buffer>()
  readonly #lingering = new Set<TLSSocket>()
  readonly #sendsAlerts = isTestedRuntime(process.versions)

  constructor(server: Server) {
    if (!this.#sendsAlerts) return
    server.on('keylog', (line, socket) => {
      const [label, , secret = ''] = line.toString('latin1').trim().split(' ')
      if (label === 'SERVER_TRAFFIC_SECRET_0') this.#secrets.set(socket, Buffer.from(secret, 'hex'))
    })
  }

  /** Call for an accepted client. */
  forget(socket: TLSSocket): void {
    this.#secrets.delete(socket)
  }

  /** Call during `secureConnection`. `transport` is the connection that carries `socket`. */
  reject(socket: TLSSocket, transport: Socket, alert: Alert): void {
    const record = this.#sendsAlerts ? this.#recordOf(socket, alert) : undefined
    this.forget(socket)
    if (record === undefined) {
      socket.destroy()
      return
    }
    // Shutting down the transport keeps OpenSSL's pending messages off the wire.
    transport.on('error', () => {}).end(record)
    // Closing with unread data would reset the connection, and the client could miss the alert.
    const timer = setTimeout(() => socket.destroy(), lingerMs).unref()
    this.#lingering.add(socket)
    socket.once('close', () => {
      clearTimeout(timer)
      this.#lingering.delete(socket)
    })
    socket.once('end', () => socket.destroy()).resume()
  }

  /** Disconnects the rejected clients that are still connected. */
  close(): void {
    for (const socket of this.#lingering) socket.destroy()
  }

  #recordOf(socket: TLSSocket, alert: Alert): Buffer | undefined {
    if (socket.getProtocol() !== 'TLSv1.3') {
      const known = alert === 'certificateRequired' ? 'handshakeFailure' : alert
      return plainRecords(contentTypes.alert, Buffer.of(fatal, descriptions[known]))
    }
    const secret = this.#secrets.get(socket)
    const suite = tls13Suites[socket.getCipher().standardName]
    const content = Buffer.of(fatal, descriptions[alert], contentTypes.alert)
    return secret && suite && firstRecord(suite, secret, content)
  }
}

/** Encrypts the record with sequence number 0 (RFC 8446, sections 5.2 and 7.3). */
function firstRecord(
  { cipher, keyBytes, hash }: CipherSuite,
  secret: Buffer,
  content: Buffer,
): Buffer {
  // HKDF-Expand-Label for a single block. Node's HKDF cannot skip the extract step.
  const expand = (label: string, length: number): Buffer => {
    const info = [Buffer.of(0, length), vector(1, Buffer.from(`tls13 ${label}`)), vector(1)]
    const block = createHmac(hash, secret).update(Buffer.concat([...info, Buffer.of(1)]))
    return block.digest().subarray(0, length)
  }
  const header = recordHeader(contentTypes.applicationData, content.length + tagBytes)
  const aead = createCipheriv(
    cipher as CipherGCMTypes,
    expand('key', keyBytes),
    expand('iv', nonceBytes),
    { authTagLength: tagBytes },
  )
  aead.setAAD(header)
  return Buffer.concat([header, aead.update(content), aead.final(), aead.getAuthTag()])
}
