import { MemoryBudget } from '../../base/budgets/memory-budget.js'
import { configurationError, MetastoreError, messageOf } from '../../base/errors/errors.js'
import { toHexId } from '../../base/ids.js'
import { RateLimitedLogger } from '../../base/logging/logger.js'
import { type MemberOffset, offsetAmong } from '../../base/time/member-offset.js'
import { entriesLost, type NodeStorage, requestTimeoutFor } from '../../consensus/driver/index.js'
import type { JsonWebTokens } from '../../store/auth/json-web-tokens.js'
import { MemoryEngine, type ReplaceableEngine } from '../../store/engine/index.js'
import {
  BcryptPasswords,
  type MemoryOptions,
  type OpenStoreOptions,
  openStore,
  type ReplicatedStore,
  schemaMemoryOf,
} from '../../store/index.js'
import { entriesLostError } from '../errors.js'
import type { MemberSpace } from '../install/open-space.js'
import { checkAuthEnable, checkMemberChange } from '../peers/exposure.js'
import type { LostWrites } from '../peers/lost-writes.js'
import { acceptsAnonymousPeers } from '../peers/peer-connections.js'
import type { PeerHost } from '../peers/peer-host.js'
import type { PeerRejections } from '../peers/peer-rejections.js'
import { ClusterLog } from '../report/cluster-log.js'
import { corruptError } from '../report/corruption-check.js'
import { logMemoryWarning } from '../report/memory-warnings.js'
import type { IdentifiedStartup } from '../startup.js'
import { mayBeForced } from '../startup.js'
import { availableMemory, memoryLimitsOf } from './available-memory.js'
import { openLoginIssuers } from './open-login-issuers.js'

export interface MemberStoreOptions extends IdentifiedStartup {
  /** Location of the log and snapshots. Undefined if nothing is persisted. */
  readonly storage: NodeStorage | undefined
  readonly space: MemberSpace
  readonly peers: PeerHost
  readonly lostWrites: LostWrites
  readonly rejections: PeerRejections
  /** The memory for applied entries that a backup has yet to copy. Undefined keeps none. */
  readonly appliedLogBytes: number | undefined
}

/** Opens the engine, the log and the store. Closing the store closes all three. */
export async function openMemberStore(options: MemberStoreOptions): Promise<ReplicatedStore> {
  const { configuration, identity, directory, peers, fatalErrors, space, audit } = options
  const { clock, leaseClock, random, logger, tuning } = options.environment
  const indexFolder = identity.engine === 'level' ? directory?.indexFolder : undefined
  const jsonWebTokens = await openJsonWebTokens(options)
  const loginIssuers = await openLoginIssuers(options)
  let currentOffset = 0
  const offset = () => currentOffset
  const engine = await openEngine(options, offset)
  const warnings = new RateLimitedLogger(logger, clock)
  const log = new ClusterLog(logger)
  const memoryLimits = memoryLimitsOf(options, identity.engine)
  const { rowCacheBytes } = memoryLimits
  const isSeeding = (options.recovery?.seed?.stage ?? 'done') !== 'done'
  // An option or limit that is not set here gets the configuration field of the same name.
  return openStore({
    ...configuration,
    engine,
    clusterId: identity.clusterId,
    limits: {
      ...configuration,
      maxTxnOperations: configuration.maxTxnOps,
      rowCacheBytes,
      keysPerTurn: tuning?.keysPerTurn,
    },
    memory: memoryOptionsOf(options, rowCacheBytes),
    budget: new MemoryBudget(clock, availableMemory(options), (client, reason) =>
      warnings.warn('reset a stream with unread responses', {
        client: client.replace('\n', ', '),
        reason,
      }),
    ),
    admitsGrowth: (bytes) =>
      space.log.admit('keys', bytes) &&
      (space.data === space.log || space.data.admit('keys', bytes)),
    space: space.data,
    clock,
    leaseClock,
    wallClocks: wallClocksOf(options),
    random,
    logger,
    release: tuning?.release,
    progressIntervalMs: configuration.watchProgressIntervalMs,
    earlyCompaction: earlyCompactionOf(options),
    passwords: new BcryptPasswords(configuration.bcryptCost),
    schemaChecker: options.environment.openSchemaChecker?.(schemaMemoryOf(memoryLimits)),
    certificatesLogIn: configuration.clientTls?.clients.isRequired,
    tokenTtlMs: configuration.authTokenTtlMs,
    jsonWebTokens,
    loginIssuers,
    staticMembers: identity.initialMembers,
    acceptsAnonymousPeers: acceptsAnonymousPeers(configuration),
    appliedLogBytes: options.appliedLogBytes,
    forceNewCluster:
      (configuration.forceNewCluster || isSeeding) &&
      mayBeForced(options.start.kind) &&
      !peers.directory.isEmpty,
    keepsOtherMembers: options.start.kind === 'restart',
    offset,
    node: nodeOptions(options),
    nextTurn: clock.nextTurn,
    onCorrupt: () => fatalErrors.report(corruptError(identity.memberId)),
    indexSaving: indexFolder && { ...indexFolder, ...tuning?.indexSaving },
    onRequiredVersion: (version) =>
      directory?.minVersion.raise(version).catch((error: unknown) => {
        logger.warn('failed to write the min-version file', { error })
      }),
    onAlarms: (alarms, forbidWrites) => log.alarms(alarms, forbidWrites),
    onHealed: (learner, replaced) => {
      log.healed(learner, replaced)
      if (!replaced?.isLearner) {
        audit?.record({ action: 'Cluster.AutoPromote', request: { id: learner.id } })
      }
      if (replaced) audit?.record({ action: 'Cluster.AutoRemove', request: { id: replaced.id } })
    },
    onOwnWrite:
      audit && ((action, request, response) => audit.record({ action, request, response })),
    checkAuthEnable: (signal) => checkAuthEnable(options, signal),
    checkChangeWithAuth: (request) => checkMemberChange(options, request),
    openToPeers: () => peers.listen().catch(rejectAddition),
    onMembers: (members) => {
      currentOffset = offsetAmong(members, identity.memberId)
      log.members(members)
      peers.follow(members)
      if (members.length > 1) peers.listen().catch(fatalErrors.report)
    },
  })
}

function memoryOptionsOf(options: MemberStoreOptions, rowCacheBytes: number): MemoryOptions {
  const { logger } = options.environment
  return {
    limits: () => ({ ...memoryLimitsOf(options, options.identity.engine), rowCacheBytes }),
    onWarning: (warning, status) => logMemoryWarning(logger, warning, status),
  }
}

function earlyCompactionOf(options: MemberStoreOptions): OpenStoreOptions['earlyCompaction'] {
  const { configuration, identity, space } = options
  const { earlyCompaction, autoCompaction, keepsAllHistory } = configuration
  const isForNewCluster = earlyCompaction === 'new-cluster'
  if (earlyCompaction === 'off' || (isForNewCluster && keepsAllHistory)) return undefined
  // The memory engine's snapshots are stored with the WAL.
  const disk = space.disks.at(identity.engine === 'memory' ? -1 : 0)
  return {
    isForNewCluster,
    hasRetention: autoCompaction !== undefined,
    disk: disk && (() => disk.roomForKeys),
  }
}

function wallClocksOf({ environment, peers }: MemberStoreOptions): OpenStoreOptions['wallClocks'] {
  const { clock, revisionClock } = environment
  if (revisionClock !== undefined) return { ownMs: () => revisionClock.dateMs(), isManual: true }
  return {
    ownMs: clock.dateMs,
    peerMs: (id, signal) => peers.requests.dateOf(id, signal),
  }
}

function nodeOptions(options: MemberStoreOptions): OpenStoreOptions['node'] {
  const { configuration, identity, storage, peers, work, fatalErrors } = options
  const { clock, logger, tuning } = options.environment
  const { electionTimeoutMs, heartbeatIntervalMs } = configuration
  return {
    memberId: identity.memberId,
    initialVoters: identity.initialMembers.map(({ id }) => id),
    tickMs: heartbeatIntervalMs,
    electionTicks: Math.floor(electionTimeoutMs / heartbeatIntervalMs),
    heartbeatTicks: 1,
    requestTimeoutMs: tuning?.requestTimeoutMs ?? requestTimeoutFor(electionTimeoutMs),
    catchUpEntries: configuration.snapshotCatchUpEntries,
    initialElectionTickAdvance: configuration.initialElectionTickAdvance,
    isLoader: isLoader(options),
    transport: peers.transport(identity.clusterId),
    defer: clock.defer,
    onFatal: fatalErrors.report,
    onRemoved: () => options.rejections.onRemovalApplied(),
    onLeaderChange: leaderListener(options),
    onLogSynced: (durationMs) => {
      work.logSyncs.add(durationMs / 1000)
      work.slowSyncs.add(durationMs, clock.nowMs())
    },
    onDropped: ({ from, type }, problem) => {
      if (problem === entriesLost) fatalErrors.report(entriesLostError(options.identity))
      options.lostWrites.onDropped(from, problem)
      logger.warn('dropped an invalid Raft message', { from: toHexId(from), type, problem })
    },
    ...(storage === undefined ? {} : { storage }),
  }
}

/** Whether this member has just loaded the cluster's only copy of etcd's data. */
function isLoader({ start }: MemberStoreOptions): boolean {
  return start.term !== undefined
}

function rejectAddition(error: unknown): never {
  const message = `cannot listen for peers: ${messageOf(error)}; restart this member with --listen-peer-urls`
  throw new MetastoreError('address-unusable', message, { cause: error })
}

function leaderListener({ peers, work, environment }: MemberStoreOptions) {
  const { logger } = environment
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

async function openEngine(
  options: MemberStoreOptions,
  offset: MemberOffset,
): Promise<ReplaceableEngine> {
  const { directory, identity, fatalErrors, work, space } = options
  const { clock, disk, logger } = options.environment
  if (directory === undefined || identity.engine === 'memory')
    return new MemoryEngine(clock.nextTurn)
  const engine = await disk.openEngine({
    folder: directory.levelFolder,
    writeBufferSizeBytes: space.writeBufferSizeBytes,
    offset,
    // A loader that has peers reads its rows for their hash anyway, and they are waiting for it.
    ...(isLoader(options) && identity.initialMembers.length > 1 && { verifiedAtOpenBytes: 0 }),
    onBatchWritten: (durationMs) => work.engineCommits.add(durationMs / 1000),
  })
  engine.onFailure((error) => {
    const isCorrupt = error.code === 'data-corrupt'
    logger.error(isCorrupt ? 'found corrupt data' : 'storage engine write failed', { error })
    // On a full disk, the engine resumes once there is space. The failed writes are in the log.
    if (error.code === 'no-space') void space.data.releaseReserve()
    else fatalErrors.report(error)
  })
  return engine
}

/** Loads the keys for signing and verifying tokens. */
async function openJsonWebTokens({
  configuration: { jwt },
  environment: { clock, disk },
}: MemberStoreOptions): Promise<JsonWebTokens | undefined> {
  if (jwt === undefined) return undefined
  const { signMethod, publicKeyPath, privateKeyPath, ttlMs } = jwt
  const { JsonWebTokens } = await import('../../store/auth/json-web-tokens.js')
  const read = async (option: string, path: string | undefined) => {
    try {
      return path === undefined ? undefined : await disk.readKeyFile(path)
    } catch (error) {
      // The error quotes the path, which may be the key itself.
      const { code = 'unknown error' } = error as NodeJS.ErrnoException
      throw new Error(`${option} must be the path of a readable file (${code})`)
    }
  }
  try {
    const publicKey = await read('pub-key', publicKeyPath)
    const privateKey = await read('priv-key', privateKeyPath)
    return new JsonWebTokens({ signMethod, publicKey, privateKey, ttlMs, dateMs: clock.dateMs })
  } catch (error) {
    const message = `--auth-token: ${messageOf(error)}`
    throw configurationError(message, error)
  }
}
