import type { X509Certificate } from 'node:crypto'
import { isPeerUrl } from '../../consensus/peers/index.js'
import { type LoadedCredentials, reloadIntervalMs, SharedCa } from '../../net/tls/index.js'
import { isLocalUrl } from '../configuration/index.js'
import type { ConnectedStartup } from '../startup.js'
import { hostOf } from './caller-certificate.js'

export interface Located {
  readonly peerUrls: readonly string[]
}

type Parts = Pick<ConnectedStartup, 'configuration' | 'environment' | 'tls'>

interface Loaded {
  readonly clients: LoadedCredentials | undefined
  readonly peers: LoadedCredentials
  readonly sharedCa: SharedCa
}

/** Tells a member's certificate from a user's, where one CA issues both. */
export class UserCertificates {
  readonly #parts: Parts
  #loaded: Loaded | undefined
  #loadedAtMs = -Infinity

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** Undefined unless the peer port verifies certificates. */
  get own(): X509Certificate | undefined {
    return this.#sharedCa?.own
  }

  /** Whether only its hosts could show that the certificate is not a user's. */
  mayInclude(certificate: X509Certificate): boolean {
    const check = this.#parts.tls.peers?.clients
    // The handshake has enforced these.
    if (check?.allowedCommonNames || check?.allowedHosts) return false
    return this.#sharedCa?.covers(certificate) === true
  }

  /**
   * Whether the certificate is valid for the host of one of the members. Many tools add `localhost` and
   * 127.0.0.1 to every certificate, so those count only for a local caller, and a member without another URL.
   */
  fits(certificate: X509Certificate, members: readonly Located[], isLocalCaller: boolean): boolean {
    const hosts = members.flatMap(({ peerUrls }) => {
      const urls = peerUrls.filter(isPeerUrl)
      const remote = urls.filter((url) => !isLocalUrl(url))
      return (remote.length === 0 && isLocalCaller ? urls : remote).map(hostOf)
    })
    // With SRV discovery, members dial each other under the domain's name.
    const { peerServerName } = this.#parts.configuration
    if (peerServerName !== undefined) hosts.push(peerServerName)
    const sharedCa = this.#sharedCa
    return hosts.some((host) => sharedCa?.identifies(certificate, host))
  }

  /** Looking at the files for each request would be slow. */
  get #sharedCa(): SharedCa | undefined {
    const { tls, environment } = this.#parts
    if (!tls.peers?.clients.isRequired) return undefined
    const nowMs = environment.clock.nowMs()
    if (nowMs - this.#loadedAtMs < reloadIntervalMs) return this.#loaded?.sharedCa
    this.#loadedAtMs = nowMs
    const clients = tls.clients?.credentials.current
    const peers = tls.peers.credentials.current
    if (this.#loaded?.peers !== peers || this.#loaded.clients !== clients)
      this.#loaded = { clients, peers, sharedCa: new SharedCa(clients, peers) }
    return this.#loaded.sharedCa
  }
}
