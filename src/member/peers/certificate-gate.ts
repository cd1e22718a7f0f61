import type { X509Certificate } from 'node:crypto'
import { asProgram } from '../../base/caller.js'
import { excerpt, shellWord } from '../../base/encoding/quoting.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { toHexId } from '../../base/ids.js'
import { RateLimitedLogger } from '../../base/logging/logger.js'
import { peerTimeouts } from '../../consensus/peers/index.js'
import { advise } from '../../domain/remedies/advise.js'
import type { Peer } from '../../net/rpc/call-context.js'
import { subjectText, x509Of } from '../../net/tls/index.js'
import type { ReplicatedStore } from '../../store/index.js'
import type { PeerClusterRequest } from '../../wire/index.js'
import { isLocalUrl } from '../configuration/index.js'
import type { ClusterMember } from '../data-directory/member-identity.js'
import type { IdentifiedStartup } from '../startup.js'
import { callerCertificate } from './caller-certificate.js'
import { peerConnectionOptions } from './peer-connections.js'
import type { PeerExtras } from './peer-extras.js'
import { type PeerReport, ReportedMembers } from './reported-members.js'
import { type Located, UserCertificates } from './user-certificates.js'

type GateOptions = IdentifiedStartup & { readonly extras: PeerExtras }

interface Known {
  /** Replaced whenever the members change. */
  readonly all: readonly ClusterMember[]
  /** Undefined until the store is open. */
  readonly history: ReplicatedStore | undefined
}

const ofRemovedMember = "the certificate is a removed member's; to use it again, run member add"
const ofNoMember = "the certificate could be a user's, and is valid for no member's host"
const undecided =
  "the certificate is valid for no known member's host, and this member has yet to learn whether the cluster requires that"

/** Keeps the certificates of users and removed members off the peer port. See the README of `member/`. */
export class CertificateGate {
  readonly #options: GateOptions
  readonly #known: Known
  readonly #users: UserCertificates
  readonly #reported: ReportedMembers
  readonly #warnings: RateLimitedLogger
  /** Each connection's latest comparison with the members, because every request is checked. */
  readonly #compared = new WeakMap<Peer, { readonly all: Known['all']; readonly fits: boolean }>()

  constructor(options: GateOptions, known: Known) {
    const { configuration, environment, identity } = options
    const logger = environment.logger.with({ caller: 'member/peers/certificate-gate.ts' })
    this.#options = options
    this.#known = known
    this.#users = new UserCertificates(options)
    this.#warnings = new RateLimitedLogger(logger, environment.clock)
    this.#reported = new ReportedMembers({
      clusterId: identity.clusterId,
      clock: environment.clock,
      intervalMs: peerTimeouts(configuration.electionTimeoutMs).connectTimeoutMs,
      openDescriber: (url) =>
        environment.network.openDescriber(url, () => peerConnectionOptions(options)),
    })
  }

  /** Returns why the caller may not act as a member, or undefined if it may. */
  rejectionOf(caller: Peer): string | undefined {
    const { certificate: shown } = caller
    if (shown === undefined || this.#isKnown(caller)) return undefined
    const { extras, tls } = this.#options
    const { history: store } = this.#known
    const reported = this.#reportsAhead.flatMap(({ members }) => members)
    const members = [
      ...this.#known.all,
      ...reported.filter(({ id }) => !store?.status.wasRemoved(id)),
    ]
    if (store && extras.isRemovedCertificate(store, members, callerCertificate(shown, tls.peers))) {
      this.#askPeers()
      return ofRemovedMember
    }
    if (!this.#users.mayInclude(x509Of(shown))) return undefined
    const awaited = store ? extras.awaitedMachines(store).absent : []
    if (this.#fits(caller, [...members, ...awaited])) return undefined
    this.#askPeers()
    const hasAuth = this.#hasAuth()
    if (hasAuth === undefined) return undecided
    return hasAuth ? `${ofNoMember}. ${advise('admit-peer-certificate')}` : undefined
  }

  /**
   * Any certificate may ask for a description, but a user's may neither join nor report with it.
   * @throws MetastoreError `permission-denied`, or the error of a linearizable read
   */
  async checkDescribe(caller: Peer, request: PeerClusterRequest): Promise<void> {
    const { history: store } = this.#known
    const certificate = caller.certificate && x509Of(caller.certificate)
    const joins = request.replaces !== ''
    if (!store || !certificate || !(joins || request.strandedOffer)) return
    if (!this.#users.mayInclude(certificate)) return
    // This member may lag behind `auth enable` or `member update`, and the leader sees no certificate.
    const members = await store.members({ linearizable: joins })
    if (!store.auth.status(asProgram).enabled) return
    const { absent, mayReport } = this.#options.extras.awaitedMachines(store)
    if (this.#fits(caller, [...members, ...(joins ? absent : mayReport)])) return
    const remedy = joins ? this.#joinRemedy(certificate, request, members) : undefined
    const rejection = remedy ? `${ofNoMember}. ${remedy.text}` : ofNoMember
    this.#warnings.warn('rejected a peer', {
      reason: rejection,
      address: caller.address,
      certificate: subjectText(certificate),
    })
    const fields = remedy && { hasMoved: remedy.hasMoved }
    throw new MetastoreError('permission-denied', rejection, { fields })
  }

  /** Whether peers with this member's settings would take its own certificate for a user's. */
  get isOwnUnfit(): boolean {
    const { own } = this.#users
    if (own === undefined || !this.#users.mayInclude(own)) return false
    const { all } = this.#known
    // The flags may be ahead of the store, after `member update`. Their default is a loopback URL.
    const advertised = { peerUrls: this.#options.configuration.initialAdvertisePeerUrls }
    const isLocal = all.some(({ peerUrls }) => peerUrls.every(isLocalUrl))
    return !this.#users.fits(own, [...all, advertised], isLocal)
  }

  close(): void {
    this.#reported.close()
  }

  #isKnown(caller: Peer): boolean {
    const { all } = this.#known
    const compared = this.#compared.get(caller)
    if (compared?.all === all) return compared.fits
    const fits = this.#fits(caller, all)
    this.#compared.set(caller, { all, fits })
    return fits
  }

  #fits({ certificate, address }: Peer, members: readonly Located[]): boolean {
    // The client of a Unix socket has no port.
    const isLocal = address.endsWith(':0') || isLocalUrl(`https://${address}`)
    return certificate !== undefined && this.#users.fits(x509Of(certificate), members, isLocal)
  }

  /**
   * Undefined while unknown. A store that is empty or lags says "off" in any cluster, and a caller that it
   * admits could pose as its leader, so the peers are asked first.
   */
  #hasAuth(): boolean | undefined {
    const { configuration, environment, identity } = this.#options
    const { history: store } = this.#known
    if (store?.auth.status(asProgram).enabled) return true
    if (this.#reportsAhead.some(({ isAuthEnabled }) => isAuthEnabled)) return true
    if (store === undefined || !this.#reported.hasAskedAll) return undefined
    // A member publishes its version once it has caught up.
    if (store.status.versionOf(identity.memberId) !== undefined) return false
    const reports = this.#reported.all
    if (configuration.initialAuth || environment.enablesAuth)
      return !reports.some(({ isServing }) => isServing)
    return reports.length > 0 ? false : undefined
  }

  get #reportsAhead(): PeerReport[] {
    const applied = this.#known.history?.getRaftStatus().applied ?? 0
    return this.#reported.all.filter(({ appliedIndex }) => appliedIndex > applied)
  }

  #askPeers(): void {
    const peers = this.#known.all.filter(({ id }) => id !== this.#options.identity.memberId)
    this.#reported.refresh(peers.flatMap(({ peerUrls }) => peerUrls))
  }

  #joinRemedy(
    certificate: X509Certificate,
    request: PeerClusterRequest,
    members: readonly ClusterMember[],
  ): { readonly text: string; readonly hasMoved: boolean } {
    if (!this.#users.fits(certificate, [request], true))
      return { text: advise('name-peer-certificates'), hasMoved: false }
    const replaced = members.find(({ name }) => name === request.replaces)
    if (replaced === undefined) return { text: advise('add-peer-host'), hasMoved: false }
    const urls = shellWord(excerpt(request.peerUrls.join(',')))
    return { text: advise('move-peer-host', { id: toHexId(replaced.id), urls }), hasMoved: true }
  }
}
