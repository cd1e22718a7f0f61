import { anonymous } from '../../../src/base/caller.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import type { Clock, Timer } from '../../../src/base/time/clock.js'
import type { CallOptions, StorageStatus, Store, WatchStatus } from '../../../src/store/store.js'
import {
  AlarmResponse,
  AuthenticateResponse,
  AuthRoleGetResponse,
  AuthRoleListResponse,
  AuthStatusResponse,
  AuthUserGetResponse,
  AuthUserListResponse,
  ChangeAuthResponse,
  ChangesResponse,
  CheckUserNameResponse,
  CompactionResponse,
  DeleteRangeResponse,
  DiffResponse,
  DowngradeResponse,
  GetLeaseUsageResponse,
  type GetPrefixSizesRequest,
  GetPrefixSizesResponse,
  HashKVResponse,
  HashResponse,
  KeyInfoResponse,
  LeasedResponse,
  LeaseGrantResponse,
  LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  LeaseRevokeResponse,
  LeaseTimeToLiveResponse,
  ListHistoryResponse,
  LogOutResponse,
  MemberAddResponse,
  MemberPromoteResponse,
  MemberRemoveResponse,
  MemberUpdateResponse,
  PutResponse,
  RangeResponse,
  ResolveTimeResponse,
  ResponseHeader,
  RevisionResponse,
  RevokeUserLeasesResponse,
  RollbackResponse,
  SnapshotResponse,
  TxnResponse,
  type WatchResponse,
  WhoAmIResponse,
} from '../../../src/wire/index.js'

type MemberInfo = Awaited<ReturnType<Store['members']>>[number]
type RaftStatus = ReturnType<Store['getRaftStatus']>
type WatchStream = ReturnType<Store['watch']>
type WatchSink = Parameters<Store['watch']>[0]

export const header = ResponseHeader.create({
  clusterId: 11n,
  memberId: 12n,
  revision: 13,
  raftTerm: 14,
})

const leading: RaftStatus = {
  nodeId: 12n,
  term: 14,
  leaderId: 12n,
  state: 'leader',
  applied: 20,
  commit: 21,
}

/** A recorded store call. */
export interface StoreCall {
  readonly method: string
  readonly request: unknown
  readonly signal: CallOptions['signal']
  readonly options: CallOptions
}

/** A store that records calls and either returns immediately, fails or hangs. */
export class FakeStore implements Store {
  readonly calls: StoreCall[] = []
  /** Permits everything. */
  readonly auth: Store['auth'] = {
    identify: () => anonymous,
    identifyStream: () => anonymous,
    sessionLeftMs: () => Number.POSITIVE_INFINITY,
    catchUp: () => undefined,
    untilCurrent: async () => {},
    require: () => {},
    onDisabled: () => {},
    onLoginChanged: () => {},
    unknownIssuers: () => new Map(),
    change: (request, options) =>
      this.#answer('auth.change', request, options, ChangeAuthResponse.create({ header })),
    authenticate: (request, options) =>
      this.#answer('auth.authenticate', request, options, AuthenticateResponse.create({ header })),
    status: () => AuthStatusResponse.create({ header }),
    checkUserName: () => CheckUserNameResponse.create({}),
    leases: {
      usage: (request, options) =>
        this.#answer('auth.leases.usage', request, options, GetLeaseUsageResponse.create()),
      revoke: (request, options) =>
        this.#answer(
          'auth.leases.revoke',
          request,
          options,
          RevokeUserLeasesResponse.create({ header }),
        ),
    },
    logOut: (token, options) =>
      this.#answer('auth.logOut', { token }, options, LogOutResponse.create()),
    whoAmI: () => WhoAmIResponse.create({}),
    user: (name, options) =>
      this.#answer('auth.user', { name }, options, AuthUserGetResponse.create({ header })),
    users: (options) =>
      this.#answer('auth.users', {}, options, AuthUserListResponse.create({ header })),
    role: (name, options) =>
      this.#answer('auth.role', { name }, options, AuthRoleGetResponse.create({ header })),
    roles: (options) =>
      this.#answer('auth.roles', {}, options, AuthRoleListResponse.create({ header })),
  }
  readonly cluster: Store['cluster'] = {
    addMember: (request, options) =>
      this.#answer('addMember', request, options, MemberAddResponse.create({ header })),
    removeMember: (request, options) =>
      this.#answer('removeMember', request, options, MemberRemoveResponse.create({ header })),
    updateMember: (request, options) =>
      this.#answer('updateMember', request, options, MemberUpdateResponse.create({ header })),
    promoteMember: (request, options) =>
      this.#answer('promoteMember', request, options, MemberPromoteResponse.create({ header })),
  }
  readonly gate: Store['gate'] = {
    isOpen: true,
    requireOpen: () => {},
    untilOpen: async () => {},
    whenOpen: (listener) => listener(),
  }
  isDiskFull = () => false
  readonly health: Store['health'] = {
    read: () => this.#answer('health.read', {}, {}, undefined),
    write: () => this.#answer('health.write', {}, {}, undefined),
    isJoining: () => this.raft.state === 'learner',
  }
  readonly history: Store['history'] = {
    list: (request, options) =>
      this.#answer('history.list', request, options, ListHistoryResponse.create({ header })),
    info: (request, options) =>
      this.#answer('history.info', request, options, KeyInfoResponse.create({ header })),
    resolve: (request, options) =>
      this.#answer('history.resolve', request, options, ResolveTimeResponse.create({ header })),
    diff: (request, options) =>
      this.#answer('history.diff', request, options, DiffResponse.create({ header })),
    revision: (request, options) =>
      this.#answer('history.revision', request, options, RevisionResponse.create({ header })),
    rollback: (request, options) =>
      this.#answer('history.rollback', request, options, RollbackResponse.create({ header })),
  }
  readonly watches: FakeWatchStream[] = []
  raft: RaftStatus = leading
  storage: StorageStatus = {
    totalBytes: 1000,
    inUseBytes: 900,
    quotaBytes: 2000,
    quotaUsedBytes: 800,
    leases: 0,
    alarms: [],
    downgradeTarget: undefined,
  }
  /** If set, every call fails with this error. */
  failure: unknown
  /** Responses of a streamed range. */
  pieces: readonly RangeResponse[] = []
  /** Number of pieces consumed. */
  takenPieces = 0
  openRangeStreams = 0
  /** If true, calls hang until their signal aborts. */
  hangs = false

  get openWatches(): number {
    return this.watches.filter(({ closed }) => !closed).length
  }

  range(request: object, options?: CallOptions): Promise<RangeResponse> {
    return this.#answer('range', request, options, RangeResponse.create({ header, count: 7 }))
  }

  async *rangeStream(request: object, options?: CallOptions): AsyncGenerator<RangeResponse> {
    this.openRangeStreams++
    try {
      for (const piece of this.pieces) {
        if (options?.signal?.aborted) throw options.signal.reason
        yield await this.#answer('rangeStream', request, options, piece)
        this.takenPieces++
      }
    } finally {
      this.openRangeStreams--
    }
  }

  async *snapshot(options?: CallOptions): AsyncGenerator<SnapshotResponse> {
    yield await this.#answer('snapshot', {}, options, SnapshotResponse.create({ version: '3.7.0' }))
  }

  changes(request: object, options?: CallOptions): Promise<ChangesResponse> {
    return this.#answer('changes', request, options, ChangesResponse.create({ header }))
  }

  leased(request: object, options?: CallOptions): Promise<LeasedResponse> {
    return this.#answer('leased', request, options, LeasedResponse.create({ header }))
  }

  put(request: object, options?: CallOptions): Promise<PutResponse> {
    return this.#answer('put', request, options, PutResponse.create({ header }))
  }

  deleteRange(request: object, options?: CallOptions): Promise<DeleteRangeResponse> {
    const response = DeleteRangeResponse.create({ header, deleted: 2 })
    return this.#answer('deleteRange', request, options, response)
  }

  txn(request: object, options?: CallOptions): Promise<TxnResponse> {
    return this.#answer('txn', request, options, TxnResponse.create({ header, succeeded: true }))
  }

  compact(request: object, options?: CallOptions): Promise<CompactionResponse> {
    return this.#answer('compact', request, options, CompactionResponse.create({ header }))
  }

  defragment(options?: CallOptions): Promise<void> {
    return this.#answer('defragment', {}, options, undefined)
  }

  leaseGrant(request: object, options?: CallOptions): Promise<LeaseGrantResponse> {
    const response = LeaseGrantResponse.create({ header, id: 5n, ttl: 60 })
    return this.#answer('leaseGrant', request, options, response)
  }

  leaseRevoke(request: object, options?: CallOptions): Promise<LeaseRevokeResponse> {
    return this.#answer('leaseRevoke', request, options, LeaseRevokeResponse.create({ header }))
  }

  leaseKeepAlive(
    request: { readonly id?: bigint },
    options?: CallOptions,
  ): Promise<LeaseKeepAliveResponse> {
    const response = LeaseKeepAliveResponse.create({ header, id: request.id ?? 0n, ttl: 60 })
    return this.#answer('leaseKeepAlive', request, options, response)
  }

  leaseTimeToLive(request: object, options?: CallOptions): Promise<LeaseTimeToLiveResponse> {
    const response = LeaseTimeToLiveResponse.create({ header, id: 5n, ttl: 59, grantedTtl: 60 })
    return this.#answer('leaseTimeToLive', request, options, response)
  }

  leaseLeases(options?: CallOptions): Promise<LeaseLeasesResponse> {
    const response = LeaseLeasesResponse.create({ header, leases: [{ id: 5n }] })
    return this.#answer('leaseLeases', {}, options, response)
  }

  hashKv(request: object, options?: CallOptions): Promise<HashKVResponse> {
    const response = HashKVResponse.create({ header, hash: 1, compactRevision: 2, hashRevision: 9 })
    return this.#answer('hashKv', request, options, response)
  }

  prefixSizes(request: Partial<GetPrefixSizesRequest>, options?: CallOptions) {
    return this.#answer('prefixSizes', request, options, GetPrefixSizesResponse.create({ header }))
  }

  hash(options?: CallOptions): Promise<HashResponse> {
    return this.#answer('hash', {}, options, HashResponse.create({ header, hash: 3 }))
  }

  async untilElected(): Promise<void> {
    if (this.raft.leaderId === 0n) throw new MetastoreError('no-leader')
  }

  moveLeader(targetId: bigint, options?: CallOptions): Promise<void> {
    return this.#answer('moveLeader', { targetId }, options, undefined)
  }

  alarm(request: object, options?: CallOptions): Promise<AlarmResponse> {
    const response = AlarmResponse.create({ header, alarms: [{ memberId: 12n, alarm: 1 }] })
    return this.#answer('alarm', request, options, response)
  }

  downgrade(request: object, options?: CallOptions): Promise<DowngradeResponse> {
    const response = DowngradeResponse.create({ header, version: '3.7' })
    return this.#answer('downgrade', request, options, response)
  }

  members(options?: CallOptions): Promise<readonly MemberInfo[]> {
    const member = { id: 12n, name: 'one', peerUrls: ['http://a:2380'], clientUrls: [] }
    return this.#answer('members', options, options, [{ ...member, isLearner: false }])
  }

  watch(sink: WatchSink, options: Pick<CallOptions, 'caller'> = {}): WatchStream {
    if (this.failure !== undefined) throw this.failure
    const stream = new FakeWatchStream(sink, options.caller)
    this.watches.push(stream)
    return stream
  }

  watchStatus(): WatchStatus {
    return { streams: this.openWatches, watchers: 0, behind: 0 }
  }

  clusterVersion(): string {
    return '3.7.0'
  }

  header(): ResponseHeader {
    return header
  }

  getRaftStatus(): RaftStatus {
    return this.raft
  }

  storageStatus(): StorageStatus {
    return this.storage
  }

  async close(): Promise<void> {}

  #answer<T>(method: string, request: unknown, options: CallOptions = {}, answer: T): Promise<T> {
    const signal = options.signal
    this.calls.push({ method, request, signal, options })
    if (this.failure !== undefined) return Promise.reject(this.failure)
    if (!this.hangs) return Promise.resolve(answer)
    return new Promise((_resolve, reject) => {
      signal?.addEventListener('abort', () => reject(signal.reason))
    })
  }
}

/** Records requests and lets the test send responses. */
export class FakeWatchStream implements WatchStream {
  readonly told: unknown[] = []
  drainedCount = 0
  closed = false
  readonly caller: CallOptions['caller']
  readonly #sink: WatchSink

  constructor(sink: WatchSink, caller: CallOptions['caller']) {
    this.#sink = sink
    this.caller = caller
  }

  send(response: WatchResponse): boolean {
    return this.#sink.send(response)
  }

  create(request: object): void {
    this.told.push({ create: request })
  }

  cancel(watchId: bigint): void {
    this.told.push({ cancel: watchId })
  }

  requestProgress(): void {
    this.told.push('progress')
  }

  drained(): void {
    this.drainedCount++
  }

  close(): void {
    this.closed = true
  }
}

/** A clock that only advances manually. */
export class ManualClock implements Clock {
  readonly #timers = new Set<{ readonly atMs: number; readonly callback: () => void }>()
  #nowMs = 0

  get timerCount(): number {
    return this.#timers.size
  }

  nowMs(): number {
    return this.#nowMs
  }

  schedule(delayMs: number, callback: () => void): Timer {
    const timer = { atMs: this.#nowMs + delayMs, callback }
    this.#timers.add(timer)
    return { cancel: () => this.#timers.delete(timer) }
  }

  /** Fires each due timer once. Timers that they schedule wait for the next call. */
  advance(byMs: number): void {
    this.#nowMs += byMs
    for (const timer of [...this.#timers]) {
      if (timer.atMs > this.#nowMs) continue
      this.#timers.delete(timer)
      timer.callback()
    }
  }
}
