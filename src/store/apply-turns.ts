import { abortable, writeCanceledError } from '../base/async/cancel-signal.js'
import { type Claimant, FairBudget } from '../base/budgets/fair-budget.js'
import { identityOf, programClient } from '../base/budgets/fair-queue.js'
import { hasCode, MetastoreError } from '../base/errors/errors.js'
import type { Clock, Timer } from '../base/time/clock.js'
import type { RaftNode } from '../consensus/driver/index.js'
import { type QueueLoad, WaitingRoom } from './rules/waiting-room.js'

/** A write that takes less than this costs about as much as its request, and needs no turn. */
const freeMs = 0.1
/** The apply time of the writes that one member has in the log together. A longer write goes alone. */
const sharedMs = 100
const maxRestMs = 2000

export interface ApplyTurnsParts {
  readonly clock: Clock
  readonly node: Pick<RaftNode, 'lastIndex'>
  /** The member's budget for request bodies. */
  readonly requestBytes: number
}

export interface CostlyWrite<Response> {
  /** Its estimated apply time. */
  readonly durationMs: number
  readonly options: Claimant
  readonly sizeBytes: () => number
  /** Must not settle while its entry waits in the log, even if the caller has gone. */
  readonly propose: (hasWaited: boolean) => Promise<Response>
}

export function needsTurn(durationMs: number): boolean {
  return durationMs >= freeMs
}

/**
 * Shares apply time among clients. Nothing overtakes an entry in the log, so writes that take long
 * to apply wait here instead, where cheaper writes and linearizable reads pass them. The bounds hold
 * for the member as a whole, so more connections or users do not lengthen the log.
 */
export class ApplyTurns {
  readonly #parts: ApplyTurnsParts
  /** Amounts are whole microseconds, so that they add up exactly. */
  readonly #shared = new FairBudget(sharedMs * 1000)
  /** Admits one write at a time. */
  readonly #alone = new FairBudget(0)
  readonly #room: WaitingRoom
  /** The long writes that wait, by identity. */
  readonly #loads = new Map<string, QueueLoad>()
  #rest: Timer | undefined
  #isClosed = false

  constructor(parts: ApplyTurnsParts) {
    this.#parts = parts
    this.#room = new WaitingRoom(parts.requestBytes)
  }

  /**
   * Proposes the write in its client's turn, synchronously if there is room.
   * @throws MetastoreError `too-many-requests`, `request-canceled`, and the errors of `propose`
   */
  run<Response>(write: CostlyWrite<Response>): Promise<Response> {
    const running = write.durationMs > sharedMs ? this.#runAlone(write) : this.#runShared(write)
    return abortable(running, write.options.signal, writeCanceledError)
  }

  /** Rejects the waiting writes. Idempotent. */
  close(): void {
    this.#isClosed = true
    this.#rest?.cancel()
    this.#rejectWaiting(new MetastoreError('server-stopped'))
  }

  async #runShared<Response>(write: CostlyWrite<Response>): Promise<Response> {
    const amount = amountOf(write)
    const turn = this.#shared.acquire(amount, write.options)
    if (turn !== undefined) await turn
    try {
      return await this.#propose(write, turn !== undefined)
    } finally {
      this.#shared.release(amount)
    }
  }

  async #runAlone<Response>(write: CostlyWrite<Response>): Promise<Response> {
    if (this.#isClosed) throw new MetastoreError('server-stopped')
    const { clock, node } = this.#parts
    const amount = amountOf(write)
    const hasToWait = this.#alone.used > 0
    const turn = hasToWait ? this.#wait(write) : this.#alone.acquire(amount, write.options)
    if (turn !== undefined) await turn
    const startMs = clock.nowMs()
    const { lastIndex } = node
    try {
      return await this.#propose(write, turn !== undefined)
    } finally {
      const release = (): void => this.#alone.release(amount)
      // Writes that it has held up get as much time before the next long one.
      const restMs = Math.min(clock.nowMs() - startMs, maxRestMs)
      if (node.lastIndex <= lastIndex + 1 || this.#isClosed) release()
      else this.#rest = clock.schedule(restMs, release)
    }
  }

  /** A waiting write keeps its request memory, which other clients need. */
  async #wait(write: CostlyWrite<unknown>): Promise<void> {
    const { options } = write
    const identity = identityOf(options.client ?? programClient)
    const load = this.#loads.get(identity) ?? { writes: 0, bytes: 0 }
    const queued = { sizeBytes: write.sizeBytes() }
    if (!this.#room.hasRoom(load, queued)) throw new MetastoreError('too-many-requests')
    this.#loads.set(identity, load)
    try {
      const turn = this.#alone.acquire(amountOf(write), options)
      await this.#room.wait(load, queued, Promise.resolve(turn))
    } finally {
      if (load.writes === 0) this.#loads.delete(identity)
    }
  }

  async #propose<Response>(write: CostlyWrite<Response>, hasWaited: boolean): Promise<Response> {
    try {
      return await write.propose(hasWaited)
    } catch (error) {
      // Without a leader, the waiting writes would time out one after another.
      if (hasCode(error, 'no-leader')) this.#rejectWaiting(error)
      throw error
    }
  }

  #rejectWaiting(error: unknown): void {
    this.#shared.rejectWaiting(error)
    this.#alone.rejectWaiting(error)
  }
}

function amountOf({ durationMs }: CostlyWrite<unknown>): number {
  return Math.ceil(durationMs * 1000)
}
