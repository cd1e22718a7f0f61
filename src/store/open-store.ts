import { MemoryBudget } from '../base/budgets/memory-budget.js'
import { type SpaceGuard, unguarded } from '../base/disk/disk-guard.js'
import { type Logger, silentLogger } from '../base/logging/logger.js'
import type { Random } from '../base/random.js'
import type { Clock } from '../base/time/clock.js'
import type { MemberOffset } from '../base/time/member-offset.js'
import type { ForceOutcome } from '../consensus/driver/index.js'
import { nodeDefaults, RaftNode, type RaftNodeOptions } from '../consensus/driver/index.js'
import type { SchemaChecker } from '../domain/rules/schema-checker.js'
import { type AlarmMember, ForwardedRequest } from '../wire/index.js'
import { ApplyTurns } from './apply-turns.js'
import { AuthService, type AuthServiceParts } from './auth/auth-service.js'
import type { JsonWebTokens } from './auth/json-web-tokens.js'
import { type LoginIssuer, LoginIssuers } from './auth/login-issuers.js'
import { BcryptPasswords, type Passwords } from './auth/passwords.js'
import { backgroundTurnOf } from './background-turn.js'
import { ClusterTime, type WallClocks } from './cluster-time.js'
import type { StoreContext } from './context.js'
import { storeDefaults } from './defaults.js'
import type { ReplaceableEngine } from './engine/index.js'
import { ReadBudget } from './kv/read-budget.js'
import { WriteResponses } from './kv/write-responses.js'
import { LeaseService } from './lease/lease-service.js'
import { LeaseShare } from './lease/lease-share.js'
import { LeaseUserService } from './lease/user-leases.js'
import { AppliedLog } from './maintenance/applied-log.js'
import { type CompactionRetention, Compactions } from './maintenance/compaction.js'
import { type EarlyCompactionOptions, EarlyCompactor } from './maintenance/early-compaction.js'
import { IndexSaver, type IndexSaving } from './maintenance/index-saver.js'
import { reportedAlarms } from './maintenance/memory-alarms.js'
import { MemoryGuard, type MemoryOptions } from './maintenance/memory-guard.js'
import { SpaceReclaims } from './maintenance/space-reclaims.js'
import { ClusterService, type ClusterServiceParts, encodeRemoval } from './membership/cluster.js'
import type { MemberLimits } from './membership/member-rules.js'
import {
  type MemberInfo,
  Members,
  MemberVersions,
  type StaticMember,
} from './membership/members.js'
import { requireRecordedUrls } from './membership/replacement-urls.js'
import { SelfPublisher } from './membership/self-publisher.js'
import { type Release, thisRelease } from './mvcc/index.js'
import { chargesVersion } from './mvcc/release.js'
import { OperationCounts } from './operation-counts.js'
import { Proposer } from './proposer.js'
import { Headers, ReplicatedState } from './replicated-state.js'
import { ReplicatedStore, type ReplicatedStoreParts } from './replicated-store.js'
import { RuleGate } from './rules/rule-gate.js'
import { ServingGate } from './serving/serving-gate.js'
import { Stamps } from './stamps.js'
import { WatchHub } from './watch/index.js'

/** How far a gRPC message may exceed the request size limit, as in etcd. */
const messageOverheadBytes = 512 * 1024

export interface StoreLimits {
  /** Maximum operations in each part of a transaction. etcd's default is 128. */
  readonly maxTxnOperations: number
  /** Maximum size of an encoded write. etcd's default is 1.5 MiB. */
  readonly maxRequestBytes: number
  /** Cluster-wide storage quota, set by the member that started last. 0 means no limit. */
  readonly quotaBytes?: number
  /** Whether a quota alarm clears automatically when space is freed. */
  readonly quotaAlarmClears?: boolean
  /** Cache size for recently used keys and values. 0 disables the cache. Defaults to 64 MiB. */
  readonly rowCacheBytes?: number
  /** Number of keys that a request processes before yielding. Defaults to 1,024. */
  readonly keysPerTurn?: number | undefined
}

/** See {@link storeDefaults} for the defaults that are not given here. */
export interface OpenStoreOptions {
  /** The store takes ownership and closes the engine, even if opening fails. */
  readonly engine: ReplaceableEngine
  readonly clusterId: bigint
  readonly limits: StoreLimits
  /** Returns false if the disk has no room for this much new data. */
  readonly admitsGrowth?: ((bytes: number) => boolean) | undefined
  /** The engine's disk. Unlimited by default. */
  readonly space?: SpaceGuard
  /** Defaults to 0. */
  readonly offset?: MemberOffset | undefined
  /** Without it, memory use raises no warning or alarm. */
  readonly memory?: MemoryOptions | undefined
  /** The memory for requests in flight. Defaults to a budget for unknown available memory. */
  readonly budget?: MemoryBudget | undefined
  readonly clock: Clock
  /** The clock for lease expiry. Defaults to `clock`. */
  readonly leaseClock?: Clock | undefined
  /** The source of revision times. */
  readonly wallClocks: WallClocks
  readonly random: Random
  /** By default, nothing is logged. */
  readonly logger?: Logger | undefined
  /**
   * The minimum lease TTL is 1.5 election timeouts, and a leader change extends leases by one
   * election timeout.
   */
  readonly electionTimeoutMs: number
  readonly progressIntervalMs: number
  /** Password hasher, owned by the store. Defaults to bcrypt with etcd's default cost. */
  readonly passwords?: Passwords | undefined
  /** Owned by the store. Without it, whatever needs a schema check fails with `schema-check-failed`. */
  readonly schemaChecker?: SchemaChecker | undefined
  /** Whether this member verifies client certificates. It only affects warnings. */
  readonly certificatesLogIn?: boolean | undefined
  /** Idle timeout of a simple token. */
  readonly tokenTtlMs?: number | undefined
  /** Issue JWTs at login. Defaults to simple tokens, which members keep in memory. */
  readonly jsonWebTokens?: JsonWebTokens | undefined
  /** Whose tokens log bound users in. Defaults to none. */
  readonly loginIssuers?: readonly LoginIssuer[] | undefined
  /** Whether leases keep their remaining TTL across leader changes. Defaults to false. */
  readonly leaseCheckpoints?: boolean | undefined
  /** How much history automatic compaction keeps. Default: no automatic compaction. */
  readonly autoCompaction?: CompactionRetention | undefined
  /** By default, history is kept even if it leaves no room for writes. */
  readonly earlyCompaction?: EarlyCompactionOptions | undefined
  /**
   * The initial members. Their names and URLs are used until they publish their own. Defaults to
   * none.
   */
  readonly staticMembers?: readonly StaticMember[] | undefined
  /** Removes all other members at startup, for disaster recovery. Defaults to false. */
  readonly forceNewCluster?: boolean | undefined
  /** Limits {@link forceNewCluster} to a member that is alone already. */
  readonly keepsOtherMembers?: boolean | undefined
  /** Restrictions on membership changes. */
  readonly memberLimits?: Partial<MemberLimits> | undefined
  /**
   * Whether peers are unauthenticated. If so, and authentication is enabled, a replacement must
   * keep the old peer URLs. Defaults to false.
   */
  readonly acceptsAnonymousPeers?: boolean | undefined
  /** For persistent engines only. By default, the index is rebuilt from all rows at startup. */
  readonly indexSaving?: IndexSaving | undefined
  /** The memory for an {@link AppliedLog}. By default, there is none. */
  readonly appliedLogBytes?: number | undefined
  /** The release to report. Tests override it to run mixed-version clusters. */
  readonly release?: Release | undefined
  /**
   * Called with the oldest release that can read the data, at startup and whenever it may have
   * increased.
   */
  readonly onRequiredVersion?: ((version: string) => void) | undefined
  /** Raft node options that the store does not set itself. */
  readonly node: Omit<
    RaftNodeOptions,
    'stateMachine' | 'clock' | 'random' | 'logger' | 'groupId' | 'forceNewCluster' | 'offset'
  >
  /** Yields to the event loop. */
  readonly nextTurn: () => Promise<void>
  /**
   * Called with the active alarms at startup, if any, and on every change. Alarms that only name a
   * stopped member do not block writes.
   */
  readonly onAlarms?: ((alarms: readonly AlarmMember[], forbidWrites: boolean) => void) | undefined
  /**
   * Called, possibly at startup, when this member must stop because its data has diverged from its
   * peers.
   */
  readonly onCorrupt?: (() => void) | undefined
  /**
   * Called on the leader after it automatically promotes a learner, possibly replacing another
   * member.
   */
  readonly onHealed?: ((learner: MemberInfo, replaced: MemberInfo | undefined) => void) | undefined
  /**
   * Starts accepting peer connections. Called before a member is added; a failure aborts the
   * addition.
   */
  readonly openToPeers?: (() => Promise<void>) | undefined
  /** Throws to reject enabling authentication. */
  readonly checkAuthEnable?: AuthServiceParts['checkEnable']
  /** Called on the leader while authentication is enabled. Throws to reject a membership change. */
  readonly checkChangeWithAuth?: ClusterServiceParts['checkChange'] | undefined
  /** Called with all members at startup, and whenever the membership, names or URLs change. */
  readonly onMembers?: ((members: readonly MemberInfo[]) => void) | undefined
  readonly onOwnWrite?: StoreContext['onOwnWrite']
}

type BudgetedOptions = OpenStoreOptions & { readonly budget: MemoryBudget }

/** Opens a store on one engine: state machine, Raft node, watches and leases. */
export async function openStore(options: OpenStoreOptions): Promise<ReplicatedStore> {
  const { engine, clock, random, budget = new MemoryBudget(clock) } = options
  try {
    const state = await ReplicatedState.open(engine, {
      pause: options.nextTurn,
      rowCacheBytes: options.limits.rowCacheBytes,
      keysPerTurn: options.limits.keysPerTurn,
      responseRoom: new WriteResponses(budget.responses, options.nextTurn),
      // Each is held as a row, in its event and in the response.
      maxPreviousBytes: budget.responses.maxResponseBytes / 3,
      release: options.release,
      indexFolder: options.indexSaving,
      onRequiredVersion: options.onRequiredVersion,
    })
    const { appliedLogBytes: maxBytes } = options
    const readWal = (index: number) => node.readPayloadsAfter(index)
    const appliedLog = maxBytes === undefined ? undefined : new AppliedLog({ maxBytes, readWal })
    if (appliedLog !== undefined) state.recordIn(appliedLog)
    let logEndBeforeForce: ReplicatedStoreParts['logEndBeforeForce']
    let forceOutcome: ForceOutcome | undefined
    const node: RaftNode = await RaftNode.open({
      ...options.node,
      forceNewCluster:
        options.forceNewCluster === true
          ? {
              removalOf: encodeRemoval,
              dateMs: options.wallClocks.ownMs(),
              keepsOthers: options.keepsOtherMembers === true,
              onOutcome: (outcome, logEnd) => {
                forceOutcome = outcome
                logEndBeforeForce = logEnd
              },
            }
          : undefined,
      groupId: options.clusterId,
      stateMachine: state,
      stateStorage: engine,
      offset: options.offset,
      clock,
      random,
      logger: options.logger,
    })
    const isForcedStart = forceOutcome === 'removed' || forceOutcome === 'alone'
    return connect({ ...options, budget }, state, node, {
      appliedLog,
      forceOutcome,
      logEndBeforeForce,
      isForcedStart,
    })
  } catch (error) {
    await options.schemaChecker?.close()
    await engine.close()
    throw error
  }
}

function quotaOf(limits: StoreLimits) {
  const bytes = limits.quotaBytes ?? storeDefaults.quotaBytes
  const quotaAlarmClears = limits.quotaAlarmClears ?? storeDefaults.quotaAlarmClears
  return { bytes, alarmStays: bytes > 0 && !quotaAlarmClears }
}

/**
 * Synchronous, so that the watch hub exists before the next revision is applied and misses no
 * events.
 */
function connect(
  options: BudgetedOptions,
  state: ReplicatedState,
  node: RaftNode,
  startup: Pick<
    ReplicatedStoreParts,
    'appliedLog' | 'forceOutcome' | 'logEndBeforeForce' | 'isForcedStart'
  >,
): ReplicatedStore {
  const context = contextOf(options, state, node, (): number => memoryGuard.leaseCapacity)
  const { headers, members, clock, nextTurn, logger } = context
  const { limits, autoCompaction, indexSaving, release = thisRelease } = options
  state.onResponses((response) => headers.complete(response))
  const logMembers = () => {
    const log = startup.appliedLog
    if (log === undefined) return
    log.standIns.isEnabled = !context.versions.hasOlderMember(chargesVersion)
    log.setMembers(members.list())
  }
  logMembers()
  state.onMembers(logMembers)
  const operations = new OperationCounts(clock)
  state.countIn(operations)
  const hub = new WatchHub({
    history: state.keyValues,
    memory: options.budget.streams,
    clock,
    header: () => headers.now(),
    progressIntervalMs: options.progressIntervalMs,
    fragmentBytes: limits.maxRequestBytes + messageOverheadBytes,
    nextTurn,
    logger,
  })
  const reclaims = new SpaceReclaims(context)
  const { memoryGuard, earlyCompactor } = openGuards(options, context, reclaims)
  state.onEvents((batch) => {
    hub.publish(batch)
    memoryGuard.grown()
  })
  state.onCompaction(({ revision }) => hub.compacting(revision))
  state.onRestored(() => hub.restored())
  state.onRaised(() => hub.restored())
  const recoveredIndex = node.lastIndex
  // An operator who forces a new cluster has chosen this data over that of the old majority.
  const isChosen = () =>
    startup.isForcedStart &&
    (state.appliedIndex <= recoveredIndex || node.configuration.voters.length === 1)
  state.onAlarms((alarms) => {
    const reported = reportedAlarms(alarms, members)
    options.onAlarms?.(reported, state.keyValues.alarms.concerningAll.length > 0)
    if (state.keyValues.alarms.stop(options.node.memberId) && !isChosen()) options.onCorrupt?.()
  })
  const leases = openLeases(options, context)
  const compactions = new Compactions({
    ...context,
    reclaims,
    autoCompaction,
    wallMs: options.wallClocks.ownMs,
    space: options.space ?? unguarded,
    offset: options.offset,
    memoryBudgetBytes: () => memoryGuard.budgetBytes,
  })
  const indexSaver = indexSaving && new IndexSaver({ ...context, saving: indexSaving })
  const cluster = openCluster(options, context, leases)
  const { leaseCapacity } = memoryGuard
  const publisher = new SelfPublisher({
    ...context,
    release,
    quota: quotaOf(limits),
    leaseCapacity,
  })
  const { passwords = new BcryptPasswords(storeDefaults.bcryptCost), loginIssuers: issuers = [] } =
    options
  const auth = new AuthService({
    ...context,
    leases: new LeaseUserService(context),
    passwords,
    loginIssuers: new LoginIssuers({
      ...context,
      issuers,
      passwords,
      dateMs: options.wallClocks.ownMs,
    }),
    certificatesLogIn: options.certificatesLogIn ?? false,
    tokenTtlMs: options.tokenTtlMs ?? storeDefaults.tokenTtlMs,
    jsonWebTokens: options.jsonWebTokens,
    dateMs: () => options.wallClocks.ownMs(),
    onPermissionsChanged: () => hub.permissionsChanged(),
    checkEnable: options.checkAuthEnable,
  })
  const { memberId, requestTimeoutMs = nodeDefaults.requestTimeoutMs } = options.node
  return new ReplicatedStore({
    ...context,
    gate: new ServingGate({ ...context, memberId, requestTimeoutMs }),
    auth,
    hub,
    leases,
    compactions,
    indexSaver,
    ...startup,
    cluster,
    operations,
    publisher,
    memoryGuard,
    earlyCompactor,
    maxTxnOperations: limits.maxTxnOperations,
  })
}

function openGuards(
  options: OpenStoreOptions,
  context: StoreContext,
  reclaims: SpaceReclaims,
): Pick<ReplicatedStoreParts, 'memoryGuard' | 'earlyCompactor'> {
  const memoryGuard: MemoryGuard = new MemoryGuard({
    ...context,
    memberId: options.node.memberId,
    memory: options.memory,
    hasAutoCompaction: options.autoCompaction !== undefined,
    compactsEarly: () => earlyCompactor?.isEnabled === true,
  })
  const earlyCompactor =
    options.earlyCompaction &&
    new EarlyCompactor({
      ...context,
      ...options.earlyCompaction,
      reclaims,
      wallMs: options.wallClocks.ownMs,
      memoryBudgetBytes: () => memoryGuard.budgetBytes,
    })
  return { memoryGuard, earlyCompactor }
}

function contextOf(
  options: BudgetedOptions,
  state: ReplicatedState,
  node: RaftNode,
  ownCapacity: () => number,
): StoreContext {
  const { engine, clock, random, nextTurn, staticMembers = [], release = thisRelease } = options
  const { admitsGrowth, budget, logger = silentLogger } = options
  const { maxRequestBytes } = options.limits
  const configuration = () => node.configuration
  const hasWrites = () => node.proposalCounts.pending > 0 || node.lastIndex > state.appliedIndex
  const { memberId } = options.node
  const versions = new MemberVersions({ engine, state, configuration, release, memberId })
  const voters = () => node.configuration.voters
  const time = new ClusterTime({ clock, wallClocks: options.wallClocks, logger, memberId, voters })
  const stamps = new Stamps({ time, versions, state, logger })
  const reads = new ReadBudget(budget.responses, nextTurn)
  const checker = options.schemaChecker
  state.onRestoring(() => void checker?.freeMemory?.())
  const ruleGate = new RuleGate({ state, node, reads, budget, clock, memberId, checker })
  const members = new Members({ engine, configuration, staticMembers })
  const leaseShare = new LeaseShare({ engine, state, members, memberId, ownCapacity })
  return {
    engine,
    state,
    node,
    headers: new Headers(options.clusterId, state, node),
    proposer: new Proposer({
      engine,
      node,
      versions,
      stamps,
      reads,
      ruleGate,
      applyTurns: new ApplyTurns({ clock, node, requestBytes: budget.requests.capacity }),
      leaseShare,
      state,
      maxRequestBytes,
      admitsGrowth,
    }),
    ruleGate,
    leaseShare,
    members,
    versions,
    budget,
    reads,
    clock,
    random,
    logger,
    nextTurn,
    backgroundTurn: backgroundTurnOf({ clock, nextTurn, hasWrites }),
    onOwnWrite: options.onOwnWrite,
  }
}

function openLeases(options: OpenStoreOptions, context: StoreContext): LeaseService {
  const { requestTimeoutMs = nodeDefaults.requestTimeoutMs } = options.node
  return new LeaseService({
    ...context,
    leaseClock: options.leaseClock,
    leaseCheckpoints: options.leaseCheckpoints,
    electionTimeoutMs: options.electionTimeoutMs,
    requestTimeoutMs,
  })
}

/** Sets up membership tracking and the handler for requests forwarded to the leader. */
function openCluster(
  options: OpenStoreOptions,
  context: StoreContext,
  leases: LeaseService,
): ClusterService {
  const { state, node, members } = context
  const {
    electionTimeoutMs,
    onMembers,
    onHealed = () => {},
    openToPeers = async () => {},
  } = options
  if (onMembers !== undefined) {
    onMembers(members.list())
    state.onMembers(() => onMembers(members.list()))
  }
  const limits = { ...storeDefaults.memberLimits, ...options.memberLimits }
  const cluster = new ClusterService({
    ...context,
    limits,
    openToPeers,
    checkChange: (request) => {
      if (state.keyValues.auth.isEnabled) options.checkChangeWithAuth?.(request)
    },
    onHealed,
    electionTimeoutMs,
  })
  node.onForwardedRequest(async (request, signal) => {
    const forwarded = ForwardedRequest.decode(request)
    const { memberChange } = forwarded
    if (options.acceptsAnonymousPeers && memberChange?.add?.replaces) {
      await node.readIndex({ signal })
      if (state.keyValues.auth.isEnabled) requireRecordedUrls(members.list(), memberChange.add)
    }
    return memberChange === undefined
      ? leases.handleForwarded(forwarded, signal)
      : cluster.handleForwarded(memberChange, signal)
  })
  return cluster
}
