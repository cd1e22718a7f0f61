import { CancelSource } from '../../base/async/cancel-signal.js'
import type { MemoryBudget } from '../../base/budgets/memory-budget.js'
import { anonymous } from '../../base/caller.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { type Clock, pause, type Timer } from '../../base/time/clock.js'
import { type CallContext, failFastHeader } from '../../net/rpc/call-context.js'
import { inProcessPeer } from '../../net/rpc/in-process-peer.js'
import type { Interceptor } from '../../net/rpc/interceptor.js'
import type { Store } from '../../store/store.js'
import {
  AuthService,
  ElectionService,
  KvService,
  WatchService,
} from '../../wire/generated/services.js'
import type { RangeRequest } from '../../wire/index.js'
import { type MethodRow, methodRows } from '../../wire/methods.js'
import { certificateGate } from './certificate-gate.js'
import { openCallLimits } from './open-calls.js'
import { identity, methodPermissions } from './permissions.js'
import { sessionEnd } from './session-end.js'

export interface MemberInterceptorsOptions {
  readonly store: Store
  readonly clock: Clock
  /** Streams that require a leader are aborted after three election timeouts without one. */
  readonly electionTimeoutMs: number
}

/** Returns the interceptors for client requests, in execution order. */
export function memberInterceptors(
  options: MemberInterceptorsOptions,
  budget: MemoryBudget,
): Interceptor[] {
  const { store } = options
  return [
    // First, because callers cannot be identified without the data.
    dataRequirement(store),
    identity(store),
    certificateGate(store),
    openCallLimits(store.auth, budget),
    sessionEnd(store.auth, options.clock),
    learnerLimits(store),
    new LeaderRequirement(options).interceptor,
    methodPermissions(store),
  ]
}

/**
 * Holds back requests until the member has its data, for as long as they would wait for a leader.
 * A client that is better off at another endpoint is rejected at once.
 */
export function dataRequirement(store: Store): Interceptor {
  return ({ path }) => {
    if (methodRows.get(path)?.withoutData) return undefined
    return {
      onCall: (context) => (store.gate.isOpen ? undefined : awaitData(store, path, context)),
    }
  }
}

/** Applies {@link dataRequirement} to one request that has found the gate shut. */
export function awaitData(store: Store, path: string, context: CallContext): void | Promise<void> {
  // A rejection is counted and audited under this caller.
  context.caller = anonymous
  // Anyone can send these, and nobody can be identified yet, so they are not held.
  if (context.peer.lacksCertificate) throw new MetastoreError('no-leader')
  const mayRetry = isSentOn(methodRows.get(path), context, store.health.isJoining())
  // etcd's Go client resends even a write after a learner's rejection.
  if (!mayRetry && isEtcdMethod(path)) requireNonLearner(store)
  const canMove = mayRetry && context.peer !== inProcessPeer
  return canMove ? store.gate.requireOpen() : store.gate.untilOpen(context.signal)
}

/**
 * Whether a member without data rejects the request with `no leader`, so that the client tries
 * another. etcd's clients resend only reads, which helps only if another member has the data.
 */
export function isSentOn(
  row: MethodRow | undefined,
  context: CallContext,
  othersHaveData: boolean,
): boolean {
  const needsLeader = context.metadata('hasleader')
  if (needsLeader === 'true') return true
  // A client that says it needs no leader, as `metastore status` does, must not wait for one.
  return row?.effect === 'read' && (othersHaveData || needsLeader === 'false')
}

/**
 * Rejects most requests on a learner, as etcd does, because it may lag. Status, Snapshot,
 * serializable ranges and non-etcd services are allowed.
 */
function learnerLimits(store: Store): Interceptor {
  const rejectOnLearner = () => requireNonLearner(store)
  return ({ path }) => {
    if (methodRows.get(path)?.onLearner) return undefined
    if (path === KvService.range.path) {
      return {
        onRequest(request) {
          if (!(request as RangeRequest).serializable) rejectOnLearner()
        },
      }
    }
    return isEtcdMethod(path) ? { onCall: rejectOnLearner } : undefined
  }
}

function requireNonLearner(store: Store): void {
  if (store.getRaftStatus().state === 'learner') throw new MetastoreError('learner-refuses')
}

/** Whether the method belongs to an etcd service. Learner and leader checks apply only to those. */
function isEtcdMethod(path: string): boolean {
  return !/^\/(?:metastore\.v1|grpc\.reflection)\./.test(path)
}

/** Whether there is no leader, so that writes and linearizable reads fail. */
export function lacksLeader(raft: { readonly leaderId: bigint }): boolean {
  return raft.leaderId === 0n
}

/** Consecutive leaderless election timeouts before streams that require a leader are aborted. */
const maxElectionTimeouts = 3
const loginChecksPerElectionTimeout = 4
/** These streams go silent on a member that applies nothing. Renewals are forwarded, and continue. */
const eventStreams: ReadonlySet<string> = new Set([
  WatchService.watch.path,
  ElectionService.observe.path,
])

/**
 * Rejects requests with `hasleader: true` metadata while there is no leader, and aborts such
 * streams if that persists. A new watch or keep-alive stream, and the login before it, wait for an
 * election that has just begun: clients reopen their streams at the moment when the leader dies, and
 * etcd's Go client gives them up after `no leader`.
 *
 * A member that has fallen behind on a full disk aborts its event streams likewise.
 * A lock waiter there would otherwise keep its lease, miss its turn and block all others.
 */
class LeaderRequirement {
  readonly #options: MemberInterceptorsOptions
  /** Each stream, with its method's path. */
  readonly #streams = new Map<CallContext, string>()
  #timeoutsWithoutLeader = 0
  #isProbing = false
  #timer: Timer | undefined

  constructor(options: MemberInterceptorsOptions) {
    this.#options = options
  }

  readonly interceptor: Interceptor = ({ path, kind }) => {
    if (!isEtcdMethod(path)) return undefined
    const isLogin = path === AuthService.authenticate.path
    return {
      onCall: (context) => {
        if (context.metadata('hasleader') !== 'true') return undefined
        const hasLeader = !this.#lacksLeader()
        const waits = isLogin ? context.metadata(failFastHeader) !== 'true' : kind === 'bidi-stream'
        if (!hasLeader && !waits) throw new MetastoreError('no-leader')
        if (kind !== 'unary') this.#addStream(context, path)
        if (isLogin) this.#superviseLogin(context, waits).catch((error) => context.abort(error))
        if (hasLeader) return undefined
        return this.#options.store.untilElected({ signal: context.signal })
      },
    }
  }

  #lacksLeader(): boolean {
    return lacksLeader(this.#options.store.getRaftStatus())
  }

  /**
   * A client sends nothing else until it has logged in. If its login waited for a leader that was
   * lost meanwhile, it could not tell this member from one that is down.
   * @throws MetastoreError `no-leader` once the login should fail
   */
  async #superviseLogin(context: CallContext, waitsForElection: boolean): Promise<void> {
    const { store, clock, electionTimeoutMs } = this.#options
    const ended = new CancelSource()
    context.onEnd(() => ended.abort(undefined))
    for (;;) {
      await pause(clock, electionTimeoutMs / loginChecksPerElectionTimeout, ended)
      if (ended.aborted) return
      if (!this.#lacksLeader()) continue
      if (!waitsForElection) throw new MetastoreError('no-leader')
      await store.untilElected({ signal: context.signal })
    }
  }

  #addStream(context: CallContext, path: string): void {
    this.#streams.set(context, path)
    context.onEnd(() => this.#removeStream(context))
    if (this.#timer === undefined) this.#schedule()
  }

  #removeStream(context: CallContext): void {
    this.#streams.delete(context)
    if (this.#streams.size > 0) return
    this.#timer?.cancel()
    this.#timer = undefined
    this.#timeoutsWithoutLeader = 0
  }

  #schedule(): void {
    const { clock, electionTimeoutMs } = this.#options
    this.#timer = clock.schedule(electionTimeoutMs, () => this.#onElectionTimeout())
  }

  #onElectionTimeout(): void {
    this.#timeoutsWithoutLeader = this.#lacksLeader() ? this.#timeoutsWithoutLeader + 1 : 0
    if (this.#timeoutsWithoutLeader >= maxElectionTimeouts) {
      this.#abortStreams(() => true)
      this.#timeoutsWithoutLeader = 0
    }
    if (!this.#isProbing && this.#options.store.isDiskFull()) void this.#abortEventsIfBehind()
    this.#schedule()
  }

  /** If reads still work, the others commit nothing either, and a client could not log in there. */
  async #abortEventsIfBehind(): Promise<void> {
    this.#isProbing = true
    try {
      await this.#options.store.health.read()
    } catch {
      this.#abortStreams((path) => eventStreams.has(path))
    }
    this.#isProbing = false
  }

  #abortStreams(isAffected: (path: string) => boolean): void {
    for (const [context, path] of this.#streams) {
      if (isAffected(path)) context.abort(new MetastoreError('no-leader'))
    }
  }
}
