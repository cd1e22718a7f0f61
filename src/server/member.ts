import { readFile } from 'node:fs/promises'
import { clusterStatus } from '../api/index.js'
import { type Clock, systemClock } from '../base/clock.js'
import { hasCode, MetastoreError, messageOf } from '../base/errors.js'
import { systemFileSystem } from '../base/file-system.js'
import { toHexId } from '../base/ids.js'
import type { Logger } from '../base/logger.js'
import { SystemRandom } from '../base/random.js'
import { nextTurn, sleep } from '../base/timers.js'
import { MemoryEngine, type ReplaceableEngine, ReplaceableLevelEngine } from '../engine/index.js'
import { WorkCounts } from '../http/index.js'
import { migrateData } from '../migrations/index.js'
import { entriesLost, type NodeStorage, type Transport } from '../node/index.js'
import type { JsonWebTokens } from '../store/auth/json-web-tokens.js'
import {
  BcryptPasswords,
  type OpenStoreOptions,
  openStore,
  type ReplicatedStore,
  type Store,
} from '../store/index.js'
import { checkAddresses } from './addresses.js'
import { Bootstrap } from './bootstrap.js'
import { ClientHost } from './client-host.js'
import { ClusterLog } from './cluster-log.js'
import type { MemberConfiguration } from './configuration/index.js'
import { CorruptionCheck, corruptError } from './corruption-check.js'
import type { ClusterMember, DataDirectory, MemberIdentity } from './data-directory.js'
import { openTopics } from './open-topics.js'
import { hasOpenPeerPort, PeerHost, peerConnectionOptions } from './peer-host.js'
import { ProcessStatuses } from './process-statuses.js'
import { ScheduledBackups } from './scheduled-backups.js'
import { entriesLostError, removedError, replacingItself } from './self-replacement.js'
import { type MemberTls, openTls } from './tls.js'

/** What tests can give a member in place of the real clock, disk and network. */
export interface MemberOverrides {
  /** Measures the time that leases have left. Default: the system's clock. */
  readonly leaseClock?: Clock | undefined
  /** Where the member keeps its log and snapshots. Default: in the data directory. */
  readonly storage?: NodeStorage | undefined
  /** Changes what passes between the member and its peers, for example to cut the network. */
  readonly wrapTransport?: ((transport: Transport) => Transport) | undefined
}

export interface MemberOptions {
  readonly configuration: MemberConfiguration
  readonly overrides?: MemberOverrides | undefined
  readonly logger: Logger
  /** Runs before clients are served. When it fails, so does the start. */
  readonly prepare?: ((store: ReplicatedStore) => Promise<void>) | undefined
  /** Aborts the start; what was opened by then is closed. */
  readonly signal?: AbortSignal | undefined
  /** Joins the cluster as if there were no data, and deletes what there is. Default: false. */
  readonly discardsData?: boolean
  /** Called once when a running member cannot go on, for example because its disk failed. */
  readonly onFatal: (error: Error) => void
}

/** One member of a cluster: everything from its sockets to its disk. */
export class Member {
  readonly store: ReplicatedStore
  /** Where it listens for clients, in the order of the configured URLs. */
  readonly clientUrls: readonly string[]
  /** Where other members and clients are told to find it. */
  readonly advertisedClientUrls: readonly string[]
  /** Where it serves metrics and health alone. */
  readonly metricsUrls: readonly string[]
  readonly #peers: PeerHost
  readonly #host: ClientHost
  readonly #cleanup: CleanupStack

  private constructor({ store, peers }: OpenedData, host: ClientHost, cleanup: CleanupStack) {
    this.store = store
    this.clientUrls = host.urls
    this.advertisedClientUrls = host.advertisedUrls
    this.metricsUrls = host.metricsUrls
    this.#peers = peers
    this.#host = host
    this.#cleanup = cleanup
  }

  /**
   * Opens everything, and resolves when requests are served.
   * @throws MetastoreError `configuration-invalid`, `address-unusable`, `data-directory-unusable`, `log-corrupt`,
   *   `data-corrupt`, `no-space`, `disk-failed`; the reason of `signal` when that aborts
   */
  static async start(given: MemberOptions): Promise<Member> {
    const options = { ...given, logger: given.logger.with({ caller: 'server/member.ts' }) }
    try {
      return await Member.#open(options)
    } catch (error) {
      const { configuration, logger } = options
      const replacing = replacingItself(configuration, error)
      if (replacing === undefined) throw error
      logger.warn('local data is lost or corrupt; rejoining as a new member', { error })
      return Member.#open({ ...options, configuration: replacing, discardsData: true })
    }
  }

  static async #open(options: MemberOptions): Promise<Member> {
    const cleanup = new CleanupStack()
    const fatalErrors = new FatalErrorReporter(options.onFatal)
    try {
      const data = await openData(options, cleanup, fatalErrors)
      const check = startCorruptionCheck(options, data, cleanup)
      const { beforeServing } = options.configuration.corruptionChecks
      if (beforeServing) await check.checkThisMember(options.signal)
      const host = await serveClients({ ...options, onFatal: fatalErrors.report }, data, cleanup)
      if (data.hasData) check.checkAfterStart()
      startBackups(options, data, cleanup)
      fatalErrors.startEnded()
      return new Member(data, host, cleanup)
    } catch (error) {
      await cleanup.close().catch((closeError: unknown) => {
        options.logger.error('failed to shut down cleanly', { error: closeError })
      })
      throw fatalErrors.first ?? error
    }
  }

  /** Whether its cluster has other members, to which it can hand leadership over. */
  get hasPeers(): boolean {
    return this.#peers.members.length > 1
  }

  /**
   * Stops accepting clients, lets their calls finish, hands leadership over, and closes the store, the connections to
   * peers and the data directory, in this order. Idempotent.
   */
  close(): Promise<void> {
    return this.#cleanup.close()
  }

  /** Ends as a crash would: connections break, and calls get no answer. Resolves when everything is closed. */
  async kill(): Promise<void> {
    this.store.halt()
    await this.#host.destroy()
    await this.close()
  }
}

interface OpenedData {
  readonly store: ReplicatedStore
  readonly identity: MemberIdentity
  /** Whether there was data of an earlier run. */
  readonly hasData: boolean
  readonly peers: PeerHost
  readonly tls: MemberTls
  readonly work: WorkCounts
  readonly statuses: ProcessStatuses
  /** Where the log is. Undefined: in memory. */
  readonly storage: NodeStorage | undefined
}

async function openData(
  options: MemberOptions,
  cleanup: CleanupStack,
  fatalErrors: FatalErrorReporter,
): Promise<OpenedData> {
  const { configuration, overrides = {}, logger, signal } = options
  await checkAddresses([...configuration.listenClientUrls, ...(configuration.listenPeerUrls ?? [])])
  signal?.throwIfAborted()
  const found = await Bootstrap.inspect(configuration, overrides.storage)
  const tls = await openTls(configuration, logger)
  const { bootstrap, members } = await joinIfNew(found, { ...options, tls })
  const { identity, hasData } = bootstrap
  const work = new WorkCounts()
  let directory: DataDirectory | undefined
  // Deferred first, so that it runs last: the next member that takes the directory must find the ports free.
  cleanup.defer(() => directory?.close())
  if (!bootstrap.mustAskPeers) directory = await bootstrap.openDirectory(logger)
  if (hasData && directory !== undefined && overrides.storage === undefined) {
    const levelFolder = identity.engine === 'level' ? directory.levelFolder : undefined
    await migrateData({ storage: directory.storage, levelFolder, logger, signal })
  }
  logger.info('starting member', {
    name: configuration.name,
    memberId: toHexId(identity.memberId),
    clusterId: toHexId(identity.clusterId),
    engine: identity.engine,
    dataDirectory: configuration.dataDirectory ?? 'none',
    members: members.map(({ id, name }) => `${name}=${toHexId(id)}`),
  })
  if (configuration.forceNewCluster) {
    logger.warn(
      hasData
        ? 'removing all other members from the cluster; omit --force-new-cluster on the next start'
        : '--force-new-cluster has no effect: the member has no data',
    )
  }
  const peers = await PeerHost.open({
    ...{ configuration, identity, members, hasData, logger, work },
    tls: tls.peers,
    onRemoved: () => fatalErrors.report(removedError(configuration, identity, hasData)),
  })
  cleanup.defer(() => peers.close())
  if (bootstrap.mustAskPeers) {
    const others = members.filter(({ id }) => id !== identity.memberId)
    bootstrap.requireFirstStart(await peers.bootstrapCheck.findConflict(others, signal))
    // The peers may have said that this member was removed.
    if (fatalErrors.first !== undefined) throw fatalErrors.first
    directory = await bootstrap.openDirectory(logger)
  }
  const transport = peers.transport(identity.clusterId)
  const storage = overrides.storage ?? directory?.storage
  const store = await openMemberStore({
    ...{ configuration, identity, directory, storage, logger, work, peers },
    transport: overrides.wrapTransport?.(transport) ?? transport,
    leaseClock: overrides.leaseClock,
    onFatal: fatalErrors.report,
  })
  cleanup.defer(() => store.close())
  await directory?.minVersion.settled()
  const backups = configuration.backups && work
  const statuses = new ProcessStatuses({ store, tls, backups, peers: peers.bootstrapCheck })
  peers.answerFrom(store, statuses)
  if (store.wasRemoved(identity.memberId)) throw removedError(configuration, identity)
  return { store, identity, hasData, peers, tls, work, statuses, storage }
}

/** A member without data that is to join a cluster asks that cluster who it is. */
async function joinIfNew(
  bootstrap: Bootstrap,
  given: MemberOptions & { readonly tls: MemberTls },
): Promise<{ readonly bootstrap: Bootstrap; readonly members: readonly ClusterMember[] }> {
  const { configuration, signal, discardsData = false } = given
  const { hasData, identity } = bootstrap
  if (!discardsData && (hasData || configuration.initialClusterState === 'new')) {
    return { bootstrap, members: identity.founders }
  }
  const peerTls = given.tls.peers
  const tls = () => (peerTls === undefined ? {} : peerConnectionOptions(configuration, peerTls))
  const { findCluster } = await import('./join.js')
  const found = await findCluster(configuration, { clock: systemClock, tls, signal })
  if (discardsData) await bootstrap.discardData()
  return { bootstrap: bootstrap.joining(found.identity), members: found.members }
}

/**
 * Serves clients as soon as a leader is known and the log is applied. After `--wait-cluster-ready-timeout` clients are
 * served in any case, as in etcd.
 */
async function serveClients(
  options: MemberOptions,
  data: OpenedData,
  cleanup: CleanupStack,
): Promise<ClientHost> {
  const { configuration, logger, signal, prepare } = options
  const { store, identity, tls, work, statuses } = data
  const clusterWait = new ClusterWait({
    timeoutMs: configuration.waitClusterReadyTimeoutMs,
    retryIntervalMs: configuration.heartbeatIntervalMs,
    signal,
  })
  const isReady = await clusterWait.untilApplied(store)
  await prepare?.(store)
  const topics = openTopics({ ...options, ...data })
  cleanup.defer(() => topics.close())
  const host = await ClientHost.open({
    ...{ configuration, store, topics, statuses, tls: tls.clients, work, logger },
  })
  cleanup.defer(() => host.close())
  const published = store.publish({
    id: identity.memberId,
    name: configuration.name,
    peerUrls: ownPeerUrls(configuration, identity),
    clientUrls: host.advertisedUrls,
  })
  if (!isReady || !(await clusterWait.untilDone(published))) {
    logger.warn('timed out waiting for the cluster; serving clients without a leader')
  }
  const { quotaBytes, quotaUsedBytes } = store.storageStatus()
  if (quotaBytes > 0 && quotaUsedBytes >= quotaBytes) {
    const fields = { quotaBytes, quotaUsedBytes }
    logger.warn('storage quota exceeded; writes are rejected until space is freed', fields)
  }
  return host
}

function startCorruptionCheck(
  { configuration: { corruptionChecks }, logger }: MemberOptions,
  { store, identity: { memberId }, peers }: OpenedData,
  cleanup: CleanupStack,
): CorruptionCheck {
  const check = new CorruptionCheck({
    ...{ configuration: corruptionChecks, store, memberId, clock: systemClock, logger },
    peerIds: () => peers.members.map(({ id }) => id).filter((id) => id !== memberId),
    hashOf: (...asked) => peers.bootstrapCheck.hashOf(...asked),
  })
  cleanup.defer(() => check.close())
  return check
}

function startBackups(
  { configuration, logger }: MemberOptions,
  { store, work, statuses }: OpenedData,
  cleanup: CleanupStack,
): void {
  if (configuration.backups === undefined) return
  const backups = new ScheduledBackups({
    ...{ configuration: configuration.backups, store, work, logger },
    ...{ files: systemFileSystem, clock: systemClock, dateMs: Date.now },
    clusterStatus: (signal) => clusterStatus({ store, statuses, clock: systemClock }, { signal }),
  })
  cleanup.defer(() => backups.close())
}

/** The URLs in the data directory win over the flags, which count only when the cluster is founded. */
function ownPeerUrls(
  { initialAdvertisePeerUrls }: MemberConfiguration,
  { founders, memberId }: MemberIdentity,
): readonly string[] {
  const urls = founders.find(({ id }) => id === memberId)?.peerUrls ?? []
  return urls.length > 0 ? urls : initialAdvertisePeerUrls
}

/** As in etcd, a request times out after this time and two election timeouts. */
const requestGraceMs = 5000

export interface MemberStoreOptions {
  readonly configuration: MemberConfiguration
  readonly identity: MemberIdentity
  /** Where the rows are. Undefined: they are in memory only. */
  readonly directory: DataDirectory | undefined
  /** Sends messages to the other members. */
  readonly transport: Transport
  /** Measures the time that leases have left. Default: the system's clock. */
  readonly leaseClock: Clock | undefined
  /** Where log and snapshots are. Undefined: the data is lost when the member ends. */
  readonly storage: NodeStorage | undefined
  readonly work: WorkCounts
  readonly logger: Logger
  /** The other members. */
  readonly peers: PeerHost
  readonly onFatal: (error: Error) => void
}

/** Opens the engine, the log and the store. Closing the store closes all three. */
async function openMemberStore(options: MemberStoreOptions): Promise<ReplicatedStore> {
  const { configuration, identity, logger } = options
  const { electionTimeoutMs, maxTxnOps, maxRequestBytes } = configuration
  const { rowCacheBytes, quotaBytes, quotaAlarmClears } = configuration
  const jsonWebTokens = await openJsonWebTokens(configuration)
  const engine = await openEngine(options)
  return openStore({
    engine,
    clusterId: identity.clusterId,
    limits: {
      ...{ maxTxnOperations: maxTxnOps, maxRequestBytes, rowCacheBytes },
      ...{ quotaBytes, quotaAlarmClears },
    },
    clock: systemClock,
    leaseClock: options.leaseClock,
    random: new SystemRandom(),
    electionTimeoutMs,
    progressIntervalMs: configuration.watchProgressIntervalMs,
    autoCompaction: configuration.autoCompaction,
    leaseCheckpoints: configuration.leaseCheckpoints,
    passwords: new BcryptPasswords(configuration.bcryptCost),
    tokenTtlMs: configuration.authTokenTtlMs,
    jsonWebTokens,
    staticMembers: identity.founders,
    memberLimits: configuration.memberLimits,
    hasOpenPeerPort: hasOpenPeerPort(configuration),
    forceNewCluster: configuration.forceNewCluster,
    node: nodeOptions(options),
    nextTurn,
    onCorrupt: () => options.onFatal(corruptError(identity.memberId)),
    indexSaving: identity.engine === 'level' ? options.directory?.indexFolder : undefined,
    onRequiredVersion: (version) =>
      options.directory?.minVersion.raise(version).catch((error: unknown) => {
        logger.warn('failed to write the min-version file', { error })
      }),
    ...clusterListeners(options),
    onBackgroundError: (what, error) => logger.warn('background task failed', { what, error }),
  })
}

function nodeOptions(options: MemberStoreOptions): OpenStoreOptions['node'] {
  const { configuration, identity, storage, logger, work } = options
  const { electionTimeoutMs, heartbeatIntervalMs } = configuration
  return {
    memberId: identity.memberId,
    initialVoters: identity.founders.map(({ id }) => id),
    tickMs: heartbeatIntervalMs,
    electionTicks: Math.floor(electionTimeoutMs / heartbeatIntervalMs),
    heartbeatTicks: 1,
    requestTimeoutMs: requestGraceMs + 2 * electionTimeoutMs,
    catchUpEntries: configuration.snapshotCatchUpEntries,
    initialElectionTickAdvance: configuration.initialElectionTickAdvance,
    transport: options.transport,
    onFatal: options.onFatal,
    onRemoved: () => options.onFatal(removedError(configuration, identity)),
    onLeaderChange: leaderListener(options),
    onLogSynced: (durationMs) => work.logSyncs.add(durationMs / 1000),
    onDropped: ({ from, type }, problem) => {
      if (problem === entriesLost) options.onFatal(entriesLostError(options.identity))
      logger.warn('dropped an invalid Raft message', { from: toHexId(from), type, problem })
    },
    onTornTail: ({ file, offset }) => {
      logger.warn('truncated a torn write at the end of the WAL', { file, offset })
    },
    ...(storage === undefined ? {} : { storage }),
  }
}

function clusterListeners(
  options: MemberStoreOptions,
): Pick<OpenStoreOptions, 'onAlarms' | 'onHealed' | 'openToPeers' | 'onMembers'> {
  const { peers, onFatal } = options
  const log = new ClusterLog(options.logger)
  return {
    onAlarms: (alarms, forbidWrites) => log.alarms(alarms, forbidWrites),
    onHealed: (learner, replaced) => log.healed(learner, replaced),
    openToPeers: () => peers.listen().catch(refuseAddition),
    onMembers: (members) => {
      log.members(members)
      peers.follow(members)
      if (members.length > 1) peers.listen().catch(onFatal)
    },
  }
}

function refuseAddition(error: unknown): never {
  const message = `cannot listen for peers: ${messageOf(error)}; restart this member with --listen-peer-urls`
  throw new MetastoreError('address-unusable', message, { cause: error })
}

function leaderListener({ peers, work, logger }: MemberStoreOptions) {
  return (leaderId: bigint, term: number): void => {
    if (leaderId === 0n) {
      logger.info('lost leader', { term })
      return
    }
    work.leaderChanges++
    const leader = peers.members.find(({ id }) => id === leaderId)
    logger.info('elected leader', { leaderId: toHexId(leaderId), leaderName: leader?.name, term })
  }
}

async function openEngine(options: MemberStoreOptions): Promise<ReplaceableEngine> {
  const { directory, identity, logger, onFatal, work } = options
  if (directory === undefined || identity.engine === 'memory') return new MemoryEngine()
  const engine = await ReplaceableLevelEngine.open({
    folder: directory.levelFolder,
    onBatchWritten: (durationMs) => work.engineCommits.add(durationMs / 1000),
  })
  engine.onFailure((error) => {
    logger.error('storage engine write failed', { error })
    // On a full disk the member goes on with reads. What the engine could not write is still in the log.
    if (error.code !== 'no-space') onFatal(error)
  })
  return engine
}

/** Reads the keys with which tokens are signed and checked. */
async function openJsonWebTokens({ jwt }: MemberConfiguration): Promise<JsonWebTokens | undefined> {
  if (jwt === undefined) return undefined
  const { signMethod, publicKeyPath, privateKeyPath, ttlMs } = jwt
  const { JsonWebTokens } = await import('../store/auth/json-web-tokens.js')
  const read = async (path: string | undefined) => (path === undefined ? undefined : readFile(path))
  try {
    const [publicKey, privateKey] = [await read(publicKeyPath), await read(privateKeyPath)]
    return new JsonWebTokens({ signMethod, publicKey, privateKey, ttlMs })
  } catch (error) {
    const message = `--auth-token: ${messageOf(error)}`
    throw new MetastoreError('configuration-invalid', message, { cause: error })
  }
}

type Cleanup = () => Promise<void> | void

/**
 * How to close what was opened so far, the last one first. When one of the steps fails, the others run all the same;
 * the first error is then thrown.
 */
export class CleanupStack {
  readonly #cleanups: Cleanup[] = []
  #closing: Promise<void> | undefined

  defer(cleanup: Cleanup): void {
    this.#cleanups.push(cleanup)
  }

  /** Idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#runAll()
    return this.#closing
  }

  async #runAll(): Promise<void> {
    const errors: unknown[] = []
    for (const cleanup of this.#cleanups.splice(0).reverse()) {
      try {
        await cleanup()
      } catch (error) {
        errors.push(error)
      }
    }
    if (errors.length > 0) throw errors[0]
  }
}

/**
 * The first error after which a member cannot go on. While the member starts, the error is only kept, so that the start
 * can fail with it. Once the member runs, the error is reported to its owner.
 */
class FatalErrorReporter {
  first: Error | undefined
  #isRunning = false
  readonly #onFatal: (error: Error) => void

  constructor(onFatal: (error: Error) => void) {
    this.#onFatal = onFatal
  }

  readonly report = (error: Error): void => {
    if (this.first !== undefined) return
    this.first = error
    if (this.#isRunning) this.#onFatal(error)
  }

  /** The start is over. Throws the error that was reported during it, if there was one. */
  startEnded(): void {
    if (this.first !== undefined) throw this.first
    this.#isRunning = true
  }
}

export interface ClusterWaitOptions {
  readonly timeoutMs: number
  readonly retryIntervalMs: number
  /** Aborts the start of the member: waiting then throws the signal's reason. */
  readonly signal: AbortSignal | undefined
}

/** Waits for the cluster while a member starts. All waits together take `timeoutMs` at most. */
class ClusterWait {
  readonly #options: ClusterWaitOptions
  readonly #ended: AbortSignal

  constructor(options: ClusterWaitOptions) {
    this.#options = options
    // Node 20 may collect an AbortSignal.timeout inside AbortSignal.any as garbage, and then it never aborts.
    const timeout = new AbortController()
    systemClock.schedule(options.timeoutMs, () => timeout.abort())
    const { signal } = options
    this.#ended = signal === undefined ? timeout.signal : AbortSignal.any([signal, timeout.signal])
  }

  /** Answers true when a leader is known and this member has applied what was committed; false after the timeout. */
  async untilApplied(store: Store): Promise<boolean> {
    while (!this.#ended.aborted) {
      try {
        await store.range({ key: Buffer.of(0) }, { signal: this.#ended })
        return true
      } catch (error) {
        if (this.#ended.aborted) break
        if (!isTemporary(error)) throw error
        await sleep(this.#options.retryIntervalMs)
      }
    }
    this.#options.signal?.throwIfAborted()
    return false
  }

  /** Answers true when `work` is done; false after the timeout, while the work goes on. */
  async untilDone(work: Promise<void>): Promise<boolean> {
    let stop = () => {}
    const timedOut = new Promise<boolean>((resolve) => {
      stop = () => resolve(false)
      this.#ended.addEventListener('abort', stop, { once: true })
      if (this.#ended.aborted) stop()
    })
    const isDone = await Promise.race([work.then(() => true), timedOut])
    this.#ended.removeEventListener('abort', stop)
    this.#options.signal?.throwIfAborted()
    return isDone
  }
}

/** Whether a cluster that has no leader yet answers with such an error. */
function isTemporary(error: unknown): boolean {
  return hasCode(error, 'request-timed-out', 'no-leader', 'leader-changed', 'leader-failed')
}
