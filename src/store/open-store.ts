import type { Clock } from '../base/clock.js'
import type { Random } from '../base/random.js'
import type { ReplaceableEngine } from '../engine/index.js'
import { type Release, thisRelease } from '../mvcc/index.js'
import { RaftNode, type RaftNodeOptions } from '../node/index.js'
import { WatchHub } from '../watch/index.js'
import { type AlarmMember, ForwardedRequest } from '../wire/index.js'
import { AuthService } from './auth/auth-service.js'
import type { JsonWebTokens } from './auth/json-web-tokens.js'
import { BcryptPasswords, type Passwords } from './auth/passwords.js'
import { backgroundTurnOf } from './background-turn.js'
import { ClusterService, encodeRemoval } from './cluster.js'
import { type CompactionRetention, Compactions } from './compaction.js'
import { type IndexSaving, startIndexSaver } from './index-saver.js'
import { type LeaseService, startLeases } from './leases/lease-service.js'
import type { MemberLimits } from './member-rules.js'
import { type MemberInfo, Members, MemberVersions, type StaticMember } from './members.js'
import { OperationCounts } from './operation-counts.js'
import { Proposer } from './proposer.js'
import { ReadBudget } from './reads.js'
import { requireRecordedUrls } from './replacement-urls.js'
import { Headers, ReplicatedState } from './replicated-state.js'
import { ReplicatedStore } from './replicated-store.js'
import { SelfPublisher } from './self-publisher.js'

/** How much larger than a request a gRPC message may be; the same as in etcd. */
const messageOverheadBytes = 512 * 1024
const defaultRequestTimeoutMs = 7_000
const defaultTokenTtlMs = 300_000
const defaultBcryptCost = 10
/** The same as in etcd. */
const defaultMemberLimits: MemberLimits = {
  maxLearners: 1,
  strict: true,
  autoPromote: false,
}

export interface StoreLimits {
  /** Operations in each part of a transaction; etcd's default is 128. */
  readonly maxTxnOperations: number
  /** Size of an encoded write; etcd's default is 1.5 MiB. */
  readonly maxRequestBytes: number
  /**
   * The storage quota of the whole cluster: the member that started last sets it. 0, the default:
   * no limit.
   */
  readonly quotaBytes?: number
  /** Whether an alarm that the quota raised ends when there is room again; default: true. */
  readonly quotaAlarmClears?: boolean
  /** Memory of all ranges under way together, then `too-many-requests`; 256 MiB by default. */
  readonly maxReadBytes?: number
  /** Memory for the keys and values that were written or read last. 0: none. Default: 64 MiB. */
  readonly rowCacheBytes?: number
  /** Keys that a request reads or changes before other work goes on. Default: 1,024. */
  readonly keysPerTurn?: number | undefined
}

export interface OpenStoreOptions {
  /** The store owns it from here on and closes it, also when opening fails. */
  readonly engine: ReplaceableEngine
  readonly clusterId: bigint
  readonly limits: StoreLimits
  readonly clock: Clock
  /** By which leases run out. Default: `clock`. */
  readonly leaseClock?: Clock | undefined
  readonly random: Random
  /**
   * Milliseconds; a lease lives at least one and a half of it, and as much longer after a change of
   * leader.
   */
  readonly electionTimeoutMs: number
  readonly progressIntervalMs: number
  /**
   * Hashes passwords; the store owns it from here on. Default: bcrypt, with etcd's default cost.
   */
  readonly passwords?: Passwords | undefined
  /** How long a token holds that nobody uses; etcd's default is 300 s. */
  readonly tokenTtlMs?: number | undefined
  /** What clients get for their passwords. Default: tokens that the members remember. */
  readonly jsonWebTokens?: JsonWebTokens | undefined
  /**
   * Whether leases keep their remaining time when the leader changes, instead of starting anew;
   * default: false.
   */
  readonly leaseCheckpoints?: boolean | undefined
  /** How much history automatic compaction keeps. Default: no automatic compaction. */
  readonly autoCompaction?: CompactionRetention | undefined
  /**
   * The members that founded the cluster: their names and URLs are used until they have published
   * their own. Default: none.
   */
  readonly staticMembers?: readonly StaticMember[] | undefined
  /** Removes all other members at the start, because they are lost. Default: false. */
  readonly forceNewCluster?: boolean | undefined
  /** What changes of the members are refused. */
  readonly memberLimits?: Partial<MemberLimits> | undefined
  /** Whether anyone can connect as a peer. With authentication on, replacements then cannot move. Default: false. */
  readonly hasOpenPeerPort?: boolean | undefined
  /** Only for an engine that keeps its rows. Default: each start reads all rows. */
  readonly indexSaving?: IndexSaving | undefined
  /** The version of this program. Tests set others to run members of different versions. */
  readonly release?: Release | undefined
  /** Called with the oldest release that understands the data: at the start, and whenever that may have risen. */
  readonly onRequiredVersion?: ((version: string) => void) | undefined
  /** Everything about the Raft node that the store does not decide itself. */
  readonly node: Omit<
    RaftNodeOptions,
    'stateMachine' | 'clock' | 'random' | 'groupId' | 'forceNewCluster'
  >
  /** Lets other work of the process go on. */
  readonly nextTurn: () => Promise<void>
  /**
   * Called with the active alarms at the start, if there are any, and whenever they have changed. Those that only
   * name a stopped member forbid no writes.
   */
  readonly onAlarms?: ((alarms: readonly AlarmMember[], forbidWrites: boolean) => void) | undefined
  /** Called when this member has to stop, because its data differs from that of the others; at the start too. */
  readonly onCorrupt?: (() => void) | undefined
  /** Called when the leader, this member, has given a learner its vote by itself, maybe in the place of another member. */
  readonly onHealed?: ((learner: MemberInfo, replaced: MemberInfo | undefined) => void) | undefined
  /** Lets other members reach this one. Called before one is added; when it fails, so does the addition. */
  readonly openToPeers?: (() => Promise<void>) | undefined
  /** Called with all members at the start, and whenever they, their names or their URLs have changed. */
  readonly onMembers?: ((members: readonly MemberInfo[]) => void) | undefined
  /** Called with failures of background work. The store recovers from them by itself. */
  readonly onBackgroundError: (what: string, error: unknown) => void
}

/** Opens a whole store: state, node, watches and leases over one engine. */
export async function openStore(options: OpenStoreOptions): Promise<ReplicatedStore> {
  const { engine, clock, random } = options
  try {
    const state = await ReplicatedState.open(engine, {
      pause: options.nextTurn,
      rowCacheBytes: options.limits.rowCacheBytes,
      keysPerTurn: options.limits.keysPerTurn,
      release: options.release,
      indexFolder: options.indexSaving,
      onRequiredVersion: options.onRequiredVersion,
    })
    const node = await RaftNode.open({
      ...options.node,
      forceNewCluster: options.forceNewCluster === true ? encodeRemoval : undefined,
      groupId: options.clusterId,
      stateMachine: state,
      clock,
      random,
      onBackgroundError: options.onBackgroundError,
    })
    return connect(options, state, node)
  } catch (error) {
    await engine.close()
    throw error
  }
}

function quotaOf({ quotaBytes: bytes = 0, quotaAlarmClears = true }: StoreLimits) {
  return { bytes, alarmStays: bytes > 0 && !quotaAlarmClears }
}

/**
 * Without an `await`, so that the watch hub exists before the next revision is applied and misses
 * none.
 */
function connect(
  options: OpenStoreOptions,
  state: ReplicatedState,
  node: RaftNode,
): ReplicatedStore {
  const { engine, clock, limits, onBackgroundError, release = thisRelease } = options
  const headers = new Headers(options.clusterId, state, node)
  const { maxTxnOperations, maxRequestBytes } = limits
  const configuration = () => node.configuration
  const versions = new MemberVersions({ engine, state, configuration, release })
  const proposer = new Proposer({ engine, clock, node, versions, state, maxRequestBytes })
  state.onResponses((response) => headers.complete(response))
  const operations = new OperationCounts(clock)
  state.countIn(operations)
  const hub = new WatchHub({
    history: state.keyValues,
    clock,
    header: () => headers.now(),
    progressIntervalMs: options.progressIntervalMs,
    fragmentBytes: maxRequestBytes + messageOverheadBytes,
    nextTurn: options.nextTurn,
    onReadError: (error) => onBackgroundError('reading history for a watch', error),
  })
  state.onEvents((batch) => hub.publish(batch))
  state.onRestored(() => hub.restored())
  state.onAlarms((alarms) => {
    options.onAlarms?.(alarms, state.keyValues.alarms.concerningAll.length > 0)
    if (state.keyValues.alarms.stop(options.node.memberId)) options.onCorrupt?.()
  })
  const { requestTimeoutMs = defaultRequestTimeoutMs } = options.node
  const leases = startLeases({ ...options, state, node, headers, proposer, requestTimeoutMs })
  const { nextTurn } = options
  const housekeeping = startHousekeeping(options, { state, node, proposer })
  const cluster = openCluster(options, { state, node, proposer, headers, leases })
  const { members } = cluster
  const publisher = new SelfPublisher({
    ...{ engine, state, node, proposer, versions, release, clock, onBackgroundError },
    quota: quotaOf(limits),
  })
  const auth = new AuthService({
    ...{ state, node, headers, proposer, clock, random: options.random },
    passwords: options.passwords ?? new BcryptPasswords(defaultBcryptCost),
    tokenTtlMs: options.tokenTtlMs ?? defaultTokenTtlMs,
    jsonWebTokens: options.jsonWebTokens,
    onRightsChanged: () => hub.rightsChanged(),
  })
  return new ReplicatedStore({
    auth,
    ...{ engine, state, node, hub, headers, proposer, leases },
    ...housekeeping,
    ...{ cluster, operations, members, versions, publisher },
    ...{
      maxTxnOperations,
      nextTurn,
      clock,
      reads: new ReadBudget(clock, nextTurn, limits.maxReadBytes),
    },
  })
}

/** Starts to remove what is compacted, and to save the index of keys. */
function startHousekeeping(
  options: OpenStoreOptions,
  { state, node, proposer }: Pick<ClusterParts, 'state' | 'node' | 'proposer'>,
) {
  const { engine, clock, nextTurn, autoCompaction, indexSaving, onBackgroundError } = options
  const hasWrites = () => node.proposalCounts.pending > 0 || node.lastIndex > state.appliedIndex
  const backgroundTurn = backgroundTurnOf({ clock, nextTurn, hasWrites })
  const shared = { state, clock, backgroundTurn, onBackgroundError }
  return {
    backgroundTurn,
    compactions: new Compactions({ ...shared, engine, node, proposer, autoCompaction }),
    indexSaver: indexSaving && startIndexSaver({ ...shared, saving: indexSaving }),
  }
}

interface ClusterParts {
  readonly state: ReplicatedState
  readonly node: RaftNode
  readonly proposer: Proposer
  readonly headers: Headers
  readonly leases: LeaseService
}

/** Follows the members, and answers what other members ask of this one while it leads. */
function openCluster(
  options: OpenStoreOptions,
  { state, node, proposer, headers, leases }: ClusterParts,
): ClusterService {
  const { engine, clock, random, staticMembers = [], memberLimits, onMembers } = options
  const { onHealed = () => {}, openToPeers = async () => {}, onBackgroundError } = options
  const configuration = () => node.configuration
  const members = new Members({ engine, configuration, staticMembers })
  if (onMembers !== undefined) {
    onMembers(members.list())
    state.onMembers(() => onMembers(members.list()))
  }
  const limits = { ...defaultMemberLimits, ...memberLimits }
  const cluster = new ClusterService({
    node,
    members,
    proposer,
    headers,
    random,
    limits,
    openToPeers,
    onHealed,
    clock,
    electionTimeoutMs: options.electionTimeoutMs,
    onBackgroundError,
  })
  node.onForwardedRequest(async (request, signal) => {
    const forwarded = ForwardedRequest.decode(request)
    const { memberChange } = forwarded
    if (options.hasOpenPeerPort && memberChange?.add?.replaces) {
      await node.readIndex({ signal })
      if (state.keyValues.auth.isEnabled) requireRecordedUrls(members.list(), memberChange.add)
    }
    return memberChange === undefined
      ? leases.answer(forwarded, signal)
      : cluster.answer(memberChange, signal)
  })
  return cluster
}
