import type { MemoryBudget } from '../base/budgets/memory-budget.js'
import { asProgram } from '../base/caller.js'
import { MetastoreError } from '../base/errors/errors.js'
import { isPromise } from '../base/runtime/realm.js'
import type { RaftStatus } from '../consensus/driver/index.js'
import {
  type AlarmRequest,
  type AlarmResponse,
  type ChangesRequest,
  type ChangesResponse,
  type Command,
  type CompactionRequest,
  type CompactionResponse,
  DeleteRangeRequest,
  type DeleteRangeResponse,
  type DowngradeRequest,
  type DowngradeResponse,
  EncodedRangeResponse,
  type GetPrefixSizesRequest,
  type GetPrefixSizesResponse,
  type HashKVRequest,
  type HashKVResponse,
  type HashResponse,
  LeasedRequest,
  type LeasedResponse,
  type LeaseGrantRequest,
  type LeaseGrantResponse,
  type LeaseKeepAliveRequest,
  type LeaseKeepAliveResponse,
  type LeaseLeasesResponse,
  type LeaseRevokeRequest,
  type LeaseRevokeResponse,
  type LeaseTimeToLiveRequest,
  type LeaseTimeToLiveResponse,
  onlyReads,
  PutRequest,
  type PutResponse,
  RangeRequest,
  RangeResponse,
  type ResponseHeader,
  type SnapshotResponse,
  TxnRequest,
  type TxnResponse,
} from '../wire/index.js'
import type { AuthService } from './auth/auth-service.js'
import { watchAccessOf } from './auth/watch-access.js'
import type { StoreContext } from './context.js'
import { Changes } from './kv/changes.js'
import { HistoryService } from './kv/history-service.js'
import { Imports } from './kv/imports.js'
import { RangeStreams } from './kv/range-streams.js'
import {
  checkDeleteRange,
  checkPut,
  checkRange,
  checkTxn,
  onlySerializableReads,
  onlySingleKeys,
} from './kv/request-checks.js'
import { PinningReader } from './kv/revision-reader.js'
import type { LeaseService } from './lease/lease-service.js'
import { readLeased } from './lease/leased-keys.js'
import { handleAlarm } from './maintenance/alarms.js'
import type { AppliedLog } from './maintenance/applied-log.js'
import type { Compactions } from './maintenance/compaction.js'
import { handleDowngrade } from './maintenance/downgrades.js'
import { Hashes } from './maintenance/hashes.js'
import { HealthProbes } from './maintenance/health-probes.js'
import { reportedAlarms } from './maintenance/memory-alarms.js'
import { PrefixSizes } from './maintenance/prefix-sizes.js'
import { Snapshots } from './maintenance/snapshots.js'
import type { ClusterService } from './membership/cluster.js'
import type { MemberAttributes, MemberInfo } from './membership/members.js'
import { requireRecordedUrls } from './membership/replacement-urls.js'
import type { DescribeDirectory, SelfPublisher } from './membership/self-publisher.js'
import { type CommandResponse, downgradeTarget, type RangeResult } from './mvcc/index.js'
import type { ByteShare } from './mvcc/reads/byte-budget.js'
import type { OperationCounts } from './operation-counts.js'
import { RuleService } from './rules/rule-service.js'
import type { ServingGate } from './serving/serving-gate.js'
import type {
  CallerOptions,
  CallOptions,
  MembersOptions,
  StorageStatus,
  Store,
  WatchStatus,
} from './store.js'
import { StoreStatus, type StoreStatusParts } from './store-status.js'
import type { WatchHub, WatchSink, WatchStream } from './watch/index.js'

export interface ReplicatedStoreParts
  extends Omit<StoreContext, 'random' | 'onOwnWrite'>,
    StoreStatusParts {
  readonly hub: WatchHub
  readonly leases: LeaseService
  readonly compactions: Compactions
  readonly appliedLog: AppliedLog | undefined
  readonly publisher: SelfPublisher
  readonly auth: AuthService
  readonly cluster: ClusterService
  readonly operations: OperationCounts
  /** Maximum operations in each part of a transaction. etcd's default is 128. */
  readonly maxTxnOperations: number
}

/**
 * A replicated {@link Store}: every change goes through the Raft log and is applied by each member.
 */
export class ReplicatedStore implements Store {
  readonly auth: AuthService
  readonly cluster: ClusterService
  readonly gate: ServingGate
  readonly hashes: Hashes
  readonly health: HealthProbes
  readonly history: HistoryService
  readonly imports: Imports
  readonly leases: Pick<LeaseService, 'pauseExpiry' | 'resumeExpiry' | 'untilExpired'>
  readonly rules: RuleService
  /** The getters that the manual documents, such as {@link getRaftStatus}, stay on the store. */
  readonly status: StoreStatus
  /** Operation counters since startup. */
  readonly operations: OperationCounts
  /** The member's memory for requests in flight, which its host and topics share. */
  readonly budget: MemoryBudget
  readonly #parts: ReplicatedStoreParts
  readonly #rangeStreams: RangeStreams
  readonly #changes: Changes
  readonly #prefixSizes: PrefixSizes
  readonly #snapshots: Snapshots

  constructor(parts: ReplicatedStoreParts) {
    this.#parts = parts
    this.auth = parts.auth
    this.cluster = parts.cluster
    this.gate = parts.gate
    this.hashes = new Hashes(parts)
    this.health = new HealthProbes(parts)
    this.history = new HistoryService(parts)
    this.imports = new Imports(parts)
    this.leases = parts.leases
    this.rules = new RuleService(parts)
    this.status = new StoreStatus(parts)
    this.operations = parts.operations
    this.budget = parts.budget
    this.#rangeStreams = new RangeStreams(parts)
    this.#changes = new Changes(parts)
    this.#prefixSizes = new PrefixSizes(parts)
    this.#snapshots = new Snapshots(parts)
  }

  async range(init: Partial<RangeRequest>, options: CallerOptions): Promise<RangeResponse> {
    const request = RangeRequest.create(init)
    checkRange(request)
    this.operations.ranges++
    if (!request.serializable) await this.#parts.node.readIndex(options)
    const { reads, clock } = this.#parts
    if (options.timing !== undefined) options.timing.readableMs = clock.nowMs()
    const read = (share: ByteShare) => this.#readRange(request, share, options)
    const isPoint = request.rangeEnd.length === 0
    const response = isPoint ? reads.run(read, options) : reads.scan(read, options)
    return isPromise(response) ? await response : response
  }

  #readRange(request: RangeRequest, share: ByteShare, options: CallerOptions) {
    const { state } = this.#parts
    const { revision } = state
    const result = state.readsOf(options.caller).range(request, share)
    return isPromise(result)
      ? result.then((read) => this.#rangeResponse(read, revision))
      : this.#rangeResponse(result, revision)
  }

  #rangeResponse(result: RangeResult, revision: number): RangeResponse {
    const header = this.#parts.headers.at(revision)
    const { encoded, more, count } = result
    if (encoded !== undefined) return new EncodedRangeResponse(header, encoded, more, count)
    return RangeResponse.create({ header, kvs: result.keyValues, more, count })
  }

  rangeStream(init: Partial<RangeRequest>, options: CallerOptions): AsyncIterable<RangeResponse> {
    this.operations.ranges++
    return this.#rangeStreams.read(RangeRequest.create(init), options)
  }

  revisionReader(revision: number): PinningReader {
    return new PinningReader(this.#parts, revision)
  }

  changes(init: Partial<ChangesRequest>, options: CallerOptions): Promise<ChangesResponse> {
    return this.#changes.read(init, options)
  }

  leased(init: Partial<LeasedRequest>, options: CallerOptions): Promise<LeasedResponse> {
    return readLeased(this.#parts, LeasedRequest.create(init), options)
  }

  put(init: Partial<PutRequest>, options: CallerOptions): Promise<PutResponse> {
    const put = PutRequest.create(init)
    return this.#proposeChecked(put, checkPut, { put }, options)
  }

  deleteRange(
    init: Partial<DeleteRangeRequest>,
    options: CallerOptions,
  ): Promise<DeleteRangeResponse> {
    const deleteRange = DeleteRangeRequest.create(init)
    return this.#proposeChecked(deleteRange, checkDeleteRange, { deleteRange }, options)
  }

  txn(init: Partial<TxnRequest>, options: CallerOptions): Promise<TxnResponse> {
    const txn = TxnRequest.create(init)
    if (onlyReads(txn)) return this.#readTxn(txn, options)
    return this.#proposeChecked(txn, this.#checkTxn, { txn }, options)
  }

  compact(init: Partial<CompactionRequest>, options: CallerOptions): Promise<CompactionResponse> {
    const compacted = this.#parts.compactions.compact(init, options)
    // Disk space is reclaimed only after the hash has closed its view.
    return init.physical ? this.hashes.hurryDuring(compacted) : compacted
  }

  defragment(options?: CallOptions): Promise<void> {
    return this.hashes.hurryDuring(this.#parts.compactions.defragment(options))
  }

  leaseGrant(
    init: Partial<LeaseGrantRequest>,
    options: CallerOptions,
  ): Promise<LeaseGrantResponse> {
    return this.#parts.leases.grant(init, options)
  }

  leaseRevoke(
    init: Partial<LeaseRevokeRequest>,
    options: CallerOptions,
  ): Promise<LeaseRevokeResponse> {
    return this.#parts.leases.revoke(init, options)
  }

  leaseKeepAlive(
    init: Partial<LeaseKeepAliveRequest>,
    options: CallerOptions,
  ): Promise<LeaseKeepAliveResponse> {
    this.operations.keepAlives++
    return this.#parts.leases.keepAlive(init, options)
  }

  leaseTimeToLive(
    init: Partial<LeaseTimeToLiveRequest>,
    options: CallerOptions,
  ): Promise<LeaseTimeToLiveResponse> {
    return this.#parts.leases.timeToLive(init, options)
  }

  leaseLeases(options: CallerOptions): Promise<LeaseLeasesResponse> {
    return this.#parts.leases.list(options)
  }

  hashKv(init: Partial<HashKVRequest>, options?: CallOptions): Promise<HashKVResponse> {
    return this.hashes.hashKv(init, options)
  }

  hash(options?: CallOptions): Promise<HashResponse> {
    return this.hashes.hash(options)
  }

  prefixSizes(
    init: Partial<GetPrefixSizesRequest>,
    options?: CallOptions,
  ): Promise<GetPrefixSizesResponse> {
    return this.#prefixSizes.read(init, options)
  }

  snapshot(options?: CallOptions): AsyncIterable<SnapshotResponse> {
    return this.#snapshots.read(options)
  }

  watch(sink: WatchSink, { caller, client }: CallerOptions): WatchStream {
    const { hub, state } = this.#parts
    if (caller.bypassesAuth === true) return hub.open(sink, undefined, client)
    const catchUp = () => this.auth.untilCurrent({ withoutQuorum: true })
    return hub.open(sink, watchAccessOf(state, caller), client, catchUp)
  }

  watchStatus(): WatchStatus {
    const { streamCount, watcherCount, unsyncedCount } = this.#parts.hub
    return { streams: streamCount, watchers: watcherCount, behind: unsyncedCount }
  }

  untilElected(options?: CallOptions): Promise<void> {
    return this.#parts.node.untilElected(options)
  }

  async moveLeader(targetId: bigint, options?: CallOptions): Promise<void> {
    const { node, members } = this.#parts
    if (node.status().state !== 'leader') throw new MetastoreError('not-leader')
    members.requireVoter(targetId)
    await node.transferLeadership(targetId, options)
  }

  alarm(init: Partial<AlarmRequest>, options: CallerOptions): Promise<AlarmResponse> {
    return handleAlarm(this.#parts, init, options)
  }

  downgrade(init: Partial<DowngradeRequest>, options: CallerOptions): Promise<DowngradeResponse> {
    return handleDowngrade(this.#parts, init, options)
  }

  async members(options: MembersOptions = {}): Promise<readonly MemberInfo[]> {
    if (options.linearizable === true) await this.#parts.node.readIndex(options)
    return this.#parts.members.list()
  }

  /**
   * Checks a request to replace a member that came from an unauthenticated peer.
   * @throws MetastoreError as {@link requireRecordedUrls}, if authentication is enabled
   */
  async checkAnonymousReplacement(replaces: string, peerUrls: readonly string[]): Promise<void> {
    const members = await this.members({ linearizable: true })
    if (this.auth.status(asProgram).enabled) requireRecordedUrls(members, { replaces, peerUrls })
  }

  readonly requireVersion = (version: string, options: CallOptions): Promise<void> =>
    this.#parts.proposer.requireVersion(version, options)

  readonly proposeNothing = (options: CallOptions): Promise<void> =>
    this.#parts.proposer.proposeNothing(options)

  clusterVersion(): string | undefined {
    return this.#parts.versions.cluster
  }

  /**
   * Publishes this member's name, URLs and version to the cluster, if they have changed. Retries
   * until it succeeds or the store is closed. Call only once.
   */
  publish(self: MemberAttributes, directory?: DescribeDirectory): Promise<void> {
    return this.#parts.publisher.publish(self, directory)
  }

  /** @throws MetastoreError `reserved-prefix-in-use` if user keys are under `__metastore/` */
  requireReservablePrefix(): void {
    this.#parts.state.keyValues.reservation.requireReservable()
  }

  /** Sets the listener that is called when topic metadata may have changed. */
  onTopics(listener: () => void): void {
    this.#parts.state.onTopics(listener)
  }

  header(): ResponseHeader {
    return this.#parts.headers.now()
  }

  getRaftStatus(): RaftStatus {
    return this.#parts.node.status()
  }

  /** Whether this member cannot store new entries or their results, so that it falls behind. */
  isDiskFull(): boolean {
    const { node, engine } = this.#parts
    return node.isOutOfSpace || engine.failure?.code === 'no-space'
  }

  storageStatus(): StorageStatus {
    const { totalBytes, inUseBytes } = this.#parts.engine.sizes()
    const { quota, alarms, leases } = this.#parts.state.keyValues
    return {
      totalBytes,
      inUseBytes,
      quotaBytes: quota.bytes,
      quotaUsedBytes: quota.usedBytes,
      leases: leases.size,
      alarms: reportedAlarms(alarms.concerningAll, this.#parts.members),
      downgradeTarget: downgradeTarget(this.#parts.engine),
    }
  }

  /** Undefined unless the store was opened with `appliedLogBytes`. */
  get appliedLog(): AppliedLog | undefined {
    return this.#parts.appliedLog
  }

  /** Resolves once this member has applied every write acknowledged before the call. */
  readIndex(options?: CallOptions): Promise<void> {
    return this.#parts.node.readIndex(options)
  }

  /**
   * Stops a member whose data has diverged from its peers, and raises an alarm for it.
   * @throws MetastoreError the same errors as other writes
   */
  async stopCorruptMember(memberId: bigint): Promise<void> {
    await this.#parts.proposer.propose({ stopCorruptMember: { memberId } }, asProgram)
  }

  /** Stops participating immediately, as in a crash. Call {@link close} afterwards. */
  halt(): void {
    this.#parts.node.halt()
  }

  async close(): Promise<void> {
    const isHalted = this.#parts.node.status().state === 'unknown'
    this.#parts.publisher.close()
    this.#parts.memoryGuard.close()
    this.#parts.leases.close()
    this.cluster.close()
    this.#parts.proposer.close()
    this.#parts.hub.close()
    this.gate.close()
    this.#rangeStreams.close()
    this.budget.rejectWaiting(new MetastoreError('server-stopped'))
    this.#snapshots.close()
    await Promise.all([
      this.#parts.ruleGate.close(),
      this.rules.close(),
      this.#parts.indexSaver?.close(),
    ])
    await Promise.all([
      this.auth.close(),
      this.hashes.close(),
      this.#prefixSizes.close(),
      this.#parts.earlyCompactor?.close(),
      this.#parts.compactions.close(),
    ])
    await this.#parts.node.close()
    if (!isHalted) await this.#parts.indexSaver?.saveFinally(this.#parts.nextTurn)
    await this.#parts.engine.close()
  }

  readonly #checkTxn = (txn: TxnRequest): void => checkTxn(txn, this.#parts.maxTxnOperations)

  async #readTxn(txn: TxnRequest, options: CallerOptions): Promise<TxnResponse> {
    this.#checkTxn(txn)
    if (!onlySerializableReads(txn)) await this.#parts.node.readIndex(options)
    const { state, reads, headers, clock } = this.#parts
    if (options.timing !== undefined) options.timing.readableMs = clock.nowMs()
    const read = (share: ByteShare) => state.readsOf(options.caller).readTxn(txn, share)
    const response = await (onlySingleKeys(txn)
      ? reads.run(read, options)
      : reads.scan(read, options))
    this.operations.transactionDone(response)
    return headers.complete(response)
  }

  /** Not `async`, because the extra promise would cost as much as the checks themselves. */
  #proposeChecked<Request, Response extends CommandResponse>(
    request: Request,
    check: (request: Request) => void,
    command: Partial<Command>,
    options: CallerOptions,
  ): Promise<Response> {
    try {
      check(request)
      return this.#parts.proposer.propose(command, options)
    } catch (error) {
      return Promise.reject(error)
    }
  }
}
