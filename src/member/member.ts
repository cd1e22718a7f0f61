import { readFile } from 'node:fs/promises'
import { clusterStatus } from '../api/grpc/index.js'
import { WorkCounts } from '../api/http/index.js'
import { type Clock, systemClock } from '../base/clock.js'
import { hasCode, MetastoreError, messageOf } from '../base/errors.js'
import { systemFileSystem } from '../base/file-system.js'
import { toHexId } from '../base/ids.js'
import type { Logger } from '../base/logger.js'
import { SystemRandom } from '../base/random.js'
import { nextTurn, sleep } from '../base/timers.js'
import { entriesLost, type NodeStorage, type Transport } from '../consensus/driver/index.js'
import type { JsonWebTokens } from '../store/auth/json-web-tokens.js'
import {
  MemoryEngine,
  type ReplaceableEngine,
  ReplaceableLevelEngine,
} from '../store/engine/index.js'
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
import type {
  ClusterMember,
  DataDirectory,
  MemberIdentity,
} from './data-directory/data-directory.js'
import { migrateData } from './migrations/index.js'
import { openTopics } from './open-topics.js'
import { hasOpenPeerPort, PeerHost, peerConnectionOptions } from './peer-host.js'
import { ProcessStatuses } from './process-statuses.js'
import { ScheduledBackups } from './scheduled-backups.js'
import { entriesLostError, removedError, replacingItself } from './self-replacement.js'
import { type MemberTls, openTls } from './tls.js'

/** Test replacements for the real clock, disk and network. */
export interface MemberOverrides {
  /** Clock for lease expiry. Default: the system clock. */
  readonly leaseClock?: Clock | undefined
  /** Where the member keeps its log and snapshots. Default: in the data directory. */
  readonly storage?: NodeStorage | undefined
  /** Intercepts peer traffic, for example to simulate a partition. */
  readonly wrapTransport?: ((transport: Transport) => Transport) | undefined
}

export interface MemberOptions {
  readonly configuration: MemberConfiguration
  readonly overrides?: MemberOverrides | undefined
  readonly logger: Logger
  /** Runs before clients are served. If it throws, startup fails. */
  readonly prepare?: ((store: ReplicatedStore) => Promise<void>) | undefined
  /** Aborts startup and closes everything opened so far. */
  readonly signal?: AbortSignal | undefined
  /** Deletes existing data and joins the cluster as a new member. Default: false. */
  readonly discardsData?: boolean
  /** Called once if a running member hits a fatal error, such as a disk failure. */
  readonly onFatal: (error: Error) => void
}

/** A cluster member, including its listeners and storage. */
export class Member {
  readonly store: ReplicatedStore
  /** Bound client URLs, in configuration order. */
  readonly clientUrls: readonly string[]
  readonly advertisedClientUrls: readonly string[]
  /** URLs that serve only metrics and health. */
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
   * Resolves once the member is serving requests.
   * @throws MetastoreError `configuration-invalid`, `address-unusable`, `data-directory-unusable`,
   * `log-corrupt`, `data-corrupt`, `no-space`, `disk-failed`; or the abort reason of `signal`
   */
  static async start(given: MemberOptions): Promise<Member> {
    const options = { ...given, logger: given.logger.with({ caller: 'member/member.ts' }) }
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

  /** Whether there are other members to transfer leadership to. */
  get hasPeers(): boolean {
    return this.#peers.members.length > 1
  }

  /**
   * Stops accepting clients, drains their requests, transfers leadership, and then closes the
   * store, peer connections and data directory, in that order. Idempotent.
   */
  close(): Promise<void> {
    return this.#cleanup.close()
  }

  /**
   * Simulates a crash: connections drop and in-flight requests get no response. Resolves once
   * everything is closed.
   */
  async kill(): Promise<void> {
    this.store.halt()
    await this.#host.destroy()
    await this.close()
  }
}

interface OpenedData {
  readonly store: ReplicatedStore
  readonly identity: MemberIdentity
  /** Whether the member started with data from a previous run. */
  readonly hasData: boolean
  readonly peers: PeerHost
  readonly tls: MemberTls
  readonly work: WorkCounts
  readonly statuses: ProcessStatuses
  /** Location of the log. Undefined if it is in memory. */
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
  // Deferred first so that it runs last: the directory's next owner must find the ports free.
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
    // A peer may have reported that this member was removed.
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
  peers.serveFrom(store, statuses)
  if (store.wasRemoved(identity.memberId)) throw removedError(configuration, identity)
  return { store, identity, hasData, peers, tls, work, statuses, storage }
}

/** A joining member without data gets its identity from the cluster. */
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
 * Serves clients once a leader is known and the log is applied, or after
 * `--wait-cluster-ready-timeout`, as in etcd.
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

/** Recorded peer URLs take precedence over the flags, which apply only at bootstrap. */
function ownPeerUrls(
  { initialAdvertisePeerUrls }: MemberConfiguration,
  { founders, memberId }: MemberIdentity,
): readonly string[] {
  const urls = founders.find(({ id }) => id === memberId)?.peerUrls ?? []
  return urls.length > 0 ? urls : initialAdvertisePeerUrls
}

/** As in etcd, the request timeout is this plus two election timeouts. */
const requestGraceMs = 5000

export interface MemberStoreOptions {
  readonly configuration: MemberConfiguration
  readonly identity: MemberIdentity
  /** Undefined if rows are kept only in memory. */
  readonly directory: DataDirectory | undefined
  readonly transport: Transport
  /** Clock for lease expiry. Default: the system clock. */
  readonly leaseClock: Clock | undefined
  /** Location of the log and snapshots. Undefined if nothing is persisted. */
  readonly storage: NodeStorage | undefined
  readonly work: WorkCounts
  readonly logger: Logger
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
    openToPeers: () => peers.listen().catch(rejectAddition),
    onMembers: (members) => {
      log.members(members)
      peers.follow(members)
      if (members.length > 1) peers.listen().catch(onFatal)
    },
  }
}

function rejectAddition(error: unknown): never {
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
    // On a full disk, the member keeps serving reads. The failed writes are still in the log.
    if (error.code !== 'no-space') onFatal(error)
  })
  return engine
}

/** Loads the keys for signing and verifying tokens. */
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
 * Runs cleanup steps in reverse order. If a step fails, the rest still run, and the first error is
 * thrown.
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
 * Holds the first fatal error. During startup it is only recorded, so that the start can fail with
 * it. Afterwards it is passed to `onFatal`.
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

  /** Marks startup as complete, or throws the error reported during it. */
  startEnded(): void {
    if (this.first !== undefined) throw this.first
    this.#isRunning = true
  }
}

export interface ClusterWaitOptions {
  readonly timeoutMs: number
  readonly retryIntervalMs: number
  /** Aborts startup; a pending wait then throws the abort reason. */
  readonly signal: AbortSignal | undefined
}

/** Waits for the cluster during startup. All waits share one `timeoutMs` deadline. */
class ClusterWait {
  readonly #options: ClusterWaitOptions
  readonly #ended: AbortSignal

  constructor(options: ClusterWaitOptions) {
    this.#options = options
    // Node 20 can garbage-collect an AbortSignal.timeout inside AbortSignal.any, so that it never
    // fires.
    const timeout = new AbortController()
    systemClock.schedule(options.timeoutMs, () => timeout.abort())
    const { signal } = options
    this.#ended = signal === undefined ? timeout.signal : AbortSignal.any([signal, timeout.signal])
  }

  /** Returns true once a leader is known and committed entries are applied, or false on timeout. */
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

  /** Returns true once `work` is done, or false on timeout, in which case the work continues. */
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

/** Whether the error is expected while the cluster has no leader. */
function isTemporary(error: unknown): boolean {
  return hasCode(error, 'request-timed-out', 'no-leader', 'leader-changed', 'leader-failed')
}
