import type { Clock } from '../time/clock.js'
import { FairBudget, maxWaitingRequests } from './fair-budget.js'
import { ResponseMemory, type ResponseMemoryLimits } from './response-memory.js'
import { SharedLimit } from './shared-limit.js'

const mebibyte = 1024 * 1024
/** Leaves the rest to the runtime, the key index, the row cache and uncollected garbage. */
const budgetFraction = 1 / 4
/** More would only lengthen queues in the disk and the network. */
const maxBudgetBytes = 1024 * mebibyte
/** One response may exceed the budget, up to this part of the available memory. */
const responseFraction = 2 / 5
/** gRPC clients accept no larger message. */
const maxResponseBytes = 2048 * mebibyte - 1
const assumedAvailableBytes = 2048 * mebibyte
/** The part of the available memory for open calls, and again for streams and watches. */
const openFraction = 1 / 8
const minOpenBytes = 16 * mebibyte

/** The memory of an open call, besides its request and response. */
export const callBytes = 2048
/** Enough for one call or stream of any kind. */
const guaranteedBytes = 8 * 1024

/**
 * A member's memory for requests in flight. Its two parts rule out deadlock: a request may wait for
 * response memory while it holds request memory, but never the other way around.
 */
export class MemoryBudget {
  readonly capacity: number
  /** For request bodies. */
  readonly requests: FairBudget
  /** For reads, and for responses until the socket has taken them. */
  readonly responses: ResponseMemory
  /** For calls that end without their client's help. Nothing waits for this or the next two. */
  readonly calls: SharedLimit
  /** For the calls and streams of clients without a user, while authentication is enabled. */
  readonly anonymousCalls: SharedLimit
  /** For watches, open-ended streams and lock waiters. */
  readonly streams: SharedLimit

  /** `availableBytes` is the memory of the whole process, or Infinity if it is unknown. */
  constructor(
    clock: Clock,
    availableBytes = Number.POSITIVE_INFINITY,
    onReset?: ResponseMemoryLimits['onReset'],
  ) {
    const knownBytes = Number.isFinite(availableBytes) ? availableBytes : assumedAvailableBytes
    this.capacity = Math.floor(Math.min(knownBytes * budgetFraction, maxBudgetBytes))
    this.requests = new FairBudget(Math.floor(this.capacity / 4))
    this.responses = new ResponseMemory(clock, {
      onReset,
      capacity: this.capacity - this.requests.capacity,
      maxResponseBytes: Math.floor(Math.min(knownBytes * responseFraction, maxResponseBytes)),
    })
    const openBytes = Math.max(minOpenBytes, Math.min(knownBytes * openFraction, maxBudgetBytes))
    // So few that no user can fill a queue.
    const callsBytes = Math.min(openBytes, maxWaitingRequests * callBytes)
    this.calls = new SharedLimit(callsBytes, guaranteedBytes)
    this.anonymousCalls = new SharedLimit(callsBytes / 8, guaranteedBytes)
    this.streams = new SharedLimit(openBytes)
  }

  get used(): number {
    return this.requests.used + this.responses.used
  }

  get waitingCount(): number {
    return this.requests.waitingCount + this.responses.waitingCount
  }

  /** Fails all requests that are waiting now. */
  rejectWaiting(error: unknown): void {
    this.requests.rejectWaiting(error)
    this.responses.rejectWaiting(error)
  }
}
