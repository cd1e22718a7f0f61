import { CancelSource } from '../../../base/async/cancel-signal.js'
import type { ClientId } from '../../../base/budgets/fair-queue.js'
import { TransferProgress } from '../../../base/budgets/progress.js'
import { hasCode } from '../../../base/errors/errors.js'
import { type CallStatus, type Peer, statusCodes } from '../call-context.js'
import {
  type BodyBudget,
  type BodyState,
  type BudgetedBody,
  type Connection,
  droppedStatus,
} from './body-budget.js'

const stoppedStatus: CallStatus = {
  code: statusCodes.unavailable,
  message: 'etcdserver: server stopped',
}

/**
 * Messages up to this size do not wait for their connection's larger ones, or at all if their
 * sender is not authenticated.
 */
const mediumBytes = 65 * 1024
/** A sender that delivers less per check passes its reservation on, if it can finish without one. */
const fastBytesPerCheck = 32 * 1024
/** How long a slow sender or a long request, such as a campaign, keeps memory that others wait for. */
const maxTurnMs = 10_000

/** The transport's side of a {@link RequestBody}. */
export interface BodyListener {
  /** The wait is over: call {@link RequestBody.admit} again. Must not throw. */
  onAdmitted(): void
  /** The owner must drop its bytes and fail its request. The body is already closed. */
  onDropped(status: CallStatus): void
}

export interface BodyOwner extends BodyListener {
  readonly peer: Peer
  /** Undefined if the sender is not authenticated. */
  readonly client: ClientId | undefined
}

/** A {@link RequestBody}, which may be on another thread. */
export type BodyAccount = Pick<RequestBody, 'setBuffered' | 'admit' | 'run' | 'finish' | 'close'>

/** One request's use of a {@link BodyBudget}, a message at a time. Must be closed. */
export class RequestBody implements BudgetedBody {
  readonly #budget: BodyBudget
  readonly #owner: BodyOwner
  readonly #connection: Connection
  readonly #closed = new CancelSource()
  #state: BodyState = 'idle'
  #bufferedBytes = 0
  #reservedBytes = 0
  #turnBytes = 0
  #unreservedBytes = 0
  /** The buffered bytes at the last check. */
  #checkedBytes: number | undefined
  readonly #progress: TransferProgress
  #messageBytes = 0
  #startedMs = 0

  constructor(budget: BodyBudget, owner: BodyOwner) {
    this.#budget = budget
    this.#owner = owner
    this.#progress = new TransferProgress(budget.options.clock)
    this.#connection = budget.join(this, owner.peer)
  }

  get isAnonymous(): boolean {
    return this.#owner.client === undefined
  }

  get isUploading(): boolean {
    return this.#state !== 'idle' && this.#state !== 'running'
  }

  get unreservedBytes(): number {
    return this.#unreservedBytes
  }

  get missingBytes(): number {
    return Math.max(0, this.#messageBytes - this.#bufferedBytes)
  }

  /** Records how many bytes the transport now holds. May drop any body, including this one. */
  setBuffered(bytes: number): void {
    if (this.#closed.aborted) return
    this.#progress.advance(Math.max(bytes - this.#bufferedBytes, 0))
    this.#bufferedBytes = bytes
    this.#account()
  }

  /**
   * Whether the next message, of at most `bytes`, may be received, or run if it is complete. If not,
   * {@link BodyOwner.onAdmitted} or {@link BodyOwner.onDropped} follows.
   */
  admit(bytes: number, isComplete: boolean): boolean {
    const state = this.#state
    if (this.#closed.aborted || state === 'waiting') return false
    if (state === 'receiving' || (state === 'stalled' && !isComplete)) return true
    if (this.isAnonymous && bytes <= mediumBytes) return true
    this.#release()
    this.#messageBytes = bytes
    void this.#reserve(bytes, isComplete || bytes <= mediumBytes ? 0 : bytes)
    return this.#state === 'receiving'
  }

  /** The admitted message has left the transport's buffer, and takes `bytes` until it is released. */
  run(bytes: number): void {
    if (this.#state !== 'receiving') return
    this.#enter('running')
    this.#endTurn()
    this.#shrinkTo(Math.min(bytes, this.#reservedBytes))
  }

  /** Frees the memory of a message that has been handled. */
  finish(): void {
    if (this.#state === 'running') this.#release()
  }

  /** Idempotent. */
  close(): void {
    if (this.#closed.aborted) return
    this.setBuffered(0)
    this.#closed.abort(undefined)
    this.#release()
    this.#budget.leave(this, this.#owner.peer)
  }

  drop(status: CallStatus): void {
    this.close()
    this.#owner.onDropped(status)
  }

  checkProgress(): void {
    const { clock, memory } = this.#budget.options
    const isTurnOver = clock.nowMs() - this.#startedMs > maxTurnMs
    if (this.#state === 'running' && isTurnOver) this.#release()
    if (this.#state !== 'receiving') return
    const progressBytes = this.#bufferedBytes - (this.#checkedBytes ?? Number.NEGATIVE_INFINITY)
    this.#checkedBytes = this.#bufferedBytes
    // On a slow link, admitting more of the same connection's messages would not help.
    const isSlow = progressBytes < (memory.waitingCount > 0 ? fastBytesPerCheck : 1)
    const isOverdue = isTurnOver || this.#progress.isStalled
    if (!isSlow || !(isOverdue || this.#budget.hasUnreservedRoom(this.#messageBytes))) return
    this.#release()
    this.#enter('stalled')
    this.#account()
  }

  #enter(state: BodyState): void {
    if (state === this.#state) return
    this.#state = state
    this.#startedMs = this.#budget.options.clock.nowMs()
    this.#progress.restart()
    this.#budget.track(this, state)
  }

  #release(): void {
    this.#enter('idle')
    this.#checkedBytes = undefined
    this.#endTurn()
    this.#shrinkTo(0)
  }

  /** Completes synchronously unless it has to wait. */
  async #reserve(bytes: number, turnBytes: number): Promise<void> {
    const budget = this.#budget
    const claimant = { client: this.#owner.client ?? 'anonymous', signal: this.#closed }
    try {
      const turn = turnBytes > 0 ? this.#connection.turns.acquire(turnBytes, claimant) : undefined
      if (turn !== undefined) await this.#wait(turn)
      this.#turnBytes = turnBytes
      const room = budget.options.memory.acquire(bytes, claimant)
      if (room !== undefined) await this.#wait(room)
      this.#reservedBytes = bytes
    } catch (error) {
      const status = hasCode(error, 'server-stopped') ? stoppedStatus : droppedStatus
      if (!this.#closed.aborted) this.drop(status)
    }
    if (this.#closed.aborted) {
      this.#release()
      return
    }
    const hasWaited = this.#state === 'waiting'
    this.#enter('receiving')
    this.#account()
    if (hasWaited && !this.#closed.aborted) this.#owner.onAdmitted()
  }

  #wait(turn: Promise<void>): Promise<void> {
    this.#enter('waiting')
    return turn
  }

  #account(): void {
    const coveredBytes = this.#state === 'receiving' ? this.#reservedBytes : 0
    const bytes = Math.max(0, this.#bufferedBytes - coveredBytes)
    const addedBytes = bytes - this.#unreservedBytes
    if (addedBytes === 0) return
    this.#unreservedBytes = bytes
    this.#budget.addUnreserved(this, this.#connection, addedBytes)
  }

  #endTurn(): void {
    const bytes = this.#turnBytes
    this.#turnBytes = 0
    if (bytes > 0) this.#connection.turns.release(bytes)
  }

  #shrinkTo(bytes: number): void {
    const freedBytes = this.#reservedBytes - bytes
    this.#reservedBytes = bytes
    if (freedBytes > 0) this.#budget.options.memory.release(freedBytes)
  }
}
