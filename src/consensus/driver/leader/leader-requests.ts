import {
  abortable,
  type CancelSignal,
  type CancelSource,
  readCanceledError,
  withLinkedSource,
} from '../../../base/async/cancel-signal.js'
import { FairBudget } from '../../../base/budgets/fair-budget.js'
import { hasCode, MetastoreError } from '../../../base/errors/errors.js'
import { withDeadline } from '../../../base/time/clock.js'
import { type MemberId, noMember } from '../../raft/index.js'
import type { NodeContext } from '../context.js'
import type { WaitOptions } from '../options.js'
import type { LeaderConditions } from './leadership.js'

/** Maximum number of concurrent requests. Further ones wait. */
const maxHandledRequests = 4096

export type RequestHandler = (request: Buffer, signal: CancelSignal) => Promise<Buffer>

interface LeaderRequestsOptions
  extends Pick<NodeContext, 'memberId' | 'raft' | 'clock' | 'timeoutMs' | 'transport' | 'tickMs'> {
  readonly conditions: LeaderConditions
}

/** An outstanding request from this member. */
interface ForwardedRequest {
  readonly payload: Buffer
  /** Aborts when the caller cancels, at the deadline, and when the node stops. */
  readonly source: CancelSource
  readonly deadlineMs: number
  /** The current recipient, or `noMember` while no leader is known. */
  leaderId: MemberId
  /** Whether any leader may have received it. */
  wasSent: boolean
}

/** Forwards requests to the leader, and handles them when this member is the leader. */
export class LeaderRequests {
  readonly #options: LeaderRequestsOptions
  #handler: RequestHandler | undefined
  readonly #forwarded = new Set<CancelSource>()
  readonly #slots = new FairBudget(maxHandledRequests)
  #closed = false

  constructor(options: LeaderRequestsOptions) {
    this.#options = options
  }

  setHandler(handler: RequestHandler): void {
    this.#handler = handler
  }

  /** See {@link RaftNode.forwardToLeader}. */
  async forward(payload: Buffer, options: WaitOptions): Promise<Buffer> {
    const { clock } = this.#options
    const { signal, timeoutMs = this.#options.timeoutMs } = options
    if (this.#closed) throw new MetastoreError('server-stopped')
    if (signal?.aborted) throw readCanceledError(signal.reason)
    const deadlineMs = clock.nowMs() + timeoutMs
    let request: ForwardedRequest | undefined
    const timeoutError = () =>
      new MetastoreError(request?.leaderId === noMember ? 'no-leader' : 'request-timed-out')
    const deadline = { clock, timeoutMs, signal, timeoutError, cancelError: readCanceledError }
    return withDeadline(deadline, async (source) => {
      request = { payload, source, leaderId: noMember, deadlineMs, wasSent: false }
      this.#forwarded.add(source)
      try {
        return await this.#sendToLeaders(request)
      } catch (error) {
        const mayBeApplied = options.isWrite === true && request.wasSent
        throw mayBeApplied && hasCode(error, 'no-leader')
          ? new MetastoreError('leader-failed')
          : error
      } finally {
        this.#forwarded.delete(source)
      }
    })
  }

  /** Handles a local or forwarded request. When all slots are taken, the members take turns. */
  handle(from: MemberId, request: Buffer, signal: CancelSignal): Promise<Buffer> {
    return this.#slots.run(1, { client: `member ${from}`, signal }, () => {
      const handler = this.#handler
      if (handler === undefined || this.#closed || this.#options.raft.status().role !== 'leader') {
        throw new MetastoreError('not-leader')
      }
      return handler(request, signal)
    })
  }

  /** Cancels all forwarded requests. Idempotent. */
  close(): void {
    this.#closed = true
    for (const source of this.#forwarded) source.abort(new MetastoreError('server-stopped'))
    this.#slots.rejectWaiting(new MetastoreError('not-leader'))
  }

  /** Retries the request across leader changes until it is handled. */
  async #sendToLeaders(request: ForwardedRequest): Promise<Buffer> {
    const { clock, tickMs } = this.#options
    let rejectedBy = noMember
    let retryAtMs = 0
    while (true) {
      const maySend = (leaderId: MemberId) => leaderId !== rejectedBy || clock.nowMs() >= retryAtMs
      request.leaderId = await this.#waitForLeader(maySend, request)
      request.wasSent = true
      try {
        const { source } = request
        return await withLinkedSource(source, (attempt) => this.#sendOnce(request, attempt))
      } catch (error) {
        // `server-stopped` is about the leader. This member's own stop aborts the source.
        const isLeaderGone = hasCode(error, 'not-leader', 'no-leader', 'server-stopped')
        if (request.source.aborted || !isLeaderGone) throw error
      }
      rejectedBy = request.leaderId
      request.leaderId = noMember
      retryAtMs = clock.nowMs() + tickMs
    }
  }

  async #waitForLeader(
    maySend: (leaderId: MemberId) => boolean,
    { source: signal, deadlineMs }: ForwardedRequest,
  ): Promise<MemberId> {
    const { raft, conditions } = this.#options
    await conditions.waitFor(({ leaderId }) => leaderId !== noMember && maySend(leaderId), {
      signal,
      deadlineMs,
      timeoutCode: 'no-leader',
    })
    return raft.status().leaderId
  }

  /**
   * Sends the request to the current leader. Aborts as soon as the leader changes, since a crashed
   * leader would never respond.
   */
  async #sendOnce(
    { payload, leaderId, deadlineMs }: ForwardedRequest,
    attempt: CancelSource,
  ): Promise<Buffer> {
    const { memberId, transport, conditions } = this.#options
    conditions
      .waitFor((status) => status.leaderId !== noMember && status.leaderId !== leaderId, {
        signal: attempt,
        deadlineMs,
        timeoutCode: 'no-leader',
      })
      .then(() => attempt.abort(new MetastoreError('not-leader')))
      .catch(() => {})
    try {
      const isLocal = leaderId === memberId || transport === undefined
      const response = isLocal
        ? this.handle(memberId, payload, attempt)
        : transport.sendRequest(leaderId, payload, attempt)
      return await abortable(response, attempt)
    } finally {
      attempt.abort(undefined)
    }
  }
}
