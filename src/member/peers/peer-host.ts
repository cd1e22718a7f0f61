import type { MemberActivities, MemberStatuses } from '../../api/grpc/index.js'
import { lazy } from '../../base/async/lazy.js'
import { asProgram } from '../../base/caller.js'
import { toHexId } from '../../base/ids.js'
import { randomPositiveId } from '../../base/random.js'
import type { Transport } from '../../consensus/driver/index.js'
import { isPeerUrl, type PeerUrls, peerTimeouts } from '../../consensus/peers/index.js'
import { type Problem, problem } from '../../domain/problems/kinds.js'
import type { Peer } from '../../net/rpc/call-context.js'
import { type ReplicatedStore, requireFreeName } from '../../store/index.js'
import { PeerCluster, PeerClusterMember, type PeerClusterRequest } from '../../wire/index.js'
import type { Exclusions } from '../admission/exclusions.js'
import { GatedTransport } from '../admission/gated-transport.js'
import { type Identities, newIdentities } from '../admission/identities.js'
import { type IdentitiesFolder, writeIdentities } from '../admission/identities-file.js'
import { awaitedConfirmation, IdentityGate } from '../admission/identity-gate.js'
import type { OwnDirectory } from '../admission/own-directory.js'
import { exposedPeerUrl } from '../configuration/index.js'
import type { ClusterMember } from '../data-directory/member-identity.js'
import type { PeerConnections } from '../environment.js'
import type { IdentifiedStartup } from '../startup.js'
import { createsCluster, startsEmpty } from '../startup.js'
import { callerCertificate } from './caller-certificate.js'
import { CertificateGate } from './certificate-gate.js'
import {
  acceptsAnonymousPeers,
  listenForPeers,
  openPeers,
  quorumNeedsOldLinks,
} from './peer-connections.js'
import type { JoinRequest, PeerExtras } from './peer-extras.js'
import type { PeerRejections } from './peer-rejections.js'
import { PeerRequests } from './peer-requests.js'
import { VoteFloor } from './vote-floor.js'

/** Group for process-level requests. The store's group uses the cluster ID. */
export const processGroupId = 0n

type RecordedMember = ClusterMember & { readonly isLearner: boolean }

export interface PeerHostOptions extends IdentifiedStartup {
  /** Undefined if none are stored. */
  readonly identities: Identities | undefined
  readonly rejections: PeerRejections
  readonly extras: PeerExtras
}

/** Manages peer listeners and outgoing peer connections. */
export class PeerHost {
  readonly requests: PeerRequests
  /** Applies to the store's group. */
  readonly voteFloor = new VoteFloor()
  /** Receives the encoded offer of a member that a recovery has left behind. */
  onReport: ((offer: string) => Promise<void>) | undefined
  /** Called when a peer reports that this member has writes that the leader lacks. */
  onWritesLost: ((peer: bigint) => void) | undefined
  /** Whether the latest start decision was to create a cluster. */
  #mayCreate: boolean
  readonly #identityGate: IdentityGate
  readonly #certificates: CertificateGate
  readonly #network: PeerConnections
  readonly #members: KnownMembers
  readonly #options: PeerHostOptions
  #isListening = false

  private constructor(options: PeerHostOptions) {
    const { configuration, environment, start, identity, identities, rejections } = options
    const { clock } = environment
    const logger = environment.logger.with({ caller: 'member/peers/peer-host.ts' })
    const hasData = !startsEmpty(start.kind)
    const members = new KnownMembers(options)
    this.#options = options
    this.#members = members
    this.#certificates = new CertificateGate(options, members)
    // Only a decision to create one leaves the empty directory of a cluster of one.
    this.#mayCreate = createsCluster(start) || (hasData && identity.initialMembers.length === 1)
    const identityGate = new IdentityGate({
      memberId: identity.memberId,
      initialIds: identity.initialMembers.map(({ id }) => id),
      isFirstStart: configuration.confirmFirstStart,
      mayCreate: () => this.#mayCreate,
      identities: identities ?? newIdentities(randomPositiveId(environment.random)),
      isStored: identities !== undefined,
      hasData,
      clock,
      logger,
      retryIntervalMs: configuration.electionTimeoutMs,
      timeoutMs: peerTimeouts(configuration.electionTimeoutMs).requestTimeoutMs,
      memberIds: () => this.members.map(({ id }) => id),
      isConnected: (id) => this.isConnected(id),
      versionOf: async (id, signal) =>
        this.#network.versionOf(id) ?? (await this.requests.statusOf(id, signal)).version,
      ask: (...given) => this.requests.introduce(...given),
      onReplaced: (peer) => rejections.onReplaced(peer),
      onWritesLost: (peer) => this.onWritesLost?.(peer),
      onSecondCluster: (...found) => rejections.onSecondCluster(...found),
    })
    this.#identityGate = identityGate
    this.#network = openPeers(options, options.work, {
      memberId: identity.memberId,
      clusterId: identity.clusterId,
      peers: members.peers,
      ownUrls: () => members.ownUrls,
      isRemoved: (id) => members.history?.status.wasRemoved(id) ?? false,
      rejectionOf: (caller) => this.#certificates.rejectionOf(caller),
      isUntrusted: (id) => members.isUntrusted(id),
      keepsUntrusted: () =>
        quorumNeedsOldLinks(
          members.recorded,
          (id) => id === identity.memberId || this.isConnected(id),
          options.tls.peerFailures,
        ),
      // A stranger may belong to another bootstrap, so it cannot stop a member that has data.
      onRemoved: (peer, isStranger) => {
        if (!isStranger) members.history?.cluster.confirmOwnRemoval()
        if (!isStranger || identityGate.isEmpty) rejections.onRemoved(peer, identityGate.isEmpty)
      },
      directoryId: () => identityGate.directory.directoryId,
      // Introductions are process requests, so those are accepted from any peer that is not removed.
      accepts: (from, directoryId, groupId) =>
        !members.mayBeRemoved(from) &&
        (identityGate.accepts(from, directoryId) || groupId === processGroupId),
      describeCluster: (request, caller) => this.#describe(request, caller),
    })
    const transport = this.#network.transport(processGroupId)
    this.requests = new PeerRequests({ transport, identityGate, dateMs: clock.dateMs })
  }

  /** @throws MetastoreError `address-unusable` */
  static async open(options: PeerHostOptions): Promise<PeerHost> {
    const opened = new PeerHost(options)
    try {
      if (listensAtOnce(options)) await opened.listen()
      return opened
    } catch (error) {
      await opened.close()
      throw error
    }
  }

  /**
   * Starts listening for peers. A single member may defer this until another member is
   * added. Idempotent.
   * @throws MetastoreError `address-unusable`; the next call retries
   */
  readonly listen: () => Promise<void> = lazy(() => this.#bind())

  async #bind(): Promise<void> {
    await listenForPeers(this.#options, this.#network)
    this.#isListening = true
  }

  /** A peer address that rules out authentication. */
  get exposedUrl(): string | undefined {
    return exposedPeerUrl(this.#options.configuration, this.members, this.#isListening)
  }

  /** Whether peers would reject this member's certificate under authentication. */
  get hasUnfitCertificate(): boolean {
    return this.#certificates.isOwnUnfit
  }

  async #describe(
    asked: PeerClusterRequest,
    caller: Peer | undefined,
  ): Promise<PeerCluster | undefined> {
    const { extras, tls } = this.#options
    const request: JoinRequest = {
      ...asked,
      certificate: caller?.certificate && callerCertificate(caller.certificate, tls.peers),
      isClusterRestored: this.directory.isRestored,
    }
    const isListed = this.recordedMembers.some(({ id }) => id === this.#options.identity.memberId)
    const waiting = extras.describeWaiting(this.#options, request, isListed)
    if (waiting !== undefined) return waiting
    if (request.wantsSeedOffer && this.directory.isEmpty) {
      return PeerCluster.create({ clusterId: this.#options.identity.clusterId, isEmpty: true })
    }
    // An empty directory looks like any other until it has been opened.
    if (!this.directory.isOpen) return undefined
    if (caller?.certificate) await this.#certificates.checkDescribe(caller, request)
    if (request.strandedOffer) await this.onReport?.(request.strandedOffer)
    const cluster = await this.#members.describe(request, (id) => this.requests.hasRun(id))
    const { history: store } = this.#members
    if (cluster === undefined || store === undefined) return undefined
    const members = this.recordedMembers.map(({ id, isLearner }) => ({
      memberId: id,
      isLearner,
      isConnected: this.isConnected(id),
    }))
    const data = await extras.describeData(this.#options, request, store, members)
    const { restoredRevision } = this.directory.standing
    const { index: voteFloorIndex, term: voteFloorTerm } = this.voteFloor.committed ?? {}
    return { ...cluster, ...data, restoredRevision, voteFloorIndex, voteFloorTerm }
  }

  get directory(): OwnDirectory {
    return this.#identityGate.directory
  }

  /** What keeps members from taking part, for `metastore status`. */
  get problems(): Problem[] {
    return this.#identityGate.waiting.map((id) => {
      const name = this.members.find((member) => member.id === id)?.name || toHexId(id)
      return problem('member-unconfirmed', `member ${name}: ${awaitedConfirmation}`)
    })
  }

  /** No Raft group talks to an excluded peer. Status requests still pass. */
  exclude(change: (exclusions: Exclusions) => void): void {
    this.#identityGate.exclude(change)
  }

  transport(groupId: bigint): Transport {
    const gated = new GatedTransport(this.#network.transport(groupId), this.#identityGate)
    return groupId === this.#options.identity.clusterId ? this.voteFloor.guard(gated) : gated
  }

  /** Takes the latest start decision. The peers may be waiting for it. */
  setMayCreate(mayCreate: boolean): void {
    const isNews = mayCreate && !this.#mayCreate
    this.#mayCreate = mayCreate
    if (isNews) this.#identityGate.introduceToAll()
  }

  /** A lost connection may not have been detected yet. */
  isConnected(memberId: bigint): boolean {
    return this.#network.isConnected(memberId)
  }

  /** The current members, as known locally. */
  get members(): readonly ClusterMember[] {
    return this.#members.all
  }

  get recordedMembers(): readonly RecordedMember[] {
    return this.#members.recorded
  }

  /** Replaces the set of members to connect to. */
  follow(members: readonly RecordedMember[]): void {
    this.#members.follow(members)
    this.#network.setPeers(this.#members.peers)
  }

  /** Disconnects the removed members that connected before the store could tell them from new ones. */
  storeOpened(store: ReplicatedStore): void {
    this.#members.history = store
    this.#members.replayEnd = store.getRaftStatus().commit
    this.#network.setPeers(this.#members.peers)
  }

  /** Whether to ignore what a peer says. False until {@link storeOpened}. */
  mayBeRemoved(peer: bigint): boolean {
    return this.#members.mayBeRemoved(peer)
  }

  /**
   * Starts responding to peers. Call after {@link storeOpened}.
   * @param folder undefined if nothing is persisted
   */
  async serveFrom(
    history: ReplicatedStore,
    statuses: MemberStatuses & MemberActivities,
    folder: IdentitiesFolder | undefined,
  ): Promise<void> {
    this.requests.serveFrom(history, statuses)
    const save = async (identities: Identities): Promise<void> =>
      folder && writeIdentities(folder, identities)
    await this.#identityGate.start(history, save, this.#options.environment.signal)
  }

  /** Cancels in-flight requests. Idempotent. */
  async close(): Promise<void> {
    this.#certificates.close()
    // The store is closed by now, so peers must not be served while a file is written.
    await Promise.all([this.#identityGate.close(), this.requests.close(), this.#network.close()])
  }
}

/** A member that has never had a peer keeps an exposed port closed, so it can have authentication. */
function listensAtOnce({ configuration, identity, recovery }: PeerHostOptions): boolean {
  if (identity.initialMembers.some(({ id }) => id !== identity.memberId)) return true
  if (configuration.listenPeerUrls === undefined) return false
  if (configuration.initialCluster.length > 1) return true
  if (recovery?.seed?.formerMembers.some(({ name }) => name !== configuration.name)) return true
  return exposedPeerUrl(configuration, [], true) === undefined
}

/** This member's latest view of the cluster membership. */
class KnownMembers {
  all: readonly ClusterMember[]
  /** The store's last member list, which stays readable after the store has closed or failed. */
  recorded: readonly RecordedMember[] = []
  history: ReplicatedStore | undefined
  /** The commit index at startup. */
  replayEnd = 0
  readonly #first: readonly ClusterMember[]
  readonly #options: PeerHostOptions

  constructor(options: PeerHostOptions) {
    this.#options = options
    this.#first = options.start.members ?? options.identity.initialMembers
    this.all = this.#first
    this.#count()
  }

  /**
   * A new member replays the log, in which its own addition comes last. Until then, it stays
   * connected to the members that it learned of when joining.
   */
  follow(members: readonly RecordedMember[]): void {
    const { identity } = this.#options
    const isAmong = members.some(({ id }) => id === identity.memberId)
    const others = this.#first.filter(({ id }) => members.every((member) => member.id !== id))
    this.recorded = members
    this.all = isAmong ? members : [...members, ...others]
    this.#count()
  }

  get peers(): PeerUrls {
    // As in etcd, an operator can set any string as a member's URL.
    return new Map(this.all.map(({ id, peerUrls }) => [id, peerUrls.filter(isPeerUrl)]))
  }

  get ownUrls(): readonly string[] {
    const { identity, configuration } = this.#options
    const self = this.all.find(({ id }) => id === identity.memberId)
    return self?.peerUrls ?? configuration.initialAdvertisePeerUrls
  }

  /** An unlisted peer is either new or removed, and the store knows which only after its replay. */
  mayBeRemoved(id: bigint): boolean {
    const { history } = this
    if (history === undefined || this.recorded.some((member) => member.id === id)) return false
    return history.getRaftStatus().applied < this.replayEnd || history.status.wasRemoved(id)
  }

  /** Whether a caller is neither a known member nor vouched for by a certificate, while authentication is enabled. */
  isUntrusted(id: bigint): boolean {
    if (this.all.some((member) => member.id === id)) return false
    return (
      acceptsAnonymousPeers(this.#options.configuration) &&
      this.history?.auth.status(asProgram).enabled === true
    )
  }

  /**
   * Describes the cluster to a joining member, adding it first if it replaces another. Returns
   * undefined until the store is open.
   */
  async describe(
    request: JoinRequest,
    hasRun: (id: bigint) => boolean,
  ): Promise<PeerCluster | undefined> {
    const { history } = this
    if (history === undefined) return undefined
    const joiningId = await this.#joiningId(history, request)
    const { clusterId, initialMembers } = this.#options.identity
    const wire = ({ id: memberId, name, peerUrls }: ClusterMember) =>
      PeerClusterMember.create({ memberId, name, peerUrls: [...peerUrls] })
    const { applied, leaderId } = history.getRaftStatus()
    return PeerCluster.create({
      clusterId,
      founders: initialMembers.map(wire),
      members: this.all.map((member) => ({ ...wire(member), hasRun: hasRun(member.id) })),
      appliedIndex: applied,
      isServing: history.gate.isOpen && leaderId !== 0n,
      joiningId: joiningId ?? 0n,
      isAuthEnabled: history.auth.status(asProgram).enabled,
    })
  }

  async #joiningId(store: ReplicatedStore, request: JoinRequest): Promise<bigint | undefined> {
    const members = await store.members()
    requireFreeName(members, request)
    const { peerUrls, replaces, silentMs, membershipId, mayBeRemoved } = request
    if (replaces === '')
      return this.all.find((member) => haveSameUrls(member.peerUrls, peerUrls))?.id
    const isListed = members.some((each) => each.name === replaces && each.replaces === undefined)
    if (mayBeRemoved && !isListed)
      return this.#options.extras.readmit(this.#options, store, request)
    await this.#options.extras.requireNotRemoved(store, request)
    // The leader checks too, but it may have other TLS settings.
    if (acceptsAnonymousPeers(this.#options.configuration))
      await store.checkAnonymousReplacement(replaces, peerUrls)
    return (await store.cluster.replaceMember(replaces, peerUrls, silentMs, membershipId)).member
      ?.id
  }

  /** Registers every peer, so that its metrics appear even before a failure. */
  #count(): void {
    const { identity, work } = this.#options
    for (const { id } of this.all) if (id !== identity.memberId) work.peer(id)
  }
}

function haveSameUrls(left: readonly string[], right: readonly string[]): boolean {
  return left.toSorted().join(',') === right.toSorted().join(',')
}
