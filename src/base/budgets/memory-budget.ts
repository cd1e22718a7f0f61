import type { Clock } from '../time/clock.js'
import { FairBudget } from './fair-budget.js'
import { ResponseMemory, type ResponseMemoryLimits } from './response-memory.js'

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
