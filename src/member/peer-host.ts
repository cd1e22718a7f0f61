import type { ConnectionOptions } from 'node:tls'
import type { MemberActivities, MemberStatuses } from '../api/grpc/index.js'
import { CancelSource } from '../base/cancel-signal.js'
import { toHexId } from '../base/ids.js'
import type { Logger } from '../base/logging/logger.js'
import { type Problem, problem } from '../base/problems/kinds.js'
import { randomPositiveId } from '../base/random.js'
import type { Transport } from '../consensus/driver/index.js'
import {
  isPeerUrl,
  type PeerNetworkOptions,
  type PeerUrls,
  peerTimeouts,
} from '../consensus/peers/index.js'
import { connectionOptions, type TlsServerOptions } from '../net/tls/index.js'
import { type ReplicatedStore, requireFreeName } from '../store/index.js'
import {
  PeerCluster,
  PeerClusterMember,
  PeerClusterRequest,
  type SeedOffer,
} from '../wire/index.js'
import { BootstrapCheck } from './bootstrap/bootstrap-check.js'
import { RestoredClusterCheck } from './bootstrap/restored-cluster.js'
import type { MemberConfiguration } from './configuration/index.js'
import type { ClusterMember } from './data-directory/data-directory.js'
import type { PeerConnections } from './environment.js'
import { GatedTransport } from './identity/gated-transport.js'
import { type Identities, newIdentities } from './identity/identities.js'
import { type IdentitiesFolder, writeIdentities } from './identity/identities-file.js'
import {
  awaitedConfirmation,
  IdentityGate,
  type IdentityGateOptions,
} from './identity/identity-gate.js'
import type { OwnDirectory } from './identity/own-directory.js'
import type { IdentifiedStartup } from './startup.js'

/** etcd's default peer address. */
const defaultAddress = { host: 'localhost', port: 2380 }

/** Allowance for the log entry and message framing around a request. */
const messageOverheadBytes = 1024 * 1024
const smallestMessageLimitBytes = 16 * 1024 * 1024
/** Group for process-level requests. The store's group uses the cluster ID. */
export const processGroupId = 0n

export interface PeerHostOptions
  extends Omit<IdentifiedStartup, 'cleanup' | 'fatalErrors' | 'audit'>,
    Pick<IdentityGateOptions, 'onReplaced' | 'onOutvoted'> {
  /** Undefined if none are stored. */
  readonly identities: Identities | undefined
  /** Set if the cluster may be seeded. The offer stands for as long as the member is empty. */
  readonly seeding?:
    | (Pick<IdentityGateOptions, 'seederId'> & { readonly offer?: SeedOffer | undefined })
    | undefined
  /** Called when a peer reports that this member was removed, with whether its directory is empty. */
  readonly onRemoved: (isEmpty: boolean) => void
}

/** Manages peer listeners and outgoing peer connections. */
export class PeerHost {
  readonly bootstrapCheck: BootstrapCheck
  readonly restoredClusterCheck: RestoredClusterCheck
  readonly #identityGate: IdentityGate
  readonly #closing = new CancelSource()
  readonly #network: PeerConnections
  readonly #members: KnownMembers
  readonly #options: PeerHostOptions
  readonly #logger: Logger
  #listening: Promise<void> | undefined

  private constructor(options: PeerHostOptions) {
    const { configuration, environment, identity, identities, hasData, tls, work } = options
    const logger = environment.logger.with({ caller: 'member/peer-host.ts' })
    const timeouts = peerTimeouts(configuration.electionTimeoutMs)
    this.#options = options
    this.#logger = logger
    this.#members = new KnownMembers(options)
    const identityGate = new IdentityGate({
      memberId: identity.memberId,
      initialIds: identity.initialMembers.map(({ id }) => id),
      isFirstStart: configuration.confirmFirstStart,
      seederId: options.seeding?.seederId,
      identities: identities ?? newIdentities(randomPositiveId(environment.random)),
      isStored: identities !== undefined,
      hasData,
      clock: environment.clock,
      logger,
      retryIntervalMs: configuration.electionTimeoutMs,
      timeoutMs: timeouts.requestTimeoutMs,
      memberIds: () => this.members.map(({ id }) => id),
      isConnected: (id) => this.isConnected(id),
      ask: (...given) => this.bootstrapCheck.introduce(...given),
      onReplaced: options.onReplaced,
      onOutvoted: options.onOutvoted,
    })
    this.#identityGate = identityGate
    const restored = new RestoredClusterCheck({
      identity,
      describe: (url) => this.describeCluster(url, PeerClusterRequest.create()),
      onFound: options.onReplaced,
      signal: this.#closing,
    })
    this.restoredClusterCheck = restored
    const peerOptions = {
      ...networkOptions(options, this.#members, identityGate, logger),
      onOtherCluster: (peer: bigint) => identityGate.isEmpty && restored.mismatched(peer),
    }
    const network = environment.network.openPeers(peerOptions, {
      configuration,
      tls: tls.peers && { ...tls.peers, handshakeTimeoutMs: timeouts.handshakeTimeoutMs },
      work,
      logger,
    })
    this.#network = network
    this.bootstrapCheck = new BootstrapCheck({
      transport: network.transport(processGroupId),
      identityGate,
      isConnected: (id) => network.isConnected(id),
      isLate: (id) => network.isLate(id),
      isIncompatible: (id) => network.isIncompatible(id),
      hasData,
      clock: environment.clock,
      dateMs: environment.clock.dateMs,
      timeoutMs: timeouts.requestTimeoutMs,
    })
  }

  /** @throws MetastoreError `address-unusable` */
  static async open(options: PeerHostOptions): Promise<PeerHost> {
    const { configuration, identity } = options
    const opened = new PeerHost(options)
    try {
      const isAlone = identity.initialMembers.every(({ id }) => id === identity.memberId)
      if (!isAlone || configuration.listenPeerUrls !== undefined) await opened.listen()
      return opened
    } catch (error) {
      await opened.close()
      throw error
    }
  }

  /**
   * Starts listening for peers. A single member without `--listen-peer-urls` defers this until
   * another member is added. Idempotent.
   * @throws MetastoreError `address-unusable`; the next call retries
   */
  listen(): Promise<void> {
    this.#listening ??= this.#bind().catch((error: unknown) => {
      this.#listening = undefined
      throw error
    })
    return this.#listening
  }

  async #bind(): Promise<void> {
    const { configuration, tls } = this.#options
    const { listenPeerUrls = [{ ...defaultAddress, isSecure: tls.peers !== undefined }] } =
      configuration
    for (const url of listenPeerUrls) await this.#network.listen(url)
    // Authentication can be enabled at any time, so the warning does not depend on it.
    if (hasOpenPeerPort(configuration)) {
      this.#logger.warn(
        'the peer port is unauthenticated: anyone who can reach it can read and change all data, even with authentication enabled; use https peer URLs with --peer-trusted-ca-file, or a firewall',
      )
    }
  }

  /** Whether the cluster's first data may come from one of its members. */
  get isSeeded(): boolean {
    return this.#options.seeding !== undefined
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

  /** Asks whichever member listens at `url`. @throws MetastoreError `no-leader` */
  describeCluster(url: string, request: PeerClusterRequest): Promise<PeerCluster> {
    const {
      configuration,
      environment,
      tls: { peers },
    } = this.#options
    const tls = () => (peers === undefined ? {} : peerConnectionOptions(configuration, peers))
    const { requestTimeoutMs: timeoutMs } = peerTimeouts(configuration.electionTimeoutMs)
    const limits = { timeoutMs, signal: this.#closing }
    return environment.network.describeCluster(url, request, tls, limits)
  }

  transport(groupId: bigint): Transport {
    return new GatedTransport(this.#network.transport(groupId), this.#identityGate)
  }

  /** A lost connection may not have been detected yet. */
  isConnected(memberId: bigint): boolean {
    return this.#network.isConnected(memberId)
  }

  /** The current members, as known locally. */
  get members(): readonly ClusterMember[] {
    return this.#members.all
  }

  /** Replaces the set of members to connect to. */
  follow(members: readonly ClusterMember[]): void {
    this.#members.follow(members)
    this.#network.setPeers(this.#members.peers)
  }

  /**
   * Called once the store is open, since it records past and removed members.
   * @param folder undefined if nothing is persisted
   */
  async serveFrom(
    history: ReplicatedStore,
    statuses: MemberStatuses & MemberActivities,
    folder: IdentitiesFolder | undefined,
  ): Promise<void> {
    this.#members.history = history
    this.bootstrapCheck.serveFrom(history, statuses)
    const save = async (identities: Identities): Promise<void> =>
      folder && writeIdentities(folder, identities)
    await this.#identityGate.start(history, save, this.#options.environment.signal)
  }

  /** Cancels in-flight requests. Idempotent. */
  async close(): Promise<void> {
    this.#closing.abort(undefined)
    // The store is closed by now, so peers must not be served while a file is written.
    await Promise.all([
      this.#identityGate.close(),
      this.bootstrapCheck.close(),
      this.#network.close(),
    ])
  }
}

function networkOptions(
  options: PeerHostOptions,
  members: KnownMembers,
  identityGate: IdentityGate,
  logger: Logger,
): PeerNetworkOptions {
  const { configuration, environment, identity, work } = options
  const tls = options.tls.peers
  const { connectTimeoutMs, pingIntervalMs } = peerTimeouts(configuration.electionTimeoutMs)
  return {
    memberId: identity.memberId,
    clusterId: identity.clusterId,
    clock: environment.clock,
    random: environment.random,
    logger,
    tls: tls && (() => peerConnectionOptions(configuration, tls)),
    onRoundTrip: (id, durationMs) => work.peer(id).roundTrips.add(durationMs / 1000),
    onSendFailed: (id) => work.peer(id).failures++,
    onSent: (id, bytes) => {
      work.peer(id).sentBytes += bytes
    },
    onReceived: (id, bytes) => {
      work.peer(id).receivedBytes += bytes
    },
    peers: members.peers,
    ownUrls: () => members.ownUrls,
    isRemoved: (id) => members.history?.wasRemoved(id) ?? false,
    isUntrusted: (id) => members.isUntrusted(id),
    // A stranger may belong to another bootstrap, so it cannot stop a member that has data.
    onRemoved: (isStranger) => {
      if (!isStranger || identityGate.isEmpty) options.onRemoved(identityGate.isEmpty)
    },
    directoryId: () => identityGate.directory.directoryId,
    // Introductions are process requests, so those are accepted from any peer.
    accepts: (from, directoryId, groupId) =>
      identityGate.accepts(from, directoryId) || groupId === processGroupId,
    describeCluster: async (request) => {
      if (!request.wantsSeedOffer) return members.describe(request)
      const seedOffer = identityGate.isEmpty && options.seeding?.offer
      if (seedOffer) return PeerCluster.create({ clusterId: identity.clusterId, seedOffer })
      const { restoredRevision } = identityGate.directory.standing
      const cluster = await members.describe(request)
      return cluster && { ...cluster, restoredRevision }
    },
    limits: {
      connectTimeoutMs,
      pingIntervalMs,
      maxMessageBytes: Math.max(
        smallestMessageLimitBytes,
        configuration.maxRequestBytes + messageOverheadBytes,
      ),
    },
  }
}

/** This member's latest view of the cluster membership. */
class KnownMembers {
  all: readonly ClusterMember[]
  history: ReplicatedStore | undefined
  readonly #options: PeerHostOptions

  constructor(options: PeerHostOptions) {
    this.#options = options
    this.all = options.members
    this.#count()
  }

  /**
   * A new member replays the log, in which its own addition comes last. Until then, it stays
   * connected to the members that it learned of when joining.
   */
  follow(members: readonly ClusterMember[]): void {
    const { identity, members: first } = this.#options
    const isAmong = members.some(({ id }) => id === identity.memberId)
    const others = first.filter(({ id }) => members.every((member) => member.id !== id))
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

  /** Whether a caller is neither a known member nor vouched for by a certificate, while authentication is enabled. */
  isUntrusted(id: bigint): boolean {
    if (this.all.some((member) => member.id === id)) return false
    return (
      hasOpenPeerPort(this.#options.configuration) && this.history?.auth.status().enabled === true
    )
  }

  /**
   * Describes the cluster to a joining member, adding it first if it replaces another. Returns
   * undefined until the store is open.
   */
  async describe(request: PeerClusterRequest): Promise<PeerCluster | undefined> {
    const { history } = this
    if (history === undefined) return undefined
    requireFreeName(await history.members(), request)
    const { peerUrls, replaces, silentMs, membershipId } = request
    // The leader checks too, but it may be an earlier release or have other TLS settings.
    if (replaces !== '' && hasOpenPeerPort(this.#options.configuration)) {
      await history.checkAnonymousReplacement(replaces, peerUrls)
    }
    const { clusterId, initialMembers } = this.#options.identity
    const joiningId =
      replaces === ''
        ? this.all.find((member) => haveSameUrls(member.peerUrls, peerUrls))?.id
        : (await history.cluster.replaceMember(replaces, peerUrls, silentMs, membershipId)).member
            ?.id
    const wire = ({ id: memberId, name, peerUrls }: ClusterMember) =>
      PeerClusterMember.create({ memberId, name, peerUrls: [...peerUrls] })
    return PeerCluster.create({
      clusterId,
      founders: initialMembers.map(wire),
      members: this.all.map(wire),
      joiningId: joiningId ?? 0n,
    })
  }

  /** Registers every peer, so that its metrics appear even before a failure. */
  #count(): void {
    const { identity, work } = this.#options
    for (const { id } of this.all) if (id !== identity.memberId) work.peer(id)
  }
}

/** Whether some peer listener accepts connections without a verified certificate. */
export function hasOpenPeerPort({ peerTls, listenPeerUrls = [] }: MemberConfiguration): boolean {
  if (peerTls === undefined || !peerTls.clients.isRequired) return true
  return listenPeerUrls.some(({ isSecure }) => !isSecure)
}

function haveSameUrls(left: readonly string[], right: readonly string[]): boolean {
  return left.toSorted().join(',') === right.toSorted().join(',')
}

/** Self-signed peer certificates cannot be verified. */
export function peerConnectionOptions(
  { peerTls, peerServerName }: MemberConfiguration,
  { credentials, clients }: TlsServerOptions,
): ConnectionOptions {
  const options = connectionOptions(credentials, clients)
  if (peerServerName !== undefined) options.servername = peerServerName
  return peerTls?.ownCertificate === undefined ? options : { ...options, rejectUnauthorized: false }
}
