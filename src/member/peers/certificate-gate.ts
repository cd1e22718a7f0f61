import type { PeerCertificate } from 'node:tls'
import { peerTimeouts } from '../../consensus/peers/index.js'
import type { ReplicatedStore } from '../../store/index.js'
import type { ClusterMember } from '../data-directory/member-identity.js'
import type { IdentifiedStartup } from '../startup.js'
import { callerCertificate } from './caller-certificate.js'
import { peerConnectionOptions } from './peer-connections.js'
import type { PeerExtras } from './peer-extras.js'
import { ReportedMembers } from './reported-members.js'

type GateOptions = IdentifiedStartup & { readonly extras: PeerExtras }

interface Known {
  readonly all: readonly ClusterMember[]
  /** Undefined until the store is open. */
  readonly history: ReplicatedStore | undefined
}

/** Keeps the certificates of removed members off the peer port. */
export class CertificateGate {
  readonly #options: GateOptions
  readonly #known: Known
  readonly #reported: ReportedMembers

  constructor(options: GateOptions, known: Known) {
    const { configuration, environment, identity } = options
    this.#options = options
    this.#known = known
    this.#reported = new ReportedMembers({
      clusterId: identity.clusterId,
      clock: environment.clock,
      intervalMs: peerTimeouts(configuration.electionTimeoutMs).connectTimeoutMs,
      openDescriber: (url) =>
        environment.network.openDescriber(url, () => peerConnectionOptions(options)),
    })
  }

  rejects(shown: PeerCertificate): boolean {
    const { extras, identity, tls } = this.#options
    const { all, history: store } = this.#known
    if (store === undefined) return false
    const members = [...all, ...this.#reported.all.filter(({ id }) => !store.wasRemoved(id))]
    if (!extras.isRemovedCertificate(store, members, callerCertificate(shown, tls.peers)))
      return false
    const peers = all.filter(({ id }) => id !== identity.memberId)
    this.#reported.refresh(peers.flatMap(({ peerUrls }) => peerUrls))
    return true
  }

  close(): void {
    this.#reported.close()
  }
}
