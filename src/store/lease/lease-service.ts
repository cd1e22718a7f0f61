import { abortable, type CancelSignal, CancelSource } from '../../base/async/cancel-signal.js'
import { FairBudget } from '../../base/budgets/fair-budget.js'
import { anonymous, type Caller, program } from '../../base/caller.js'
import { type Codec, toByteString } from '../../base/encoding/bytes.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import { logBackgroundError } from '../../base/logging/logger.js'
import { randomPositiveId } from '../../base/random.js'
import type { Clock } from '../../base/time/clock.js'
import type { RaftNode } from '../../consensus/driver/index.js'
import {
  ForwardedRequest,
  LeaseCheckpoint,
  LeaseCheckpointRequest,
  LeaseGrantRequest,
  type LeaseGrantResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseLeasesRequest,
  LeaseLeasesResponse,
  LeaseRevokeRequest,
  type LeaseRevokeResponse,
  LeaseStatus,
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
  type ResponseHeader,
} from '../../wire/index.js'
import { authorize } from '../auth/catch-up.js'
import type { StoreContext } from '../context.js'
import { followLeadership } from '../membership/leadership.js'
import { rejectionOfLease, singleKey } from '../mvcc/index.js'
import { type Proposer, refreshed } from '../proposer.js'
import type { ReplicatedState } from '../replicated-state.js'
import type { CallerOptions, CallOptions } from '../store.js'
import { Confirmations, type ConfirmingNode } from './confirmations.js'
import type { Pace } from './due-batches.js'
import { expireLeases } from './expire-leases.js'
import type { LeaseRemainder } from './lease-checkpoints.js'
import { Lessor } from './lessor.js'
import { UnappliedLeases } from './unapplied-leases.js'

/** Maximum lease TTL, as in etcd. */
const maxTtlSeconds = 9_000_000_000

/**
 * Small batches, so that a put waits a few milliseconds at most. 100,000 leases that expire
 * together are revoked within tens of seconds.
 */
const expiryPace: Pace = { maxBatch: 25, pauseMs: 4, retryDelayMs: 500 }

/** Forwarded reads in flight. They leave most of the requests to the leader for renewals. */
const maxForwardedReads = 256
/** The keys and leases in unfinished lists. A longer list runs alone. */
const maxListedItems = 65_536
/** Their keys may be long, so at most 8 lists run at a time. */
const minListItems = maxListedItems / 8
/** The memory of a listed key or lease, besides the key's bytes. */
const listItemBytes = 128

export interface LeasesOptions
  extends Pick<
    StoreContext,
    | 'state'
    | 'node'
    | 'headers'
    | 'proposer'
    | 'leaseShare'
    | 'clock'
    | 'random'
    | 'reads'
    | 'onOwnWrite'
    | 'logger'
  > {
  readonly leaseClock?: Clock | undefined
  readonly electionTimeoutMs: number
  /** Whether remaining lease TTLs are preserved across leader changes. */
  readonly leaseCheckpoints?: boolean | undefined
  /** Timeout for a request to the leader, including any elections. */
  readonly requestTimeoutMs: number
}

interface LeaderCall<Response> {
  readonly request: Partial<ForwardedRequest>
  readonly codec: Codec<Response>
  /** Handles the request locally when this member is the leader. */
  readonly own: () => Promise<Response>
  /** Whether it counts towards {@link maxForwardedReads}, unlike a renewal. */
  readonly isRead?: boolean
}

/**
 * Implements the five lease RPCs. Grants and revocations go through the Raft log. The others need
 * lease deadlines, so they are forwarded to the leader.
 */
export class LeaseService {
  readonly #parts: LeasesOptions
  readonly #lessor: Lessor
  readonly #leaderLeases: LeaderLeases
  /** Unsubscribes from leadership changes. */
  readonly #release: () => void
  /** Shorter TTLs are rounded up to this value. */
  readonly #minTtlSeconds: number
  readonly #forwardedReads = new FairBudget(maxForwardedReads)
  readonly #lists = new FairBudget(maxListedItems)
  #isLeader = false
  #isPaused = false

  /** Revokes expired leases whenever `node` is the leader, until closed. */
  constructor(options: LeasesOptions) {
    const { clock, state, node, proposer, electionTimeoutMs, logger } = options
    this.#parts = options
    this.#minTtlSeconds = Math.ceil((1.5 * electionTimeoutMs) / 1000)
    let term = 0
    this.#lessor = new Lessor({
      clock,
      // The lease clock pauses while this leader cannot serve renewals.
      leaseClock: options.leaseClock ?? node.servingClock,
      expire: (ids) => expireLeases(options, ids, term),
      pace: expiryPace,
      checkpoint: (remainders) => proposeCheckpoints(proposer, remainders, term),
      checkpoints: options.leaseCheckpoints === true,
      lateRenewalTimeoutMs: options.requestTimeoutMs,
      onError: (what, error) => {
        if (!isExpected(error)) logBackgroundError(logger, what, error)
      },
    })
    state.keyValues.leases.listen(this.#lessor)
    this.#release = followLeadership(node, clock, {
      promote: (ledTerm) => {
        term = ledTerm
        this.#isLeader = true
        this.#updateLessor()
      },
      demote: () => {
        this.#isLeader = false
        this.#updateLessor()
      },
    })
    this.#leaderLeases = new LeaderLeases({ ...options, lessor: this.#lessor })
  }

  /**
   * Keeps leases from running down while no client can renew them. Lasts until {@link resumeExpiry},
   * or until a request for the leader shows that clients are being served.
   */
  pauseExpiry(): void {
    this.#isPaused = true
    this.#updateLessor()
  }

  /** Restarts all TTLs, as a leader election does. Does nothing unless expiry is paused. */
  resumeExpiry(): void {
    this.#isPaused = false
    this.#updateLessor()
  }

  /** Handles a request forwarded to the leader by another member. */
  handleForwarded(request: ForwardedRequest, signal: CancelSignal): Promise<Buffer> {
    this.resumeExpiry()
    return this.#leaderLeases.handleForwarded(request, signal)
  }

  /** Picks a random ID if the request has none. As in etcd, fails if the lease already exists. */
  grant(init: Partial<LeaseGrantRequest>, options: CallerOptions): Promise<LeaseGrantResponse> {
    const { random, proposer } = this.#parts
    try {
      const { id, ttl } = LeaseGrantRequest.create(init)
      if (ttl > maxTtlSeconds) throw new MetastoreError('lease-ttl-too-large')
      const leaseGrant = LeaseGrantRequest.create({
        id: id === 0n ? randomPositiveId(random) : id,
        ttl: Math.max(ttl, this.#minTtlSeconds),
      })
      if (this.#rejectionOfGrant(options.caller) === undefined) {
        return proposer.propose({ leaseGrant }, options)
      }
      return this.#grantIfStale(leaseGrant, options)
    } catch (error) {
      return Promise.reject(error)
    }
  }

  /** Keeps a leaking client's grants out of the log. Apply checks again, for those in flight. */
  #rejectionOfGrant({ user, bypassesAuth }: Caller): MetastoreError | undefined {
    const { state, leaseShare } = this.#parts
    if (!user || bypassesAuth === true) return undefined
    return rejectionOfLease(state.keyValues, user, leaseShare.limit)
  }

  /** This member may be lagging, so it rejects a grant only after catching up. */
  async #grantIfStale(
    leaseGrant: LeaseGrantRequest,
    options: CallerOptions,
  ): Promise<LeaseGrantResponse> {
    const { node, state, proposer } = this.#parts
    await node.readIndex(options)
    const caller = refreshed(options.caller)
    state.keyValues.auth.requireToken(caller)
    // Clients take `lease-exists` to mean that an earlier attempt has succeeded.
    const exists = state.keyValues.leases.get(leaseGrant.id) !== undefined
    const rejection = exists ? undefined : this.#rejectionOfGrant(caller)
    if (rejection !== undefined) throw rejection
    return proposer.propose({ leaseGrant }, { ...options, caller })
  }

  async revoke(
    init: Partial<LeaseRevokeRequest>,
    options: CallerOptions,
  ): Promise<LeaseRevokeResponse> {
    return this.#parts.proposer.propose({ leaseRevoke: LeaseRevokeRequest.create(init) }, options)
  }

  keepAlive(
    init: Partial<LeaseKeepAliveRequest>,
    options: CallerOptions,
  ): Promise<LeaseKeepAliveResponse> {
    try {
      const leaseKeepAlive = LeaseKeepAliveRequest.create(init)
      const renew = (current: CallerOptions) => this.#renew(leaseKeepAlive, current)
      return Promise.resolve(authorize(this.#parts.node, options, renew))
    } catch (error) {
      return Promise.reject(error)
    }
  }

  /** Throws a denial synchronously, for {@link authorize}. */
  #renew(
    leaseKeepAlive: LeaseKeepAliveRequest,
    options: CallerOptions,
  ): Promise<LeaseKeepAliveResponse> {
    this.#requireKeysOf([leaseKeepAlive.id], 'write', options)
    // The leader checks again, because this member may be behind.
    const user = options.caller.bypassesAuth === true ? undefined : (options.caller.user ?? '')
    return this.#fromLeader(options, {
      request: { leaseKeepAlive, user },
      codec: LeaseKeepAliveResponse,
      own: () => this.#leaderLeases.keepAlive(leaseKeepAlive, user, options),
    })
  }

  async timeToLive(
    init: Partial<LeaseTimeToLiveRequest>,
    options: CallerOptions,
  ): Promise<LeaseTimeToLiveResponse> {
    const leaseTimeToLive = LeaseTimeToLiveRequest.create(init)
    const call = {
      request: { leaseTimeToLive },
      codec: LeaseTimeToLiveResponse,
      own: () => this.#leaderLeases.timeToLive(leaseTimeToLive, options),
      isRead: true,
    }
    const read = async (deadlineMs?: number) => {
      const response = await this.#fromLeader(options, call, deadlineMs)
      if (response.keys.length > 0) await this.#catchUp(options)
      this.#requireKeys(response.keys, 'read', options)
      return response
    }
    if (!leaseTimeToLive.keys) return read()
    const count = this.#parts.state.keyValues.attachedKeyCount(leaseTimeToLive.id)
    return this.#listInTurn(count, options, read)
  }

  list(options: CallerOptions): Promise<LeaseLeasesResponse> {
    const call = {
      request: { leaseLeases: LeaseLeasesRequest.create() },
      codec: LeaseLeasesResponse,
      own: () => this.#leaderLeases.list(options),
      isRead: true,
    }
    return this.#listInTurn(
      this.#parts.state.keyValues.leases.size,
      options,
      async (deadlineMs) => {
        const response = await this.#fromLeader(options, call, deadlineMs)
        const leases = response.leases.map(({ id }) => id)
        await this.#catchUp(options)
        this.#requireKeysOf(leases, 'read', options)
        return response
      },
    )
  }

  /** A list stays in memory until its permissions are checked. `count` is this member's estimate. */
  #listInTurn<Response>(
    count: number,
    options: CallOptions,
    list: (deadlineMs: number) => Promise<Response>,
  ): Promise<Response> {
    const deadlineMs = this.#parts.clock.nowMs() + this.#parts.requestTimeoutMs
    const items = Math.min(maxListedItems, Math.max(minListItems, count))
    return this.#lists.run(items, options, () => list(deadlineMs))
  }

  /**
   * On the leader, resolves when all currently expired leases have been revoked. On other members,
   * resolves immediately.
   * @throws MetastoreError `request-timed-out`
   */
  async untilExpired(): Promise<void> {
    await this.#ifLeading(() => this.#lessor.untilExpired())
  }

  /** Stops expiring leases. Idempotent. */
  close(): void {
    this.#release()
    this.#leaderLeases.close()
    this.#lessor.close()
  }

  #updateLessor(): void {
    const { leaseClock, electionTimeoutMs } = this.#parts
    // An injected lease clock does not advance during elections, so no extra time is needed.
    const extraMs = leaseClock === undefined ? electionTimeoutMs : 0
    if (!this.#isLeader || this.#isPaused) this.#lessor.demote()
    else if (!this.#lessor.leads) this.#lessor.promote(extraMs)
  }

  /** The leader's response is current, so the permissions that guard it must be too. */
  async #catchUp(options: CallerOptions): Promise<void> {
    if (options.caller.bypassesAuth !== true) await this.#parts.node.readIndex(options)
  }

  /** As in etcd, whoever has permission for every attached key may use a lease. */
  #requireKeysOf(
    leases: readonly bigint[],
    access: 'read' | 'write',
    options: CallerOptions,
  ): void {
    const { state } = this.#parts
    if (!state.keyValues.auth.isEnabled || options.caller.bypassesAuth === true) return
    const { auth } = state.keyValues
    auth.require(options.caller, 'user')
    for (const lease of leases) auth.require(options.caller, { lease, leaseAccess: access })
  }

  #requireKeys(keys: readonly Buffer[], access: 'read' | 'write', options: CallerOptions): void {
    const { caller } = options
    const { auth } = this.#parts.state.keyValues
    auth.require(caller, 'user')
    for (const key of keys) auth.require(caller, { access, keys: singleKey(toByteString(key)) })
  }

  /**
   * Handles the request locally on the leader, or forwards it. As in etcd, the response carries
   * this member's header.
   */
  async #fromLeader<Response extends { header: ResponseHeader | undefined }>(
    options: CallOptions,
    call: LeaderCall<Response>,
    deadlineMs = this.#parts.clock.nowMs() + this.#parts.requestTimeoutMs,
  ): Promise<Response> {
    const { headers } = this.#parts
    const own = await this.#ifLeading(call.own)
    const response = own ?? (await this.#ask(options, call, deadlineMs))
    response.header = headers.now()
    return response
  }

  /** Returns undefined, or resolves with it, if this member is not the leader. */
  #ifLeading<Response>(own: () => Promise<Response>): Promise<Response | undefined> | undefined {
    if (this.#parts.node.status().state !== 'leader') return undefined
    this.resumeExpiry()
    return own().catch(ignoreNotLeader)
  }

  async #ask<Response>(
    options: CallOptions,
    { request, codec, isRead }: LeaderCall<Response>,
    deadlineMs: number,
  ): Promise<Response> {
    const encoded = ForwardedRequest.encode(ForwardedRequest.create(request))
    const { node, clock } = this.#parts
    const forward = () =>
      node.forwardToLeader(encoded, {
        signal: options.signal,
        timeoutMs: deadlineMs - clock.nowMs(),
      })
    return codec.decode(await (isRead ? this.#forwardedReads.run(1, options, forward) : forward()))
  }
}

function ignoreNotLeader(error: unknown): undefined {
  if (hasCode(error, 'not-leader')) return undefined
  throw error
}

/**
 * These errors are not reported: the next leader revokes the leases, and a CORRUPT alarm blocks all
 * revocations.
 */
function isExpected(error: unknown): boolean {
  return hasCode(error, 'not-leader', 'leader-changed', 'leader-failed', 'cluster-corrupt')
}

async function proposeCheckpoints(
  proposer: Proposer,
  remainders: readonly LeaseRemainder[],
  term: number,
): Promise<void> {
  const checkpoints = remainders.map(({ id, remainingSeconds }) =>
    LeaseCheckpoint.create({ id, remainingTtl: remainingSeconds }),
  )
  const leaseCheckpoint = LeaseCheckpointRequest.create({ checkpoints })
  await proposer.propose({ leaseCheckpoint }, { onlyInTerm: term, caller: program })
}

export interface LeaderLeasesParts extends Pick<StoreContext, 'reads'> {
  readonly node: ConfirmingNode & Pick<RaftNode, 'committedAfter' | 'onRoleChange'>
  readonly state: ReplicatedState
  readonly lessor: Lessor
}

/**
 * Handles local and forwarded lease requests that need deadlines, which only the leader tracks.
 * Each request confirms leadership with a ReadIndex, and otherwise fails with `not-leader`. The
 * member that the client is connected to adds the header.
 */
class LeaderLeases {
  readonly #parts: LeaderLeasesParts
  readonly #release: () => void
  /** Aborted when this member's role changes. */
  #leadership = new CancelSource()
  readonly #committed: Confirmations
  readonly #applied: Confirmations
  readonly #unapplied: UnappliedLeases

  constructor(parts: LeaderLeasesParts) {
    this.#parts = parts
    this.#committed = new Confirmations(parts.node, 'confirmCommit')
    this.#applied = new Confirmations(parts.node, 'readIndex')
    this.#unapplied = new UnappliedLeases(parts.node)
    this.#release = parts.node.onRoleChange(() => {
      this.#endLeadership()
      this.#leadership = new CancelSource()
    })
  }

  /** Idempotent. */
  close(): void {
    this.#release()
    this.#endLeadership()
  }

  /**
   * Handles a request forwarded by another member.
   * @throws MetastoreError `unimplemented`
   */
  async handleForwarded(request: ForwardedRequest, signal: CancelSignal): Promise<Buffer> {
    const { leaseKeepAlive, leaseTimeToLive, leaseLeases, user } = request
    const options = { signal }
    if (leaseKeepAlive !== undefined) {
      return LeaseKeepAliveResponse.encode(await this.keepAlive(leaseKeepAlive, user, options))
    }
    if (leaseTimeToLive !== undefined) {
      return LeaseTimeToLiveResponse.encode(await this.timeToLive(leaseTimeToLive, options))
    }
    if (leaseLeases !== undefined) return LeaseLeasesResponse.encode(await this.list(options))
    throw new MetastoreError('unimplemented', 'unsupported forwarded request')
  }

  /** Returns TTL 0 for an unknown lease. */
  async keepAlive(
    { id }: LeaseKeepAliveRequest,
    user: string | undefined,
    options: CallOptions,
  ): Promise<LeaseKeepAliveResponse> {
    const { lessor, state } = this.#parts
    const settled = lessor.renewalArrived(id)
    try {
      await this.#confirmLeadership(options)
      if (!this.#isCurrent(id)) await this.#confirm(options)
      if (user !== undefined && state.keyValues.auth.isEnabled)
        await this.#authorizeRenewal(id, user, options)
      const ttl = (await lessor.renew(id, options)) ?? 0
      return LeaseKeepAliveResponse.create({ id, ttl })
    } finally {
      settled()
    }
  }

  /** Renewals do not wait for entries to be applied, except before a denial. */
  async #authorizeRenewal(lease: bigint, user: string, options: CallOptions): Promise<void> {
    const check = () => {
      const { auth } = this.#parts.state.keyValues
      auth.require({ ...anonymous, user }, 'user', { lease, leaseAccess: 'write' })
      if (auth.lacksUser(user)) throw new MetastoreError('permission-denied')
    }
    try {
      check()
    } catch {
      await this.#confirm(options)
      check()
    }
  }

  /** Returns TTL -1 for an unknown lease. */
  async timeToLive(
    request: LeaseTimeToLiveRequest,
    options: CallOptions,
  ): Promise<LeaseTimeToLiveResponse> {
    if (!request.keys) {
      await this.#confirmLeadership(options)
      if (!this.#isCurrent(request.id)) await this.#confirm(options)
      return this.#timeToLive(request)
    }
    await this.#confirm(options)
    const { state, reads } = this.#parts
    const leadership = this.#leadership
    return reads.scan(async (share) => {
      const reading = state.betweenEntries(() => this.#timeToLive(request))
      const response = await abortable(reading, leadership)
      share.take(response.keys.reduce((sum, key) => sum + key.length + listItemBytes, 0))
      return response
    }, options)
  }

  #timeToLive({ id, keys }: LeaseTimeToLiveRequest): LeaseTimeToLiveResponse {
    const { keyValues } = this.#parts.state
    const lease = keyValues.leases.get(id)
    const ttl = this.#parts.lessor.remainingSeconds(id)
    if (lease === undefined || ttl === undefined) {
      return LeaseTimeToLiveResponse.create({ id, ttl: -1 })
    }
    return LeaseTimeToLiveResponse.create({
      id,
      ttl,
      grantedTtl: lease.ttlSeconds,
      // The member that the client is connected to checks permissions.
      keys: keys ? this.#parts.state.readsOf(program).attachedKeys(id) : [],
    })
  }

  /** Lists all leases in order of expiry. */
  async list(options: CallOptions): Promise<LeaseLeasesResponse> {
    await this.#confirm(options)
    const { lessor, reads, state } = this.#parts
    const leadership = this.#leadership
    return reads.scan((share) => {
      if (leadership.aborted) throw leadership.reason
      share.take(state.keyValues.leases.size * listItemBytes)
      const leases = lessor.idsByExpiry().map((id) => LeaseStatus.create({ id }))
      return LeaseLeasesResponse.create({ leases })
    }, options)
  }

  #endLeadership(): void {
    this.#leadership.abort(new MetastoreError('not-leader'))
  }

  /** Does not wait for entries to be applied, except right after an election. */
  #confirmLeadership(options: CallOptions): Promise<void> {
    if (!this.#parts.lessor.leads) return this.#confirm(options)
    return this.#committed.join(this.#leadership, options.signal)
  }

  /** Whether the lessor has applied every committed change of this lease. */
  #isCurrent(id: bigint): boolean {
    return this.#parts.lessor.leads && !this.#unapplied.has(id)
  }

  /**
   * Confirms leadership. Right after an election, the first ReadIndex may complete before the
   * lessor is promoted; the second cannot.
   */
  async #confirm(options: CallOptions): Promise<void> {
    const { lessor } = this.#parts
    for (let round = 1; round <= 2; round++) {
      await this.#applied.join(this.#leadership, options.signal)
      if (lessor.leads) return
    }
    throw new MetastoreError('not-leader')
  }
}
