import type { X509Certificate } from 'node:crypto'
import type { TLSSocket } from 'node:tls'
import { jobTable } from '../../base/async/job-table.js'
import { Job } from '../../base/async/jobs.js'
import type { RateLimitedLogger } from '../../base/logging/logger.js'
import type { Clock } from '../../base/time/clock.js'
import type { ClientCertificate } from '../../domain/problems/client-certificates.js'
import { chainOf, commonNameOf, peerCertificateOf, subjectText } from './certificate-fields.js'
import type { Credentials, LoadedCredentials } from './credentials.js'
import { hasLostTrust } from './lost-trust.js'

/** How soon a change of the TLS files is noticed. */
export const reloadIntervalMs = jobTable['closing untrusted connections'].everyMs
/** Time for a copy of several files to finish, and for peers to replace their connections. */
const settleMs = 4000
const reportIntervalMs = 60_000

export interface TrustMonitorOptions {
  readonly credentials: Pick<Credentials, 'current'>
  /** Logs rejected and closed connections. */
  readonly warnings: Pick<RateLimitedLogger, 'warn'>
  /** No connection is closed while this returns true. */
  readonly keepsUntrusted?: (() => boolean) | undefined
  /** Receives the certificate of each connection that opens or closes, and those of open ones every minute. */
  readonly onCertificate?: ((certificate: ClientCertificate) => void) | undefined
}

/** The connections that presented one chain. */
interface Holder {
  readonly certificate: X509Certificate
  readonly sockets: Set<TLSSocket>
  trustedBy: LoadedCredentials
}

/** Closes the connections that a changed CA file or CRL no longer trusts. Idle without any. */
export class TrustMonitor {
  readonly #options: TrustMonitorOptions
  readonly #clock: Clock
  readonly #holders = new Map<string, Holder>()
  #job: Job | undefined
  #loaded: LoadedCredentials | undefined
  #settledAtMs = 0
  #reportAtMs = 0

  constructor(options: TrustMonitorOptions, clock: Clock) {
    this.#options = options
    this.#clock = clock
  }

  /** Monitors a verified connection until it closes. Its handshake started with `trustedBy`. */
  add(socket: TLSSocket, trustedBy: LoadedCredentials): void {
    const certificate = peerCertificateOf(socket)
    if (certificate === undefined) return
    const key = String(chainOf(certificate).map((each) => each.fingerprint256))
    const holder = this.#holders.get(key) ?? { certificate, trustedBy, sockets: new Set() }
    if (this.#holders.size === 0) {
      const run = () => this.#check()
      this.#job = new Job('closing untrusted connections', { clock: this.#clock, run })
    }
    this.#holders.set(key, holder)
    holder.sockets.add(socket)
    socket.once('close', () => {
      holder.sockets.delete(socket)
      this.report(certificate, 'closed')
      if (holder.sockets.size === 0) this.#holders.delete(key)
      if (this.#holders.size === 0) void this.#job?.close()
    })
    this.report(certificate, 'connected')
  }

  report(certificate: X509Certificate, event: ClientCertificate['event']): void {
    this.#options.onCertificate?.({
      name: commonNameOf(certificate) ?? subjectText(certificate),
      fromMs: Date.parse(certificate.validFrom),
      untilMs: Date.parse(certificate.validTo),
      event,
    })
  }

  #check(): void {
    const nowMs = this.#clock.nowMs()
    const loaded = this.#options.credentials.current
    if (loaded !== this.#loaded) this.#settledAtMs = nowMs + settleMs
    this.#loaded = loaded
    if (nowMs >= this.#settledAtMs) this.#closeUntrusted(loaded)
    if (nowMs < this.#reportAtMs) return
    this.#reportAtMs = nowMs + reportIntervalMs
    for (const { certificate } of this.#holders.values()) this.report(certificate, 'open')
  }

  #closeUntrusted(loaded: LoadedCredentials): void {
    if (this.#options.keepsUntrusted?.()) return
    for (const holder of this.#holders.values()) {
      const { certificate, sockets, trustedBy } = holder
      if (trustedBy === loaded || !hasLostTrust(chainOf(certificate), trustedBy, loaded)) {
        holder.trustedBy = loaded
        continue
      }
      this.#options.warnings.warn('closed TLS connections whose certificate is no longer trusted', {
        certificate: subjectText(certificate),
        serialNumber: certificate.serialNumber,
      })
      for (const socket of sockets) socket.destroy()
    }
  }
}
